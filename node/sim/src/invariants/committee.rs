//! The committee's rules, as a second implementation that counts the votes of each block (spec/governance.md 1).
//!
//! It takes from the receipts which calls were accepted, and requires that each of them was allowed. The node's seats, votes, change
//! numbers, values and approved changes must then equal its own. So no part of a proposal takes effect alone, and no removal
//! that has passed is dropped.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use althing_execution::GOVERNANCE;
use althing_governance::{
    BlockTime, ChangeRequest, Governance, LeaseRequest, PROTOCOL_VERSION, Proposal, ProposalId, Role, SeenBlock,
    Subject, Value, abi, setting_names,
};
use althing_types::{Address, B256, Bytes, NodeId};

use super::attestations::Attestations;
use super::history::{Decided, History};
use super::leases;
use super::{Verdict, Violation, require};
use crate::plan::Plan;

const NAME: &str = "governance";
/// The age at which a vote expires.
const VOTE_MS: u64 = 7 * 86_400_000;
/// How long a call stays valid after the block that it names has got a successor.
const CALL_MS: u64 = 600_000;
/// How many blocks old the block that a call names may be.
const CALL_BLOCKS: u64 = 256;
/// The reasons for a refusal that concern the call itself, and not the value that it asks for.
const AUTHORISATION_REASONS: [&str; 9] = [
    "NoSeat",
    "WrongNumber",
    "NotFound",
    "VersionMismatch",
    "StaleVote",
    "WrongBlock",
    "VoteTooOld",
    "CallExpired",
    "Voided",
];

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Vote(Proposal),
    /// Withdraws the vote for a proposal that was cast at this height.
    Withdraw(ProposalId, u64),
    WithdrawAll,
    Advance(ProposalId),
    AskLease(LeaseRequest),
    /// Returns the lease on a node that was requested at this height.
    ReturnLease(NodeId, u64),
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
            Action::Vote(proposal) => abi::vote(proposal, self.seen),
            Action::Withdraw(id, height) => abi::withdraw(*id, *height, self.seen),
            Action::WithdrawAll => abi::withdraw_all(self.seen),
            Action::Advance(id) => abi::advance(*id, self.seen),
            Action::AskLease(request) => abi::ask_lease(request, self.seen),
            Action::ReturnLease(node, height) => abi::return_lease(node, *height, self.seen),
        }
    }
}

/// The subjects of a proposal. A seat has one vote among the proposals with the same subjects.
type Scope = Vec<Subject>;

#[derive(Clone, Debug, PartialEq, Eq)]
struct OpenVote {
    id: ProposalId,
    proposal: Proposal,
    at: BlockTime,
}

/// A change of a role that has passed.
#[derive(Clone, Copy, Debug)]
struct Approval {
    to: Role,
    force: bool,
    at: BlockTime,
}

/// The committee and its votes after one block.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    pub(crate) seats: BTreeMap<Address, u32>,
    threshold: u32,
    genesis: B256,
    epoch: u64,
    votes: BTreeMap<(Scope, Address), OpenVote>,
    /// The number and the value of each subject's last change.
    passed: BTreeMap<Subject, (u64, Value)>,
    /// The height at which each account has withdrawn its last vote on these subjects.
    withdrawn: BTreeMap<(Scope, Address), u64>,
    /// The accounts that have lost a seat in this block.
    unseated: BTreeSet<Address>,
    /// The height at which each account has last voided its calls.
    voided: BTreeMap<Address, u64>,
    /// The height of the last change of the committee, or of the last recovery.
    epoch_since: u64,
    /// The last approval for each node that has not reached its role.
    approved: BTreeMap<NodeId, Approval>,
    /// The time since which each of the [`delayed`] subjects has a majority.
    agreed_ms: [Option<u64>; 2],
    attestations: Attestations,
}

/// What one block has done to the governance state.
pub(super) struct Transition<'a> {
    pub(super) now: BlockTime,
    /// The parent's state, without what has expired since.
    pub(super) before: &'a Governance,
    pub(super) after: &'a Governance,
    /// The accepted calls of the block, with their signers.
    pub(super) calls: &'a [(Address, &'a Action)],
    /// The accounts that have lost a seat in the block, even if they have got one again.
    pub(super) unseated: &'a BTreeSet<Address>,
}

