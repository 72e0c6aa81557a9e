//! Casts, withdraws and counts the committee's votes (spec/governance.md 1).
//!
//! The first vote opens a proposal, and it passes once the weight of its votes exceeds the threshold. Proposals that
//! change the same subject can be open together, until one passes and voids the others. Sequence numbers and block
//! heights in each vote prevent replays.

use std::collections::BTreeSet;

use althing_types::Address;

use crate::open::{Scope, StoredProposal};
use crate::validate::check_limit;
use crate::{
    BlockTime, Change, ChangeRequest, Event, Governance, GovernanceLimits, GovernanceOutcome, GovernanceRefusal,
    LapseReason, PassedProposal, Proposal, ProposalId, Setting, Subject,
};

impl Governance {
    /// Casts a vote for `proposal`. It replaces the account's vote for any proposal with exactly the same subjects.
    /// `seen` is the newest height that the voter had read, so that a vote signed before the account's later action cannot
    /// be replayed (ADR 0030).
    ///
    /// # Errors
    ///
    /// Fails if the account lacks a required committee seat or has too many votes, if the vote is stale, or if
    /// [`Self::check_proposal`] fails.
    pub fn vote(
        &mut self,
        now: BlockTime,
        account: Address,
        proposal: &Proposal,
        seen: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.check_seat(&account)?;
        self.expire(now);
        self.check_numbers(proposal)?;
        let id = self.id_of(proposal);
        let stored = StoredProposal::new(id, proposal, &self.permissions);
        let scope = stored.scope();
        self.check_not_stale(now, &account, scope, seen)?;
        // Checked at every vote: the state may have changed since the first one.
        self.check_changes(proposal)?;
        let is_version = proposal
            .subjects()
            .any(|subject| subject == Subject::protocol_version());
        // A protocol version or an extension does not pass with its votes, but with the last of the sealers' attestations
        // that follow them.
        let is_deciding = !proposal.requests().any(ChangeRequest::waits_for_sealers) && self.is_deciding(&id, account);
        // A deciding vote is never stored, so it needs no room.
        if !is_deciding {
            self.check_capacity(&account, &stored)?;
        }
        if is_version {
            self.make_room_for_version_vote();
        }
        self.ended.remove(&(scope, account));
        self.remove_votes(account, |other| other.id != id && other.scope() == scope);
        if self.stored(&id).is_none() {
            self.proposals.push(stored);
            self.events.push(Event::Proposed {
                id,
                proposal: proposal.clone(),
            });
        }
        if let Some(stored) = self.proposals.iter_mut().find(|stored| stored.id == id) {
            stored.votes.insert(account, now);
        }
        self.events.push(Event::Voted { account, id });
        if !is_deciding {
            return Ok(GovernanceOutcome::Recorded);
        }
        self.pass(now, proposal, id);
        Ok(GovernanceOutcome::Passed)
    }

    /// Casts a vote for the next change of the request's subject, as a proposal of its own that is based on the current
    /// block. FISCO's interfaces vote in this way, because they have no arguments for a sequence number or a height.
    ///
    /// # Errors
    ///
    /// Fails if the account lacks a required committee seat, or the change is invalid or has no effect.
    pub fn vote_for_next(
        &mut self,
        now: BlockTime,
        account: Address,
        request: ChangeRequest,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        // The number of an access rule's change depends on which votes are still open.
        self.expire(now);
        let proposal = Proposal::single(self.next_change(request));
        self.vote(now, account, &proposal, now.height)
    }

    /// Returns `request` as an unforced change with the next number of its subject.
    pub fn next_change(&self, request: ChangeRequest) -> Change {
        Change {
            number: self.next_number(&request.subject()),
            request,
            force: false,
        }
    }

    /// Withdraws the vote that `account` cast for the proposal `id` at height `voted_in`, never a later one.
    ///
    /// # Errors
    ///
    /// Fails if the account has no vote for the proposal, or cast it at another height.
    pub fn withdraw(
        &mut self,
        now: BlockTime,
        account: Address,
        id: ProposalId,
        voted_in: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.check_seat(&account)?;
        self.expire(now);
        let stored = self.stored(&id).ok_or(GovernanceRefusal::Unknown("vote"))?;
        let found = stored.votes.get(&account).ok_or(GovernanceRefusal::Unknown("vote"))?;
        if found.height != voted_in {
            return Err(GovernanceRefusal::VersionMismatch {
                what: "vote",
                seen: voted_in,
                found: found.height,
            });
        }
        // Without this record, a signed copy of the vote could still arrive and cast it again (ADR 0030).
        self.ended.insert((stored.scope(), account), now.height);
        self.remove_votes(account, |stored| stored.id == id);
        Ok(GovernanceOutcome::Recorded)
    }

