//! Votes and their tally (spec/governance.md 1).

use althing_types::{Address, BLOCK_LIMIT_BLOCKS};

use crate::membership::Approved;
use crate::{
    BlockTime, Change, ChangeId, ChangeRequest, Event, Governance, GovernanceLimits, GovernanceOutcome,
    GovernanceRefusal, LapseReason, Role, Setting, Subject, Value,
};

/// Blocks after which a vote, or an approval that is not carried out, is too old.
pub const VOTE_BLOCKS: u64 = 10_000;
/// Block time after which it is, milliseconds: seven days.
pub const VOTE_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// The percentages above which a change may pass.
const THRESHOLDS: std::ops::RangeInclusive<u32> = 50..=99;
/// The weights of a seat.
const WEIGHTS: std::ops::RangeInclusive<u32> = 1..=1_000_000;

/// The content of a vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ballot {
    /// The subject and its requested value.
    pub request: ChangeRequest,
    /// The number of the change. FISCO's interfaces know none: for them it is the next one.
    pub number: u64,
    /// Whether it is to be carried out without proofs of life, for emergencies.
    pub force: bool,
}

/// A vote that counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vote {
    /// The requested value.
    pub to: Value,
    /// Whether without proofs of life.
    pub force: bool,
    /// When it was given.
    pub at: BlockTime,
}

impl Vote {
    pub(crate) const fn holds(&self, now: BlockTime) -> bool {
        holds(self.at, now)
    }
}

/// Whether something of then is not too old now.
pub(crate) const fn holds(at: BlockTime, now: BlockTime) -> bool {
    now.height.saturating_sub(at.height) < VOTE_BLOCKS && now.unix_ms.saturating_sub(at.unix_ms) < VOTE_MS
}

impl Governance {
    /// Casts a vote; only a seat's newest vote on a subject counts. `seen` is the newest height that the voter had read, so that a vote
    /// signed before the account's later action cannot be replayed (ADR 0030).
    ///
    /// # Errors
    /// The account has no seat, the number is not the next one, the vote is stale, or the change is invalid or has no effect.
    pub fn vote(
        &mut self,
        now: BlockTime,
        account: Address,
        ballot: &Ballot,
        seen: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.admit(&account)?;
        self.expire(now);
        let subject = ballot.request.subject();
        let next = self.next_number(&subject);
        if ballot.number != next {
            return Err(GovernanceRefusal::Number {
                found: ballot.number,
                next,
            });
        }
        self.is_in_time(now, &account, &subject, seen)?;
        self.check(&ballot.request)?;
        self.has_room(&account, &subject)?;
        self.has_number(&subject)?;
        let vote = Vote {
            to: ballot.request.to(),
            force: ballot.force,
            at: now,
        };
        let change = self.change(&ballot.request, ballot.force);
        let id = change.id(self.genesis, self.epoch);
        self.ended.remove(&(subject.clone(), account));
        self.votes.entry(subject.clone()).or_default().insert(account, vote);
        self.events.push(Event::Voted { account, id });
        if !self.has_passed(&subject, &ballot.request.to(), ballot.force) {
            return Ok(GovernanceOutcome::Recorded);
        }
        self.pass(now, change, id);
        Ok(GovernanceOutcome::Passed)
    }

    /// Withdraws the vote on a subject that a seat cast at the given height, never a later one.
    ///
    /// # Errors
    /// The account has no vote on the subject, or cast it at another height.
    pub fn withdraw(
        &mut self,
        now: BlockTime,
        account: Address,
        subject: &Subject,
        voted_in: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.admit(&account)?;
        self.expire(now);
        let votes = self.votes.get_mut(subject).ok_or(GovernanceRefusal::Unknown("vote"))?;
        let found = votes.get(&account).ok_or(GovernanceRefusal::Unknown("vote"))?.at.height;
        if found != voted_in {
            return Err(GovernanceRefusal::Changed {
                what: "vote",
                seen: voted_in,
                found,
            });
        }
        votes.remove(&account);
        if votes.is_empty() {
            self.votes.remove(subject);
        }
        self.ended.insert((subject.clone(), account), now.height);
        self.events.push(Event::Withdrawn {
            account,
            subject: subject.clone(),
        });
        Ok(GovernanceOutcome::Recorded)
    }

