//! Applies approved changes of a node's role (spec/ledger.md 4).
//!
//! Changes wait in a queue, and each moves its node in *steps* between free, observer and sealer. A step that changes
//! the sealers needs liveness attestations from a quorum of the new set, and waits for the changes before it. A change
//! that stays blocked for too long is *deferred*, so that later ones can proceed. A deferred removal resumes by itself,
//! and any other change when a committee account retries it with `advance`.

use std::collections::BTreeSet;

use althing_types::{Address, NodeId, SealerSet};

use crate::records::{ApprovedChange, LapsedChange};
use crate::{
    BlockTime, BlockedReason, Change, ChangeRequest, Event, Governance, GovernanceOutcome, GovernanceRefusal,
    LapseReason, Proposal, ProposalId, Role, Subject, WAIT_MS_MAX,
};

/// A change of a node's role that is approved but not yet fully applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingChange {
    /// The proposal to which the change belongs.
    pub id: ProposalId,
    pub node: NodeId,
    /// The role that was voted on.
    pub to: Role,
    /// Whether the change stayed blocked for too long, so that later ones no longer wait for it.
    pub is_deferred: bool,
    /// The reason why the next step of the role change is currently blocked, if any.
    pub blocked_by: Option<BlockedReason>,
}

impl Governance {
    /// Returns whether the role change `change` was approved under its sequence number, expired before it
    /// was applied, and is still the latest decision on its node. A Kubernetes manifest that still requests the change
    /// is then not outdated, although that number has been used (ADR 0012).
    pub fn has_lapsed(&self, change: &Change) -> bool {
        let ChangeRequest::Role(node, to) = change.request else {
            return false;
        };
        let subject = Subject::Node(node);
        let matches = |lapsed: &LapsedChange| {
            (lapsed.to, lapsed.force) == (to, change.force)
                && (lapsed.first_number..self.next_number(&subject)).contains(&change.number)
        };
        self.lapsed.get(&node).is_some_and(matches)
    }

    /// Returns the role changes that are approved but not yet fully applied, in the order in which they are applied.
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

    /// Retries the role changes of a passed proposal that were set aside after being blocked for too long.
    ///
    /// # Errors
    ///
    /// Fails if the group has a committee and the account is not on it, or the proposal has no pending change.
    pub fn advance(
        &mut self,
        now: BlockTime,
        account: Address,
        id: ProposalId,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.check_seat(&account)?;
        self.expire(now);
        if !self.is_pending(id) {
            return Err(GovernanceRefusal::Unknown("approved change"));
        }
        for found in self.approved.iter_mut().filter(|found| found.id == id) {
            if found.blocked.take().is_some() {
                found.waiting_since_ms = None;
            }
        }
        self.apply_approved(now);
        if self.is_pending(id) {
            Ok(GovernanceOutcome::Recorded)
        } else {
            Ok(GovernanceOutcome::Passed)
        }
    }

    fn is_pending(&self, id: ProposalId) -> bool {
        self.approved.iter().any(|found| found.id == id)
    }

    /// Returns whether `change` lowers the role of its node.
    pub(crate) fn is_removal(&self, change: &ApprovedChange) -> bool {
        change.to < self.role(&change.node)
    }

    /// Queues the role changes of a proposal that has just passed, and applies the steps that are possible now.
    pub(crate) fn queue_role_changes(&mut self, now: BlockTime, proposal: &Proposal, id: ProposalId) {
        let mut queued = vec![];
        for change in proposal.changes() {
            let ChangeRequest::Role(node, to) = change.request else {
                continue;
            };
            self.drop_approved(&node);
            // Keeping the first number lets the operator vote again for an unchanged manifest if this approval expires
            // too (ADR 0012).
            let lapsed = self.lapsed.remove(&node);
            let again = lapsed.filter(|lapsed| (lapsed.to, lapsed.force) == (to, change.force));
            queued.push(ApprovedChange {
                id,
                node,
                to,
                force: change.force,
                first_number: again.map_or(change.number, |lapsed| lapsed.first_number),
                at: now,
                waiting_since_ms: None,
                blocked: None,
            });
        }
        // New sealers go first, so that a replacement does not lower the fault tolerance on its way.
        queued.sort_by_key(|change| change.to != Role::Sealer);
        // The sealers of a member that loses its seat do not wait for earlier changes, which it may be obstructing.
        let takes_seat = proposal.requests().any(|it| matches!(it, ChangeRequest::Weight(_, 0)));
        let is_urgent = takes_seat && queued.iter().all(|change| change.to != Role::Sealer);
        let count = queued.len();
        self.approved.extend(queued);
        if is_urgent {
            self.approved.rotate_right(count);
        }
        self.apply_approved(now);
    }

