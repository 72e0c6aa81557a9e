//! A run that follows a script instead of a seed. Nothing fails unless the script says so.

use std::path::Path;
use std::sync::Arc;

use althing_consensus::{ConsensusStatus, Record};
use althing_governance::{ChangeRequest, Role};
use althing_ledger::VoteLog;
use althing_ledger::files::FileSystem;
use althing_ledger::vote_log::VoteLogError;
use althing_replica::Replica;
use althing_replica::env::{Clock, Module};
use althing_replica::folder::VOTES_FILE;
use althing_replica::task::TaskKind;
use althing_replica::txpool::Origin;
use althing_replication::sync::live;
use althing_types::config::StorageEngine;
use althing_types::genesis::{ConsensusKind, SNAPSHOT_INTERVAL_DEFAULT};
use althing_types::{B256, Bytes, NodeId, Recovery};

use crate::OldCopy;
use crate::byzantine::Liar;
use crate::cluster::Cluster;
use crate::cluster::faults::LostFiles;
use crate::counts::Counts;
use crate::env::disk::{Disk, FOLDER};
use crate::env::lines::Line;
use crate::env::suite::Crypto;
use crate::invariants::Violation;
use crate::plan::{Plan, use_database};
use crate::random::Random;
use crate::trace::Verbosity;

/// The group of a [`Scenario`].
#[derive(Clone, Debug)]
pub struct Setup {
    pub protocol: ConsensusKind,
    /// The number of sealers in the genesis. They are the first nodes.
    pub sealers: usize,
    /// The number of further nodes. They follow the group through `sync.allow_free_node`, so that a script needs no blocks to admit them.
    pub observers: usize,
    /// The number of nodes after those, which are no members until a script votes for them.
    pub applicants: usize,
    /// The duration of a step of Aura.
    pub step_ms: u64,
    pub snapshot_interval: u64,
    /// Pairs of nodes that do not reach each other.
    pub apart: Vec<(usize, usize)>,
    /// Whether the nodes start without vote logs. Otherwise their logs already allow them to vote.
    pub is_new: bool,
    /// Whether the nodes keep their ledgers in databases.
    pub has_stores: bool,
}

impl Setup {
    /// A group that has only sealers, with default settings.
    pub const fn new(protocol: ConsensusKind, sealers: usize) -> Self {
        Self {
            protocol,
            sealers,
            observers: 0,
            applicants: 0,
            step_ms: 1_000,
            snapshot_interval: SNAPSHOT_INTERVAL_DEFAULT,
            apart: Vec::new(),
            is_new: false,
            has_stores: false,
        }
    }

    /// Starts and connects all nodes.
    pub fn start(self) -> Scenario {
        let nodes = self.sealers + self.observers + self.applicants;
        let mut plan = Plan::new(Crypto::default(), nodes, 0..self.sealers);
        plan.genesis.consensus.kind = self.protocol;
        plan.genesis.consensus.step_ms = (self.protocol == ConsensusKind::Aura).then_some(self.step_ms);
        plan.genesis.snapshot_interval = self.snapshot_interval;
        for config in &mut plan.configs {
            config.sync.allow_free_node = self.observers > 0;
            if self.has_stores {
                use_database(config);
            }
        }
        let mut cluster = Cluster::new(plan, Random::new(0), Verbosity::Short);
        for (a, b) in self.apart {
            cluster.network.hide(a, b);
        }
        for node in 0..nodes {
            if !self.is_new {
                allow_votes(&cluster.nodes[node].disk).expect("a new disk has no fault");
            }
            cluster.start(node);
        }
        cluster.update_links();
        Scenario(cluster)
    }
}

fn allow_votes(disk: &Disk) -> Result<(), VoteLogError> {
    let mut log = VoteLog::open_in(Arc::new(disk.clone()), &Path::new(FOLDER).join(VOTES_FILE), None)?.log;
    let record = Record::Abstain { through: 0 };
    log.append(record.height(), &record.encode())?;
    log.sync()
}

/// A running group that a test controls. Nodes are numbered in the order of their IDs, so node `h mod n` leads height `h` in PBFT.
///
/// The methods that read the state of a process panic if its node is down.
pub struct Scenario(Cluster);

impl Scenario {
    /// Lets this many milliseconds pass. It goes on after a violation, so that a script can show the consequences.
    pub fn run(&mut self, ms: u64) {
        let until_ms = self.0.clock.now_ms() + ms;
        while let Some(event) = self.0.clock.next(until_ms) {
            self.0.handle(event);
        }
        self.0.reopen_groups();
    }

    /// Gives each node a checkpoint file that only says that the group has had blocks.
    pub fn write_checkpoint_files(&mut self) {
        (0..self.0.nodes.len()).for_each(|node| self.0.edit_checkpoint(node, |_| {}));
    }

    /// Restarts a former founder on a second chain from the genesis, which it offers to all nodes whatever their checkpoints are.
    pub fn begin_false_chain(&mut self, node: usize) {
        self.0.become_false_founder(node);
        self.0.start(node);
    }