    /// Whether nothing was decided since that makes a vote void, as far back as that is remembered.
    fn is_in_time(
        &self,
        now: BlockTime,
        account: &Address,
        subject: &Subject,
        seen: u64,
    ) -> Result<(), GovernanceRefusal> {
        if seen > now.height {
            return Err(GovernanceRefusal::Range {
                what: "the newest block that was known",
                found: seen,
                accepted: "a block that is there",
            });
        }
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
            return Err(GovernanceRefusal::Late { seen, height, what });
        }
        if now.height - seen > BLOCK_LIMIT_BLOCKS {
            return Err(GovernanceRefusal::LongAgo {
                seen,
                height: now.height,
                accepted: BLOCK_LIMIT_BLOCKS,
            });
        }
        Ok(())
    }

    /// Forgets what is older than every vote that is still taken.
    pub(crate) fn forget_ended(&mut self, now: BlockTime) {
        self.ended
            .retain(|_, height| now.height.saturating_sub(*height) <= BLOCK_LIMIT_BLOCKS);
    }

    /// A committee change voids open votes, as well as votes signed before it that arrive later.
    pub(crate) fn begin_epoch(&mut self, now: BlockTime) {
        self.epoch += 1;
        self.epoch_since = Some(now.height);
        self.votes.clear();
        self.ended.clear();
    }

    /// The change that a wish would be now.
    pub fn change(&self, request: &ChangeRequest, force: bool) -> Change {
        let subject = request.subject();
        Change {
            request: request.clone(),
            number: self.next_number(&subject),
            from: self.target_value(&subject),
            force,
        }
    }

    /// The identity of a change under the committee of now.
    pub fn id_of(&self, change: &Change) -> ChangeId {
        change.id(self.genesis, self.epoch)
    }

    /// The weight of the votes for a value, and that of all seats.
    pub fn tally(&self, subject: &Subject, to: &Value, force: bool) -> (u64, u64) {
        let votes = self.votes.get(subject).into_iter().flatten();
        let agreed = votes.filter(|(_, vote)| vote.to == *to && vote.force == force);
        let weight = |account: &Address| u64::from(self.seats.get(account).copied().unwrap_or(0));
        let all = self.seats.values().map(|weight| u64::from(*weight)).sum();
        (agreed.map(|(account, _)| weight(account)).sum(), all)
    }

    /// Strictly above the threshold of the weight; where nobody has a seat, one vote is enough.
    fn has_passed(&self, subject: &Subject, to: &Value, force: bool) -> bool {
        let (agreed, all) = self.tally(subject, to, force);
        all == 0 || agreed * 100 > u64::from(self.threshold) * all
    }

    /// Checks that the requested change is allowed.
    fn check(&self, request: &ChangeRequest) -> Result<(), GovernanceRefusal> {
        // Before anything is compared: what was never set is no value that there is already.
        if let ChangeRequest::Config(key, value) = request {
            crate::config::check_setting(key, value)?;
        }
        if self.target_value(&request.subject()) == request.to() {
            return Err(GovernanceRefusal::NoChange);
        }
        match request {
            ChangeRequest::Role(node, role) => self.check_role(*role, self.role(node)),
            ChangeRequest::Weight(account, weight) => self.check_weight(account, *weight),
            ChangeRequest::Threshold(_) if self.seats.is_empty() => Err(GovernanceRefusal::NoCommittee),
            ChangeRequest::Threshold(percent) if THRESHOLDS.contains(percent) => Ok(()),
            ChangeRequest::Threshold(percent) => Err(GovernanceRefusal::Range {
                what: "the threshold",
                found: u64::from(*percent),
                accepted: "50 to 99",
            }),
            ChangeRequest::Config(..) => Ok(()),
            ChangeRequest::Operator(account, operator) => self.check_operator(account, *operator),
            ChangeRequest::Frozen(account, true) if self.seats.contains_key(account) => {
                Err(GovernanceRefusal::SeatIsNotFrozen(*account))
            }
            ChangeRequest::Frozen(..) => Ok(()),
        }
    }

    fn check_operator(&self, account: &Address, operator: bool) -> Result<(), GovernanceRefusal> {
        if !operator {
            return Ok(());
        }
        if self.seats.contains_key(account) {
            return Err(GovernanceRefusal::SeatIsNoOperator(*account));
        }
        match self.operators.len() < GovernanceLimits::OPERATORS {
            true => Ok(()),
            false => Err(GovernanceRefusal::Full {
                what: "operators",
                found: self.operators.len(),
                accepted: GovernanceLimits::OPERATORS,
            }),
        }
    }

    fn check_role(&self, to: Role, from: Role) -> Result<(), GovernanceRefusal> {
        // A removal that was approved when there were more of them can still be voted down.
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
        Ok(())
    }

    fn check_weight(&self, account: &Address, weight: u32) -> Result<(), GovernanceRefusal> {
        // The race for the first seat is closed by genesis.
        if self.seats.is_empty() {
            return Err(GovernanceRefusal::NoCommittee);
        }
        if weight == 0 && self.seats.len() == 1 {
            return Err(GovernanceRefusal::LastSeat);
        }
        if weight != 0 && self.operators.contains_key(account) {
            return Err(GovernanceRefusal::OperatorHasNoSeat(*account));
        }
        if weight != 0 && self.frozen.contains(account) {
            return Err(GovernanceRefusal::FrozenHasNoSeat(*account));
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

    fn has_room(&self, account: &Address, subject: &Subject) -> Result<(), GovernanceRefusal> {
        let of_others = self.votes.iter().filter(|(found, _)| *found != subject);
        let open = of_others.filter(|(_, votes)| votes.contains_key(account)).count();
        let ended = self.ended.keys();
        let found = open + ended.filter(|(found, of)| found != subject && of == account).count();
        if found >= GovernanceLimits::VOTES_OF_AN_ACCOUNT {
            return Err(GovernanceRefusal::Full {
                what: "votes of this account, open or ended within 1000 blocks",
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

    /// Numbers stay for good, so that of accounts there are only so many.
    fn has_number(&self, subject: &Subject) -> Result<(), GovernanceRefusal> {
        let is_account = |subject: &Subject| matches!(subject, Subject::Operator(_) | Subject::Account(_));
        if !is_account(subject) || self.counters.contains_key(subject) {
            return Ok(());
        }
        let found = self.counters.keys().filter(|subject| is_account(subject)).count();
        match found < GovernanceLimits::ACCOUNTS {
            true => Ok(()),
            false => Err(GovernanceRefusal::Full {
                what: "accounts that changes were about",
                found,
                accepted: GovernanceLimits::ACCOUNTS,
            }),
        }
    }

    /// The counter moves and rivals die; then it is carried out, or joins those that are.
    fn pass(&mut self, now: BlockTime, change: Change, id: ChangeId) {
        let subject = change.request.subject();
        self.counters.insert(subject.clone(), change.number);
        self.votes.remove(&subject);
        // Votes signed earlier now carry an outdated number.
        self.ended.retain(|(found, _), _| *found != subject);
        self.events.push(Event::Passed { id });
        // This change supersedes earlier approvals on the same subject.
        self.drop_approved(&subject);
        match &change.request {
            ChangeRequest::Role(node, role) => {
                let lapsed = self.lapsed.remove(node);
                let again = lapsed.filter(|lapsed| (lapsed.to, lapsed.force) == (*role, change.force));
                self.approved.push_back(Approved {
                    id,
                    node: *node,
                    to: *role,
                    force: change.force,
                    first: again.map_or(change.number, |lapsed| lapsed.first),
                    at: now,
                    tried_ms: None,
                    blocked: None,
                });
                self.look(now);
            }
            ChangeRequest::Weight(account, 0) => drop(self.seats.remove(account)),
            ChangeRequest::Weight(account, weight) => drop(self.seats.insert(*account, *weight)),
            ChangeRequest::Threshold(percent) => self.threshold = *percent,
            ChangeRequest::Config(key, value) => {
                let setting = Setting {
                    value: value.clone(),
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
        let overtaken = self.approved.iter().filter(|found| found.node == *node);
        let overtaken = overtaken.map(|found| Event::Lapsed {
            id: found.id,
            why: LapseReason::Overtaken,
        });
        self.events.extend(overtaken.collect::<Vec<_>>());
        self.approved.retain(|found| found.node != *node);
    }
}
