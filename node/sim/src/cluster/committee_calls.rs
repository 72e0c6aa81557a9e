//! Signs the committee's calls of the governance contract, and makes random ones: votes that may or may not find a majority,
//! withdrawals, and copies of earlier calls.

use alloy_primitives::TxKind;
use althing_execution::GOVERNANCE;
use althing_governance::{ChangeRequest, Governance, Proposal, Role, SeenBlock};
use althing_types::{Address, NodeId};

use super::committee::{expulsion, proposal};
use super::{Cluster, Phase};
use crate::invariants::committee::{Action, Call};
use crate::invariants::history::Decided;
use crate::plan::SEAT_ACCOUNTS;
use crate::swarm::Feature;

/// A node that does not exist, and that random votes may make a member.
pub(super) const ABSENT_NODE: NodeId = NodeId::new([0xee; 64]);

impl Cluster {
    pub(super) fn address(&self, account: u64) -> Address {
        self.plan.crypto.account(account).address()
    }

    /// Returns the accounts of random seats that are just a majority after a block. Those that `is_first` selects come first.
    pub(super) fn majority(&mut self, head: &Decided, is_first: impl Fn(&Address) -> bool) -> Vec<u64> {
        let Some(tally) = self.tallies.after(head) else {
            return Vec::new();
        };
        let accounts = self.random.shuffled(SEAT_ACCOUNTS);
        let mut seats = Vec::from_iter(accounts.into_iter().map(|it| (it, self.address(it))));
        seats.retain(|(_, address)| tally.seats.contains_key(address));
        seats.sort_by_key(|(_, address)| !is_first(address));
        let is_enough = |count: &usize| tally.is_majority(seats[..*count].iter().map(|(_, address)| *address));
        let count = (1..seats.len()).find(is_enough).unwrap_or(seats.len());
        seats[..count].iter().map(|(account, _)| *account).collect()
    }

    /// Returns random accounts, with and without seats, to which no seat can be added without making them a majority.
    pub(super) fn minority(&mut self, head: &Decided) -> Vec<u64> {
        let Some(tally) = self.tallies.after(head) else {
            return Vec::new();
        };
        let mut accounts = Vec::new();
        for account in self.random.shuffled(SEAT_ACCOUNTS) {
            accounts.push(account);
            if tally.is_majority(accounts.iter().map(|it| self.address(*it))) {
                accounts.pop();
            }
        }
        accounts
    }

    /// Returns a running member that has this block as its newest.
    pub(super) fn member_with(&self, head: &Decided) -> Option<usize> {
        (0..self.nodes.len()).find(|n| {
            let replica = self.nodes[*n].replica();
            replica.is_some_and(|it| it.is_member() && it.ledger().head().hash == head.hash)
        })
    }

    /// Signs calls, and submits them to a member that has the newest block. Returns whether it has accepted any.
    pub(super) fn submit_calls(&mut self, head: &Decided, calls: Vec<Call>) -> bool {
        let Some(n) = self.member_with(head) else { return false };
        let mut transactions = Vec::new();
        for call in calls {
            transactions.push(self.sign(n, call.account, TxKind::Call(GOVERNANCE), call.input()));
            self.tallies.add_call(&call);
            self.committee_calls.push(call);
        }
        self.submit(n, transactions)
    }

    pub(super) fn call_at_random(&mut self) {
        let Some(head) = self.best_head().filter(|_| self.phase == Phase::Faults) else {
            return;
        };
        if self.random.per_mille(30) {
            return self.demote_several_sealers(&head);
        }
        let state = &head.governance;
        let any = self.random.between(*SEAT_ACCOUNTS.start(), *SEAT_ACCOUNTS.end());
        let mut accounts = match self.random.below(4) {
            0 => self.majority(&head, |_| false),
            1 => self.minority(&head),
            _ => vec![any],
        };
        let open = self.random.choose(state.proposals());
        let mut action = match (self.random.below(12), open) {
            // A copy in a new transaction stands for a call that its signer has sent twice, or that arrives late.
            (0..3, _) => {
                let recent = self.committee_calls.iter().rev().take(12);
                let copy = self.random.choose(recent).cloned();
                self.submit_calls(&head, Vec::from_iter(copy));
                return;
            }
            (3, _) => {
                accounts = vec![any];
                Action::WithdrawAll
            }
            (4 | 5, Some(open)) => {
                let Some((voter, at)) = self.random.choose(open.votes) else {
                    return;
                };
                accounts = SEAT_ACCOUNTS.filter(|it| self.address(*it) == voter).collect();
                Action::Withdraw(open.id, at.height)
            }
            (choice, open) => {
                // The sealers must stay such that the group tolerates its liars, so votes on real nodes are not joined.
                let is_harmless =
                    |it: &ChangeRequest| !matches!(it, ChangeRequest::Role(node, _) if *node != ABSENT_NODE);
                let open = open.map(|it| it.proposal).filter(|it| it.requests().all(is_harmless));
                let proposal = match open {
                    Some(open) if choice < 9 => Some(open),
                    open => self.draw_proposal(state, open.as_ref()),
                };
                let Some(proposal) = proposal else { return };
                Action::Vote(proposal)
            }
        };
        let mut seen = seen(&head);
        match (self.random.below(20), &mut action) {
            (0, Action::Vote(proposal)) => {
                let mut changes = proposal.changes().to_vec();
                let index = self.random.index(changes.len());
                changes[index].number = self.random.near(changes[index].number);
                *proposal = Proposal::new(proposal.title(), changes).expect("only a number differs");
            }
            (0, Action::Withdraw(_, height)) => *height = self.random.near(*height),
            (1, _) => seen.height = self.random.near(seen.height),
            (2, _) => self.random.flip_bit(seen.hash.as_mut_slice()),
            (3 | 4, _) => {
                let older = self.random.choose(self.history.branch(&head.hash).take(5));
                seen = older.map_or(seen, |it| self::seen(it));
            }
            _ => {}
        }
        let calls = accounts.into_iter().map(|account| Call {
            account,
            action: action.clone(),
            seen,
        });
        self.submit_calls(&head, calls.collect());
    }

