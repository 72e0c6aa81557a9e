//! Applies approved changes of a node's role (spec/ledger.md 4).
//!
//! Changes wait in a queue, and each moves its node in *steps* between free, observer and sealer. A step that changes
//! the sealers needs liveness attestations from a quorum of the new set. A change that stays blocked for too long is
//! *deferred*, so that later ones can proceed, until a committee account retries it with `advance`.

use std::collections::BTreeSet;

use althing_types::{Address, NodeId, SealerSet};

use crate::records::{ApprovedChange, LapsedChange};
use crate::{
    Ballot, BlockTime, BlockedReason, ChangeId, ChangeRequest, Event, Governance, GovernanceOutcome, GovernanceRefusal,
    LapseReason, Role, Subject, WAIT_MS_MAX,
};

/// A change of a node's role that is approved but not yet fully applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingChange {
    /// The hash that identifies the change.
    pub id: ChangeId,
    pub node: NodeId,
    /// The role that was voted on.
    pub to: Role,
    /// Whether the change stayed blocked for too long, and is skipped until someone calls `advance`.
    pub is_deferred: bool,
    /// The reason why the next step of the role change is currently blocked, if any.
    pub blocked_by: Option<BlockedReason>,
}

impl Governance {
    /// Returns whether the role change in `ballot` was approved under the ballot's sequence number, expired before it
    /// was applied, and is still the latest decision on its node. A Kubernetes manifest that still requests the change
    /// is then not outdated, although that number has been used (ADR 0021).
    pub fn has_lapsed(&self, ballot: &Ballot) -> bool {
        let ChangeRequest::Role(node, to) = ballot.request else {
            return false;
        };
        let subject = Subject::Node(node);
        let matches = |lapsed: &LapsedChange| {
            (lapsed.to, lapsed.force) == (to, ballot.force)
                && (lapsed.first_number..self.next_number(&subject)).contains(&ballot.number)
        };
        self.lapsed.get(&node).is_some_and(matches)
    }

    /// Returns the role changes that are approved but not yet fully applied, in the order in which they passed.
    pub fn pending(&self, now: BlockTime) -> Vec<PendingChange> {
        let pending = self.approved.iter().map(|found| PendingChange {
            id: found.id,
            node: found.node,
            to: found.to,
            is_deferred: found.blocked.is_some(),
            blocked_by: self.next_step(now, found).err(),
        });
        pending.collect()
    }

    /// Retries an approved change of a node's role that was set aside after being blocked for too long.
    ///
    /// # Errors
    ///
    /// Fails if the group has a committee and the account is not on it, or the change is not currently approved.
    pub fn advance(
        &mut self,
        now: BlockTime,
        account: Address,
        id: ChangeId,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.check_seat(&account)?;
        self.expire(now);
        let found = self.approved.iter_mut().find(|found| found.id == id);
        let found = found.ok_or(GovernanceRefusal::Unknown("approved change"))?;
        if found.blocked.take().is_some() {
            found.waiting_since_ms = None;
        }
        self.apply_approved(now);
        if self.approved.iter().any(|found| found.id == id) {
            Ok(GovernanceOutcome::Recorded)
        } else {
            Ok(GovernanceOutcome::Passed)
        }
    }

    /// Applies approved changes of nodes' roles in order, one role transition at a time, until one is blocked. Changes
    /// that were set aside after being blocked for too long are skipped.
    pub(crate) fn apply_approved(&mut self, now: BlockTime) {
        while let Some(index) = self.approved.iter().position(|found| found.blocked.is_none()) {
            let Some(found) = self.approved.get(index).cloned() else {
                return;
            };
            if self.role(&found.node) == found.to {
                self.approved.remove(index);
                self.events.push(Event::Done { id: found.id });
                continue;
            }
            match self.next_step(now, &found) {
                Ok(next) => self.apply_step(now, index, &found, next),
                // The head of the queue blocks later changes, but only for a time: one dead node must not stop them all.
                Err(_) if self.may_wait(now, index) => return,
                Err(blocked) => {
                    if let Some(found) = self.approved.get_mut(index) {
                        found.blocked = Some(blocked);
                    }
                    let why = LapseReason::Step(blocked);
                    self.events.push(Event::Lapsed { id: found.id, why });
                }
            }
        }
    }

