//! Leases between agencies (spec/governance.md 2): what each operator's own budget cannot know, the chain decides.
//!
//! ```text
//! Budget ─ refuses ─▶ its rule
//!   └ grants ─▶ each group shared with other agencies, ascending ─┬─ own lease, granted, long enough ─▶ the next group
//!                                                                 └─ else: an act that asks, or who is waited for
//! leases that nothing needs any more ─▶ marked ─▶ returned, while their node is in sync
//! ```
//!
//! Invariants. A node that votes in a group with other agencies' sealers is disturbed only under an own lease there. Leases are
//! taken in ascending order of the groups, and who lacks a lower one keeps no higher one, so that no circle of nodes waits for
//! each other. A lease is given back in two steps, marked first, and never while its node is away: a transaction that is still on
//! its way when the wish comes back takes no lease from under a node (ADR 0015). The same view of the chain gives the same acts.

mod give_back;
mod terms;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{GovernanceOutcome, Lease, LeaseRequest, PROOF_AGE_MS_MAX};
use althing_types::NodeId;
use jiff::Timestamp;

use self::terms::Terms;
use super::{Answer, Budget, DisruptionReason, GroupScene, Leases, Rule, Scene};
use crate::governance::{Act, Call, ChainView, GIVEN_BACK, Names, Voice};
use crate::name::{AgencyName, GroupName, NodeName};
use crate::transaction::Chain;

/// The inputs of lease decisions, other than the clock.
#[derive(Clone, Debug)]
pub struct Ground<'a> {
    /// Where everything stands.
    pub scene: &'a Scene,
    /// The groups of which an own node told what holds.
    pub chains: BTreeMap<GroupName, GroupChain<'a>>,
    /// The own nodes that run or ran.
    pub nodes: BTreeMap<NodeName, OwnNode>,
    /// The own agencies whose keys are here.
    pub voices: &'a [Voice],
    /// This namespace's names for nodes and accounts.
    pub names: Names<'a>,
}

/// One group's chain.
#[derive(Clone, Copy, Debug)]
pub struct GroupChain<'a> {
    /// The parameters for building the group's transactions.
    pub chain: Chain,
    pub view: &'a ChainView,
}

/// One own node, as a chain knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnNode {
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
pub struct Taken {
    /// The acts that local agencies must submit; at most one per group.
    pub acts: Vec<Act>,
    /// The leases that local agencies hold or wait for.
    pub held: Vec<HeldLease>,
}

/// The own budget, and the chains of the groups that are shared.
#[derive(Debug)]
pub struct ChainLeases<'a> {
    ground: &'a Ground<'a>,
    acts: BTreeMap<GroupName, Act>,
    /// Leases that nodes of this plan go by, or wait for.
    needed: BTreeSet<(GroupName, NodeName)>,
}

/// Why a node has no lease now.
struct Lack {
    /// The reason for waiting, for users.
    why: String,
    /// Whether it comes by itself.
    is_coming: bool,
}

impl Lack {
    /// Something or somebody else has to change first.
    const fn blocked(why: String) -> Self {
        Self { why, is_coming: false }
    }
}

/// The state of a group's lease relative to one local node.
enum Standing<'a> {
    /// The lease is not held.
    Free,
    /// It is the node's, or will be.
    Own(&'a Lease),
    /// It is the node's, and on its way back.
    GivenBack(&'a Lease),
    /// It is another node's, another agency's, or was taken by hand.
    Other(&'a Lease),
}

/// A group the node shares with other agencies and votes in.
#[derive(Clone, Copy)]
struct Shared<'a> {
    name: &'a GroupName,
    group: &'a GroupScene,
    chain: GroupChain<'a>,
    /// The agency that requests the group's lease for the node.
    voice: &'a Voice,
}

impl Shared<'_> {
    /// Whether every sealer had the time to prove that it lives since the lease was asked for.
    const fn had_time(&self, lease: &Lease) -> bool {
        self.chain.view.now.unix_ms.saturating_sub(lease.asked.unix_ms) >= PROOF_AGE_MS_MAX
    }
}

impl<'a> ChainLeases<'a> {
    /// Leases on this ground.
    pub const fn new(ground: &'a Ground<'a>) -> Self {
        Self {
            ground,
            acts: BTreeMap::new(),
            needed: BTreeSet::new(),
        }
    }

    /// Returns the acts for the chains. Call it after all candidates have been asked for.
    pub fn finish(self) -> Taken {
        give_back::finish(self)
    }

