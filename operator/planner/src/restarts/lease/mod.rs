//! Coordinates disruptions between agencies with leases on a group's chain (spec/governance.md 2).
//!
//! Two operators could each restart a sealer at the same moment and cost the group its quorum. A lease is the
//! permission to take one node down, and a group has at most one. The operator first checks its local rules (`Budget`),
//! then requests the lease, and returns it when the node is back in sync.
//!
//! ```text
//! Budget ─ refuses ─▶ its rule
//!   └ grants ─▶ each group shared with other agencies, ascending ─┬─ own lease, granted, long enough ─▶ the next group
//!                                                                 └─ else: a request for it, or the reason to wait
//! leases that nothing needs any more ─▶ marked ─▶ returned, while their node is in sync
//! ```
//!
//! # Invariants
//!
//! - A node that votes in a group with other agencies' sealers is disrupted only while a local agency holds that
//!   group's lease for it. The exception is a suspension during an announced pause.
//! - Leases are acquired in ascending order of group id, and a node that lacks a lower one keeps no higher one. This
//!   prevents deadlock.
//! - A lease is marked before it is returned, and is never returned while its node is down, so that a delayed
//!   transaction cannot take it from a disrupted node (ADR 0015).
//! - The same view of the chain gives the same transactions.

mod messages;
mod release;
mod terms;

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{GovernanceOutcome, Lease, LeaseRequest, PROOF_AGE_MS_MAX};
use althing_types::NodeId;
use jiff::Timestamp;

use self::terms::LeaseTerms;
use super::{Budget, DisruptionReason, GroupSnapshot, LeaseDecision, Leases, NamespaceSnapshot, Rule};
use crate::governance::{Call, ChainView, GovernanceTransaction, Names, RETURNING, Voter};
use crate::name::{AgencyName, GroupName, NodeName};
use crate::transaction::ChainTarget;

/// The inputs, other than the clock, for deciding on leases (on-chain permissions to take a node down).
#[derive(Clone, Debug)]
pub struct LeaseContext<'a> {
    pub snapshot: &'a NamespaceSnapshot,
    /// The on-chain state of each group for which it could be read.
    pub chains: BTreeMap<GroupName, GroupChain<'a>>,
    /// The local nodes that are running or have run, by name.
    pub nodes: BTreeMap<NodeName, LeaseNode>,
    /// The local agencies whose keys are available to sign the transactions that request and give back restart leases.
    pub voters: &'a [Voter],
    /// This namespace's names for nodes and accounts.
    pub names: Names<'a>,
}

/// A group's observed governance state, with the parameters for sending transactions to it.
#[derive(Clone, Copy, Debug)]
pub struct GroupChain<'a> {
    /// The parameters for building the group's transactions.
    pub chain: ChainTarget,
    pub view: &'a ChainView,
}

/// The nodeID and agency of a local node, which are needed to request an on-chain restart lease for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseNode {
    /// The nodeID by which the chain identifies the node.
    pub id: NodeId,
    /// The node's agency, which requests its on-chain restart leases.
    pub agency: AgencyName,
}

/// A lease (on-chain permission to take one node down) that a local agency holds or has requested.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct HeldLease {
    /// The group on whose chain the restart lease is recorded.
    pub group: GroupName,
    /// The node that the lease allows to be taken down.
    pub node: NodeName,
    /// Whether the chain has granted the restart lease. If false, it is only requested.
    pub granted: bool,
}

/// The result of planning on-chain restart leases: the transactions to send and the leases currently held.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeasePlan {
    /// The transactions with which local agencies request or give back restart leases, at most one per group.
    pub transactions: Vec<GovernanceTransaction>,
    /// The on-chain restart leases that local agencies hold or wait for.
    pub held: Vec<HeldLease>,
}

/// Allows a disruption only if the local rules permit it and the node has an on-chain restart lease in each group
/// shared with other agencies. It collects the transactions that request missing leases.
#[derive(Debug)]
pub struct ChainLeases<'a> {
    context: &'a LeaseContext<'a>,
    transactions: BTreeMap<GroupName, GovernanceTransaction>,
    /// The on-chain restart leases that this plan uses or waits for, by group and node. They must not be returned.
    needed: BTreeSet<(GroupName, NodeName)>,
}

/// The reason why a node has to wait for an on-chain restart lease.
struct LeaseWait {
    /// The reason for waiting, for users.
    why: String,
    /// Whether the on-chain restart lease is expected soon, without anybody's intervention.
    is_imminent: bool,
}

impl LeaseWait {
    /// Creates a reason to wait for an on-chain restart lease whose grant is not imminent.
    const fn blocked(why: String) -> Self {
        Self {
            why,
            is_imminent: false,
        }
    }
}