    /// Returns whether the blocked role change at `index` may keep waiting, instead of being set aside so that later
    /// ones can proceed. The first call for each role transition starts its waiting time.
    fn may_wait(&mut self, now: BlockTime, index: usize) -> bool {
        let Some(found) = self.approved.get_mut(index) else {
            return true;
        };
        let since = *found.waiting_since_ms.get_or_insert(now.unix_ms);
        now.unix_ms.saturating_sub(since) < WAIT_MS_MAX
    }

    /// Returns whether taking `node` down would block an approved role change: its next step is possible while `node`
    /// is live, and impossible otherwise. Changes that are set aside for a later retry count too.
    pub(crate) fn is_needed_by_a_change(&self, now: BlockTime, node: &NodeId) -> bool {
        // The node is assumed live without an attestation, because the holder of a lease on it could discard that by
        // releasing the lease.
        let mut with = self.live(now);
        let mut without = self.live(now);
        with.insert(*node);
        without.remove(node);
        let needs = |change| self.step_with(change, &with).is_ok() && self.step_with(change, &without).is_err();
        self.approved.iter().any(needs)
    }

    /// Returns whether the next step of `change` adds or removes a sealer. A step between non-member and observer does
    /// not, and so leaves the quorum as it is.
    fn step_changes_sealers(&self, change: &ApprovedChange) -> bool {
        let from = self.role(&change.node);
        from == Role::Sealer || from.towards(change.to) == Role::Sealer
    }

    /// Returns the role that the next step of `change` gives its node, or the reason why that step is blocked.
    fn next_step(&self, now: BlockTime, change: &ApprovedChange) -> Result<Role, BlockedReason> {
        // This applies even with `force`: the sealers of consecutive blocks differ by at most one node.
        if self.step_changes_sealers(change) && self.sealers_changed_at == Some(now.height) {
            return Err(BlockedReason::SealersAlreadyChanged);
        }
        self.step_with(change, &self.live(now))
    }

    /// Returns the role that the next step of `change` would give its node if exactly the nodes in `live` were live, or
    /// the reason why it would be blocked. It ignores the limit of one sealer change per block.
    fn step_with(&self, change: &ApprovedChange, live: &BTreeSet<NodeId>) -> Result<Role, BlockedReason> {
        let next = self.role(&change.node).towards(change.to);
        if !self.step_changes_sealers(change) {
            return Ok(next);
        }
        let mut sealers = self.sealers().as_slice().to_vec();
        match next {
            Role::Sealer => sealers.push(change.node),
            Role::Observer | Role::Free => sealers.retain(|node| *node != change.node),
        }
        let sealers = SealerSet::new(sealers);
        // The vote checked this too, but other removals may have been applied since.
        if sealers.is_empty() {
            return Err(BlockedReason::LastSealer);
        }
        if change.force {
            return Ok(next);
        }
        if next == Role::Sealer && !live.contains(&change.node) {
            return Err(BlockedReason::NotLive(change.node));
        }
        // Counted in the new set, which must commit the next block. A failed sealer can therefore be removed.
        let live = live.iter().filter(|node| sealers.contains(node)).count();
        let needed = self.fault_model.quorum(sealers.len());
        if live >= needed {
            Ok(next)
        } else {
            Err(BlockedReason::Quorum { live, needed })
        }
    }

    fn apply_step(&mut self, now: BlockTime, index: usize, change: &ApprovedChange, to: Role) {
        let node = change.node;
        let from = self.role(&change.node);
        match to {
            Role::Free => {
                // Attestations are stored in the rows of members, and a lease on a free node would block all others.
                self.members.remove(&node);
                self.proofs.remove(&node);
                if self.lease.as_ref().is_some_and(|lease| lease.node == node) {
                    self.end_lease();
                }
            }
            Role::Observer | Role::Sealer => drop(self.members.insert(node, to)),
        }
        if from == Role::Sealer || to == Role::Sealer {
            self.sealers_changed_at = Some(now.height);
        }
        if let Some(found) = self.approved.get_mut(index) {
            found.waiting_since_ms = None;
        }
        let id = change.id;
        self.events.push(Event::Stepped { id, node, from, to });
    }
}
