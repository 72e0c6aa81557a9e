//! Lists the proposals that a person can vote for now: those that are open on the chain, declared in the manifest,
//! requested by an agency without a seat, or needed for an agency's new governance key.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{ChangeRequest, Governance, Proposal, ProposalId, Role};

use super::declared::{Progress, declared};
use super::{AgencyRole, Decision, Directory, Entry, replacement};
use crate::name::AgencyName;

/// One change that an agency without a committee seat has requested, because it cannot vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgencyRequest {
    pub agency: AgencyName,
    pub entry: Entry,
}

/// A proposal that can be voted on now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Votable {
    pub id: ProposalId,
    pub proposal: Proposal,
    /// Whether the manifest declares exactly this proposal.
    pub is_declared: bool,
    /// The agency without a seat that has requested the proposal, if any.
    pub asked_by: Option<AgencyName>,
}

impl Votable {
    /// Returns `proposal` with its id in `state`, as neither declared nor requested.
    pub fn new(state: &Governance, proposal: Proposal) -> Self {
        Self {
            id: state.id_of(&proposal),
            proposal,
            is_declared: false,
            asked_by: None,
        }
    }
}

/// Returns the proposals that can be voted on now, sorted by id. `entries` are those of the Group's `spec.agreed`.
pub fn votable(
    state: &Governance,
    entries: &[Entry],
    requests: &[AgencyRequest],
    directory: Directory<'_>,
) -> Vec<Votable> {
    let mut all: BTreeMap<ProposalId, Votable> = BTreeMap::new();
    let mut add = |proposal, mark: &dyn Fn(&mut Votable)| {
        let votable = Votable::new(state, proposal);
        mark(all.entry(votable.id).or_insert(votable));
    };
    for open in state.proposals() {
        add(open.proposal, &|_| {});
    }
    for vote in declared(entries, state) {
        if vote.progress(state) == Progress::Open
            && let Ok(proposal) = vote.proposal(state)
            && !replacement::duplicates_seat(state, directory, &proposal)
        {
            add(proposal, &|it| it.is_declared = true);
        }
    }
    for proposal in replacement::open(state, directory) {
        add(proposal, &|_| {});
    }
    let askers: BTreeSet<_> = requests.iter().map(|request| &request.agency).collect();
    for agency in askers {
        let own = requests.iter().filter(|request| request.agency == *agency);
        let entries: Vec<_> = own.map(|request| &request.entry).collect();
        if let Some(proposal) = requested(state, agency, &entries, directory) {
            add(proposal, &|it| it.asked_by = Some(agency.clone()));
        }
    }
    all.into_values().collect()
}

/// Returns the one proposal that fulfils the open requests of an agency, or `None` if it has none.
///
/// An agency can request only roles for its nodes and a seat. If that amounts to joining or leaving, the proposal is the
/// whole decision, so that nobody votes an agency in or out without its permissions.
fn requested(
    state: &Governance,
    agency: &AgencyName,
    entries: &[&Entry],
    directory: Directory<'_>,
) -> Option<Proposal> {
    let is_open = |entry: &&&Entry| {
        entry.number_on(state) == state.next_number(&entry.request.subject()) && !state.is_in_force(&entry.request)
    };
    let changes = entries.iter().filter(is_open).map(|entry| althing_governance::Change {
        number: entry.number_on(state),
        ..entry.change()
    });
    let asked = Proposal::new("", changes.collect()).ok()?;
    let nodes = asked.requests().filter_map(|request| match request {
        ChangeRequest::Role(node, _) => Some(*node),
        _ => None,
    });
    let nodes: BTreeSet<_> = nodes.collect();
    let settled = state.after([]);
    let mut own = directory.owners.nodes_of(agency.as_str());
    let is_outside = own.all(|node| settled.role(&node) == Role::Free);
    let decisions = [
        Some(Decision::Admit(agency.clone(), AgencyRole::Member)),
        is_outside.then(|| Decision::Admit(agency.clone(), AgencyRole::Observer)),
        Some(Decision::Leave(agency.clone())),
    ];
    let can_be_requested =
        |request: &&ChangeRequest| matches!(request, ChangeRequest::Role(..) | ChangeRequest::Weight(..));
    let whole = decisions.into_iter().flatten().find_map(|decision| {
        let proposal = decision.proposal(state, directory, &nodes).ok()?;
        let is_same = proposal.requests().filter(can_be_requested).eq(asked.requests());
        (is_same && !nodes.is_empty() && !asked.is_forced()).then_some(proposal)
    });
    Some(whole.unwrap_or(asked))
}
