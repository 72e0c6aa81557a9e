//! Plans the votes of local agencies by comparing each entry of `spec.agreed` with the chain.
//!
//! An entry with the next change number leads to a vote, or to the withdrawal of a vote that contradicts it. An entry
//! whose number is outdated or too high is only reported. Every call is simulated first, so that none is sent that the
//! chain would refuse.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use althing_governance::{
    Ballot, ChangeId, ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, Subject, Value,
};
use althing_types::Address;

use super::change::status_text;
use super::{Call, ChainView, Change, Entry, GovernanceTransaction, Names, Stage, awaited_sealers, short};
use crate::health::status::abridge_list;
use crate::name::{AgencyName, GroupName};
use crate::transaction::ChainTarget;

/// A local agency on whose behalf the operator can send governance transactions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    /// The name of the Agency.
    pub agency: AgencyName,
    pub account: Address,
    /// Whether the operator votes automatically for the changes that manifests declare. If false, a person casts each
    /// vote.
    pub follows_manifests: bool,
}

/// A governance change requested by an agency that has no committee seat and so cannot vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgencyRequest {
    pub agency: AgencyName,
    /// The requested governance change. Its `field` is the manifest path at which a user would declare the change in
    /// order to vote for it.
    pub entry: Entry,
}

/// The inputs for planning one group's votes, other than the chain's state.
#[derive(Clone, Copy, Debug)]
pub struct VotingContext<'a> {
    pub group: &'a GroupName,
    /// The parameters for building the group's transactions.
    pub chain: ChainTarget,
    /// The changes declared in the Group's `spec.agreed`.
    pub entries: &'a [Entry],
    /// The changes requested by agencies without a committee seat.
    pub requests: &'a [AgencyRequest],
    /// The local agencies, in the order in which they vote.
    pub voters: &'a [Voter],
    /// This namespace's names for nodes and accounts.
    pub names: Names<'a>,
}

/// The result of comparing the manifest with the chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VotePlan {
    /// The governance transactions that local agencies must submit now.
    pub transactions: Vec<GovernanceTransaction>,
    /// The changes to list in the Group's status: those open on the chain, and those declared or requested but not
    /// open.
    pub changes: Vec<Change>,
    /// A message for each difference between the manifest and the chain, saying what the change is waiting for.
    pub differences: Vec<String>,
    /// Whether one of the differences concerns a read, send or deploy permission.
    pub permission_differs: bool,
}

/// Compares the declared changes with the chain's state. Returns the transactions that local agencies should send, and
/// the progress of each change.
pub fn plan_votes(context: &VotingContext<'_>, chain: &ChainView) -> VotePlan {
    let mut comparison = Comparison {
        context,
        chain,
        simulated: chain.governance.clone(),
        transactions: vec![],
        changes: BTreeMap::new(),
        differences: vec![],
        permission_differs: false,
    };
    comparison.record_open_changes();
    for entry in context.entries {
        comparison.compare(entry);
    }
    context
        .requests
        .iter()
        .for_each(|request| comparison.record_request(request));
    VotePlan {
        transactions: comparison.transactions,
        changes: comparison.changes.into_values().collect(),
        differences: comparison.differences,
        permission_differs: comparison.permission_differs,
    }
}

struct Comparison<'a> {
    context: &'a VotingContext<'a>,
    chain: &'a ChainView,
    /// A copy of the governance state with the calls planned so far applied. A call that it refuses is not sent.
    simulated: Governance,
    transactions: Vec<GovernanceTransaction>,
    changes: BTreeMap<ChangeId, Change>,
    differences: Vec<String>,
    permission_differs: bool,
}

