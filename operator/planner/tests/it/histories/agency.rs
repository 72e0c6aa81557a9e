//! One agency: its manifest, what it sees, and why it may do what it does.

use std::collections::BTreeMap;

use althing_governance::{Change, Governance, OpenProposal, Proposal, ProposalId, Subject, Value};
use althing_planner::governance::tolerance::Owners;
use althing_planner::governance::{
    Call, ChainView, Directory, Entry, GovernanceTransaction, Names, VotePlan, Voter, VotingContext, needs_manual_vote,
    plan_votes,
};
use althing_planner::name::GroupName;
use althing_planner::transaction::ChainTarget;
use althing_types::{Address, GroupId};
use proptest::prelude::*;
use proptest::test_runner::TestCaseError;

use super::{Checked, Freshness, SeatConfig};

/// A desired change of a subject: its number, its value, and whether it is forced.
pub(super) type Intent = (u64, Value, bool);

/// The changes that passed, by subject and number: the value, and whether it was forced.
pub(super) type Passed = BTreeMap<(Subject, u64), (Value, bool)>;

/// The change that an entry requests in the state `state`. If it passed under every number since its own but is not in effect, it lapsed
/// each time and is requested as the next change.
pub(super) fn intent(entry: &Entry, passed: &Passed, state: &Governance) -> Intent {
    let subject = entry.request.subject();
    let wanted = (entry.request.to(), entry.force);
    let next = state.next_number(&subject);
    let has_passed = |number| passed.get(&(subject.clone(), number)) == Some(&wanted);
    let has_lapsed =
        entry.number < next && state.target_value(&subject) != wanted.0 && (entry.number..next).all(has_passed);
    (if has_lapsed { next } else { entry.number }, wanted.0, wanted.1)
}

/// Returns the only change of a proposal. These histories declare no lists.
pub(super) fn only(proposal: &Proposal) -> &Change {
    let [change] = proposal.changes() else {
        panic!("a list of changes: {proposal:?}");
    };
    change
}

/// Returns the value and the `force` flag for which `account` has an open vote on `subject`.
pub(super) fn vote_of(state: &Governance, subject: &Subject, account: &Address) -> Option<(Value, bool)> {
    let is_it =
        |open: &OpenProposal| open.votes.contains_key(account) && only(&open.proposal).request.subject() == *subject;
    let open = state.proposals().find(is_it)?;
    let change = only(&open.proposal);
    Some((change.request.to(), change.force))
}

/// Returns the subject of the open proposal `id`.
pub(super) fn subject_of(state: &Governance, id: &ProposalId) -> Subject {
    let open = state.proposals().find(|open| open.id == *id).unwrap();
    only(&open.proposal).request.subject()
}