/// The state of a group's on-chain restart lease relative to one local node.
enum LeaseState<'a> {
    /// No on-chain restart lease is requested or granted in the group.
    Free,
    /// The operator has requested the on-chain restart lease for this node. It may not be granted yet.
    Own(&'a Lease),
    /// The operator holds the on-chain restart lease for this node and has marked it for return.
    Returning(&'a Lease),
    /// The on-chain restart lease is for another node, belongs to another agency, or was requested by a person.
    Other(&'a Lease),
}

/// A group in which a node needs an on-chain restart lease, because it votes there together with other agencies'
/// sealers.
#[derive(Clone, Copy)]
struct SharedGroup<'a> {
    name: &'a GroupName,
    group: &'a GroupSnapshot,
    chain: GroupChain<'a>,
    /// The agency that requests the group's on-chain restart lease for the node.
    voter: &'a Voter,
}

impl SharedGroup<'_> {
    /// Returns whether every sealer has had time to send a liveness attestation since `lease` was requested.
    const fn proofs_are_due(&self, lease: &Lease) -> bool {
        self.chain.view.now.unix_ms.saturating_sub(lease.asked.unix_ms) >= PROOF_AGE_MS_MAX
    }
}

impl<'a> ChainLeases<'a> {
    /// Starts planning on-chain restart leases for `context`, with no transactions planned yet.
    pub const fn new(context: &'a LeaseContext<'a>) -> Self {
        Self {
            context,
            transactions: BTreeMap::new(),
            needed: BTreeSet::new(),
        }
    }

    /// Completes the plan, and returns the transactions that request needed on-chain restart leases and give back
    /// unneeded ones. Call it after `request` has been called for all candidates.
    pub fn finish(self) -> LeasePlan {
        release::finish(self)
    }