    /// The groups in which the node needs a lease, ascending by number; or in words why it can get none in one of them.
    fn shared(&self, node: &NodeName) -> Result<Vec<Shared<'a>>, String> {
        let groups = self.ground.scene.groups.iter();
        let mut groups: Vec<_> = groups.filter(|(_, group)| needs_lease(group, node)).collect();
        groups.sort_by_key(|(_, group)| group.id);
        let shared = groups.into_iter().map(|(name, group)| {
            let chain = self.ground.chains.get(name).copied();
            let chain = chain.ok_or_else(|| words::untold(name, node))?;
            let voice = self.voice(node, chain).ok_or_else(|| {
                let agency = self.ground.nodes.get(node).map(|own| &own.agency);
                words::no_seat(name, node, agency)
            })?;
            Ok(Shared {
                name,
                group,
                chain,
                voice,
            })
        });
        shared.collect()
    }

    /// The node's agency, when it may ask; else another own one that may.
    fn voice(&self, node: &NodeName, chain: GroupChain<'a>) -> Option<&'a Voice> {
        let agency = &self.ground.nodes.get(node)?.agency;
        let seats = chain.view.governance.seats();
        let voices = self.ground.voices.iter();
        let seated = voices.filter(|voice| seats.is_empty() || seats.contains_key(&voice.account));
        seated.min_by_key(|voice| voice.agency != *agency)
    }

    /// Whether the lease of a group is the node's; else an act that asks is planned where that helps, and what is waited for is said.
    fn take(&mut self, shared: Shared<'a>, node: &NodeName, why: DisruptionReason, now: Timestamp) -> Result<(), Lack> {
        let Some(own) = self.ground.nodes.get(node) else {
            return Err(Lack::blocked(words::untold(shared.name, node)));
        };
        let view = shared.chain.view;
        let terms = Terms::of(view, shared.group.pause_until.filter(|until| now < *until));
        let (asker, found) = match self.ground.standing(shared.chain, own.id) {
            Standing::Own(lease) if !lease.granted => {
                return Err(Lack {
                    why: words::not_granted(self.ground, shared, node, lease),
                    // Sealers that have not proved to live by now may be gone for days.
                    is_coming: !shared.had_time(lease),
                });
            }
            Standing::Own(lease) if terms.accept(lease) => return Ok(()),
            Standing::Other(lease) => {
                return Err(Lack {
                    why: words::held(self.ground, shared.name, node, lease),
                    // An own node gives it back when the plan does not go by it any more.
                    is_coming: self.ground.nodes.values().any(|own| own.id == lease.node),
                });
            }
            Standing::Own(lease) | Standing::GivenBack(lease) => (self.ground.holder(lease), Some(lease)),
            Standing::Free => (Some(shared.voice), None),
        };
        if let Some(act) = self.acts.get(shared.name) {
            return Err(Lack::blocked(words::asked_for_another(shared.name, node, &act.subject)));
        }
        let asker = asker.unwrap_or(shared.voice);
        let wish = LeaseRequest {
            node: own.id,
            reason: why.id().to_owned(),
            until_ms: terms.until_ms,
            pause: terms.pause,
            asked_in: found.map_or(0, |lease| lease.asked.height),
        };
        // Simulate the call first, so that one the chain would refuse is reported instead of sent.
        let mut played = view.governance.clone();
        match played.ask_lease(view.now, asker.account, &wish) {
            Err(refusal) => return Err(Lack::blocked(words::refused(shared.name, &refusal.to_string()))),
            Ok(GovernanceOutcome::Recorded | GovernanceOutcome::Passed) => {}
        }
        let act = self
            .ground
            .act(shared.name, shared.chain, asker, node, Call::AskLease(wish));
        self.acts.insert(shared.name.clone(), act);
        Err(Lack::blocked(words::asks(shared.name, node, &asker.agency)))
    }

    fn take_all(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> Result<(), Lack> {
        for shared in self.shared(node).map_err(Lack::blocked)? {
            self.needed.insert((shared.name.clone(), node.clone()));
            self.take(shared, node, reason, now)?;
        }
        Ok(())
    }
}

impl Leases for ChainLeases<'_> {
    fn ask(&mut self, node: &NodeName, reason: DisruptionReason, now: Timestamp) -> Answer {
        match Budget::new(self.ground.scene).ask(node, reason, now) {
            Answer::Granted => {}
            refused @ Answer::Refused { .. } => return refused,
        }
        match self.take_all(node, reason, now) {
            Ok(()) => Answer::Granted,
            Err(Lack { why, is_coming }) => Answer::Refused {
                rule: Rule::LeaseFirst,
                why,
                is_coming,
            },
        }
    }
}

impl<'a> Ground<'a> {
    /// The own agency that has a lease.
    fn holder(&self, lease: &Lease) -> Option<&'a Voice> {
        self.voices.iter().find(|voice| voice.account == lease.holder)
    }

    /// Classifies the group's lease for this node. A lease that a user requested with a local key and a custom reason is not the
    /// operator's.
    fn standing(&self, chain: GroupChain<'a>, node: NodeId) -> Standing<'a> {
        let Some(lease) = chain.view.governance.lease() else {
            return Standing::Free;
        };
        let is_own = lease.node == node && self.holder(lease).is_some();
        let reason = lease.reason.as_str();
        match is_own {
            true if reason == GIVEN_BACK => Standing::GivenBack(lease),
            true if DisruptionReason::ALL.iter().any(|known| known.id() == reason) => Standing::Own(lease),
            _ => Standing::Other(lease),
        }
    }

    fn act(&self, group: &GroupName, chain: GroupChain<'_>, voice: &Voice, node: &NodeName, call: Call) -> Act {
        Act {
            group: group.clone(),
            chain: chain.chain,
            agency: voice.agency.clone(),
            call,
            subject: node.to_string(),
        }
    }
}

/// Whether the node may vote in a group that also has sealers of other operators. Disrupting a non-voting node cannot affect the quorum.
fn needs_lease(group: &GroupScene, node: &NodeName) -> bool {
    let is_it = |sealer: &&super::Sealer| sealer.node.as_ref() == Some(node);
    let votes = group
        .sealers
        .iter()
        .find(is_it)
        .is_some_and(|sealer| sealer.may_be_live);
    votes && group.sealers.iter().any(|sealer| !sealer.is_own)
}
