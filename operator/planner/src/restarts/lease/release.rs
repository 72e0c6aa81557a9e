//! Gives back disruption leases that are no longer needed, once their node has recovered. This takes two transactions:
//! the first marks the lease for return, and the second returns it (ADR 0015).

use althing_governance::{Lease, LeaseRequest};

use super::{ChainLeases, GroupChain, HeldLease, LeaseContext, LeasePlan, LeaseState};
use crate::governance::{Call, GovernanceTransaction, RETURNING, Voter};
use crate::name::{GroupName, NodeName};
use crate::plan::ProcessState;

/// Builds the final lease plan: the requests collected so far, plus transactions that give back unneeded on-chain
/// restart leases whose node has recovered.
pub(super) fn finish(leases: ChainLeases<'_>) -> LeasePlan {
    let ChainLeases {
        context,
        mut transactions,
        needed,
    } = leases;
    let mut held = vec![];
    // A single missed status report delays a disruption until the next round, so leases are kept meanwhile.
    let has_unanswered_node = context
        .snapshot
        .groups
        .values()
        .any(|group| !group.in_sync.is_disjoint(&context.snapshot.unanswered));
    for (name, chain) in &context.chains {
        let Some(found) = own_lease(context, *chain) else {
            continue;
        };
        held.push(HeldLease {
            group: name.clone(),
            node: found.node.clone(),
            granted: found.lease.granted,
        });
        let is_needed = needed.contains(&(name.clone(), found.node.clone()));
        if !is_needed
            && !has_unanswered_node
            && !transactions.contains_key(name)
            && has_recovered(context, name, found.node)
        {
            transactions.insert(name.clone(), release(context, name, *chain, &found));
        }
    }
    LeasePlan {
        transactions: transactions.into_values().collect(),
        held,
    }
}

struct OwnLease<'a> {
    node: &'a NodeName,
    lease: &'a Lease,
    holder: &'a Voter,
    is_marked: bool,
}

/// Returns the group's on-chain restart lease if the operator requested it for a local node.
fn own_lease<'a>(context: &'a LeaseContext<'a>, chain: GroupChain<'a>) -> Option<OwnLease<'a>> {
    let id = chain.view.governance.lease()?.node;
    let (node, _) = context.nodes.iter().find(|(_, own)| own.id == id)?;
    let (lease, is_marked) = match context.lease_state(chain, id) {
        LeaseState::Own(lease) => (lease, false),
        LeaseState::Returning(lease) => (lease, true),
        LeaseState::Free | LeaseState::Other(_) => return None,
    };
    Some(OwnLease {
        node,
        lease,
        holder: context.holder(lease)?,
        is_marked,
    })
}

/// Returns whether the disruption of `node` is over: it is ready, in sync in `group`, and no longer evictable.
fn has_recovered(context: &LeaseContext<'_>, group: &GroupName, node: &NodeName) -> bool {
    let snapshot = context.snapshot;
    let is_ready = snapshot
        .nodes
        .get(node)
        .is_some_and(|found| found.state == ProcessState::Ready);
    let in_sync = |name| {
        snapshot
            .groups
            .get(name)
            .is_some_and(|group| group.in_sync.contains(node))
    };
    is_ready && in_sync(group) && !snapshot.evictable.contains(node)
}

fn release(
    context: &LeaseContext<'_>,
    group: &GroupName,
    chain: GroupChain<'_>,
    found: &OwnLease<'_>,
) -> GovernanceTransaction {
    let Lease {
        node,
        until_ms,
        pause,
        asked,
        ..
    } = *found.lease;
    let asked_in = asked.height;
    let call = if found.is_marked {
        Call::ReturnLease { node, asked_in }
    } else {
        Call::RequestLease(LeaseRequest {
            node,
            reason: RETURNING.to_owned(),
            until_ms,
            pause,
            asked_in,
        })
    };
    context.transaction(group, chain, found.holder, found.node, call)
}