    /// Returns the groups in which `node` needs an on-chain restart lease, in ascending order of id. Fails with a
    /// message for the user if a group's state is unknown or no local agency may request its lease.
    fn shared(
        &self,
        node: &NodeName,
        is_exempt: impl Fn(&GroupSnapshot) -> bool,
    ) -> Result<Vec<SharedGroup<'a>>, LeaseWait> {
        let groups = self.context.snapshot.groups.iter();
        let mut groups: Vec<_> = groups
            .filter(|(_, group)| needs_lease(group, node) && !is_exempt(group))
            .collect();
        // All operators acquire leases in this order, which prevents deadlock. Names may differ between namespaces; numbers cannot.
        groups.sort_by_key(|(_, group)| group.id);
        let shared = groups.into_iter().map(|(name, group)| {
            let chain = self.context.chains.get(name).copied();
            let chain = chain.ok_or_else(|| LeaseWait::blocked(messages::no_chain_view(name, node)))?;
            let voter = self.voter(node, chain).ok_or_else(|| {
                let agency = self.context.nodes.get(node).map(|own| &own.agency);
                LeaseWait::blocked(messages::no_seat(name, node, agency))
            })?;
            Ok(SharedGroup {
                name,
                group,
                chain,
                voter,
            })
        });
        shared.collect()
    }

    /// Selects the local agency that requests on-chain restart leases for `node`: the node's own if it is entitled to,
    /// and otherwise another with a committee seat. Returns `None` if there is none.
    fn voter(&self, node: &NodeName, chain: GroupChain<'a>) -> Option<&'a Voter> {
        let agency = &self.context.nodes.get(node)?.agency;
        let seats = chain.view.governance.seats();
        let voters = self.context.voters.iter();
        let seated = voters.filter(|voter| seats.is_empty() || seats.contains_key(&voter.account));
        seated.min_by_key(|voter| voter.agency != *agency)
    }

    /// Succeeds if the node holds the group's on-chain restart lease. Otherwise plans a request where one helps, and
    /// returns the reason to wait.
    fn acquire(
        &mut self,
        shared: SharedGroup<'a>,
        node: &NodeName,
        why: DisruptionReason,
        now: Timestamp,
    ) -> Result<(), LeaseWait> {
        let Some(own) = self.context.nodes.get(node) else {
            return Err(LeaseWait::blocked(messages::no_chain_view(shared.name, node)));
        };
        let view = shared.chain.view;
        let terms = if shared.group.pauses_for(why) {
            LeaseTerms::for_restart_with_pause(view)
        } else {
            LeaseTerms::of(view, shared.group.pause_until.filter(|until| now < *until))
        };
        let (requester, found) = match self.context.lease_state(shared.chain, own.id) {
            LeaseState::Own(lease) if !lease.granted => {
                return Err(LeaseWait {
                    why: messages::not_granted(self.context, shared, node, lease),
                    // Sealers that have sent no liveness attestation by now may be down for days.
                    is_imminent: !shared.proofs_are_due(lease),
                });
            }
            LeaseState::Own(lease) if terms.accept(lease) => return Ok(()),
            LeaseState::Other(lease) if self.context.holder(lease).is_some() => {
                return Err(LeaseWait {
                    why: messages::held(self.context, shared.name, node, lease),
                    // A lease for a local node is returned as soon as the plan no longer needs it.
                    is_imminent: self.context.nodes.values().any(|own| own.id == lease.node),
                });
            }
            LeaseState::Own(lease) | LeaseState::Returning(lease) => (self.context.holder(lease), Some(lease)),
            LeaseState::Free | LeaseState::Other(_) => (Some(shared.voter), None),
        };
        let requester = requester.unwrap_or(shared.voter);
        // During another agency's turn, a request only joins the queue. It is repeated when this agency's turn comes.
        let must_wait = view.governance.is_turn_of_another(&requester.account);
        let in_line = must_wait.then(|| messages::in_line(self.context, shared, node));
        let has_place = view.governance.line().any(|account| account == requester.account);
        if has_place && let Some(why) = in_line.clone() {
            return Err(LeaseWait::blocked(why));
        }
        // A group has one lease, and an earlier candidate of this plan has requested it.
        if let Some(transaction) = self.transactions.get(shared.name) {
            return Err(LeaseWait::blocked(messages::requested_for_another(
                shared.name,
                node,
                &transaction.subject,
            )));
        }
        let request = LeaseRequest {
            node: own.id,
            reason: why.id().to_owned(),
            until_ms: terms.until_ms,
            pause: terms.pause,
            asked_in: found.map_or(0, |lease| lease.asked.height),
        };
        // Simulate the call first, so that one the chain would refuse is reported instead of sent.
        let mut simulated = view.governance.clone();
        match simulated.ask_lease(view.now, requester.account, &request) {
            Err(refusal) => {
                // An own lease that is too short and cannot be extended would only keep others waiting.
                self.needed.remove(&(shared.name.clone(), node.clone()));
                return Err(LeaseWait::blocked(messages::refused(shared.name, &refusal.to_string())));
            }
            Ok(GovernanceOutcome::Recorded | GovernanceOutcome::Passed) => {}
        }
        let transaction =
            self.context
                .transaction(shared.name, shared.chain, requester, node, Call::RequestLease(request));
        self.transactions.insert(shared.name.clone(), transaction);
        let why = in_line.unwrap_or_else(|| messages::requested(shared.name, node, &requester.agency));
        Err(LeaseWait::blocked(why))
    }

    fn acquire_all(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> Result<(), LeaseWait> {
        // The chain grants no lease that would cost the quorum, so an agency could never suspend all of its sealers.
        let is_exempt = |group: &GroupSnapshot| reason == DisruptionReason::Suspended && group.is_paused(now);
        for shared in self.shared(node, is_exempt)? {
            // The first missing lease ends the loop, so leases of higher groups are not `needed` and can be released.
            self.needed.insert((shared.name.clone(), node.clone()));
            self.acquire(shared, node, reason, now)?;
        }
        Ok(())
    }
}

impl Leases for ChainLeases<'_> {
    fn request(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> LeaseDecision {
        // The local rules go first: a lease that cannot be used would only block the other agencies.
        match Budget::new(self.context.snapshot).request(node, reason, now) {
            LeaseDecision::Granted => {}
            refused @ LeaseDecision::Refused { .. } => return refused,
        }
        match self.acquire_all(node, reason, now) {
            Ok(()) => LeaseDecision::Granted,
            Err(LeaseWait { why, is_imminent }) => LeaseDecision::Refused {
                rule: Rule::LeaseFirst,
                why,
                is_imminent,
            },
        }
    }
}

impl<'a> LeaseContext<'a> {
    /// Returns the local agency that holds `lease`, or `None` if its holder is not local.
    fn holder(&self, lease: &Lease) -> Option<&'a Voter> {
        self.voters.iter().find(|voter| voter.account == lease.holder)
    }

    /// Classifies the group's on-chain restart lease relative to this node. It counts as the operator's only if a local
    /// agency holds it for this node, with a reason that the operator itself writes. Any other reason means that a
    /// person requested it.
    fn lease_state(&self, chain: GroupChain<'a>, node: NodeId) -> LeaseState<'a> {
        let Some(lease) = chain.view.governance.lease() else {
            return LeaseState::Free;
        };
        let is_own = lease.node == node && self.holder(lease).is_some();
        let reason = lease.reason.as_str();
        if is_own && reason == RETURNING {
            LeaseState::Returning(lease)
        } else if is_own && DisruptionReason::ALL.iter().any(|known| known.id() == reason) {
            LeaseState::Own(lease)
        } else {
            LeaseState::Other(lease)
        }
    }

    fn transaction(
        &self,
        group: &GroupName,
        chain: GroupChain<'_>,
        voter: &Voter,
        node: &NodeName,
        call: Call,
    ) -> GovernanceTransaction {
        GovernanceTransaction {
            group: group.clone(),
            chain: chain.chain,
            block_hash: chain.view.hash,
            agency: voter.agency.clone(),
            call,
            subject: node.to_string(),
        }
    }
}

/// Returns whether `node` needs an on-chain restart lease: it may currently be voting in `group`, and the group has
/// sealers run by other operators. Disrupting a non-voting node cannot affect the quorum.
fn needs_lease(group: &GroupSnapshot, node: &NodeName) -> bool {
    let is_it = |sealer: &&super::Sealer| sealer.node.as_ref() == Some(node);
    let votes = group
        .sealers
        .iter()
        .find(is_it)
        .is_some_and(|sealer| sealer.may_be_live);
    votes && group.sealers.iter().any(|sealer| !sealer.is_own)
}
