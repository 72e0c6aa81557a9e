//! How an approved change of a role is carried out: step by step, one at a time, and only while a quorum is proven to live
//! (spec/ledger.md 4).

use std::collections::BTreeSet;

use althing_types::{Address, NodeId, SealerSet};

use crate::records::{ApprovedChange, LapsedChange};
use crate::{
    Ballot, BlockTime, BlockedReason, ChangeId, ChangeRequest, Event, Governance, GovernanceOutcome, GovernanceRefusal,
    LapseReason, Role, Subject, WAIT_MS_MAX,
};

/// A change that has its votes and is not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingChange {
    /// Its identity.
    pub id: ChangeId,
    pub node: NodeId,
    /// The role that was voted on.
    pub to: Role,
    /// Whether it was set aside until `advance`.
    pub is_deferred: bool,
    /// The reason why the next step is currently blocked, if any.
    pub blocked_by: Option<BlockedReason>,
}

impl Governance {
    /// Whether this ballot passed under its number, lapsed before it was applied, and is still the latest decision on its subject. A
    /// declaration that still requests it is therefore not stale (ADR 0021).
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

    /// The changes that have their votes and are not carried out, in the order in which they passed.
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

    /// Retries an approved change that was deferred.
    ///
    /// # Errors
    /// The account has no seat, or the change is not currently approved.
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

    /// Applies the steps of approved changes in order, until one is blocked. Deferred changes are skipped.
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

    /// Whether a blocked step may wait longer; its time begins with the first attempt.
    fn may_wait(&mut self, now: BlockTime, index: usize) -> bool {
        let Some(found) = self.approved.get_mut(index) else {
            return true;
        };
        let since = *found.waiting_since_ms.get_or_insert(now.unix_ms);
        now.unix_ms.saturating_sub(since) < WAIT_MS_MAX
    }

    /// Whether the next step of an approved change, deferred or not, is possible with this node and impossible without it.
    pub(crate) fn is_needed_by_a_change(&self, now: BlockTime, node: &NodeId) -> bool {
        // Its own proof is not asked for: the holder of a lease on it can discard that by returning the lease.
        let mut with = self.live(now);
        let mut without = self.live(now);
        with.insert(*node);
        without.remove(node);
        let needs = |change| self.step_with(change, &with).is_ok() && self.step_with(change, &without).is_err();
        self.approved.iter().any(needs)
    }

    /// A step between free and observer leaves the quorum as it is.
    fn step_changes_sealers(&self, change: &ApprovedChange) -> bool {
        let from = self.role(&change.node);
        from == Role::Sealer || from.towards(change.to) == Role::Sealer
    }

    /// The role that a change's next step gives, unless the step is blocked.
    fn next_step(&self, now: BlockTime, change: &ApprovedChange) -> Result<Role, BlockedReason> {
        // Before `force`: the sealers of consecutive blocks differ by one node at most, even in an emergency.
        if self.step_changes_sealers(change) && self.sealers_changed_at == Some(now.height) {
            return Err(BlockedReason::SealersAlreadyChanged);
        }
        self.step_with(change, &self.live(now))
    }

    /// The same in a block that may change the sealers, if these nodes live.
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
                // Proofs are stored in the rows of members, and a lease on a free node would block all others.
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
