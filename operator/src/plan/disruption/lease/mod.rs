//! Leases between agencies (spec/governance.md 2): what each operator's own budget cannot know, the chain decides.
//!
//! ```text
//! Budget ─ refuses ─▶ its rule
//!   └ grants ─▶ each group shared with other agencies, ascending ─┬─ own lease, granted, long enough ─▶ the next group
//!                                                                 └─ else: an act that requests it, or the reason to wait
//! leases that nothing needs any more ─▶ marked ─▶ returned, while their node is in sync
//! ```
//!
//! Invariants. A node that votes in a group with other agencies' sealers is disrupted only under an own lease there. Leases are acquired in
//! ascending order of the groups, and a node that lacks a lower one keeps no higher one, which prevents deadlock. A lease is marked before
//! it is returned, and never returned while its node is down, so that a late transaction cannot take it from a disrupted node (ADR 0015).
//! The same view of the chain gives the same acts.

mod messages;
mod release;
mod terms;

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{GovernanceOutcome, Lease, LeaseRequest, PROOF_AGE_MS_MAX};
use althing_types::NodeId;
use jiff::Timestamp;

use self::terms::LeaseTerms;
use super::{Budget, DisruptionReason, GroupSnapshot, LeaseDecision, Leases, NamespaceSnapshot, Rule};
use crate::governance::{Act, Call, ChainView, Names, RETURNING, Voter};
use crate::name::{AgencyName, GroupName, NodeName};
use crate::transaction::ChainTarget;

/// The inputs of lease decisions, other than the clock.
#[derive(Clone, Debug)]
pub struct LeaseContext<'a> {
    pub snapshot: &'a NamespaceSnapshot,
    /// The groups with a chain view.
    pub chains: BTreeMap<GroupName, GroupChain<'a>>,
    /// The own nodes that run or ran.
    pub nodes: BTreeMap<NodeName, LeaseNode>,
    /// The own agencies whose keys are here.
    pub voters: &'a [Voter],
    /// This namespace's names for nodes and accounts.
    pub names: Names<'a>,
}

/// One group's chain.
#[derive(Clone, Copy, Debug)]
pub struct GroupChain<'a> {
    /// The parameters for building the group's transactions.
    pub chain: ChainTarget,
    pub view: &'a ChainView,
}

/// One own node, as a chain knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseNode {
    /// Its identity.
    pub id: NodeId,
    /// The node's agency, which requests its leases.
    pub agency: AgencyName,
}

/// A lease that an own agency has, or waits for.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct HeldLease {
    /// In which group.
    pub group: GroupName,
    /// For which node.
    pub node: NodeName,
    /// Whether it is granted.
    pub granted: bool,
}

/// The outcome of a plan's lease requests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeasePlan {
    /// The acts that local agencies must submit; at most one per group.
    pub acts: Vec<Act>,
    /// The leases that local agencies hold or wait for.
    pub held: Vec<HeldLease>,
}

/// The own budget, and the chains of the groups that are shared.
#[derive(Debug)]
pub struct ChainLeases<'a> {
    context: &'a LeaseContext<'a>,
    acts: BTreeMap<GroupName, Act>,
    /// Leases that nodes of this plan go by, or wait for.
    needed: BTreeSet<(GroupName, NodeName)>,
}

/// Why a node has no lease now.
struct LeaseWait {
    /// The reason for waiting, for users.
    why: String,
    /// Whether it comes by itself.
    is_imminent: bool,
}

impl LeaseWait {
    /// Something or somebody else has to change first.
    const fn blocked(why: String) -> Self {
        Self {
            why,
            is_imminent: false,
        }
    }
}

/// The state of a group's lease relative to one local node.
enum LeaseState<'a> {
    /// The lease is not held.
    Free,
    /// It is the node's, or will be.
    Own(&'a Lease),
    /// It is the node's, and on its way back.
    Returning(&'a Lease),
    /// It is another node's, another agency's, or was taken by hand.
    Other(&'a Lease),
}

/// A group the node shares with other agencies and votes in.
#[derive(Clone, Copy)]
struct SharedGroup<'a> {
    name: &'a GroupName,
    group: &'a GroupSnapshot,
    chain: GroupChain<'a>,
    /// The agency that requests the group's lease for the node.
    voter: &'a Voter,
}

impl SharedGroup<'_> {
    /// Whether every sealer had the time to prove that it lives since the lease was asked for.
    const fn proofs_are_due(&self, lease: &Lease) -> bool {
        self.chain.view.now.unix_ms.saturating_sub(lease.asked.unix_ms) >= PROOF_AGE_MS_MAX
    }
}

impl<'a> ChainLeases<'a> {
    pub const fn new(context: &'a LeaseContext<'a>) -> Self {
        Self {
            context,
            acts: BTreeMap::new(),
            needed: BTreeSet::new(),
        }
    }

    /// Returns the acts for the chains. Call it after all candidates have been asked for.
    pub fn finish(self) -> LeasePlan {
        release::finish(self)
    }

