//! Recovery of a group that has permanently lost its quorum: its committee signs the block to resume from and the new
//! sealers (spec/governance.md 5).
//!
//! The check reads only the state after that block, so that every node that has it decides alike, whether it was there or syncs later.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use althing_types::recovery::RecoveredHeight;
use althing_types::{Address, B256, NodeId, Recovery};

use crate::{BlockTime, Event, Governance, GovernanceOutcome, GovernanceRefusal, LapseReason, RecoveryRefusal, Role};

impl Governance {
    /// Validates a quorum-recovery document against the newest block; `self` is the state after that block. `signers`
    /// are the accounts that signed it, with or without a seat.
    ///
    /// # Errors
    ///
    /// Fails if the document names another ledger, block or list of earlier recoveries, if it appoints a non-member, or
    /// if the group has no committee or the signers have too little weight.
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
        // A node that syncs later accepts exactly the listed recoveries, so the list must be that of the chain.
        if recovery.earlier != self.recoveries {
            return Err(RecoveryRefusal::Earlier);
        }
        // Without seats the required weight is 0, so an unsigned recovery would pass.
        if self.seats.is_empty() {
            return Err(RecoveryRefusal::NoCommittee);
        }
        let is_member = |node: &NodeId| self.members.contains_key(node);
        if let Some(non_member) = recovery.sealers.as_slice().iter().find(|node| !is_member(node)) {
            return Err(RecoveryRefusal::NotAMember(*non_member));
        }
        let found = self.weight_of(signers);
        let needed = self.required_weight();
        if found >= needed {
            Ok(())
        } else {
            Err(RecoveryRefusal::Weight { found, needed })
        }
    }

    /// Returns the recoveries from quorum loss that the chain has recorded, oldest first.
    pub fn recoveries(&self) -> &[RecoveredHeight] {
        &self.recoveries
    }

    /// Returns the total committee weight of these accounts. An account without a seat adds nothing.
    pub fn weight_of(&self, accounts: &BTreeSet<Address>) -> u64 {
        let weights = accounts.iter().filter_map(|account| self.seats.get(account));
        weights.map(|weight| u64::from(*weight)).sum()
    }

    /// Applies a quorum-recovery document that `check_recovery` has accepted: exactly its nodes are sealers from the
    /// next block on. Other former sealers become observers, so that they can follow the chain if they return with
    /// their disks; only a vote changes that role.
    ///
    /// Open proposals, approved changes, the node-restart lease and liveness attestations are discarded, because they
    /// all refer to the old sealer set. Only the approved removal of a node stays, unless the document makes it a sealer.
    pub fn recover(
        &mut self,
        now: BlockTime,
        recovery: &Recovery,
        id: B256,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.expire(now);
        self.end_lease();
        self.line.clear();
        self.proofs.clear();
        self.begin_epoch(now, LapseReason::Recovered);
        // Otherwise operators would vote again for changes from before the recovery (ADR 0012).
        self.lapsed.clear();
        let approved = std::mem::take(&mut self.approved).into_iter();
        let (kept, dropped): (VecDeque<_>, VecDeque<_>) =
            approved.partition(|found| found.to == Role::Free && !recovery.sealers.contains(&found.node));
        self.approved = kept;
        let lapsed = dropped.into_iter().map(|found| Event::Lapsed {
            id: found.id,
            why: LapseReason::Recovered,
        });
        self.events.extend(lapsed);
        self.recoveries.push(RecoveredHeight {
            height: recovery.recovered_height(),
            digest: id,
        });
        let height = recovery.height;
        self.events.push(Event::Recovered { id, height });
        for (node, from, to) in role_changes(&self.members, recovery) {
            self.members.insert(node, to);
            self.events.push(Event::Stepped { id, node, from, to });
        }
        self.sealers_changed_at = Some(now.height);
        Ok(GovernanceOutcome::Passed)
    }
}

/// Returns the role changes that a recovery from quorum loss makes, as `(node, from, to)`.
fn role_changes(members: &BTreeMap<NodeId, Role>, recovery: &Recovery) -> Vec<(NodeId, Role, Role)> {
    let to = |node: &NodeId| {
        if recovery.sealers.contains(node) {
            Role::Sealer
        } else {
            Role::Observer
        }
    };
    let role_changes = members.iter().map(|(node, from)| (*node, *from, to(node)));
    role_changes.filter(|(_, from, to)| from != to).collect()
}
