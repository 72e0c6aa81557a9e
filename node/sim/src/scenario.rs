//! A run that follows a script instead of a seed: nothing fails unless the script says so. Nodes are numbered in the order of their
//! nodeIDs, so node `h mod n` leads height `h`.

use alloy_primitives::{B256, Bytes};
use althing_consensus::{ConsensusStatus, Protocol};
use althing_replication::gossip::{ClientBatch, Frame, Wanted};
use althing_replication::sync::live;
use althing_types::{NodeId, SealerSet};

use crate::byzantine::Liar;
use crate::cluster::Cluster;
use crate::lines::Line;
use crate::network::LinkQuality;
use crate::plan::{LostFiles, NodeFault, Plan};
use crate::random::Random;
use crate::workload::REPLACE_MS;
use crate::{Counts, OldRules, Options, Violation, transaction};

#[derive(Debug)]
pub struct Scenario(pub(crate) Cluster);

impl Scenario {
    /// Starts a group that has begun, with a node for each fault. The first `sealers` seal, and the others observe. The pairs in `apart`
    /// do not reach each other.
    pub fn new(faults: &[NodeFault], sealers: usize, apart: &[(usize, usize)], old_rules: OldRules) -> Self {
        Self::of(Plan::scripted(&Options::toy(), faults, sealers, apart), old_rules)
    }

    /// The same with sealers only, none of which has a vote log yet.
    pub fn new_group(faults: &[NodeFault], apart: &[(usize, usize)], old_rules: OldRules) -> Self {
        let plan = Plan::scripted(&Options::toy(), faults, faults.len(), apart);
        Self::of(Plan { begins: true, ..plan }, old_rules)
    }

    /// Starts a group of honest nodes with another consensus than PBFT.
    pub fn with_protocol(protocol: &'static dyn Protocol, nodes: usize, sealers: usize) -> Self {
        let options = Options {
            protocol,
            ..Options::toy()
        };
        Self::of(
            Plan::scripted(&options, &vec![NodeFault::Honest; nodes], sealers, &[]),
            OldRules::default(),
        )
    }

    pub(crate) fn of(plan: Plan, old_rules: OldRules) -> Self {
        let options = Options::toy();
        let mut cluster = Cluster::with_plan(plan, Random::new(0), &options);
        (cluster.old_rules, cluster.is_healed) = (old_rules, true);
        cluster.network.quality = LinkQuality::reliable();
        cluster.begin();
        Self(cluster)
    }

    /// Goes on after a violation, so that a script can show its consequences.
    pub fn run(&mut self, ms: u64) {
        let until_ms = self.0.clock.now_ms() + ms;
        while let Some(event) = self.0.clock.next(until_ms) {
            self.0.handle(event);
        }
    }

    pub fn stop(&mut self, node: usize) {
        self.0.kill(node);
    }

    /// Stops a node and takes its vote log and its ledger.
    pub fn wipe(&mut self, node: usize) {
        self.0.kill(node);
        self.0.nodes[node].lose(LostFiles::Both);
    }

    pub const fn set_old_rules(&mut self, old_rules: OldRules) {
        self.0.old_rules = old_rules;
    }

    /// Stops a node and takes its ledger alone.
    pub fn lose_ledger(&mut self, node: usize) {
        self.0.kill(node);
        self.0.nodes[node].lose(LostFiles::Ledger);
    }

    pub fn start(&mut self, node: usize) {
        self.0.restart(node);
    }

    /// Loses all packets between two nodes. Their connection seems to stay.
    pub fn cut(&mut self, a: usize, b: usize) {
        self.0.network.hide(a, b);
    }

    /// Lets a node's executor answer nothing for so long. One executor hangs at a time.
    pub fn stall(&mut self, node: usize, ms: u64) {
        let now_ms = self.0.clock.now_ms();
        self.0.plan.stall = Some((node, now_ms..now_ms + ms));
    }

    pub fn set_clock_off(&mut self, node: usize, ms: i64) {
        self.0.plan.skews_ms[node] = ms;
    }

