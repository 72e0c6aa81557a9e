//! The committee, which changes members, the snapshot interval, the protocol version and the extension by votes on the chain.

use althing_governance::{
    Change, ChangeRequest, Governance, PROTOCOL_VERSION, Proposal, Role, SNAPSHOT_INTERVAL, Subject,
};
use althing_types::{Address, NodeId};

use super::committee_calls::{ABSENT_NODE, seen};
use super::process::NEXT_RELEASE;
use super::{Cluster, Phase};
use crate::invariants::committee::{Action, Call};
use crate::invariants::history::Decided;
use crate::plan::SEALERS_MAX;
use crate::swarm::Feature;

impl Cluster {
    /// Votes for whatever the committee wants and the chain does not have yet.
    pub(super) fn govern(&mut self) {
        let Some(head) = self.best_head() else { return };
        let state = &head.governance;
        for id in self.applicants(state) {
            self.vote(ChangeRequest::Role(id, Role::Observer), false);
        }
        if self.phase == Phase::Faults && self.plan.has(Feature::ProtocolUpgrade) {
            self.vote(
                ChangeRequest::Config(PROTOCOL_VERSION.to_owned(), NEXT_RELEASE.newest().to_string()),
                false,
            );
        }
        if self.phase == Phase::Faults && self.plan.has(Feature::Extension) {
            self.vote(
                ChangeRequest::Extension(althing_program_generator::extension::setting()),
                false,
            );
        }
        // In about half of the runs with snapshots, the interval grows or shrinks.
        let interval = self.plan.genesis.snapshot_interval;
        if self.phase == Phase::Faults && self.plan.has(Feature::Snapshots) && interval.is_multiple_of(2) {
            let other = if interval < 14 { 2 * interval + 1 } else { 10 };
            self.vote(
                ChangeRequest::Config(SNAPSHOT_INTERVAL.to_owned(), other.to_string()),
                false,
            );
        }
        // One change at a time, because two together could leave too many liars among the sealers.
        self.wanted_role
            .take_if(|(identity, role)| state.role(&self.plan.ids[*identity]) == *role);
        if self.wanted_role.is_none()
            && self
                .nodes
                .iter()
                .all(|node| node.record.highest <= head.height() || !self.recoveries.is_empty())
        {
            self.wanted_role = self.draw_role_change(state);
            let is_removal = self.wanted_role.is_some_and(|(_, role)| role != Role::Sealer);
            let is_expulsion = is_removal && self.phase == Phase::Faults && self.random.per_mille(500);
            self.expelled_seat = self.draw_expelled_seat(state).filter(|_| is_expulsion);
        }
        if let Some((identity, role)) = self.wanted_role
            && self.phase != Phase::Healing
            && self.is_acceptable(state, identity, role)
        {
            let role = ChangeRequest::Role(self.plan.ids[identity], role);
            let seat = self.expelled_seat.filter(|_| state.seats().len() > 1);
            self.vote_for_all(seat.into_iter().flat_map(expulsion).chain([role]), false);
        }
    }

    /// Draws a seat to remove, preferably one that holds or awaits the lease.
    pub(super) fn draw_expelled_seat(&mut self, state: &Governance) -> Option<Address> {
        let holder = state.lease().map(|it| it.holder);
        let interested = self.random.choose(holder.into_iter().chain(state.line()));
        interested.or_else(|| self.random.choose(state.seats().keys().copied()))
    }

    /// The nodes that have yet to be admitted for the first time.
    pub(super) fn applicants(&self, state: &Governance) -> Vec<NodeId> {
        let is_new = |id: &NodeId| state.role(id) == Role::Free && state.next_number(&Subject::Node(*id)) == 1;
        self.plan
            .ids
            .iter()
            .copied()
            .filter(|id| is_new(id) && self.plan.identity(id) != self.plan.outsider)
            .collect()
    }

    fn draw_role_change(&mut self, state: &Governance) -> Option<(usize, Role)> {
        let role = match self.phase {
            Phase::Setup if self.lasting_sealers(state) < self.plan.sealers => Role::Sealer,
            Phase::Setup => return Some((self.next_retiree(state)?, Role::Free)),
            Phase::Faults if self.plan.has(Feature::MembershipChanges) && self.random.per_mille(300) => self
                .random
                .choose([Role::Sealer, Role::Sealer, Role::Observer, Role::Free])?,
            _ => return None,
        };
        let candidates: Vec<usize> = (0..self.plan.ids.len())
            .filter(|identity| self.is_acceptable(state, *identity, role))
            .collect();
        Some((self.random.choose(candidates)?, role))
    }