    /// Drops the approved change of `node`, which a newer one supersedes.
    fn drop_approved(&mut self, node: &NodeId) {
        let index = self.approved.iter().position(|found| found.node == *node);
        if let Some(superseded) = index.and_then(|index| self.approved.remove(index)) {
            self.events.push(Event::Lapsed {
                id: superseded.id,
                why: LapseReason::Superseded,
            });
        }
    }

    /// Applies every step of the approved role changes that is possible now. Steps that change the sealers are applied
    /// in the order of the queue, and the others at once.
    pub(crate) fn apply_approved(&mut self, now: BlockTime) {
        let mut index = 0;
        let mut blocked_head: Option<ApprovedChange> = None;
        while let Some(found) = self.approved.get(index).cloned() {
            if self.role(&found.node) == found.to {
                self.approved.remove(index);
                if !self.is_pending(found.id) {
                    self.events.push(Event::Done { id: found.id });
                }
                continue;
            }
            let is_deferred = found.blocked.is_some();
            let awaits_advance = is_deferred && !self.is_removal(&found);
            // The removal of a live sealer may need that of a failed one first, so a proposal's removals have no order.
            let is_queue_blocked = blocked_head
                .as_ref()
                .is_some_and(|head| !(head.id == found.id && self.is_removal(head) && self.is_removal(&found)));
            if self.step_changes_sealers(&found) && (is_queue_blocked || awaits_advance) {
                index += 1;
                continue;
            }
            match self.next_step(now, &found) {
                Ok(next) => {
                    self.apply_step(now, index, &found, next);
                    continue;
                }
                Err(_) if is_deferred => {}
                // The head of the queue blocks later changes, but only for a time: one dead node must not stop them all.
                Err(_) if self.may_wait(now, index) => blocked_head = blocked_head.or(Some(found)),
                Err(blocked) => {
                    if let Some(found) = self.approved.get_mut(index) {
                        found.blocked = Some(blocked);
                    }
                    let why = LapseReason::Step(blocked);
                    self.events.push(Event::Lapsed { id: found.id, why });
                }
            }
            index += 1;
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
        if !self.step_changes_sealers(change) {
            return Ok(self.role(&change.node).towards(change.to));
        }
        // This applies even with `force`: the sealers of consecutive blocks differ by at most one node.
        if self.sealers_changed_at == Some(now.height) {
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
        // The vote checked this too, but it counted new sealers that may never have become live.
        if sealers.is_empty() {
            return Err(BlockedReason::LastSealer);
        }
        // Only an attestation shows that a new sealer has the group's extensions, so `force` cannot skip it then.
        let needs_attestation = !change.force || self.extensions.active().next().is_some();
        if next == Role::Sealer && needs_attestation && !live.contains(&change.node) {
            return Err(BlockedReason::NotLive(change.node));
        }
        if change.force {
            return Ok(next);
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
        self.set_role(node, to);
        if to == Role::Free {
            // Attestations are stored in the rows of members, and a lease on a free node would block all others.
            self.proofs.remove(&node);
            if self.lease.as_ref().is_some_and(|lease| lease.node == node) {
                self.end_lease();
            }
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

    pub(crate) fn set_role(&mut self, node: NodeId, role: Role) {
        match role {
            Role::Free => self.members.remove(&node),
            Role::Observer | Role::Sealer => self.members.insert(node, role),
        };
    }
}
