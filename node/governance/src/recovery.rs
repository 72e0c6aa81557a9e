//! How a group goes on that lost its quorum for ever: by its committee's word, which names the block it goes on from and who seals from
//! then on (spec/governance.md 5).
//!
//! The rule is of the state after that block, so that every node that has it decides alike, whether it was there or syncs later.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{Address, B256, NodeId, Recovery};

use crate::{BlockTime, Event, Governance, GovernanceOutcome, GovernanceRefusal, LapseReason, Role};

/// Why a recovery does nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryRefusal {
    /// Not in the place where it counts.
    #[error("a recovery counts only as the first transaction of a block, called directly")]
    Place,
    /// Not the document it should be.
    #[error("{0}")]
    Document(String),
    /// Of another ledger.
    #[error("it is for the ledger of genesis hash {found}; this one's is {accepted}")]
    Genesis {
        /// The hash in the recovery.
        found: B256,
        /// The hash in this ledger.
        accepted: B256,
    },
    /// For another place in the chain.
    #[error("it goes on from block {found_height} {found}; here that is block {height} {hash}")]
    Block {
        /// The height it names.
        found_height: u64,
        /// The hash it names.
        found: B256,
        /// The newest block.
        height: u64,
        hash: B256,
    },
    /// The group has no committee to sign a recovery.
    #[error("this group was made without a committee, so nobody can sign for it; rebuild it from its data")]
    NoCommittee,
    /// A new sealer that does not follow the group.
    #[error("it names node {}, which is neither sealer nor observer of this group", .0.short())]
    NotAMember(NodeId),
    /// A signature that no account can have made.
    #[error("signature {0} of it does not hold")]
    Signature(usize),
    /// Too few signed.
    #[error("seats of weight {found} signed it, {needed} are needed")]
    Weight {
        /// The weight of those who did.
        found: u64,
        /// The weight it takes.
        needed: u64,
    },
}

impl Governance {
    /// Validates a recovery against the newest block; `self` is the state after that block. `signers` are the accounts that signed it, with
    /// or without a seat.
    ///
    /// # Errors
    /// The requirement that the recovery does not meet.
    pub fn check_recovery(
        &self,
        recovery: &Recovery,
        (height, hash): (u64, B256),
        signers: &BTreeSet<Address>,
    ) -> Result<(), RecoveryRefusal> {
        if recovery.genesis != self.genesis {
            return Err(RecoveryRefusal::Genesis {
                found: recovery.genesis,
                accepted: self.genesis,
            });
        }
        if (recovery.height, recovery.block) != (height, hash) {
            return Err(RecoveryRefusal::Block {
                found_height: recovery.height,
                found: recovery.block,
                height,
                hash,
            });
        }
        if self.seats.is_empty() {
            return Err(RecoveryRefusal::NoCommittee);
        }
        let is_member = |node: &NodeId| self.members.contains_key(node);
        if let Some(stranger) = recovery.sealers.as_slice().iter().find(|node| !is_member(node)) {
            return Err(RecoveryRefusal::NotAMember(*stranger));
        }
        let (found, needed) = (self.weight_of(signers), self.required_weight());
        match found >= needed {
            true => Ok(()),
            false => Err(RecoveryRefusal::Weight { found, needed }),
        }
    }

    /// The weight of the seats of these accounts.
    pub fn weight_of(&self, accounts: &BTreeSet<Address>) -> u64 {
        let weights = accounts.iter().filter_map(|account| self.seats.get(account));
        weights.map(|weight| u64::from(*weight)).sum()
    }

    /// Applies a checked recovery: exactly its nodes seal from the next block on. Other former sealers become observers, so they can follow
    /// the chain if they return with their disks; only a vote changes that role.
    ///
    /// As after a committee change, pending state is void: votes, approved changes, the lease and liveness proofs all refer to the old
    /// sealer set.
    pub fn recover(
        &mut self,
        now: BlockTime,
        recovery: &Recovery,
        id: B256,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.expire(now);
        self.end_lease();
        self.proofs.clear();
        self.begin_epoch(now);
        self.lapsed.clear();
        let lapsed = self.approved.drain(..).map(|found| Event::Lapsed {
            id: found.id,
            why: LapseReason::Recovered,
        });
        self.events.extend(lapsed);
        let height = recovery.height;
        self.events.push(Event::Recovered { id, height });
        for (node, from, to) in turns(&self.members, recovery) {
            self.members.insert(node, to);
            self.events.push(Event::Stepped { id, node, from, to });
        }
        self.sealers_changed_at = Some(now.height);
        Ok(GovernanceOutcome::Passed)
    }
}

/// The role changes that a recovery makes, as `(node, from, to)`.
fn turns(members: &BTreeMap<NodeId, Role>, recovery: &Recovery) -> Vec<(NodeId, Role, Role)> {
    let to = |node: &NodeId| match recovery.sealers.contains(node) {
        true => Role::Sealer,
        false => Role::Observer,
    };
    let turns = members.iter().map(|(node, from)| (*node, *from, to(node)));
    turns.filter(|(_, from, to)| from != to).collect()
}