    /// Votes at once to make several sealers observers, or even all. Only a group without liars tolerates any result.
    fn demote_several_sealers(&mut self, head: &Decided) {
        if !self.plan.has(Feature::MembershipChanges) || self.nodes.iter().any(|it| !it.is_honest()) {
            return;
        }
        let force = self.random.per_mille(500);
        let share = [500, 1_000][self.random.index(2)];
        let mut sealers = head.governance.sealers().as_slice().to_vec();
        sealers.retain(|_| self.random.per_mille(share));
        let requests = sealers.into_iter().map(|it| ChangeRequest::Role(it, Role::Observer));
        if self.random.per_mille(500) {
            self.vote_for_all(requests, force);
        } else {
            requests.for_each(|request| self.vote(request, force));
        }
    }

    /// Draws a proposal that leaves the sealers alone. It may be an expulsion, or share a subject with `rival`.
    fn draw_proposal(&mut self, state: &Governance, rival: Option<&Proposal>) -> Option<Proposal> {
        let mut requests = Vec::from_iter((0..[1, 1, 2, 3][self.random.index(4)]).map(|_| self.draw_request()));
        match (self.random.below(6), rival) {
            (0, _) => {
                requests = expulsion(self.draw_expelled_seat(state)?).into();
                requests.push(ChangeRequest::Role(ABSENT_NODE, Role::Free));
                requests.retain(|it| !state.is_in_force(it));
            }
            (1..4, Some(rival)) => requests.extend(self.random.choose(rival.requests().cloned())),
            _ => {}
        }
        // Most lists would otherwise be refused for a change that has no effect.
        if requests.len() > 1 && self.random.per_mille(800) {
            requests.retain(|it| !state.is_in_force(it));
        }
        let force = !requests.contains(&ChangeRequest::Role(ABSENT_NODE, Role::Sealer)) && self.random.per_mille(400);
        let changes = proposal(state, requests, force)?.changes().to_vec();
        Proposal::new(["", "", "a", "b"][self.random.index(4)], changes).ok()
    }

    /// Draws a change that leaves the sealers alone. Its value may be out of range.
    fn draw_request(&mut self) -> ChangeRequest {
        let account = self.random.between(*SEAT_ACCOUNTS.start(), *SEAT_ACCOUNTS.end());
        let account = self.address(account);
        let is_set = self.random.per_mille(600);
        match self.random.below(9) {
            0..3 => ChangeRequest::Weight(account, [0, 0, 0, 1, 2, 3, 10, 1_000_001][self.random.index(8)]),
            3 => ChangeRequest::Threshold([49, 50, 51, 66, 75, 99, 100][self.random.index(7)]),
            4 => ChangeRequest::Frozen(account, is_set),
            5 => ChangeRequest::Operator(account, is_set),
            6 => {
                let settings = [
                    ("tx_count_limit", "4"),
                    ("tx_count_limit", "16"),
                    ("consensus_timeout", "4"),
                ];
                let (key, value) = settings[self.random.index(settings.len())];
                ChangeRequest::Config(key.to_owned(), value.to_owned())
            }
            // Without `force` it never becomes a sealer, and its change waits in the queue until another replaces it.
            _ if self.random.per_mille(200) => ChangeRequest::Role(ABSENT_NODE, Role::Sealer),
            _ => ChangeRequest::Role(ABSENT_NODE, if is_set { Role::Observer } else { Role::Free }),
        }
    }
}

pub(super) fn seen(block: &Decided) -> SeenBlock {
    SeenBlock {
        height: block.height(),
        hash: block.hash,
    }
}