    /// The number of sealers that the setup does not vote out.
    pub(super) fn lasting_sealers(&self, state: &Governance) -> usize {
        state
            .sealers()
            .as_slice()
            .iter()
            .filter(|id| !self.plan.retires(id))
            .count()
    }

    /// A founder that the setup has yet to vote out.
    pub(super) fn next_retiree(&self, state: &Governance) -> Option<usize> {
        self.plan
            .ids
            .iter()
            .position(|id| self.plan.retires(id) && state.role(id) != Role::Free)
    }

    /// Whether this is a change, and the resulting sealers are within the limits of a run.
    fn is_acceptable(&self, state: &Governance, identity: usize, role: Role) -> bool {
        let id = self.plan.ids[identity];
        let mut sealers = state.sealers().as_slice().to_vec();
        sealers.retain(|sealer| *sealer != id);
        sealers.extend((role == Role::Sealer).then_some(id));
        state.role(&id) != role
            && (role == Role::Free || !self.plan.retires(&id))
            && Some(identity) != self.plan.outsider
            && !self.applicants(state).contains(&id)
            && (1..=SEALERS_MAX).contains(&sealers.len())
            && self.tolerates_liars(&sealers, 0)
    }

    /// Submits the votes of a majority of the committee.
    pub(crate) fn vote(&mut self, request: ChangeRequest, force: bool) {
        self.vote_for_all([request], force);
    }

    /// Submits the votes of a majority for one proposal, which has those of the requests that are not in force yet.
    pub(super) fn vote_for_all(&mut self, requests: impl IntoIterator<Item = ChangeRequest>, force: bool) {
        let Some(head) = self.best_head() else { return };
        let state = &head.governance;
        let missing = requests.into_iter().filter(|it| !state.is_in_force(it));
        let Some(proposal) = proposal(state, missing, force) else {
            return;
        };
        let id = state.id_of(&proposal);
        let accounts = self.majority(&head, |seat| state.vote_of(&id, seat).is_some());
        self.submit_votes(&head, accounts, &proposal);
    }

    /// Lets a minority and strangers vote for a node that the committee does not want. Returns whether a pool has taken a vote.
    pub(super) fn vote_without_majority(&mut self) -> bool {
        let Some(head) = self.best_head() else { return false };
        let accounts = self.minority(&head);
        let request = ChangeRequest::Role(ABSENT_NODE, Role::Observer);
        let state = &head.governance;
        !state.is_in_force(&request)
            && self.submit_votes(&head, accounts, &Proposal::single(state.next_change(request)))
    }

    /// Submits the votes of those accounts that have not voted yet.
    fn submit_votes(&mut self, head: &Decided, mut accounts: Vec<u64>, proposal: &Proposal) -> bool {
        let state = &head.governance;
        let id = state.id_of(proposal);
        accounts.retain(|account| state.vote_of(&id, &self.address(*account)).is_none());
        let calls = accounts.into_iter().map(|account| Call {
            account,
            action: Action::Vote(proposal.clone()),
            seen: seen(head),
        });
        self.submit_calls(head, calls.collect())
    }

    /// Whether a vote of the committee still waits in the pool of a node that has the newest block.
    pub(super) fn has_pending_vote(&self) -> bool {
        let Some(call) = self.committee_calls.last() else {
            return false;
        };
        let seat = self.address(call.account);
        let head = self.best_head().map(|head| head.hash);
        let mut members = self
            .nodes
            .iter()
            .filter_map(|node| node.replica())
            .filter(|replica| replica.is_member());
        members
            .any(|replica| Some(replica.ledger().head().hash) == head && replica.pool().with(|pool| pool.has_of(&seat)))
    }
}

/// Returns the changes that take a seat away and freeze its account.
pub(super) const fn expulsion(seat: Address) -> [ChangeRequest; 2] {
    [ChangeRequest::Weight(seat, 0), ChangeRequest::Frozen(seat, true)]
}

/// Gives the requests their next numbers. Returns `None` if they cannot be combined, or there are none.
pub(super) fn proposal(
    state: &Governance,
    requests: impl IntoIterator<Item = ChangeRequest>,
    force: bool,
) -> Option<Proposal> {
    let changes = requests.into_iter().map(|request| Change {
        force: force && matches!(request, ChangeRequest::Role(..)),
        ..state.next_change(request)
    });
    Proposal::new("", changes.collect()).ok()
}