    /// Removes the votes of `account` from the selected proposals, and drops the proposals that have no other vote.
    pub(crate) fn remove_votes(&mut self, account: Address, is_selected: impl Fn(&StoredProposal) -> bool) {
        for stored in &mut self.proposals {
            if stored.votes.contains_key(&account) && is_selected(stored) {
                stored.votes.remove(&account);
                self.events.push(Event::Withdrawn { account, id: stored.id });
            }
        }
        self.proposals.retain(|stored| !stored.votes.is_empty());
    }

    /// Refuses a vote that may be a replay. `seen`, the newest height that the voter knew, must not precede the
    /// account's last action on a proposal with the same subjects, nor the last committee change or recovery. It must
    /// also be neither in the future nor more than [`crate::SEEN_BLOCKS`] old.
    fn check_not_stale(
        &self,
        now: BlockTime,
        account: &Address,
        scope: Scope,
        seen: u64,
    ) -> Result<(), GovernanceRefusal> {
        // A future height would pass every comparison below, and `ended` does not reach back to an older one.
        crate::seen::check_height(now, seen)?;
        let voted = self.votes_of(account).find(|(stored, _)| stored.scope() == scope);
        let ended = self.ended.get(&(scope, *account)).copied();
        let since = [
            (voted.map(|(_, at)| at.height), "this account voted on it"),
            (ended, "this account's vote on it ended"),
            (self.epoch_since, "the committee was changed"),
        ];
        let late = since
            .into_iter()
            .find_map(|(height, what)| Some((height.filter(|height| *height > seen)?, what)));
        if let Some((height, what)) = late {
            return Err(GovernanceRefusal::StaleVote { seen, height, what });
        }
        Ok(())
    }

    /// Returns the open proposals for which `account` has voted, each with the block of that vote.
    fn votes_of(&self, account: &Address) -> impl Iterator<Item = (&StoredProposal, BlockTime)> {
        let proposals = self.proposals.iter();
        proposals.filter_map(move |stored| Some((stored, *stored.votes.get(account)?)))
    }

    /// Returns whether the proposal `id` passes if `account` votes for it. Without a committee, one vote is enough.
    pub fn is_deciding(&self, id: &ProposalId, account: Address) -> bool {
        let earlier = self.stored(id).into_iter().flat_map(|stored| stored.votes.keys());
        let voters: BTreeSet<_> = earlier.copied().chain([account]).collect();
        self.weight_of(&voters) >= self.required_weight()
    }

    /// Returns the block of the vote that gave an open proposal enough weight, or `None` if it has too little.
    pub(crate) fn deciding_vote(&self, stored: &StoredProposal) -> Option<BlockTime> {
        let needed = self.required_weight();
        let mut votes: Vec<_> = stored.votes.iter().collect();
        votes.sort_by_key(|(_, at)| at.height);
        let mut weight = 0;
        let (_, deciding) = votes.into_iter().find(|(account, _)| {
            weight += u64::from(self.seats.get(*account).copied().unwrap_or(0));
            weight >= needed
        })?;
        Some(*deciding)
    }

    /// Checks that a vote for `new` keeps `account` within its own limits. Nothing that other accounts do counts
    /// against them.
    fn check_capacity(&self, account: &Address, new: &StoredProposal) -> Result<(), GovernanceRefusal> {
        let scope = new.scope();
        let kept = self.votes_of(account).map(|(stored, _)| stored);
        let kept: Vec<_> = kept.filter(|stored| stored.scope() != scope).collect();
        // Withdrawn votes count too, or voting and withdrawing would grow the state beyond the limit.
        let ended = self.ended.keys();
        let ended = ended.filter(|(found, voter)| *found != scope && voter == account);
        check_limit(
            "votes of this account, open or withdrawn within 256 blocks",
            kept.len() + ended.count() + 1,
            GovernanceLimits::VOTES_OF_AN_ACCOUNT,
        )?;
        check_limit(
            "bytes of open proposals with a vote of this account",
            kept.iter().map(|stored| stored.bytes()).sum::<usize>() + new.bytes(),
            GovernanceLimits::proposal_bytes(self.seats.len()),
        )
    }

