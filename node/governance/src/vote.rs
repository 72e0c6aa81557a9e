//! Casts, withdraws and counts the committee's votes (spec/governance.md 1).
//!
//! Each account has one vote per subject. A change passes once the weight of the votes for the same value exceeds the
//! threshold. Sequence numbers and block heights in each vote prevent replays.

use std::collections::BTreeSet;

use althing_types::codec::SEALERS_MAX;
use althing_types::{Address, NodeId};

use crate::config::PROTOCOL_VERSION;
use crate::records::{ApprovedChange, Ballot, Vote};
use crate::{
    BlockTime, Change, ChangeId, ChangeRequest, Event, Governance, GovernanceLimits, GovernanceOutcome,
    GovernanceRefusal, LapseReason, Role, Setting, Subject, Value, version,
};

/// The valid voting thresholds, in percent of the committee's weight.
const THRESHOLDS: std::ops::RangeInclusive<u32> = 50..=99;
/// The valid voting weights of a committee seat.
const WEIGHTS: std::ops::RangeInclusive<u32> = 1..=1_000_000;

impl Governance {
    /// Casts a vote; only an account's newest vote on a subject (the node, account or setting voted on) counts. `seen`
    /// is the newest height that the voter had read, so that a vote signed before the account's later action cannot be
    /// replayed (ADR 0030).
    ///
    /// # Errors
    ///
    /// Fails if the account lacks a required committee seat, the ballot's sequence number is not the next one, the vote
    /// is stale, or the change is invalid or has no effect.
    pub fn vote(
        &mut self,
        now: BlockTime,
        account: Address,
        ballot: &Ballot,
        seen: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.check_seat(&account)?;
        self.expire(now);
        let subject = ballot.request.subject();
        let next = self.next_number(&subject);
        // The number makes a replayed vote, or one from a reverted manifest, harmless.
        if ballot.number != next {
            return Err(GovernanceRefusal::Number {
                found: ballot.number,
                next,
            });
        }
        self.check_not_stale(now, &account, &subject, seen)?;
        // Checked at every vote: the state may have changed since the first one.
        self.check_request(&account, &ballot.request)?;
        self.check_capacity(&account, &subject)?;
        self.check_counter_limit(&subject)?;
        let vote = Vote {
            to: ballot.request.to(),
            force: ballot.force,
            at: now,
            number: matches!(subject, Subject::Access(_)).then_some(next),
        };
        let change = self.change(&ballot.request, ballot.force);
        let id = change.id(self.genesis, self.epoch);
        let is_version = subject == version::subject();
        if is_version {
            self.make_room_for_version_vote();
        }
        self.ended.remove(&(subject.clone(), account));
        self.votes.entry(subject.clone()).or_default().insert(account, vote);
        self.events.push(Event::Voted { account, id });
        // A protocol version does not pass with its votes, but with the last of the sealers' attestations that follow
        // them.
        if is_version || !self.has_passed(&subject, &ballot.request.to(), ballot.force) {
            return Ok(GovernanceOutcome::Recorded);
        }
        self.pass(now, change, id);
        Ok(GovernanceOutcome::Passed)
    }