    /// The groups in which the node needs a lease, ascending by number; or in words why it can get none in one of them.
    fn shared(
        &self,
        node: &NodeName,
        is_exempt: impl Fn(&GroupSnapshot) -> bool,
    ) -> Result<Vec<SharedGroup<'a>>, String> {
        let groups = self.context.snapshot.groups.iter();
        let mut groups: Vec<_> = groups
            .filter(|(_, group)| needs_lease(group, node) && !is_exempt(group))
            .collect();
        // All operators acquire leases in this order, which prevents deadlock. Names may differ between namespaces; numbers cannot.
        groups.sort_by_key(|(_, group)| group.id);
        let shared = groups.into_iter().map(|(name, group)| {
            let chain = self.context.chains.get(name).copied();
            let chain = chain.ok_or_else(|| messages::no_chain_view(name, node))?;
            let voter = self.voter(node, chain).ok_or_else(|| {
                let agency = self.context.nodes.get(node).map(|own| &own.agency);
                messages::no_seat(name, node, agency)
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

    /// The node's agency, when it may ask; else another own one that may.
    fn voter(&self, node: &NodeName, chain: GroupChain<'a>) -> Option<&'a Voter> {
        let agency = &self.context.nodes.get(node)?.agency;
        let seats = chain.view.governance.seats();
        let voters = self.context.voters.iter();
        let seated = voters.filter(|voter| seats.is_empty() || seats.contains_key(&voter.account));
        seated.min_by_key(|voter| voter.agency != *agency)
    }

    /// Succeeds if the node holds the group's lease. Otherwise plans a request where one helps, and returns the reason to wait.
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
        let terms = LeaseTerms::of(view, shared.group.pause_until.filter(|until| now < *until));
        let (requester, found) = match self.context.lease_state(shared.chain, own.id) {
            LeaseState::Own(lease) if !lease.granted => {
                return Err(LeaseWait {
                    why: messages::not_granted(self.context, shared, node, lease),
                    // Sealers that have not proved to live by now may be gone for days.
                    is_imminent: !shared.proofs_are_due(lease),
                });
            }
            LeaseState::Own(lease) if terms.accept(lease) => return Ok(()),
            LeaseState::Other(lease) if self.context.holder(lease).is_some() => {
                return Err(LeaseWait {
                    why: messages::held(self.context, shared.name, node, lease),
                    // An own node gives it back when the plan does not go by it any more.
                    is_imminent: self.context.nodes.values().any(|own| own.id == lease.node),
                });
            }
            LeaseState::Own(lease) | LeaseState::Returning(lease) => (self.context.holder(lease), Some(lease)),
            LeaseState::Free | LeaseState::Other(_) => (Some(shared.voter), None),
        };
        let requester = requester.unwrap_or(shared.voter);
        // The request then takes a place in line, and is made again at this agency's turn.
        let must_wait = view.governance.is_turn_of_another(&requester.account);
        let in_line = must_wait.then(|| messages::in_line(self.context, shared, node));
        let has_place = view.governance.line().any(|account| account == requester.account);
        if let Some(why) = in_line.clone().filter(|_| has_place) {
            return Err(LeaseWait::blocked(why));
        }
        // A group has one lease, and an earlier candidate of this plan has requested it.
        if let Some(act) = self.acts.get(shared.name) {
            return Err(LeaseWait::blocked(messages::requested_for_another(
                shared.name,
                node,
                &act.subject,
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
        let act = self
            .context
            .act(shared.name, shared.chain, requester, node, Call::RequestLease(request));
        self.acts.insert(shared.name.clone(), act);
        let why = in_line.unwrap_or_else(|| messages::requested(shared.name, node, &requester.agency));
        Err(LeaseWait::blocked(why))
    }

    fn acquire_all(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> Result<(), LeaseWait> {
        // The chain grants no lease that would cost the quorum, so an agency could never suspend all of its sealers.
        let is_exempt = |group: &GroupSnapshot| reason == DisruptionReason::Suspended && group.is_paused(now);
        for shared in self.shared(node, is_exempt).map_err(LeaseWait::blocked)? {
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
    /// The own agency that has a lease.
    fn holder(&self, lease: &Lease) -> Option<&'a Voter> {
        self.voters.iter().find(|voter| voter.account == lease.holder)
    }

    /// Classifies the group's lease for this node. A lease that a user requested with a local key and a custom reason is not the
    /// operator's.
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

    fn act(&self, group: &GroupName, chain: GroupChain<'_>, voter: &Voter, node: &NodeName, call: Call) -> Act {
        Act {
            group: group.clone(),
            chain: chain.chain,
            agency: voter.agency.clone(),
            call,
            subject: node.to_string(),
        }
    }
}

/// Whether the node may vote in a group that also has sealers of other operators. Disrupting a non-voting node cannot affect the quorum.
fn needs_lease(group: &GroupSnapshot, node: &NodeName) -> bool {
    let is_it = |sealer: &&super::Sealer| sealer.node.as_ref() == Some(node);
    let votes = group
        .sealers
        .iter()
        .find(is_it)
        .is_some_and(|sealer| sealer.may_be_live);
    votes && group.sealers.iter().any(|sealer| !sealer.is_own)
}
