//! The committee, which changes members, the snapshot interval and the protocol version by votes on the chain.

use alloy_primitives::TxKind;
use althing_execution::GOVERNANCE;
use althing_governance::{
    Ballot, ChangeRequest, Governance, PROTOCOL_VERSION, Role, SNAPSHOT_INTERVAL, SeenBlock, Subject, abi,
};
use althing_types::NodeId;

use super::process::NEXT_RELEASE;
use super::{Cluster, Phase};
use crate::plan::{CLIENT, SEALERS_MAX, SEATS};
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
        self.submit_votes(&SEATS[..2], request, force);
    }

    /// Lets one seat and a stranger vote for a node that the committee does not want. Returns whether a pool has taken a vote.
    pub(super) fn vote_without_majority(&mut self) -> bool {
        let intruder = NodeId::new([0xee; 64]);
        self.submit_votes(
            &[SEATS[2], CLIENT],
            ChangeRequest::Role(intruder, Role::Observer),
            false,
        )
    }

    /// Submits the votes of those accounts that have not voted yet.
    fn submit_votes(&mut self, accounts: &[u64], request: ChangeRequest, force: bool) -> bool {
        let Some(head) = self.best_head() else { return false };
        let state = &head.governance;
        let is_current = |n: &usize| {
            self.nodes[*n]
                .replica()
                .is_some_and(|it| it.is_member() && it.ledger().head().hash == head.hash)
        };
        let Some(n) = (0..self.nodes.len()).find(is_current) else {
            return false;
        };
        if state.target_value(&request.subject()) == request.to() {
            return false;
        }
        let ballot = Ballot {
            number: state.next_number(&request.subject()),
            request,
            force,
        };
        let seen = SeenBlock {
            height: head.height(),
            hash: head.hash,
        };
        let input = abi::vote(&ballot, seen);
        let mut votes = Vec::new();
        for account in accounts {
            if !state.has_voted(&self.plan.crypto.account(*account).address(), &ballot) {
                votes.push(self.sign(n, *account, TxKind::Call(GOVERNANCE), input.clone()));
            }
        }
        self.submit(n, votes)
    }

    /// Whether a vote of the committee still waits in the pool of a node that has the newest block.
    pub(super) fn has_pending_vote(&self) -> bool {
        let seat = self.plan.crypto.account(SEATS[1]).address();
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
