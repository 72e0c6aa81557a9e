//! The committee's rules, as a second implementation that counts the votes of each block (spec/governance.md 1).
//!
//! It takes from the receipts which calls were accepted, and requires that each of them was allowed. The node's seats, votes, change
//! numbers and values must then equal its own.

use std::collections::{BTreeMap, HashMap};

use althing_execution::GOVERNANCE;
use althing_governance::{
    Ballot, BlockTime, ChangeRequest, Governance, PROTOCOL_VERSION, Role, SeenBlock, Subject, Value, abi,
};
use althing_types::{Address, B256, Bytes};

use super::history::{Decided, History};
use super::{Verdict, Violation, require};
use crate::plan::Plan;

const NAME: &str = "governance";
/// The age at which a vote expires.
const VOTE_MS: u64 = 7 * 86_400_000;
/// How long a call stays valid after the block that it names has got a successor.
const CALL_MS: u64 = 600_000;
/// How many blocks old the block that a call names may be.
const CALL_BLOCKS: u64 = 256;

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Vote(Ballot),
    /// Withdraws the vote on a subject that was cast at this height.
    Withdraw(Subject, u64),
    WithdrawAll,
}

/// A call of the governance contract.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// The number of the account that signs it.
    pub(crate) account: u64,
    pub(crate) action: Action,
    pub(crate) seen: SeenBlock,
}

