//! Carries out the outputs of the node's own gossip, and reports the pool to the core.

use alloy_primitives::Bytes;
use althing_replication::gossip::{self, Carried, Frame, GossipEvent, GossipOutput, Wanted};
use althing_replication::{PoolState, WAITING_REPORTED};
use althing_types::NodeId;

use crate::cluster::Cluster;
use crate::lines::Lane;
use crate::network::Module;
use crate::pool::Waiting;
use crate::transaction;

impl Cluster {
    pub(crate) fn gossip_step(&mut self, n: usize, event: GossipEvent) {
        let now_ms = self.clock.now_ms();
        let outputs = self.with_machines(n, |it, host| it.gossip.step(now_ms, host, event));
        self.apply_gossip(n, outputs);
    }

    pub(crate) fn gossip_message(&mut self, from: usize, to: usize, bytes: &Bytes) {
        let (now_ms, peer) = (self.clock.now_ms(), self.id(from));
        match self.with_machines(to, |it, host| it.gossip.receive(now_ms, host, peer, bytes).ok()) {
            Some(outputs) => self.apply_gossip(to, outputs),
            None => self.punish(to, peer),
        }
    }

    fn apply_gossip(&mut self, n: usize, outputs: Vec<GossipOutput>) {
        for output in outputs {
            match output {
                GossipOutput::Send { to, message } => {
                    let batches = gossip::decode(&message).map(|frame| frame.batches).unwrap_or_default();
                    let raw = || batches.iter().flat_map(|batch| &batch.transactions);
                    let content = raw().map(|raw| transaction::bytes(transaction::decode(raw))).sum();
                    for other in self.peers(n, to) {
                        self.oracle.counts.gossiped += raw().count() as u64;
                        self.send_on_connection(n, other, (Lane::Bulk, Module::Gossip), message.clone(), content);
                    }
                }
                GossipOutput::Admit { peer, frame } => self.admit(n, peer, frame),
            }
        }
    }

    pub(crate) fn admit(&mut self, n: usize, peer: NodeId, Frame { wanted, batches }: Frame) {
        let mut transactions = Vec::new();
        for batch in batches {
            let entered = batch.transactions.into_iter().filter(|raw| self.enter(n, raw, false));
            let client = batch.client;
            transactions.extend(entered.map(|raw| Carried { client, raw }));
        }
        if transactions.is_empty() {
            return;
        }
        self.oracle.counts.passed_on += u64::from(wanted != Wanted::NONE);
        let admitted = GossipEvent::Admitted {
            peer,
            wanted,
            transactions,
        };
        self.gossip_step(n, admitted);
        self.pool_changed(n);
        self.rebuild(n);
    }

    /// Takes transactions of a client.
    pub(crate) fn accept(&mut self, n: usize, transactions: &[u64]) {
        let raw = transactions.iter().map(|it| transaction::encode(*it));
        let entered = raw.filter(|raw| self.enter(n, raw, true));
        let entered = entered.map(|raw| Carried { client: 2, raw }).collect();
        self.gossip_step(n, GossipEvent::Submitted(entered));
        self.pool_changed(n);
    }

    fn enter(&mut self, n: usize, raw: &[u8], is_ours: bool) -> bool {
        let waiting = Waiting {
            transaction: transaction::decode(raw),
            since_ms: self.clock.now_ms(),
            is_ours,
        };
        let node = &mut self.nodes[n];
        node.up && node.pool.insert(waiting, &node.ledger)
    }

    pub(crate) fn pool_changed(&mut self, n: usize) {
        let (now_ms, block_limit) = (self.clock.now_ms(), self.plan.block_transactions);
        let inputs = self.with_machines(n, |it, host| {
            let waiting = host.node().pool.all();
            let pool = PoolState {
                executable: waiting.len(),
                first: waiting
                    .take(WAITING_REPORTED)
                    .map(|it| transaction::hash(it.transaction))
                    .collect(),
                block_limit,
            };
            it.pool_report.report(pool, now_ms)
        });
        for input in inputs {
            self.feed(n, input);
        }
    }
}
