//! Connects the node's own rules for sync, abstention, gossip and the pool's report to a simulated instance.

use std::ops::RangeInclusive;

use alloy_primitives::B256;
use althing_consensus::Record;
use althing_replication::compact::{Offers, Rebuilds};
use althing_replication::gossip::{Carried, Gossip, GossipHost};
use althing_replication::sync::{BlockSync, Local, SyncHost, SyncedBlock, TransactionStatus};
use althing_replication::takeover::Takeover;
use althing_replication::{Abstention, PoolReport, StartLog};
use althing_types::{FaultModel, NodeId, SealerSet};

use crate::block;
use crate::cluster::Cluster;
use crate::event::Event;
use crate::lines::Lines;
use crate::node::Node;
use crate::plan::Plan;
use crate::transaction;

/// The state machines of one process.
#[derive(Debug)]
pub(crate) struct Machines {
    pub(crate) sync: BlockSync,
    pub(crate) gossip: Gossip,
    pub(crate) offers: Offers,
    pub(crate) rebuilds: Rebuilds,
    pub(crate) abstention: Abstention,
    pub(crate) takeover: Takeover,
    pub(crate) start_log: StartLog,
    pub(crate) pool_report: PoolReport,
    /// The time of the next [`Event::Wake`].
    pub(crate) wake_ms: Option<u64>,
}

impl Machines {
    pub(crate) fn new(own: NodeId, fault_model: FaultModel, log: Vec<Record>, height: u64, takeover: Takeover) -> Self {
        Self {
            takeover,
            sync: BlockSync::new(own, fault_model),
            gossip: Gossip::new(own),
            offers: Offers::default(),
            rebuilds: Rebuilds::default(),
            abstention: Abstention::new(&log, height),
            start_log: StartLog::new(log),
            pool_report: PoolReport::default(),
            wake_ms: None,
        }
    }
}

/// An instance as its machines see it. Every identity is a member.
pub(crate) struct Host<'a> {
    n: usize,
    now_ms: u64,
    nodes: &'a [Node],
    plan: &'a Plan,
    lines: &'a Lines,
    uplink: Option<NodeId>,
}

impl Cluster {
    /// Runs a step of the machines of an instance that is up, and schedules their next wake-up.
    pub(crate) fn with_machines<T: Default>(
        &mut self,
        n: usize,
        step: impl FnOnce(&mut Machines, &Host<'_>) -> T,
    ) -> T {
        let Some(machines) = self.machines[n].as_mut() else {
            return T::default();
        };
        let now_ms = self.clock.now_ms();
        let host = Host {
            n,
            now_ms,
            nodes: &self.nodes,
            plan: &self.plan,
            lines: &self.lines,
            uplink: machines.sync.uplink(),
        };
        let outputs = step(machines, &host);
        let wanted = [
            machines.sync.wake_ms(),
            machines.gossip.wake_ms(),
            machines.rebuilds.wake_ms(),
            machines.pool_report.wake_ms(),
            machines.takeover.wake_ms(),
        ];
        if let Some(at_ms) = wanted.into_iter().flatten().min().map(|at_ms| at_ms.max(now_ms))
            && machines.wake_ms.is_none_or(|planned_ms| at_ms < planned_ms)
        {
            machines.wake_ms = Some(at_ms);
            self.clock.after(at_ms - now_ms, Event::Wake { node: n });
        }
        outputs
    }
}

impl Host<'_> {
    pub(crate) fn node(&self) -> &Node {
        &self.nodes[self.n]
    }

    /// The instances that run under a nodeID: two for twins.
    fn instances(&self, peer: &NodeId) -> impl Iterator<Item = usize> {
        let identity = self.plan.identity(peer);
        (0..self.nodes.len()).filter(move |n| Some(self.nodes[*n].identity) == identity)
    }
}