/// Calls `read` with a directory that knows no names.
pub(super) fn with_directory<T>(read: impl FnOnce(Directory<'_>) -> T) -> T {
    let names = Names {
        nodes: &BTreeMap::new(),
        accounts: &BTreeMap::new(),
    };
    let owners = &Owners::default();
    read(Directory { names, owners })
}

pub(super) struct Agency {
    pub(super) seat: SeatConfig,
    pub(super) account: Address,
    pub(super) voter: Voter,
    pub(super) manifest: Vec<Entry>,
    /// The manifests before.
    pub(super) commits: Vec<Vec<Entry>>,
    pub(super) freshness: Freshness,
    /// The agency's latest view of the chain.
    pub(super) seen: ChainView,
    /// The votes that the chain took from it.
    pub(super) voted: BTreeMap<Subject, Intent>,
    /// The next changes that the manifest declared when the agency last acted on the newest block.
    pub(super) intents: BTreeMap<Subject, Intent>,
}

impl Agency {
    pub(super) fn entry(&self, subject: &Subject) -> Option<&Entry> {
        self.manifest.iter().find(|entry| entry.request.subject() == *subject)
    }

    pub(super) fn needs_person(&self, entry: &Entry) -> bool {
        self.seat.is_manual || needs_manual_vote(&Proposal::single(entry.change()))
    }

    pub(super) fn commit(&mut self, manifest: Vec<Entry>) {
        let before = std::mem::replace(&mut self.manifest, manifest);
        self.commits.push(before);
    }

    pub(super) fn vote_plan(&self) -> VotePlan {
        with_directory(|directory| {
            let context = VotingContext {
                group: &GroupName::new("group-1").unwrap(),
                chain: ChainTarget {
                    chain_id: 20_260,
                    group: GroupId::try_from(1).unwrap(),
                    height: self.seen.now.height,
                },
                entries: &self.manifest,
                requests: &[],
                voters: std::slice::from_ref(&self.voter),
                directory,
                live: &[],
            };
            plan_votes(&context, &self.seen)
        })
    }

    /// The agency's transactions. Checks that the manifest justifies each and that the observed chain refuses none.
    pub(super) fn transactions(&self, passed: &Passed) -> Checked<Vec<GovernanceTransaction>> {
        let transactions = self.vote_plan().transactions;
        let state = &self.seen.governance;
        let now = self.seen.now;
        let mut simulated = state.clone();
        for transaction in &transactions {
            let subject = match &transaction.call {
                Call::Vote(proposal) => only(proposal).request.subject(),
                Call::Withdraw { id, .. } => subject_of(state, id),
                Call::Advance(id) => {
                    let pending = state.pending(now).into_iter().find(|found| found.id == *id);
                    Subject::Node(
                        pending
                            .ok_or_else(|| TestCaseError::fail(format!("{transaction}")))?
                            .node,
                    )
                }
                Call::WithdrawAll | Call::RequestLease { .. } | Call::ReturnLease { .. } => {
                    return Err(TestCaseError::fail(format!("{transaction}: nobody disturbs anything")));
                }
            };
            let entry = self.entry(&subject);
            let entry = entry.ok_or_else(|| TestCaseError::fail(format!("{transaction}: nothing says so")))?;
            let intent = intent(entry, passed, state);
            let is_next = intent.0 == state.next_number(&subject);
            match &transaction.call {
                Call::Vote(proposal) => {
                    let change = only(proposal);
                    let voted = (change.number, change.request.to(), change.force);
                    prop_assert_eq!(voted, intent, "{}", transaction);
                    prop_assert!(is_next && !self.needs_person(entry), "{transaction}: {entry:?}");
                }
                Call::Withdraw { .. } => {
                    let vote = vote_of(state, &subject, &self.account).unwrap();
                    prop_assert!(is_next, "{transaction}: {entry:?}");
                    prop_assert!(vote != (entry.request.to(), entry.force), "{transaction}: {entry:?}");
                }
                Call::Advance(_) => {
                    prop_assert_eq!(state.target_value(&subject), entry.request.to(), "{}", transaction)
                }
                Call::WithdrawAll | Call::RequestLease { .. } | Call::ReturnLease { .. } => {}
            }
            let outcome = transaction.call.simulate(&mut simulated, now, self.account, now.height);
            prop_assert!(outcome.is_ok(), "{transaction}: {outcome:?}");
        }
        Ok(transactions)
    }

    /// It has acted on the newest block: what its manifest asks is on the chain now, but for what the chain refused meanwhile.
    pub(super) fn has_acted(&mut self, refused: &[Subject], passed: &Passed) {
        let state = &self.seen.governance;
        let is_declared = |entry: &&Entry| {
            let subject = entry.request.subject();
            let is_next = intent(entry, passed, state).0 == state.next_number(&subject);
            // A manifest withdraws a manual vote only if it declares the current value.
            let is_its_own = !self.seat.is_manual || state.target_value(&subject) == entry.request.to();
            is_next && is_its_own && !refused.contains(&subject)
        };
        let declared = self.manifest.iter().filter(is_declared);
        self.intents = declared
            .map(|entry| (entry.request.subject(), intent(entry, passed, state)))
            .collect();
    }
}
