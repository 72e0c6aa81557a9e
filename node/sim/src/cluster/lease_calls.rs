//! Draws the calls of the governance contract that are no votes: those about leases, `advance`, and false attestations.

use alloy_primitives::TxKind;
use althing_execution::{GOVERNANCE, alive_call, alive_digest};
use althing_governance::{BlockTime, LEASE_MS_MAX, LeaseRequest};
use althing_types::{B256, NodeId};

use super::committee_calls::{ABSENT_NODE, seen};
use super::{Cluster, Phase};
use crate::invariants::committee::{Action, Call};
use crate::invariants::history::Decided;
use crate::plan::{CLIENT, SEAT_ACCOUNTS};

impl Cluster {
    pub(super) fn call_about_lease(&mut self) {
        let Some(head) = self.best_head().filter(|_| self.phase == Phase::Faults) else {
            return;
        };
        if self.random.per_mille(150) {
            return self.submit_false_attestation(&head);
        }
        let (account, action) = self.draw_lease_call(&head);
        let seen = seen(&head);
        self.submit_calls(&head, vec![Call { account, action, seen }]);
    }

    /// Draws a call about the lease or an approved change, and its signer. That is usually the holder or the first in line.
    fn draw_lease_call(&mut self, head: &Decided) -> (u64, Action) {
        let state = &head.governance;
        let now = BlockTime {
            height: head.height(),
            unix_ms: head.block.section.unix_ms,
        };
        let entitled = state.lease().map(|it| it.holder).or_else(|| state.line().next());
        let entitled = SEAT_ACCOUNTS.clone().find(|it| Some(self.address(*it)) == entitled);
        let seat = self.majority(head, |_| false).first().copied();
        let account = (entitled.filter(|_| self.random.per_mille(600)))
            .or_else(|| seat.filter(|_| self.random.per_mille(900)))
            .unwrap_or(CLIENT);
        let is_holder = state.lease().is_some_and(|it| it.holder == self.address(account));
        let named = state
            .lease()
            .filter(|_| self.random.per_mille(if is_holder { 850 } else { 400 }));
        let any = self.random.choose(self.plan.ids.iter().chain([&ABSENT_NODE]));
        let node = named.map_or_else(|| any.copied().unwrap_or(ABSENT_NODE), |it| it.node);
        let mut asked_in = named.map_or(0, |it| it.asked.height);
        if self.random.per_mille(150) {
            asked_in = self.random.near(asked_in);
        }
        let action = match (self.random.below(10), self.random.choose(state.pending(now))) {
            (0, Some(change)) => Action::Advance(change.id),
            (1..6, _) if named.is_some() => Action::ReturnLease(node, asked_in),
            _ => {
                let durations_ms = [0, 5_000, 20_000, 20_000, 90_000, LEASE_MS_MAX, LEASE_MS_MAX + 60_000];
                Action::AskLease(LeaseRequest {
                    node,
                    reason: "restart".to_owned(),
                    until_ms: now.unix_ms + durations_ms[self.random.index(durations_ms.len())],
                    pause: self.random.per_mille(500),
                    asked_in,
                })
            }
        };
        (account, action)
    }

    /// Submits a liveness attestation that is wrong in one respect.
    fn submit_false_attestation(&mut self, head: &Decided) {
        let Some(n) = self.member_with(head) else { return };
        let crypto = &self.plan.crypto;
        let mut key = crypto.keys[self.random.index(self.plan.ids.len())].clone();
        let mut node = NodeId::new(key.public_key());
        let (mut genesis, mut height, mut block) = (head.governance.genesis(), head.height(), head.hash);
        let mut version = head.governance.protocol_version();
        let mut added_version = 0;
        let mut extensions = *head.governance.extensions();
        match self.random.below(8) {
            0 => key = crypto.foreign_key(0),
            1 => {
                key = crypto.foreign_key(0);
                node = NodeId::new(key.public_key());
            }
            2 => genesis = B256::ZERO,
            3 => height = self.random.near(height),
            4 => block = B256::ZERO,
            5 => version -= 1,
            6 if !extensions.is_empty() => extensions = Default::default(),
            _ => added_version = 1,
        }
        let signature = key.sign(&alive_digest(
            crypto.suite.hash_fn(),
            &genesis,
            &node,
            height,
            &block,
            version,
            &extensions,
        ));
        let input = alive_call(&node, height, block, version + added_version, &signature);
        let transaction = self.sign(n, CLIENT, TxKind::Call(GOVERNANCE), input);
        self.submit(n, vec![transaction]);
    }
}