    /// Casts a vote for the next change of the request's subject, based on the current block. FISCO's interfaces vote in
    /// this way, because they have no arguments for a sequence number or a height.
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
        let ballot = Ballot {
            number: self.next_number(&request.subject()),
            request,
            force: false,
        };
        self.vote(now, account, &ballot, now.height)
    }

    /// Withdraws the governance vote that `account` cast on `subject` at height `voted_in`, never a later one.
    ///
    /// # Errors
    ///
    /// Fails if the account has no vote on the subject, or cast it at another height.
    pub fn withdraw(
        &mut self,
        now: BlockTime,
        account: Address,
        subject: &Subject,
        voted_in: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.check_seat(&account)?;
        self.expire(now);
        let votes = self.votes.get_mut(subject).ok_or(GovernanceRefusal::Unknown("vote"))?;
        let found = votes.get(&account).ok_or(GovernanceRefusal::Unknown("vote"))?.at.height;
        if found != voted_in {
            return Err(GovernanceRefusal::VersionMismatch {
                what: "vote",
                seen: voted_in,
                found,
            });
        }
        votes.remove(&account);
        if votes.is_empty() {
            self.votes.remove(subject);
        }
        // Without this record, a signed copy of the vote could still arrive and cast it again (ADR 0030).
        self.ended.insert((subject.clone(), account), now.height);
        self.events.push(Event::Withdrawn {
            account,
            subject: subject.clone(),
        });
        Ok(GovernanceOutcome::Recorded)
    }

    /// Refuses a governance vote that may be a replay. `seen`, the newest height that the voter knew, must not precede
    /// the account's last action on `subject`, nor the last committee change or recovery from quorum loss. It must also
    /// be neither in the future nor more than [`crate::SEEN_BLOCKS`] old.
    fn check_not_stale(
        &self,
        now: BlockTime,
        account: &Address,
        subject: &Subject,
        seen: u64,
    ) -> Result<(), GovernanceRefusal> {
        // A future height would pass every comparison below, and `ended` does not reach back to an older one.
        crate::seen::check_height(now, seen)?;
        let voted = self.vote_of(subject, account).map(|vote| vote.at.height);
        let ended = self.ended.get(&(subject.clone(), *account)).copied();
        let since = [
            (voted, "this account voted on it"),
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

    /// Starts a new committee epoch, after a committee change or a recovery from quorum loss. This discards all open
    /// votes, and invalidates votes that were signed earlier but arrive later.
    pub(crate) fn begin_epoch(&mut self, now: BlockTime) {
        self.epoch += 1;
        self.epoch_since = Some(now.height);
        self.votes.clear();
        self.ended.clear();
    }

    /// Returns the change that a vote for `request` would support now, with the subject's next sequence number and
    /// previous value filled in.
    pub fn change(&self, request: &ChangeRequest, force: bool) -> Change {
        let subject = request.subject();
        Change {
            request: request.clone(),
            number: self.next_number(&subject),
            from: self.replaced_value(request),
            force,
        }
    }

    /// Returns the value that `request` would replace. For an access rule this is the opposite of the requested value,
    /// because the system contracts refuse a vote that would change nothing.
    fn replaced_value(&self, request: &ChangeRequest) -> Value {
        match request {
            ChangeRequest::Access(_, is_set) => Value::Flag(!is_set),
            _ => self.target_value(&request.subject()),
        }
    }

    /// Returns the id of `change` in this group and the current committee epoch.
    pub fn id_of(&self, change: &Change) -> ChangeId {
        change.id(self.genesis, self.epoch)
    }

    /// Returns the committee weight that has voted to set `subject` to `to` with this `force` flag, and the total
    /// weight of the committee.
    pub fn tally(&self, subject: &Subject, to: &Value, force: bool) -> (u64, u64) {
        let votes = self.votes.get(subject).into_iter().flatten();
        // `force` skips the liveness checks, so an ordinary vote must not count for a forced change.
        let agreed = votes.filter(|(_, vote)| vote.to == *to && vote.force == force);
        let weight = |account: &Address| u64::from(self.seats.get(account).copied().unwrap_or(0));
        let all = self.seats.values().map(|weight| u64::from(*weight)).sum();
        (agreed.map(|(account, _)| weight(account)).sum(), all)
    }

    /// Returns whether the weight of the votes for this value is strictly above the threshold. Without a committee, one
    /// vote is enough.
    fn has_passed(&self, subject: &Subject, to: &Value, force: bool) -> bool {
        let (agreed, all) = self.tally(subject, to, force);
        all == 0 || agreed * 100 > u64::from(self.threshold) * all
    }

    /// Checks that the requested change is allowed.
    fn check_request(&self, voter: &Address, request: &ChangeRequest) -> Result<(), GovernanceRefusal> {
        // Validate the setting first, because an unset key reads as "": an empty value must be refused as invalid, not
        // as unchanged.
        if let ChangeRequest::Config(key, value) = request {
            crate::config::check_setting(key, value)?;
        }
        // Compare with the target, not the current role: a vote for the current role cancels a pending change.
        if self.replaced_value(request) == request.to() {
            return Err(GovernanceRefusal::NoChange);
        }
        match request {
            ChangeRequest::Role(node, role) => self.check_role(node, *role),
            ChangeRequest::Weight(account, weight) => self.check_weight(account, *weight),
            ChangeRequest::Threshold(_) if self.seats.is_empty() => Err(GovernanceRefusal::NoCommittee),
            ChangeRequest::Threshold(percent) if THRESHOLDS.contains(percent) => Ok(()),
            ChangeRequest::Threshold(percent) => Err(GovernanceRefusal::Range {
                what: "the threshold",
                found: u64::from(*percent),
                accepted: "50 to 99",
            }),
            ChangeRequest::Config(key, value) if key == PROTOCOL_VERSION => self.check_version(value),
            ChangeRequest::Config(..) => Ok(()),
            ChangeRequest::Operator(account, operator) => self.check_operator(account, *operator),
            ChangeRequest::Frozen(account, true) if self.seats.contains_key(account) => {
                Err(GovernanceRefusal::SeatCannotBeFrozen(*account))
            }
            // Without a committee any one vote passes, so any account could take over any contract.
            ChangeRequest::Access(rule, _) if self.seats.is_empty() && rule.contract().is_some() => {
                Err(GovernanceRefusal::NoCommittee)
            }
            ChangeRequest::Frozen(..) | ChangeRequest::Access(..) => Ok(()),
            ChangeRequest::Permission(permission, grantees) => self.check_proposal(voter, *permission, grantees),
        }
    }

    fn check_operator(&self, account: &Address, operator: bool) -> Result<(), GovernanceRefusal> {
        if !operator {
            return Ok(());
        }
        if self.seats.contains_key(account) {
            return Err(GovernanceRefusal::SeatCannotBeOperator(*account));
        }
        if self.operators.len() < GovernanceLimits::OPERATORS {
            Ok(())
        } else {
            Err(GovernanceRefusal::Full {
                what: "operators",
                found: self.operators.len(),
                accepted: GovernanceLimits::OPERATORS,
            })
        }
    }

    fn check_role(&self, node: &NodeId, to: Role) -> Result<(), GovernanceRefusal> {
        let from = self.role(node);
        // A vote to keep the last sealer stays possible, to cancel a removal that was approved when there were more
        // sealers.
        if from == Role::Sealer && to != Role::Sealer && self.sealers().len() == 1 {
            return Err(GovernanceRefusal::LastSealer);
        }
        if from == Role::Free && self.members.len() >= GovernanceLimits::MEMBERS && to != Role::Free {
            return Err(GovernanceRefusal::Full {
                what: "members",
                found: self.members.len(),
                accepted: GovernanceLimits::MEMBERS,
            });
        }
        if to == Role::Sealer {
            self.check_sealer_limit(node)?;
        }
        Ok(())
    }

    /// Checks that making `node` a sealer would not exceed [`SEALERS_MAX`], which is the most signatures that consensus
    /// messages and certificates hold.
    fn check_sealer_limit(&self, node: &NodeId) -> Result<(), GovernanceRefusal> {
        // An approved addition counts at once. An approved removal does not, because it may be deferred or expire.
        let joining = self.approved.iter().filter(|change| change.to == Role::Sealer);
        let mut others: BTreeSet<NodeId> = joining.map(|change| change.node).collect();
        others.extend(self.sealers().as_slice());
        others.remove(node);
        if others.len() < SEALERS_MAX {
            Ok(())
        } else {
            Err(GovernanceRefusal::Full {
                what: "current and approved sealers",
                found: others.len(),
                accepted: SEALERS_MAX,
            })
        }
    }

    fn check_weight(&self, account: &Address, weight: u32) -> Result<(), GovernanceRefusal> {
        // Without a committee any one vote passes, so the first account to grant itself a seat would own the group.
        if self.seats.is_empty() {
            return Err(GovernanceRefusal::NoCommittee);
        }
        if weight == 0 && self.seats.len() == 1 {
            return Err(GovernanceRefusal::LastSeat);
        }
        if weight != 0 && self.operators.contains_key(account) {
            return Err(GovernanceRefusal::OperatorCannotHaveSeat(*account));
        }
        if weight != 0 && self.frozen.contains(account) {
            return Err(GovernanceRefusal::FrozenCannotHaveSeat(*account));
        }
        if weight != 0 && !WEIGHTS.contains(&weight) {
            return Err(GovernanceRefusal::Range {
                what: "the weight",
                found: u64::from(weight),
                accepted: "0 to 1000000",
            });
        }
        if !self.seats.contains_key(account) && self.seats.len() >= GovernanceLimits::SEATS {
            return Err(GovernanceRefusal::Full {
                what: "seats",
                found: self.seats.len(),
                accepted: GovernanceLimits::SEATS,
            });
        }
        Ok(())
    }

    fn check_capacity(&self, account: &Address, subject: &Subject) -> Result<(), GovernanceRefusal> {
        let of_others = self.votes.iter().filter(|(found, _)| *found != subject);
        let open = of_others.filter(|(_, votes)| votes.contains_key(account)).count();
        // Ended votes count too, or voting and withdrawing would grow the state beyond the limit.
        let ended = self.ended.keys();
        let found = open + ended.filter(|(found, of)| found != subject && of == account).count();
        if found >= GovernanceLimits::VOTES_OF_AN_ACCOUNT {
            return Err(GovernanceRefusal::Full {
                what: "votes of this account, open or ended within 256 blocks",
                found,
                accepted: GovernanceLimits::VOTES_OF_AN_ACCOUNT,
            });
        }
        if self.approved.len() >= GovernanceLimits::APPROVED {
            return Err(GovernanceRefusal::Full {
                what: "approved changes",
                found: self.approved.len(),
                accepted: GovernanceLimits::APPROVED,
            });
        }
        Ok(())
    }

    /// Refuses a vote on an account's permission to deploy or its frozen status if that needs a new sequence counter,
    /// and the limit on counters is reached. Counters are never deleted, because an old vote could then be replayed.
    fn check_counter_limit(&self, subject: &Subject) -> Result<(), GovernanceRefusal> {
        let is_account = |subject: &Subject| matches!(subject, Subject::Operator(_) | Subject::Account(_));
        if !is_account(subject) || self.counters.contains_key(subject) {
            return Ok(());
        }
        let found = self.counters.keys().filter(|subject| is_account(subject)).count();
        if found < GovernanceLimits::ACCOUNTS {
            Ok(())
        } else {
            Err(GovernanceRefusal::Full {
                what: "accounts with a vote history",
                found,
                accepted: GovernanceLimits::ACCOUNTS,
            })
        }
    }

    /// Enacts a change that has enough votes: advances its subject's sequence number and drops all votes on the
    /// subject. A role change is queued; any other is applied at once.
    pub(crate) fn pass(&mut self, now: BlockTime, change: Change, id: ChangeId) {
        let subject = change.request.subject();
        if !matches!(subject, Subject::Access(_)) {
            self.counters.insert(subject.clone(), change.number);
        }
        self.votes.remove(&subject);
        // Votes signed earlier now carry an outdated number.
        self.ended.retain(|(found, _), _| *found != subject);
        self.events.push(Event::Passed { id });
        // This change supersedes earlier approvals on the same subject.
        self.drop_approved(&subject);
        match &change.request {
            ChangeRequest::Role(node, role) => {
                let lapsed = self.lapsed.remove(node);
                // Keeping the first number lets the operator vote again for an unchanged manifest if this approval
                // expires too (ADR 0021).
                let again = lapsed.filter(|lapsed| (lapsed.to, lapsed.force) == (*role, change.force));
                self.approved.push_back(ApprovedChange {
                    id,
                    node: *node,
                    to: *role,
                    force: change.force,
                    first_number: again.map_or(change.number, |lapsed| lapsed.first_number),
                    at: now,
                    waiting_since_ms: None,
                    blocked: None,
                });
                self.apply_approved(now);
            }
            ChangeRequest::Weight(account, 0) => drop(self.seats.remove(account)),
            ChangeRequest::Weight(account, weight) => drop(self.seats.insert(*account, *weight)),
            ChangeRequest::Threshold(percent) => self.threshold = *percent,
            ChangeRequest::Config(key, value) => {
                let setting = Setting {
                    value: value.clone(),
                    // The current block already executes under the old limits.
                    since: now.height.saturating_add(1),
                };
                self.config.insert(key.clone(), setting);
            }
            ChangeRequest::Operator(account, true) => {
                self.operators.insert(*account, now.height.saturating_add(1));
            }
            ChangeRequest::Operator(account, false) => drop(self.operators.remove(account)),
            ChangeRequest::Frozen(account, true) => drop(self.frozen.insert(*account)),
            ChangeRequest::Frozen(account, false) => drop(self.frozen.remove(account)),
            ChangeRequest::Permission(permission, grantees) => self.permissions.set(*permission, grantees.clone()),
            // The system contract that received the vote stores the rule itself.
            ChangeRequest::Access(..) => self.access_changes = self.access_changes.saturating_add(1),
        }
        if subject.changes_committee() {
            self.begin_epoch(now);
        }
        if !matches!(subject, Subject::Node(_)) {
            self.events.push(Event::Done { id });
        }
    }

    fn drop_approved(&mut self, subject: &Subject) {
        let Subject::Node(node) = subject else { return };
        let superseded = self.approved.iter().filter(|found| found.node == *node);
        let superseded = superseded.map(|found| Event::Lapsed {
            id: found.id,
            why: LapseReason::Superseded,
        });
        self.events.extend(superseded.collect::<Vec<_>>());
        self.approved.retain(|found| found.node != *node);
    }
}