impl Call {
    pub(crate) fn input(&self) -> Bytes {
        match &self.action {
            Action::Vote(ballot) => abi::vote(ballot, self.seen),
            Action::Withdraw(subject, height) => abi::withdraw(subject, *height, self.seen),
            Action::WithdrawAll => abi::withdraw_all(self.seen),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct OpenVote {
    to: Value,
    force: bool,
    at: BlockTime,
}

/// The committee and its votes after one block.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    pub(crate) seats: BTreeMap<Address, u32>,
    threshold: u32,
    votes: BTreeMap<(Subject, Address), OpenVote>,
    /// The number and the value of each subject's last change.
    passed: BTreeMap<Subject, (u64, Value)>,
    /// The height at which each account has last voted on a subject, or withdrawn that vote.
    acted: BTreeMap<(Subject, Address), u64>,
    /// The height at which each account has last voided its calls.
    voided: BTreeMap<Address, u64>,
    /// The height of the last change of the committee, or of the last recovery.
    epoch_since: u64,
}

/// The tally after each block.
#[derive(Debug, Default)]
pub(crate) struct Tallies {
    by_block: HashMap<B256, Tally>,
    /// The calls that have been signed, by their input.
    calls: HashMap<Bytes, Call>,
}

impl Tallies {
    pub(crate) fn add_call(&mut self, call: &Call) {
        self.calls.insert(call.input(), call.clone());
    }

    pub(crate) fn after(&self, block: &Decided) -> Option<&Tally> {
        self.by_block.get(&block.hash)
    }

    /// Counts the calls of a new block, and compares the result with its state. Returns the number of refused calls.
    pub(crate) fn add(&mut self, plan: &Plan, history: &History, block: &Decided) -> Result<u64, Violation> {
        let Some(parent) = history.get(&block.block.header.parent_hash) else {
            let committee = &plan.genesis.committee;
            let first = Tally {
                seats: committee.seats.iter().map(|it| (it.account, it.weight)).collect(),
                threshold: committee.threshold,
                ..Tally::default()
            };
            self.by_block.insert(block.hash, first);
            return Ok(0);
        };
        let Some(before) = self.after(parent) else { return Ok(0) };
        let mut tally = before.clone();
        let now = time_of(block);
        tally
            .votes
            .retain(|_, vote| now.unix_ms.saturating_sub(vote.at.unix_ms) < VOTE_MS);
        if block.carried_recovery().is_some() {
            tally.begin_epoch(now);
        }
        let mut refused = 0;
        let mut may_upgrade = tally.has_majority_for_version();
        for ((transaction, sender), stored) in block
            .block
            .transactions
            .iter()
            .zip(&block.senders)
            .zip(&*block.receipts)
        {
            let call = self.calls.get(transaction.input());
            let Some(call) = call.filter(|_| transaction.to() == Some(GOVERNANCE)) else {
                continue;
            };
            let receipt = &stored.receipt;
            if receipt.succeeded() && abi::decode_result(&receipt.output).is_some_and(|(code, _)| code >= 0) {
                check_seen(history, block, call.seen)?;
                tally.apply(now, *sender, call)?;
                may_upgrade |= tally.has_majority_for_version();
            } else {
                refused += 1;
            }
        }
        // A protocol version passes later than its votes, when all sealers have attested it.
        if block.governance.protocol_version() != parent.governance.protocol_version() {
            require(may_upgrade, NAME, "it changes the protocol version without a majority")?;
            tally.pass(now, version(), block.governance.value(&version()));
        }
        let verdict = tally.compare(&block.governance.clone().as_of(now));
        let verdict = verdict.and_then(|()| check_roles([before, &tally], block, parent));
        self.by_block.insert(block.hash, tally);
        verdict.map(|()| refused)
    }
}

fn version() -> Subject {
    Subject::Config(PROTOCOL_VERSION.to_owned())
}

/// Returns the time that contracts see, which has whole seconds.
fn time_of(block: &Decided) -> BlockTime {
    BlockTime {
        height: block.height(),
        unix_ms: block.block.header.timestamp * 1_000,
    }
}

/// Requires that an accepted call names a recent ancestor of its block.
fn check_seen(history: &History, block: &Decided, seen: SeenBlock) -> Verdict {
    let with_parents = history.branch(&block.hash).take(CALL_BLOCKS as usize);
    let mut successors = with_parents
        .filter(|it| (it.height(), it.block.header.parent_hash) == (seen.height.wrapping_add(1), seen.hash));
    require(
        successors.any(|it| time_of(block).unix_ms - time_of(it).unix_ms <= CALL_MS),
        NAME,
        "it accepts a call that names an old block, or one of another chain",
    )
}

/// Requires that each node whose role has changed has moved towards a role that has passed, before or in this block.
fn check_roles(tallies: [&Tally; 2], block: &Decided, parent: &Decided) -> Verdict {
    for node in [block, parent].iter().flat_map(|it| it.governance.members().keys()) {
        let [from, to] = [parent, block].map(|it| it.governance.role(node) as u8);
        let is_towards = |tally: &&Tally| match tally.passed.get(&Subject::Node(*node)) {
            Some((_, Value::Role(target))) => (from.min(*target as u8)..=from.max(*target as u8)).contains(&to),
            _ => false,
        };
        let is_recovered = block.carried_recovery().is_some() && from != Role::Free as u8;
        require(
            from == to || is_recovered || tallies.iter().any(is_towards),
            NAME,
            "it changes a role without a majority of the committee",
        )?;
    }
    Ok(())
}

impl Tally {
    /// Returns whether these accounts have more than the threshold of the committee's weight.
    pub(crate) fn is_majority(&self, accounts: impl IntoIterator<Item = Address>) -> bool {
        let weights = accounts.into_iter().filter_map(|account| self.seats.get(&account));
        100 * weights.sum::<u32>() > self.threshold * self.seats.values().sum::<u32>()
    }

    fn has_majority(&self, subject: &Subject, to: &Value, force: bool) -> bool {
        let agreeing = self
            .votes
            .iter()
            .filter(|((of, _), vote)| (of, &vote.to, vote.force) == (subject, to, force));
        self.is_majority(agreeing.map(|((_, account), _)| *account))
    }

    fn has_majority_for_version(&self) -> bool {
        let mut votes = self.votes.iter().filter(|((subject, _), _)| *subject == version());
        votes.any(|((subject, _), vote)| self.has_majority(subject, &vote.to, false))
    }

    fn next_number(&self, subject: &Subject) -> u64 {
        self.passed.get(subject).map_or(1, |(number, _)| number + 1)
    }

    fn apply(&mut self, now: BlockTime, account: Address, call: &Call) -> Verdict {
        let accepts = |holds, what| require(holds, NAME, format_args!("it accepts {what}: {call:?}"));
        let is_seen = |height: Option<&u64>| height.is_none_or(|height| *height <= call.seen.height);
        accepts(self.seats.contains_key(&account), "a call of an account without a seat")?;
        accepts(is_seen(self.voided.get(&account)), "a voided call")?;
        match &call.action {
            Action::Vote(Ballot { request, number, force }) => {
                let subject = request.subject();
                let key = (subject.clone(), account);
                accepts(*number == self.next_number(&subject), "a vote with a wrong number")?;
                accepts(is_seen(self.acted.get(&key)), "a replayed vote")?;
                accepts(is_seen(Some(&self.epoch_since)), "a vote for an earlier committee")?;
                let vote = OpenVote {
                    to: request.to(),
                    force: *force,
                    at: now,
                };
                self.acted.insert(key.clone(), now.height);
                self.votes.insert(key, vote);
                if subject != version() && self.has_majority(&subject, &request.to(), *force) {
                    self.pass(now, subject, request.to());
                }
            }
            Action::Withdraw(subject, height) => {
                let key = (subject.clone(), account);
                let withdrawn = self.votes.remove(&key);
                accepts(
                    withdrawn.is_some_and(|it| it.at.height == *height),
                    "the withdrawal of another vote",
                )?;
                self.acted.insert(key, now.height);
            }
            Action::WithdrawAll => {
                self.votes.retain(|(_, voter), _| *voter != account);
                self.voided.insert(account, now.height);
            }
        }
        Ok(())
    }

    fn pass(&mut self, now: BlockTime, subject: Subject, to: Value) {
        self.votes.retain(|(of, _), _| *of != subject);
        self.acted.retain(|(of, _), _| *of != subject);
        match ChangeRequest::of(&subject, &to) {
            Some(ChangeRequest::Weight(account, weight)) => {
                self.seats.insert(account, weight);
                self.seats.retain(|_, weight| *weight > 0);
                self.begin_epoch(now);
            }
            Some(ChangeRequest::Threshold(percent)) => {
                self.threshold = percent;
                self.begin_epoch(now);
            }
            _ => {}
        }
        let number = self.next_number(&subject);
        self.passed.insert(subject, (number, to));
    }

    fn begin_epoch(&mut self, now: BlockTime) {
        self.votes.clear();
        self.epoch_since = now.height;
    }

    fn compare(&self, state: &Governance) -> Verdict {
        require(
            (state.seats(), state.threshold()) == (&self.seats, self.threshold),
            NAME,
            "its seats or its threshold are not those that the votes have set",
        )?;
        let is_barred = |seat| state.frozen().contains(seat) || state.operators().contains_key(seat);
        require(
            !self.seats.is_empty()
                && !state.sealers().is_empty()
                && (50..100).contains(&self.threshold)
                && self.seats.values().all(|weight| *weight <= 1_000_000)
                && !self.seats.keys().any(is_barred),
            NAME,
            "it passes a change that is not allowed",
        )?;
        let votes = state.votes().iter().flat_map(|(subject, votes)| {
            votes.iter().map(|(account, vote)| {
                let (to, force, at) = (vote.to.clone(), vote.force, vote.at);
                ((subject.clone(), *account), OpenVote { to, force, at })
            })
        });
        let votes = BTreeMap::from_iter(votes);
        require(
            votes == self.votes,
            NAME,
            format_args!("its open votes are {votes:?}, and should be {:?}", self.votes),
        )?;
        self.passed.iter().try_for_each(|(subject, (number, value))| {
            // A change of a role may wait, expire, or be overridden by a recovery.
            let has_value = matches!(subject, Subject::Node(_)) || state.value(subject) == *value;
            require(
                has_value && state.next_number(subject) == number + 1,
                NAME,
                format_args!("change {number} of {subject:?} has passed, and is not in its state"),
            )
        })
    }
}