    /// Changes a node's checkpoint file.
    pub fn edit_checkpoint(&mut self, node: usize, edit: impl FnOnce(&mut althing_types::CheckpointFile)) {
        self.0.edit_checkpoint(node, edit);
    }

    /// Replaces a node's ledger with one that it builds from the ledger of `writer`, as from a backup. Returns its height.
    pub fn restore_from(&mut self, node: usize, writer: usize) -> Result<u64, althing_replica::join::JoinError> {
        let backup = self.0.nodes[writer].disk.copy();
        self.lose_ledger(node);
        self.0.restore(node, writer, backup)
    }

    /// Kills a node.
    pub fn stop(&mut self, node: usize) {
        self.0.kill(node);
    }

    /// Starts a node that is down.
    pub fn start(&mut self, node: usize) {
        self.0.start(node);
    }

    /// Stops a node in an orderly way, and starts it again.
    pub fn restart(&mut self, node: usize) {
        self.0.restart(node);
    }

    /// Stops a node in an orderly way, and cuts its machine's power at once, so that unsynced writes may be lost.
    pub fn stop_and_cut_power(&mut self, node: usize) {
        self.0.stop(node);
        self.0.nodes[node].disk.power_cycle();
    }

    /// Kills a node and empties its disk.
    pub fn wipe(&mut self, node: usize) {
        self.0.lose_files(node, LostFiles::Everything);
    }

    /// Kills a node and deletes its ledger. It keeps its vote log.
    pub fn lose_ledger(&mut self, node: usize) {
        self.0.lose_files(node, LostFiles::Ledger);
    }

    /// Kills a node and deletes its vote log. It keeps its ledger.
    pub fn lose_vote_log(&mut self, node: usize) {
        if self.0.has_connection(node) {
            self.0.kill(node);
            self.0.plan.configs[node].store.restored += 1;
        } else {
            self.0.lose_files(node, LostFiles::VoteLog);
        }
    }

    /// Copies a node's disk and database.
    pub fn back_up(&self, node: usize) -> OldCopy {
        self.0.nodes[node].copy()
    }

    /// Kills a node and replaces its disk with a copy of an earlier one.
    pub fn restore(&mut self, node: usize, backup: &OldCopy) {
        self.wipe(node);
        self.0.nodes[node].disk = backup.disk.copy();
        self.0.nodes[node].database = Arc::new(backup.database.copy());
    }

    /// Drops all messages between two nodes. Their connection seems to stay.
    pub fn cut(&mut self, a: usize, b: usize) {
        self.0.network.hide(a, b);
    }

    /// Makes two partitions: these nodes and all others.
    pub fn split(&mut self, side: &[usize]) {
        self.0.network.reveal();
        for other in (0..self.0.nodes.len()).filter(|node| !side.contains(node)) {
            side.iter().for_each(|node| self.cut(*node, other));
        }
        self.0.update_links();
    }

    /// Connects all running nodes.
    pub fn mend_links(&mut self) {
        self.split(&[]);
    }

    /// Lets every message take up to twice this long.
    pub fn set_delay(&mut self, delay_ms: u64) {
        self.0.network.quality.delay_ms = delay_ms;
    }

    /// Sets a node's bandwidth and delay.
    pub fn set_line(&mut self, node: usize, line: Line) {
        self.0.lines.lock().set(node, line);
    }

    /// Keeps one of a node's tasks from running for this many milliseconds.
    pub fn stall(&mut self, node: usize, task: TaskKind, ms: u64) {
        self.0.stall(node, task, ms);
    }

    /// Restarts a node with another `consensus.min_block_generation_time`, and without bursts.
    pub fn set_block_interval(&mut self, node: usize, ms: u64) {
        self.0.plan.configs[node].min_block_generation_ms = ms;
        self.0.plan.configs[node].block_burst = 0;
        self.restart(node);
    }

    /// Restarts a node with another `storage.type`. The node stays down if it refuses the change.
    pub fn set_engine(&mut self, node: usize, engine: StorageEngine) {
        self.0.plan.configs[node].storage = engine;
        self.restart(node);
    }

    /// Sets how many milliseconds a node's wall clock is ahead.
    pub fn set_clock_off(&mut self, node: usize, ms: i64) {
        self.0.nodes[node].clock_offset_ms = ms;
        self.0.update_clocks();
    }

    /// Makes a node Byzantine.
    pub fn set_liar(&mut self, node: usize, liar: impl Liar + 'static) {
        self.0.nodes[node].misconduct = Some(crate::byzantine::Misconduct::Scripted(Box::new(liar)));
    }

    /// Starts a second node with a copy of this one's key and disk, and returns its number.
    pub fn clone_node(&mut self, node: usize) -> usize {
        self.0.make_twin(node)
    }

    /// Submits the committee's votes for a role. They are forced, so the change needs no proofs of life.
    pub fn vote(&mut self, node: usize, role: Role) {
        self.0.vote(ChangeRequest::Role(self.id(node), role), true);
    }

    /// Signs a recovery whose sealers are the running, honest members with the newest block. Returns `None` if there are none.
    pub fn sign_recovery(&mut self) -> Option<Arc<Recovery>> {
        self.0.sign_recovery()
    }

