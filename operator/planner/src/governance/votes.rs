//! Plans the votes of local agencies by comparing each proposal in `spec.agreed` with the chain.
//!
//! A proposal whose entries all have the next change number leads to a vote, or to the withdrawal of a vote that
//! contradicts it. One with a number that is outdated or too high is only reported. Every call is simulated first, so that
//! none is sent that the chain would refuse.

use std::collections::BTreeMap;

use althing_governance::{
    ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, OpenProposal, Proposal, ProposalId, Role, Subject,
    Value,
};
use althing_types::text::shortened;
use althing_types::{Address, NodeId};

use super::adopt::{competes, missed_decision};
use super::declared::{Declared, Progress, declared};
use super::standing::frozen_beneficiary;
use super::tolerance::ToleranceChange;
use super::wording::status_text;
use super::{
    AgencyRequest, Call, ChainView, Change, Directory, Entry, GovernanceTransaction, Names, Stage, Votable,
    awaited_sealers, check_title, obstacle, votable,
};
use crate::health::status::abridge_list;
use crate::name::{AgencyName, GroupName};
use crate::transaction::ChainTarget;

/// The length to which the reason of a change is cut, so that it fits the Group's status.
const REASON_CHARS_MAX: usize = 1_000;

/// The words that precede the reason, in a difference about a proposal for which no local agency will vote.
pub const REFUSED: &str = "the proposal is refused: ";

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
    /// This namespace's names and owners of nodes and accounts.
    pub directory: Directory<'a>,
    /// The sealers that the namespace's nodes report as live. It is empty if no node reports any.
    pub live: &'a [NodeId],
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

/// Returns whether a person must cast the vote, which is the case for forced changes, and for changes of the committee,
/// of a governance key, of a link or of the rules for contracts and tables (spec/governance.md 1).
pub fn needs_manual_vote(proposal: &Proposal) -> bool {
    // An agency without a seat replaces its key without a change of the committee.
    let replaces_key = matches!(
        super::Decision::claimed_by(proposal),
        Some(super::Decision::ReplaceKey(_))
    );
    // These rules are not in the governance state, so the operator could not foresee a refusal and would keep sending the vote.
    let changes_access = proposal.requests().any(|it| matches!(it, ChangeRequest::Access(..)));
    let changes_link = proposal.requests().any(|it| matches!(it, ChangeRequest::Link(_)));
    proposal.is_forced() || proposal.changes_committee() || replaces_key || changes_access || changes_link
}

/// Returns why nobody should vote for the way in which `proposal` changes the sealers, although the chain would accept it.
/// `live` has the sealers that are known to run, and is empty if nothing is known.
pub fn unsafe_steps(
    chain: &ChainView,
    proposal: &Proposal,
    live: &[NodeId],
    directory: Directory<'_>,
) -> Option<String> {
    lost_quorum(&chain.governance, proposal, live, directory.names).or_else(|| unsafe_swap(chain, proposal, directory))
}

/// Refuses a list that replaces an agency's sealer, if that agency could stop the group between the two steps.
///
/// The chain adds the new sealer first, and the removal needs a block. The agency could prevent that block for ever, so asking
/// for a routine replacement would be enough to take the group hostage.
fn unsafe_swap(chain: &ChainView, proposal: &Proposal, directory: Directory<'_>) -> Option<String> {
    let requests: Vec<_> = proposal.requests().cloned().collect();
    let change = ToleranceChange::of(chain, directory.owners, &requests, &[])?;
    change.able_to_stop_meanwhile().find_map(|agency| {
        let is_replaced = |node: &NodeId| {
            chain.governance.role(node) == Role::Sealer && directory.owners.of_node(node) == Some(agency)
        };
        let old = requests.iter().find_map(|request| match request {
            ChangeRequest::Role(node, _) if is_replaced(node) => Some(directory.names.node_label(node)),
            _ => None,
        })?;
        Some(format!(
            "the new sealer of {agency} would be added before {old} is removed, and in between {agency} alone could stop the group for good; \
             remove {old} in one proposal, and declare its successor a Sealer only after that has passed"
        ))
    })
}