impl Comparison<'_> {
    fn state(&self) -> &Governance {
        &self.chain.governance
    }

    /// Records every change that is open on the chain, regardless of its proposer.
    fn record_open_changes(&mut self) {
        let state = self.state();
        let declared: Vec<_> = self.context.entries.iter().map(|it| it.request.clone()).collect();
        let mut open = BTreeMap::new();
        for (subject, votes) in state.votes() {
            for vote in votes.values() {
                let Some(request) = ChangeRequest::of(subject, &vote.to) else {
                    continue;
                };
                let id = state.id_of(&state.change(&request, vote.force));
                let awaited = self.awaited(&request);
                let stage = awaited.as_ref().map_or(Stage::Voting, |_| Stage::Approved);
                let unverified = self.context.names.unverified(state, &request, &declared);
                let warning = unverified.first().map(|key| {
                    format!("unverified: no manifest here names {key}; the command approvals says how to verify it")
                });
                open.insert(id, self.change(id, &request, vote.force, stage, awaited.or(warning)));
            }
        }
        for pending in state.pending(self.chain.now) {
            let stage = if pending.is_deferred {
                Stage::GaveWay
            } else {
                Stage::Approved
            };
            let lacks = pending.blocked_by.map(|lacks| lacks.to_string());
            let request = ChangeRequest::Role(pending.node, pending.to);
            let mut change = self.change(pending.id, &request, false, stage, lacks);
            change.votes = change.needed;
            open.insert(pending.id, change);
        }
        self.changes = open;
    }

    /// Explains why a protocol upgrade with enough votes has not passed yet. Returns `None` for any other request.
    fn awaited(&self, request: &ChangeRequest) -> Option<String> {
        let sealers = awaited_sealers(self.chain, request, self.context.names)?;
        Some(if sealers.is_empty() {
            "it passes with the next liveness attestation".to_owned()
        } else {
            format!("it waits for sealers: {}", abridge_list(sealers.iter()).join("; "))
        })
    }

    fn change(
        &self,
        id: ChangeId,
        request: &ChangeRequest,
        force: bool,
        stage: Stage,
        blocked_by: Option<String>,
    ) -> Change {
        let subject = request.subject();
        let to = request.to();
        Change {
            id: id.to_string(),
            from: status_text(self.context.names, &self.state().value(&subject)),
            to: status_text(self.context.names, &to),
            votes: self.state().tally(&subject, &to, force).0,
            needed: self.state().required_weight(),
            subject: self.context.names.subject(&subject),
            stage,
            blocked_by,
        }
    }

    fn compare(&mut self, entry: &Entry) {
        let subject = entry.request.subject();
        let to = entry.request.to();
        let next = self.state().next_number(&subject);
        let is_decided = self.state().target_value(&subject) == to;
        match (entry.number_on(self.state()).cmp(&next), is_decided) {
            (Ordering::Less, true) => self.advance_approved(entry, &subject, &to),
            (Ordering::Less, false) => {
                let why = format!(
                    "the entry's change number {} is outdated, because that change has been made; to vote for this value, set change to {next}",
                    entry.number
                );
                self.record_inactive(entry, Stage::StaleManifest, why);
            }
            (Ordering::Greater, _) => {
                let why = format!(
                    "change {} must wait, because the next change has number {next}",
                    entry.number
                );
                self.record_inactive(entry, Stage::TooEarly, why);
            }
            // The entry declares the value already decided, so votes for another value are withdrawn.
            (Ordering::Equal, true) => self.withdraw(&subject, &to),
            (Ordering::Equal, false) => self.vote(entry, &subject),
        }
    }

    /// Handles an entry whose change has already been approved. If it is a role change that is still in progress,
    /// reports that, and resumes it if it was set aside and is no longer blocked.
    fn advance_approved(&mut self, entry: &Entry, subject: &Subject, to: &Value) {
        let value = self.state().value(subject);
        if value == *to {
            return;
        }
        let node = match subject {
            Subject::Node(node) => *node,
            _ => return,
        };
        let pending = self.state().pending(self.chain.now);
        let Some(pending) = pending.into_iter().find(|pending| pending.node == node) else {
            return;
        };
        if pending.is_deferred && pending.blocked_by.is_none() {
            let voter = self.eligible_voters().next().cloned();
            if let Some(voter) = voter {
                // A transaction planned earlier may have invalidated this one; it is reconsidered at the next block.
                drop(self.plan_transaction(&voter, subject, Call::Advance(pending.id)));
            }
        }
        let why = pending.blocked_by.map_or_else(
            || "it is being applied".to_owned(),
            |lacks| format!("its next step waits: {lacks}"),
        );
        self.record_difference(entry, &format!("it is agreed; {why}"));
    }

    fn record_inactive(&mut self, entry: &Entry, stage: Stage, why: String) {
        let mut change = self.state().change(&entry.request, entry.force);
        change.number = entry.number;
        let id = self.state().id_of(&change);
        self.record_difference(entry, &why);
        let mut listed = self.change(id, &entry.request, entry.force, stage, Some(why));
        listed.votes = 0;
        self.changes.insert(id, listed);
    }

    fn withdraw(&mut self, subject: &Subject, wanted: &Value) {
        for voter in self.context.voters {
            let found = self.state().vote_of(subject, &voter.account);
            if found.is_some_and(|vote| vote.to != *wanted) {
                self.withdraw_vote(voter, subject);
            }
        }
    }

    /// Plans the withdrawal of the vote that `voter` has cast on `subject`, if there is one.
    fn withdraw_vote(&mut self, voter: &Voter, subject: &Subject) {
        let Some(found) = self.state().vote_of(subject, &voter.account) else {
            return;
        };
        let call = Call::Withdraw {
            subject: subject.clone(),
            voted_in: found.at.height,
        };
        // A refusal is harmless: an earlier call in this plan has passed a change that discards the vote.
        drop(self.plan_transaction(voter, subject, call));
    }

    /// Lists a governance change that another agency has requested in the Group's status, without voting for it. Skips
    /// it if it is already listed, would change nothing, or does not have its subject's next sequence number.
    fn record_request(&mut self, request: &AgencyRequest) {
        let entry = &request.entry;
        let subject = entry.request.subject();
        let to = entry.request.to();
        if entry.number_on(self.state()) != self.state().next_number(&subject)
            || self.state().target_value(&subject) == to
        {
            return;
        }
        let id = self.state().id_of(&self.state().change(&entry.request, entry.force));
        let why = format!(
            "{} asks for it; to vote for it, add an entry {} with change {}",
            request.agency, entry.field, entry.number
        );
        let listed = self.change(id, &entry.request, entry.force, Stage::Asked, Some(why));
        self.changes.entry(id).or_insert(listed);
    }

    /// Plans votes for `entry` from the local committee members until the change passes, and records its progress.
    /// Votes that need manual approval are left to a person.
    fn vote(&mut self, entry: &Entry, subject: &Subject) {
        let ballot = Ballot {
            request: entry.request.clone(),
            number: entry.number_on(self.state()),
            force: entry.force,
        };
        let eligible_voters: Vec<Voter> = self.eligible_voters().cloned().collect();
        let mut manual_voters = vec![];
        let mut refused = None;
        for voter in &eligible_voters {
            if self.chain.governance.has_voted(&voter.account, &ballot) {
                continue;
            }
            // If a vote for a previously declared value cannot be replaced, it is withdrawn below. An agency that votes
            // manually keeps its vote, because a person cast it.
            if !voter.follows_manifests {
                manual_voters.push(voter.agency.to_string());
                continue;
            }
            if entry.needs_manual_approval() {
                self.withdraw_vote(voter, subject);
                manual_voters.push(voter.agency.to_string());
                continue;
            }
            let vote = Call::Vote { ballot: ballot.clone() };
            match self.plan_transaction(voter, subject, vote) {
                Ok(GovernanceOutcome::Passed) => break,
                Ok(GovernanceOutcome::Recorded) => {}
                Err(refusal) => {
                    self.withdraw_vote(voter, subject);
                    refused = Some(refusal.to_string());
                }
            }
        }
        let id = self.state().id_of(&self.state().change(&entry.request, entry.force));
        let (stage, why) = match (refused, manual_voters.is_empty()) {
            _ if let Some(why) = self.awaited(&entry.request) => (Stage::Approved, why),
            (Some(refusal), _) => (Stage::Refused, refusal),
            (None, false) => (
                Stage::AwaitingApproval,
                format!(
                    "somebody at {} must approve it, with althing vote {} --as {}",
                    abridge_list(manual_voters.iter()).join(if manual_voters.len() > 2 { ", " } else { " and " }),
                    short(&id),
                    manual_voters[0]
                ),
            ),
            (None, true) if eligible_voters.is_empty() => (
                Stage::Voting,
                "none of your agencies has a seat on the committee, so other agencies decide".to_owned(),
            ),
            (None, true) => (Stage::Voting, "the other members have not voted for it yet".to_owned()),
        };
        let listed = self.change(id, &entry.request, entry.force, stage, Some(why.clone()));
        self.record_difference(entry, &format!("{} of {} votes; {why}", listed.votes, listed.needed));
        self.changes.insert(id, listed);
    }

    /// Returns the local agencies that have a committee seat. In a group without a committee any one account decides,
    /// so only the first agency is returned.
    fn eligible_voters(&self) -> impl Iterator<Item = &Voter> {
        let seats = self.state().seats();
        let has_no_committee = seats.is_empty();
        let voters = self.context.voters.iter();
        let eligible_voters = voters.filter(move |voter| has_no_committee || seats.contains_key(&voter.account));
        eligible_voters.take(if has_no_committee { 1 } else { usize::MAX })
    }

    /// Simulates `call` after the calls already planned, and adds it to the plan unless the chain would refuse it.
    fn plan_transaction(
        &mut self,
        voter: &Voter,
        subject: &Subject,
        call: Call,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        // Later transactions of this plan are checked against the effect of this one.
        let outcome = call.simulate(
            &mut self.simulated,
            self.chain.now,
            voter.account,
            self.chain.now.height,
        )?;
        self.transactions.push(GovernanceTransaction {
            group: self.context.group.clone(),
            chain: self.context.chain,
            block_hash: self.chain.hash,
            agency: voter.agency.clone(),
            subject: call.subject_text(subject, self.context.names),
            call,
        });
        Ok(outcome)
    }

    fn record_difference(&mut self, entry: &Entry, why: &str) {
        let subject = entry.request.subject();
        let state = self.state().value(&subject);
        let to = entry.request.to();
        let text = format!(
            "{}: {} on the chain, {} declared; {why}",
            entry.field,
            describe(self.context.names, &state),
            describe(self.context.names, &to)
        );
        self.differences.push(text);
        self.permission_differs |= matches!(subject, Subject::Permission(_));
    }
}

fn describe(names: Names<'_>, value: &Value) -> String {
    match names.value(value) {
        empty if empty.is_empty() => "unset".to_owned(),
        text => text,
    }
}