    /// Starts a new committee epoch, after a committee change or a recovery from quorum loss. This voids all open
    /// proposals, and the votes that were signed earlier but arrive later.
    pub(crate) fn begin_epoch(&mut self, now: BlockTime, why: LapseReason) {
        self.epoch += 1;
        self.epoch_since = Some(now.height);
        self.void_proposals(why, |_| true);
        self.ended.clear();
    }

    /// Drops the selected open proposals with their votes.
    pub(crate) fn void_proposals(&mut self, why: LapseReason, is_selected: impl Fn(&StoredProposal) -> bool) {
        let void = self.proposals.extract_if(.., |stored| is_selected(stored));
        self.events
            .extend(void.map(|stored| Event::Lapsed { id: stored.id, why }));
    }

    /// Enacts a proposal that has enough votes. Its role changes are queued, and all other changes are applied at once.
    pub(crate) fn pass(&mut self, now: BlockTime, proposal: &Proposal, id: ProposalId) {
        let subjects: BTreeSet<_> = proposal.subjects().collect();
        self.proposals.retain(|stored| stored.id != id);
        self.events.push(Event::Passed { id });
        self.void_proposals(LapseReason::Outdated, |stored| {
            stored.subjects().any(|subject| subjects.contains(subject))
        });
        // Votes signed earlier now carry an outdated number.
        let scope = crate::open::scope(subjects.iter());
        self.ended.retain(|(found, _), _| *found != scope);
        for change in proposal.changes() {
            match change.request.subject() {
                Subject::Access(_) => self.access_changes = self.access_changes.saturating_add(1),
                subject => drop(self.counters.insert(subject, change.number)),
            }
            // The current block already executes under the old limits and rights.
            self.apply(&change.request, now.height.saturating_add(1));
        }
        if proposal.changes_committee() {
            self.begin_epoch(now, LapseReason::CommitteeChanged);
            self.end_leases_of_former_seats();
        }
        self.record_passed(now, proposal, id);
        if subjects.iter().any(|subject| matches!(subject, Subject::Node(_))) {
            self.queue_role_changes(now, proposal, id);
        } else {
            self.events.push(Event::Done { id });
        }
    }

    /// Applies a change that needs no steps. `since` is the first block for which a setting or an operator counts.
    pub(crate) fn apply(&mut self, request: &ChangeRequest, since: u64) {
        match request {
            ChangeRequest::Weight(account, 0) => drop(self.seats.remove(account)),
            ChangeRequest::Weight(account, weight) => drop(self.seats.insert(*account, *weight)),
            ChangeRequest::Threshold(percent) => self.threshold = *percent,
            ChangeRequest::Config(key, value) => {
                let value = value.clone();
                self.config.insert(key.clone(), Setting { value, since });
            }
            ChangeRequest::Operator(account, true) => drop(self.operators.insert(*account, since)),
            ChangeRequest::Operator(account, false) => drop(self.operators.remove(account)),
            ChangeRequest::Frozen(account, true) => drop(self.frozen.insert(*account)),
            ChangeRequest::Frozen(account, false) => drop(self.frozen.remove(account)),
            ChangeRequest::Permission(permission, grantees) => self.permissions.set(*permission, grantees.clone()),
            ChangeRequest::Extension(setting) => {
                self.extensions = self.extensions.with(*setting).unwrap_or(self.extensions)
            }
            ChangeRequest::Link(setting) => drop(self.links.insert(setting.peer.chain_id, **setting)),
            // Roles change in steps, and the system contract that received the vote stores an access rule itself.
            ChangeRequest::Role(..) | ChangeRequest::Access(..) => {}
        }
    }

    fn record_passed(&mut self, now: BlockTime, proposal: &Proposal, id: ProposalId) {
        if proposal.title().is_empty() {
            return;
        }
        self.passed.retain(|earlier| earlier.title != proposal.title());
        if self.passed.len() >= GovernanceLimits::PASSED {
            self.passed.pop_front();
        }
        self.passed.push_back(PassedProposal {
            id,
            title: proposal.title().to_owned(),
            height: now.height,
        });
    }
}