    /// The milliseconds by which a node's clock is ahead of the time of its last block.
    pub fn head_age_ms(&self, node: usize) -> i64 {
        self.0.unix_ms(node).cast_signed() - self.0.nodes[node].ledger.head().unix_ms.cast_signed()
    }

    /// Takes a sealer out with the next block that changes the members (see [`Plan::epoch_after`]), and returns its nodeID.
    pub fn vote_out(&mut self, node: usize) -> NodeId {
        let (id, sealers) = (self.0.id(node), self.status(node).sealers);
        let others = sealers.as_slice().iter().copied().filter(|it| *it != id);
        self.0.plan.sets.push(SealerSet::new(others.collect()));
        id
    }

    /// Hands a node a consensus message that no core has made.
    pub fn tell(&mut self, node: usize, message: &Bytes) {
        self.0.consensus_message(node, message);
    }

    pub fn status(&self, node: usize) -> ConsensusStatus {
        self.0.nodes[node].core.status()
    }

    /// The leader according to a node.
    pub fn leader(&self, node: usize) -> Option<usize> {
        self.0.plan.identity(&self.status(node).leader?)
    }

    /// Connects the pairs that were apart.
    pub fn mend_links(&mut self) {
        self.0.network.reveal();
        self.0.links();
    }

    /// The sealers that a node takes for live, apart from itself.
    pub fn live_peers(&self, node: usize) -> Vec<usize> {
        let (cluster, status) = (&self.0, self.0.nodes[node].core.status());
        let view = cluster.machines[node]
            .as_ref()
            .map(|it| it.sync.view())
            .unwrap_or_default();
        let ids = live(
            cluster.id(node),
            false,
            status.head.height,
            &status,
            &view,
            cluster.clock.now_ms(),
        );
        ids.iter().filter_map(|id| cluster.plan.identity(id)).collect()
    }

    /// Replaces the behaviour that was drawn for a liar.
    pub fn set_liar(&mut self, node: usize, liar: impl Liar + 'static) {
        self.0.nodes[node].liar = Some(Box::new(liar));
    }

    pub fn set_line(&mut self, node: usize, line: Line) {
        self.0.lines.set(node, line);
    }

    /// Submits transactions of these sizes together.
    pub fn submit(&mut self, node: usize, sizes: &[usize]) {
        self.0.submit(node, sizes);
    }

    /// Valid transactions of these sizes, for [`Self::gossip`].
    pub fn invent(&mut self, sizes: &[usize]) -> Vec<u64> {
        self.0.invent(sizes)
    }

    /// Lets a member give transactions to one peer alone, as no honest one does.
    pub fn gossip(&mut self, from: usize, to: usize, transactions: &[u64]) {
        let transactions = transactions.iter().copied().map(transaction::encode).collect();
        let (wanted, batches) = (
            Wanted::NONE,
            vec![ClientBatch {
                client: 2,
                transactions,
            }],
        );
        self.0.admit(to, self.0.id(from), Frame { wanted, batches });
    }

    /// Keeps replacing the first transactions of a node while they wait, for up to `ms`.
    pub fn keep_replacing(&mut self, node: usize, ms: u64) {
        self.0.replace(node, ms / REPLACE_MS);
    }

    pub fn heights(&self) -> Vec<u64> {
        self.0.nodes.iter().map(|node| node.ledger.head().height).collect()
    }

    pub fn hash(&self, node: usize, height: u64) -> Option<B256> {
        self.0.nodes[node].ledger.block(height).map(|stored| stored.hash)
    }

    /// The node through which an observer reaches the sealers.
    pub fn uplink(&self, node: usize) -> Option<usize> {
        self.0.plan.identity(&self.0.machines[node].as_ref()?.sync.uplink()?)
    }

    pub const fn counts(&self) -> &Counts {
        &self.0.oracle.counts
    }

    /// The first violation of an invariant.
    pub const fn violation(&self) -> Option<&Violation> {
        self.0.oracle.violation.as_ref()
    }
}