/// Refuses a list whose removals would leave fewer `live` sealers than a quorum. The chain would hold the removals back, so
/// that only the other changes would take effect.
fn lost_quorum(state: &Governance, proposal: &Proposal, live: &[NodeId], names: Names<'_>) -> Option<String> {
    let is_sealer = |node: &NodeId| state.role(node) == Role::Sealer;
    let removes = |request: &ChangeRequest| matches!(request, ChangeRequest::Role(node, _) if is_sealer(node));
    if proposal.changes().len() == 1 || !proposal.requests().any(removes) || live.is_empty() {
        return None;
    }
    let sealers = state.after(proposal.requests()).sealers();
    // A new sealer counts as live, because it gets that role only once it is.
    let down = sealers
        .as_slice()
        .iter()
        .filter(|it| is_sealer(it) && !live.contains(it));
    let down: Vec<_> = down.map(|it| names.node_label(it)).collect();
    let live = sealers.len() - down.len();
    let needed = state.fault_model().quorum(sealers.len());
    (live < needed).then(|| {
        format!(
            "the group would lose its quorum: {live} of its remaining {} sealers are live, and a block needs {needed}; first repair or replace {}",
            sealers.len(),
            down.join(", ")
        )
    })
}

/// Compares the declared changes with the chain's state. Returns the transactions that local agencies should send, and
/// the progress of each change.
pub fn plan_votes(context: &VotingContext<'_>, chain: &ChainView) -> VotePlan {
    let state = &chain.governance;
    let votable = votable(state, context.entries, context.requests, context.directory);
    let mut comparison = Comparison {
        context,
        chain,
        open: state.proposals().collect(),
        votable: &votable,
        simulated: state.clone(),
        transactions: vec![],
        changes: BTreeMap::new(),
        differences: vec![],
        permission_differs: false,
    };
    for proposal in votable.iter().filter(|it| !it.is_declared) {
        comparison.record_undeclared(proposal);
    }
    comparison.record_pending();
    for vote in declared(context.entries, state) {
        comparison.compare(&vote);
    }
    // What the namespace has declared or what has passed comes first, because the status has room for only some changes.
    let mut changes: Vec<_> = comparison.changes.into_values().flatten().collect();
    changes.sort_by_key(|change| matches!(change.stage, Stage::Voting | Stage::Asked));
    VotePlan {
        transactions: comparison.transactions,
        changes,
        differences: comparison.differences,
        permission_differs: comparison.permission_differs,
    }
}

struct Comparison<'a> {
    context: &'a VotingContext<'a>,
    chain: &'a ChainView,
    open: Vec<OpenProposal>,
    votable: &'a [Votable],
    /// A copy of the governance state with the calls planned so far applied. A call that it refuses is not sent.
    simulated: Governance,
    transactions: Vec<GovernanceTransaction>,
    changes: BTreeMap<ProposalId, Vec<Change>>,
    differences: Vec<String>,
    permission_differs: bool,
}

