//! The committee, which changes members, the snapshot interval and the protocol version by votes on the chain.

use althing_governance::{Ballot, ChangeRequest, Governance, PROTOCOL_VERSION, Role, SNAPSHOT_INTERVAL, Subject};
use althing_types::NodeId;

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
        }
        if let Some((identity, role)) = self.wanted_role
            && self.phase != Phase::Healing
            && self.is_acceptable(state, identity, role)
        {
            self.vote(ChangeRequest::Role(self.plan.ids[identity], role), false);
        }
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
        let Some(head) = self.best_head() else { return };
        let ballot = ballot(&head, request, force);
        let accounts = self.majority(&head, |seat| head.governance.has_voted(seat, &ballot));
        self.submit_votes(&head, accounts, &ballot);
    }

    /// Lets a minority and strangers vote for a node that the committee does not want. Returns whether a pool has taken a vote.
    pub(super) fn vote_without_majority(&mut self) -> bool {
        let Some(head) = self.best_head() else { return false };
        let accounts = self.minority(&head);
        let request = ChangeRequest::Role(ABSENT_NODE, Role::Observer);
        self.submit_votes(&head, accounts, &ballot(&head, request, false))
    }

    /// Submits the votes of those accounts that have not voted yet.
    fn submit_votes(&mut self, head: &Decided, mut accounts: Vec<u64>, ballot: &Ballot) -> bool {
        let state = &head.governance;
        if state.target_value(&ballot.request.subject()) == ballot.request.to() {
            return false;
        }
        accounts.retain(|account| !state.has_voted(&self.address(*account), ballot));
        let calls = accounts.into_iter().map(|account| Call {
            account,
            action: Action::Vote(ballot.clone()),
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

fn ballot(head: &Decided, request: ChangeRequest, force: bool) -> Ballot {
    Ballot {
        number: head.governance.next_number(&request.subject()),
        request,
        force,
    }
}