impl Transition<'_> {
    /// Returns the node that is under the same granted lease throughout the block.
    fn down(&self) -> Option<NodeId> {
        let lease = self
            .before
            .lease()
            .filter(|it| it.granted && self.after.lease() == Some(it));
        lease.map(|it| it.node)
    }

    pub(super) fn calls_of(&self, account: Address) -> impl Iterator<Item = &Action> {
        let own = self.calls.iter().filter(move |(signer, _)| *signer == account);
        own.map(|(_, action)| *action)
    }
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
                genesis: block.governance.genesis(),
                ..Tally::default()
            };
            self.by_block.insert(block.hash, first);
            return Ok(0);
        };
        let Some(before) = self.after(parent) else { return Ok(0) };
        let mut tally = before.clone();
        let verdict = tally.follow(plan, history, &self.calls, parent, block);
        self.by_block.insert(block.hash, tally);
        verdict
    }
}

/// Returns the subjects whose changes pass later than their votes, when all sealers have attested their support.
fn delayed() -> [Subject; 2] {
    let extension = althing_program_generator::extension::setting().name;
    [
        Subject::Config(PROTOCOL_VERSION.to_owned()),
        Subject::Extension(extension),
    ]
}

fn is_delayed(scope: &[Subject]) -> bool {
    matches!(scope, [subject] if delayed().contains(subject))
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

impl Tally {
    /// Applies a block. Returns the number of refused calls.
    fn follow(
        &mut self,
        plan: &Plan,
        history: &History,
        calls: &HashMap<Bytes, Call>,
        parent: &Decided,
        block: &Decided,
    ) -> Result<u64, Violation> {
        let now = time_of(block);
        self.begin_block(parent, block);
        // A later call of the block may replace an approval that has just had an effect, or withdraw a vote for the version.
        let mut approvals = Vec::from_iter(self.approved.clone());
        let mut agreed_ms = self.agreed_ms;
        let mut accepted = Vec::new();
        let mut refused = 0;
        let signed = block
            .block
            .transactions
            .iter()
            .zip(&block.senders)
            .zip(&*block.receipts);
        for ((transaction, sender), stored) in signed.filter(|((it, _), _)| it.to() == Some(GOVERNANCE)) {
            let receipt = &stored.receipt;
            let is_accepted =
                receipt.succeeded() && abi::decode_result(&receipt.output).is_some_and(|(code, _)| code >= 0);
            match calls.get(transaction.input()) {
                Some(call) if is_accepted => {
                    check_seen(history, block, call.seen)?;
                    self.apply(now, *sender, call)?;
                    self.note_majorities(now);
                    agreed_ms = std::array::from_fn(|index| agreed_ms[index].or(self.agreed_ms[index]));
                    approvals.extend(self.approved.clone());
                    accepted.push((*sender, &call.action));
                }
                Some(call) => {
                    let reason = abi::decode_result(&receipt.output).map(|(_, reason)| reason);
                    self.check_refusal(history, block, (*sender, call), &reason.unwrap_or_default())?;
                    refused += 1;
                }
                None if is_accepted => self.attestations.add(plan, history, block, transaction.input())?,
                None => {}
            }
        }
        let [before, after] = [parent, block].map(|it| it.governance.clone().as_of(now));
        let unseated = std::mem::take(&mut self.unseated);
        let transition = Transition {
            now,
            before: &before,
            after: &after,
            calls: &accepted,
            unseated: &unseated,
        };
        leases::check(plan, &transition, &self.attestations)?;
        if block.carried_recovery().is_none() {
            self.check_roles(plan, &transition, &approvals)?;
        }
        for (subject, agreed_ms) in delayed().iter().zip(agreed_ms) {
            let value = after.value(subject);
            if value != before.value(subject)
                && let Some(request) = ChangeRequest::of(subject, &value)
            {
                self.check_support(&transition, &request, agreed_ms)?;
                self.pass(now, &Proposal::single(before.next_change(request)));
                self.note_majorities(now);
            }
        }
        self.approved.retain(|node, it| after.role(node) != it.to);
        self.attestations.discard(|node| after.role(node) == Role::Free);
        self.compare(&after, now).map(|()| refused)
    }

    /// Requires that a vote or a withdrawal is not refused as unauthorised, outdated or replayed unless it is.
    fn check_refusal(
        &self,
        history: &History,
        block: &Decided,
        (sender, call): (Address, &Call),
        reason: &str,
    ) -> Verdict {
        let may_have_passed = match &call.action {
            Action::Vote(proposal) => is_delayed(&Vec::from_iter(proposal.subjects())),
            Action::Withdraw(id, _) => self
                .votes
                .iter()
                .any(|((scope, _), it)| it.id == *id && is_delayed(scope)),
            Action::WithdrawAll => false,
            Action::Advance(_) | Action::AskLease(_) | Action::ReturnLease(..) => return Ok(()),
        };
        let is_judged = AUTHORISATION_REASONS.contains(&reason.split(' ').next().unwrap_or_default());
        // A version or the extension may have passed earlier in this block, which the tally learns only at its end.
        require(
            !is_judged
                || may_have_passed
                || check_seen(history, block, call.seen).is_err()
                || self.clone().apply(time_of(block), sender, call).is_err(),
            NAME,
            format_args!("it refuses a valid call as {reason}: {call:?}"),
        )
    }

    /// Discards what has expired, or what a recovery in the block voids.
    fn begin_block(&mut self, parent: &Decided, block: &Decided) {
        let now = time_of(block);
        let is_fresh = |at: BlockTime| now.unix_ms.saturating_sub(at.unix_ms) < VOTE_MS;
        self.votes.retain(|_, vote| is_fresh(vote.at));
        self.approved
            .retain(|node, it| is_fresh(it.at) || it.to < parent.governance.role(node));
        let ended = parent
            .governance
            .lease()
            .filter(|it| it.granted && it.until_ms <= now.unix_ms);
        // An attestation that was accepted during the lease says as little as an earlier one.
        self.attestations
            .discard(|node| ended.is_some_and(|it| it.node == *node));
        if block.carried_recovery().is_some() {
            self.begin_epoch(now);
            let sealers = block.governance.sealers();
            self.approved
                .retain(|node, it| it.to == Role::Free && !sealers.contains(node));
            self.attestations.discard(|_| true);
        }
        self.note_majorities(now);
    }

    fn note_majorities(&mut self, now: BlockTime) {
        for (index, subject) in delayed().into_iter().enumerate() {
            let since_ms = self.agreed_ms[index].unwrap_or(now.unix_ms);
            self.agreed_ms[index] = self.has_majority_for(subject).then_some(since_ms);
        }
    }

    /// Requires that each node whose role has changed has moved towards an approved one, and that enough sealers were live.
    fn check_roles(&self, plan: &Plan, block: &Transition<'_>, approvals: &[(NodeId, Approval)]) -> Verdict {
        let states = [block.before, block.after];
        for node in states.iter().flat_map(|it| it.members().keys()) {
            let [from, to] = states.map(|it| it.role(node) as u8);
            let is_towards = |it: &&Approval| (from.min(it.to as u8)..=from.max(it.to as u8)).contains(&to);
            let own = approvals.iter().filter(|(of, _)| of == node).map(|(_, it)| it);
            let fitting = Vec::from_iter(own.filter(is_towards));
            require(
                from == to || !fitting.is_empty(),
                NAME,
                "it changes a role without a majority of the committee",
            )?;
            let sealers = block.after.sealers();
            let is_live = self.attestations.is_live(node, block.now) && block.down() != Some(*node);
            require(
                block.before.sealers().contains(node) == sealers.contains(node)
                    || fitting.iter().any(|it| it.force)
                    || (self.attestations.has_quorum(plan, &sealers, block.now, block.down())
                        && (is_live || !sealers.contains(node))),
                NAME,
                "it changes the sealers although the new one, or a quorum, is not live",
            )?;
        }
        Ok(())
    }

    /// Requires that a new protocol version or extension has had a majority, and that every sealer has attested it since.
    fn check_support(&self, block: &Transition<'_>, request: &ChangeRequest, agreed_ms: Option<u64>) -> Verdict {
        let is_extension = matches!(request, ChangeRequest::Extension(_));
        let version = if is_extension {
            0
        } else {
            block.after.protocol_version()
        };
        let (before, after) = (block.before.sealers(), block.after.sealers());
        let mut lasting = before.as_slice().iter().filter(|it| after.contains(it));
        require(
            agreed_ms.is_some_and(|since_ms| {
                lasting.all(|it| {
                    self.attestations
                        .supports(it, block.now, version, is_extension, since_ms)
                        && block.down() != Some(*it)
                })
            }),
            NAME,
            "it changes the protocol version or the extension without a majority, or without a later attestation of each sealer",
        )
    }

    /// Returns whether these accounts have more than the threshold of the committee's weight.
    pub(crate) fn is_majority(&self, accounts: impl IntoIterator<Item = Address>) -> bool {
        let weights = accounts.into_iter().filter_map(|account| self.seats.get(&account));
        100 * weights.sum::<u32>() > self.threshold * self.seats.values().sum::<u32>()
    }

    fn has_majority(&self, proposal: &Proposal) -> bool {
        let agreeing = self.votes.iter().filter(|(_, vote)| vote.proposal == *proposal);
        self.is_majority(agreeing.map(|((_, account), _)| *account))
    }

    fn has_majority_for(&self, subject: Subject) -> bool {
        let alone = [subject];
        let mut votes = self.votes.iter().filter(|((scope, _), _)| *scope == alone);
        votes.any(|(_, vote)| self.has_majority(&vote.proposal))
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
            Action::Vote(proposal) => {
                let key = (Vec::from_iter(proposal.subjects()), account);
                let mut changes = proposal.changes().iter();
                accepts(
                    changes.all(|it| it.number == self.next_number(&it.request.subject())),
                    "a vote with a wrong number",
                )?;
                let acted = self.votes.get(&key).map(|it| it.at.height);
                accepts(
                    is_seen(acted.as_ref().or_else(|| self.withdrawn.get(&key))),
                    "a replayed vote",
                )?;
                accepts(is_seen(Some(&self.epoch_since)), "a vote for an earlier committee")?;
                let vote = OpenVote {
                    id: proposal.id(self.genesis, self.epoch),
                    proposal: proposal.clone(),
                    at: now,
                };
                let waits = is_delayed(&key.0);
                self.withdrawn.remove(&key);
                self.votes.insert(key, vote);
                if !waits && self.has_majority(proposal) {
                    self.pass(now, proposal);
                }
            }
            Action::Withdraw(id, height) => {
                let is_meant =
                    |key: &(Scope, Address), it: &mut OpenVote| (key.1, it.id, it.at.height) == (account, *id, *height);
                let withdrawn = self.votes.extract_if(.., is_meant).next();
                accepts(withdrawn.is_some(), "the withdrawal of another vote")?;
                self.withdrawn.extend(withdrawn.map(|(key, _)| (key, now.height)));
            }
            Action::WithdrawAll => {
                self.votes.retain(|(_, voter), _| *voter != account);
                self.voided.insert(account, now.height);
            }
            Action::Advance(_) | Action::AskLease(_) | Action::ReturnLease(..) => {}
        }
        Ok(())
    }

    fn pass(&mut self, now: BlockTime, proposal: &Proposal) {
        let subjects = Vec::from_iter(proposal.subjects());
        self.votes
            .retain(|(scope, _), _| !scope.iter().any(|it| subjects.contains(it)));
        self.withdrawn.retain(|(scope, _), _| *scope != subjects);
        for change in proposal.changes() {
            let force = change.force;
            match change.request {
                ChangeRequest::Weight(account, 0) => {
                    self.seats.remove(&account);
                    self.unseated.insert(account);
                }
                ChangeRequest::Weight(account, weight) => drop(self.seats.insert(account, weight)),
                ChangeRequest::Role(node, to) => drop(self.approved.insert(node, Approval { to, force, at: now })),
                ChangeRequest::Threshold(percent) => self.threshold = percent,
                _ => {}
            }
            self.passed
                .insert(change.request.subject(), (change.number, change.request.to()));
        }
        if subjects
            .iter()
            .any(|it| matches!(it, Subject::Seat(_) | Subject::Threshold))
        {
            self.begin_epoch(now);
        }
    }

    fn begin_epoch(&mut self, now: BlockTime) {
        self.votes.clear();
        self.withdrawn.clear();
        self.epoch += 1;
        self.epoch_since = now.height;
    }

    fn compare(&self, state: &Governance, now: BlockTime) -> Verdict {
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
        let frozen = state.frozen().iter().map(|it| Subject::Account(*it));
        let operators = state.operators().keys().map(|it| Subject::Operator(*it));
        let settings = setting_names().map(|it| Subject::Config(it.to_owned()));
        let mut changed = frozen
            .chain(operators)
            .chain(settings.filter(|it| state.next_number(it) > 1));
        require(
            changed.all(|it| self.passed.contains_key(&it)),
            NAME,
            "it applies a change of a proposal that has not passed",
        )?;
        let votes = state.proposals().flat_map(|open| {
            open.votes.into_iter().map(move |(account, at)| {
                let vote = OpenVote {
                    id: open.id,
                    proposal: open.proposal.clone(),
                    at,
                };
                ((Vec::from_iter(open.proposal.subjects()), account), vote)
            })
        });
        let votes = BTreeMap::from_iter(votes);
        require(
            votes == self.votes,
            NAME,
            format_args!("its open votes are {votes:?}, and should be {:?}", self.votes),
        )?;
        let pending = state.pending(now).into_iter().map(|it| (it.node, it.to));
        let mut pending = Vec::from_iter(pending.filter(|(node, to)| state.role(node) != *to));
        pending.sort();
        require(
            pending
                .into_iter()
                .eq(self.approved.iter().map(|(node, it)| (*node, it.to))),
            NAME,
            "its approved changes are not the committee's last decisions",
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