    /// Marks the fork that a node reports as settled, and returns its height. Returns `None` if the node reports none.
    pub fn settle_fork(&mut self, node: usize) -> Option<u64> {
        let height = self.replica(node).forked_at()?;
        let file = Path::new(FOLDER).join(format!("fork-{height}.settled"));
        self.0.nodes[node]
            .disk
            .replace(&file, &[])
            .expect("the disks of a script have no faults");
        Some(height)
    }

    /// Installs a recovery on one node.
    pub fn install(&mut self, node: usize, recovery: &Arc<Recovery>) {
        self.0.install(node, Some(Arc::clone(recovery)));
    }

    /// Hands a node a consensus message as if a peer had sent it.
    pub fn tell_from(&mut self, peer: usize, node: usize, message: &Bytes) {
        self.0.deliver(peer, node, Module::Consensus, message.clone());
    }

    /// Submits transactions with inputs of these sizes together.
    pub fn submit(&mut self, node: usize, sizes: &[usize]) {
        let transactions = self.invent(node, sizes);
        self.0.submit(node, transactions);
    }

    /// Submits signed transactions as a client of this node.
    pub fn submit_signed(&mut self, node: usize, transactions: &[Bytes]) {
        self.0.submit(node, transactions.to_vec());
    }

    /// Signs transactions that are valid at this node, for [`Self::gossip`] or [`Self::submit_signed`].
    pub fn invent(&mut self, node: usize, sizes: &[usize]) -> Vec<Bytes> {
        sizes.iter().map(|bytes| self.0.document(node, *bytes)).collect()
    }

    /// Signs a transaction that is valid at this node and triggers a planted bug, for [`Self::submit_signed`].
    pub fn invent_faulty(&mut self, node: usize, bug: althing_test_faults::Bug) -> Bytes {
        self.0.trigger(node, bug)
    }

    /// Lets a member give transactions to one peer alone, as no honest one does.
    pub fn gossip(&mut self, from: usize, to: usize, transactions: &[Bytes]) {
        let replica = self.replica(to);
        replica.pool().submit(
            transactions.to_vec(),
            Origin::of_peer(self.id(from), 2),
            replica.ledger(),
        );
        self.0.apply_effects(to);
    }

    /// Submits transactions, and keeps replacing them while they wait, for up to `ms`.
    pub fn keep_replacing(&mut self, node: usize, ms: u64) {
        self.0.keep_replacing(node, ms);
    }

    /// A node's ID.
    pub fn id(&self, node: usize) -> NodeId {
        self.0.id(node)
    }

    /// The replica of a running node.
    pub fn replica(&self, node: usize) -> &Replica {
        self.0.nodes[node].replica().expect("the node runs")
    }

    /// The state of a node's consensus.
    pub fn status(&self, node: usize) -> Arc<ConsensusStatus> {
        self.replica(node).consensus()
    }

    /// The leader according to a node.
    pub fn leader(&self, node: usize) -> Option<usize> {
        self.0.plan.identity(&self.status(node).leader?)
    }

    /// The node through which an observer reaches the sealers.
    pub fn uplink(&self, node: usize) -> Option<usize> {
        self.0.plan.identity(&self.replica(node).sync().uplink?)
    }

    /// The other sealers that a node takes for live.
    pub fn live_peers(&self, node: usize) -> Vec<usize> {
        let status = self.status(node);
        let ids = live(
            self.id(node),
            false,
            status.head.height,
            &status,
            &self.replica(node).sync(),
            self.clock(node).monotonic_ms(),
        );
        ids.iter().filter_map(|id| self.0.plan.identity(id)).collect()
    }

    /// The sealers that a node reports as silent.
    pub fn silent_sealers(&self, node: usize) -> Vec<usize> {
        let ids = self.replica(node).silent_sealers();
        ids.iter().filter_map(|id| self.0.plan.identity(id)).collect()
    }

    /// A node's clocks.
    pub fn clock(&self, node: usize) -> &dyn Clock {
        &*self.0.nodes[node].process.as_ref().expect("the node runs").host
    }

    /// The milliseconds by which a node's clock is ahead of the time of its last block.
    pub fn head_age_ms(&self, node: usize) -> i64 {
        self.clock(node).unix_ms().cast_signed() - self.replica(node).ledger().head().unix_ms().cast_signed()
    }

    /// The height of each node's ledger, also of those that are down.
    pub fn heights(&self) -> Vec<u64> {
        self.0.nodes.iter().map(|node| node.height()).collect()
    }

    /// The hash of a block in a node's ledger, also if the node is down.
    pub fn hash(&self, node: usize, height: u64) -> Option<B256> {
        let head = self.0.nodes[node].record.head.as_ref()?;
        self.0
            .history
            .branch(&head.hash)
            .find(|block| block.height() == height)
            .map(|block| block.hash)
    }

    /// The events so far.
    pub fn counts(&self) -> &Counts {
        &self.0.counts
    }

    /// The first violation of an invariant.
    pub fn violation(&self) -> Option<&Violation> {
        self.0.violation.as_ref()
    }
}