impl SyncHost for Host<'_> {
    fn local(&self) -> Local {
        let (node, status) = (self.node(), self.node().core.status());
        Local::new(node.ledger.head(), self.sealers(), node.voted, &status, status.halted)
    }

    fn is_member(&self, _: &NodeId) -> bool {
        true
    }

    fn was_member(&self, _: &NodeId, _: u64) -> bool {
        true
    }

    fn receives_status(&self, _: &NodeId) -> bool {
        true
    }

    fn connected(&self) -> Vec<NodeId> {
        let identities = self.node().connected.iter().map(|other| self.nodes[*other].identity);
        let mut peers: Vec<NodeId> = identities.map(|identity| self.plan.ids[identity]).collect();
        peers.sort_unstable();
        peers.dedup();
        peers
    }

    fn received_bytes(&self, peer: &NodeId) -> u64 {
        let received = |from| self.lines.progress(self.now_ms, from, self.n).0;
        self.instances(peer).map(received).sum()
    }

    fn has_own_waiting(&self, ages_ms: RangeInclusive<u64>) -> bool {
        let found = self.waiting(1, &|is_ours, age_ms| is_ours && ages_ms.contains(&age_ms));
        !found.is_empty()
    }

    fn transaction_status(&self, hash: &B256) -> TransactionStatus {
        let transaction = transaction::decode(&hash.0);
        if self.node().pool.get(transaction).is_some() {
            return TransactionStatus::Pending;
        }
        let height = self.node().ledger.height_of(transaction);
        height.map_or(TransactionStatus::Unknown, |height| TransactionStatus::Committed {
            height,
        })
    }

    fn hash(&self, height: u64) -> Option<B256> {
        self.node().ledger.block(height).map(|stored| stored.hash)
    }

    fn block(&self, height: u64) -> Option<SyncedBlock> {
        self.node().ledger.block(height).map(|stored| SyncedBlock {
            block: stored.block.encode(),
            certificate: stored.certificate.clone(),
        })
    }

    fn block_bytes(&self, block: &[u8]) -> usize {
        block.len() + block::content_bytes(block)
    }
}

impl GossipHost for Host<'_> {
    fn height(&self) -> u64 {
        self.node().ledger.head().height
    }

    fn sealers(&self) -> SealerSet {
        self.plan.sealers(self.node().ledger.epoch())
    }

    fn members(&self) -> Vec<NodeId> {
        self.connected()
    }

    fn uplink(&self) -> Option<NodeId> {
        self.uplink
    }

    fn queued_bytes(&self, peer: &NodeId) -> usize {
        let queued = |to| self.lines.progress(self.now_ms, self.n, to).1 as usize;
        self.instances(peer).map(queued).sum()
    }

    fn is_pool_empty(&self) -> bool {
        self.node().pool.all().len() == 0
    }

    fn waiting(&self, limit: usize, is_due: &dyn Fn(bool, u64) -> bool) -> Vec<B256> {
        let all = self.node().pool.all();
        let due = all.filter(|it| is_due(it.is_ours, self.now_ms - it.since_ms));
        due.take(limit).map(|it| transaction::hash(it.transaction)).collect()
    }

    fn missing(&self, mut hashes: Vec<B256>) -> Vec<B256> {
        let node = self.node();
        let is_known = |transaction| node.pool.get(transaction).is_some() || node.ledger.includes(transaction);
        hashes.retain(|hash| !is_known(transaction::decode(&hash.0)));
        hashes
    }

    fn requested(&self, hashes: &[B256], mut bytes: usize) -> Vec<Carried> {
        let pool = &self.node().pool;
        let found = hashes.iter().filter_map(|hash| pool.get(transaction::decode(&hash.0)));
        let fitting = found.map_while(|waiting| {
            bytes = bytes.checked_sub(transaction::bytes(waiting.transaction))?;
            Some(Carried {
                client: waiting.client(),
                raw: transaction::encode(waiting.transaction),
            })
        });
        fitting.collect()
    }

    fn transaction_bytes(&self, raw: &[u8]) -> usize {
        raw.len() + transaction::bytes(transaction::decode(raw))
    }
}