impl<'a> Comparison<'a> {
    const fn state(&self) -> &'a Governance {
        &self.chain.governance
    }

    const fn names(&self) -> Names<'a> {
        self.context.directory.names
    }

    /// Lists a proposal that others have opened or requested in the Group's status, without voting for it.
    fn record_undeclared(&mut self, votable: &Votable) {
        let Votable { id, proposal, .. } = votable;
        let is_open = self.open.iter().any(|open| open.id == *id);
        let mut unverified = proposal
            .requests()
            .flat_map(|request| self.names().unverified(self.state(), request, self.context.entries));
        let (stage, why) = match &votable.asked_by {
            Some(agency) if !is_open => {
                let why = format!("{agency} asks for it; to vote for it, run althing vote {id}");
                (Stage::Asked, Some(why))
            }
            _ if let Some(why) = self.awaited(proposal) => (Stage::Approved, Some(why)),
            _ if let Some(key) = unverified.next() => {
                let why =
                    format!("unverified: no manifest here names {key}; the command approvals says how to verify it");
                (Stage::Voting, Some(why))
            }
            _ => {
                let refusal = check_title(proposal, self.state(), self.context.directory).err();
                (Stage::Voting, refusal.map(|it| it.to_string()))
            }
        };
        self.record(proposal, stage, why);
    }

    /// Lists the role changes that have passed and are being applied.
    fn record_pending(&mut self) {
        for pending in self.state().pending(self.chain.now) {
            let stage = if pending.is_deferred {
                Stage::GaveWay
            } else {
                Stage::Approved
            };
            let why = obstacle(self.state(), &pending, self.names());
            let mut change = self.change(pending.id, &ChangeRequest::Role(pending.node, pending.to), stage, why);
            change.votes = change.needed;
            self.changes.entry(pending.id).or_default().push(change);
        }
    }

    /// Lists every change of `proposal` in the Group's status.
    fn record(&mut self, proposal: &Proposal, stage: Stage, why: Option<String>) {
        let id = self.state().id_of(proposal);
        let decision = check_title(proposal, self.state(), self.context.directory);
        let title = decision.ok().flatten().map(|it| it.to_string());
        let changes = proposal.requests().map(|request| Change {
            title: title.clone(),
            ..self.change(id, request, stage, why.clone())
        });
        self.changes.insert(id, changes.collect());
    }

    /// Explains why a protocol upgrade or an extension with enough votes has not passed yet. Returns `None` for any other proposal.
    fn awaited(&self, proposal: &Proposal) -> Option<String> {
        let sealers = awaited_sealers(self.chain, proposal.requests().next()?, self.names())?;
        Some(if sealers.is_empty() {
            "it passes with the next liveness attestation".to_owned()
        } else {
            format!("it waits for sealers: {}", abridge_list(sealers.iter()).join("; "))
        })
    }

    fn change(&self, id: ProposalId, request: &ChangeRequest, stage: Stage, blocked_by: Option<String>) -> Change {
        Change {
            id: id.to_string(),
            title: None,
            subject: self.names().subject(&request.subject()),
            from: status_text(self.names(), &self.state().replaced_value(request)),
            to: status_text(self.names(), &request.to()),
            votes: self.state().weight_for(&id),
            needed: self.state().required_weight(),
            stage,
            blocked_by: blocked_by.map(|why| shortened(&why, REASON_CHARS_MAX)),
        }
    }

    fn compare(&mut self, vote: &Declared<'_>) {
        let proposal = match vote.proposal(self.state()) {
            Ok(proposal) => proposal,
            Err(error) => return self.record_difference(vote, &error.to_string()),
        };
        let next_number = |entry: &Entry| self.state().next_number(&entry.request.subject());
        let VotingContext { entries, directory, .. } = *self.context;
        let missed = |entry: &Entry| missed_decision(entries, &entry.request.subject(), self.state(), directory);
        let (stage, why) = match vote.progress(self.state()) {
            Progress::Passed(entry) => return self.advance_approved(vote, entry),
            Progress::InForce => {
                // The manifest declares the values already decided, so votes for other values are withdrawn.
                for voter in self.context.voters {
                    self.withdraw_competing(voter, &proposal);
                }
                return;
            }
            Progress::Open => return self.vote(vote, &proposal),
            Progress::Outdated(entry) if vote.entries.len() > 1 => {
                let why = format!(
                    "the proposal is void, because {} has changed since it was written; repeat the command that wrote it, or delete it",
                    self.names().subject(&entry.request.subject())
                );
                (Stage::StaleManifest, why)
            }
            Progress::Outdated(entry) if let Some(passed) = missed(entry) => {
                let why = format!(
                    "the decision {:?} has passed since; to update your manifests, run althing vote {}",
                    passed.title, passed.id
                );
                (Stage::StaleManifest, why)
            }
            Progress::Outdated(entry) => {
                let why = format!(
                    "the entry's change number {} is outdated, because that change has been made. To agree with the chain, give the \
                     entry the chain's value and change {}. Only to vote against the chain's value, set change to {}",
                    entry.number,
                    next_number(entry) - 1,
                    next_number(entry)
                );
                (Stage::StaleManifest, why)
            }
            Progress::TooEarly(entry) => {
                let why = format!(
                    "change {} must wait, because the next change has number {}",
                    entry.number,
                    next_number(entry)
                );
                (Stage::TooEarly, why)
            }
        };
        self.record_difference(vote, &why);
        self.record(&proposal, stage, Some(why));
    }

    /// Handles an entry whose change has already been approved. If it is a role change that is still in progress,
    /// reports that, and resumes it if it was set aside and is no longer blocked.
    fn advance_approved(&mut self, vote: &Declared<'_>, entry: &Entry) {
        let subject = entry.request.subject();
        let mut pending = self.state().pending(self.chain.now).into_iter();
        let Some(pending) = pending.find(|pending| Subject::Node(pending.node) == subject) else {
            return;
        };
        if pending.is_deferred && pending.blocked_by.is_none() {
            let call = Call::Advance(pending.id);
            let is_planned = self.transactions.iter().any(|planned| planned.call == call);
            if let Some(voter) = self.eligible_voters().next().filter(|_| !is_planned) {
                // A transaction planned earlier may have invalidated this one; it is reconsidered at the next block.
                drop(self.plan_transaction(voter, self.names().subject(&subject), call));
            }
        }
        let why = obstacle(self.state(), &pending, self.names()).map_or_else(
            || "it is being applied".to_owned(),
            |lacks| format!("its next step waits: {lacks}"),
        );
        self.record_difference(vote, &format!("it is agreed; {why}"));
    }

    /// Returns the open proposals for which `voter` has voted, and that a vote for `proposal` would contradict.
    fn competing(&self, voter: &Voter, proposal: &Proposal) -> Vec<OpenProposal> {
        let voted = self.open.iter().filter(|open| open.votes.contains_key(&voter.account));
        let competing = voted.filter(|open| open.proposal != *proposal && competes(&open.proposal, proposal));
        competing.cloned().collect()
    }

    fn is_declared(&self, id: &ProposalId) -> bool {
        self.votable.iter().any(|it| it.id == *id && it.is_declared)
    }

    /// Plans the withdrawal of the votes of `voter` that contradict `proposal`, unless the manifest declares them too.
    fn withdraw_competing(&mut self, voter: &Voter, proposal: &Proposal) {
        for open in self.competing(voter, proposal) {
            let Some(voted) = open.votes.get(&voter.account).filter(|_| !self.is_declared(&open.id)) else {
                continue;
            };
            let call = Call::Withdraw {
                id: open.id,
                voted_in: voted.height,
            };
            // A refusal is harmless: an earlier call in this plan has replaced or voided the vote.
            drop(self.plan_transaction(voter, self.names().subjects(&open.proposal), call));
        }
    }

    /// Returns why no local agency may vote for a declared proposal, if there is a reason.
    fn refusal(&self, proposal: &Proposal) -> Option<String> {
        let declared = self.votable.iter().filter(|it| it.is_declared);
        let mut others = declared.filter(|it| it.proposal != *proposal);
        // A seat has one vote among them, so the operator would keep replacing each vote with the other.
        if others.any(|it| competes(&it.proposal, proposal)) {
            return Some(
                "another proposal in spec.agreed has the same title or subjects; delete one of them".to_owned(),
            );
        }
        if let Err(refusal) = self.state().check_proposal(proposal) {
            return Some(self.names().refusal(proposal, &refusal));
        }
        // An entry from before an expulsion would otherwise get its votes again, in a committee that needs fewer of them.
        if let Some(agency) = frozen_beneficiary(self.state(), proposal, self.context.directory) {
            return Some(format!(
                "it gives a right to {agency}, whose account is frozen, as after an expulsion; delete it from spec.agreed, or admit {agency} again"
            ));
        }
        let title = check_title(proposal, self.state(), self.context.directory);
        let misdescribed = title.err().map(|error| error.to_string());
        misdescribed.or_else(|| unsafe_steps(self.chain, proposal, self.context.live, self.context.directory))
    }

    /// Plans votes for a declared proposal from the local committee members until it passes, and records its progress.
    /// Votes that need manual approval are left to a person.
    fn vote(&mut self, vote: &Declared<'_>, proposal: &Proposal) {
        let id = self.state().id_of(proposal);
        let mut manual_voters = vec![];
        let mut refused = self.refusal(proposal);
        let may_vote = refused.is_none();
        for voter in self.eligible_voters() {
            if self.state().vote_of(&id, &voter.account).is_some() {
                continue;
            }
            // An agency that votes manually keeps its earlier vote, because a person cast it.
            if !voter.follows_manifests {
                manual_voters.push(voter.agency.to_string());
                continue;
            }
            if needs_manual_vote(proposal) {
                manual_voters.push(voter.agency.to_string());
            } else if may_vote {
                let call = Call::Vote(proposal.clone());
                match self.plan_transaction(voter, self.names().proposal(proposal), call) {
                    Ok(GovernanceOutcome::Passed) => break,
                    Ok(GovernanceOutcome::Recorded) => {}
                    Err(refusal) => refused = Some(self.names().refusal(proposal, &refusal)),
                }
            }
            // A vote for what was declared before must not stay, whether or not it could be replaced.
            self.withdraw_competing(voter, proposal);
        }
        let (stage, why) = match (refused, manual_voters.first()) {
            _ if let Some(why) = self.awaited(proposal) => (Stage::Approved, why),
            (Some(refusal), _) => (Stage::Refused, refusal),
            (None, Some(first)) => (
                Stage::AwaitingApproval,
                format!(
                    "somebody at {} must approve it, with althing vote {id} --as {first}",
                    abridge_list(manual_voters.iter()).join(if manual_voters.len() > 2 { ", " } else { " and " }),
                ),
            ),
            (None, None) if self.eligible_voters().next().is_none() => (
                Stage::Voting,
                "none of your agencies has a seat on the committee, so other agencies decide".to_owned(),
            ),
            (None, None) => (Stage::Voting, "the other members have not voted for it yet".to_owned()),
        };
        let votes = self.state().weight_for(&id);
        let needed = self.state().required_weight();
        let difference = if stage == Stage::Refused {
            format!("{REFUSED}{why}")
        } else {
            format!("{votes} of {needed} votes; {why}")
        };
        self.record_difference(vote, &difference);
        self.record(proposal, stage, Some(why));
    }

    /// Returns the local agencies that have a committee seat. In a group without a committee any one account decides,
    /// so only the first agency is returned.
    fn eligible_voters(&self) -> impl Iterator<Item = &'a Voter> + use<'a> {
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
        subject: String,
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
            subject,
            call,
        });
        Ok(outcome)
    }

    fn record_difference(&mut self, vote: &Declared<'_>, why: &str) {
        let field = vote.field;
        let [entry] = vote.entries.as_slice() else {
            self.differences.push(format!("{field}: {why}"));
            return;
        };
        let on_chain = describe(self.names(), &self.state().replaced_value(&entry.request));
        let declared = describe(self.names(), &entry.request.to());
        self.differences
            .push(format!("{field}: {on_chain} on the chain, {declared} declared; {why}"));
        self.permission_differs |= matches!(entry.request, ChangeRequest::Permission(..));
    }
}

fn describe(names: Names<'_>, value: &Value) -> String {
    match names.value(value) {
        empty if empty.is_empty() => "unset".to_owned(),
        text => text,
    }
}
