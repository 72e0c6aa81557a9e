//! Node lifecycle and faults: starts, crashes, restarts, lost logs, connections and partitions.

use althing_consensus::{Input, Record};
use althing_replication::Abstention;
use althing_replication::gossip::GossipEvent;
use althing_replication::sync::{SyncEvent, TICK_MS};
use althing_replication::takeover::{Signer, Takeover};

use crate::cluster::Cluster;
use crate::event::Event;
use crate::host::Machines;
use crate::plan::{DiskLoss, LostFiles};

impl Cluster {
    /// Starts the nodes and schedules the plan's partitions and crashes.
    pub(crate) fn begin(&mut self) {
        for node in 0..self.nodes.len() {
            self.start(node);
            let first = self.random.below(TICK_MS);
            self.clock.after(first, Event::Tick { node });
        }
        self.links();
        for (at, length) in self.plan.splits.clone() {
            self.clock.after(at, Event::Split { heal_ms: length });
        }
        for loss in self.plan.disk_losses.clone() {
            self.clock.after(loss.at_ms, Event::LoseDisk(loss));
        }
        for (at, identity, down_ms) in self.plan.crashes.clone() {
            for node in (0..self.nodes.len()).filter(|n| self.nodes.get(*n).map(|n| n.identity) == Some(identity)) {
                self.clock.after(at, Event::Crash { node, down_ms });
            }
        }
    }

    /// Kills the process for a while. A forgetful node loses its disk.
    pub(crate) fn crash(&mut self, n: usize, down_ms: u64) {
        if self.is_healed || !self.nodes[n].up {
            return;
        }
        self.kill(n);
        if self.nodes[n].forgetful {
            let files = if self.random.per_mille(400) {
                LostFiles::Both
            } else {
                LostFiles::VoteLog
            };
            self.lose_files(n, files);
        }
        self.clock.after(down_ms, Event::Restart { node: n });
    }

    /// Kills a node and takes files from its disk, however many other nodes are faulty.
    pub(crate) fn lose_disk(&mut self, loss: DiskLoss) {
        if self.is_healed {
            return;
        }
        // Without `group.N.begun`, a group that has lost all its disks is indistinguishable from a new one (spec/ledger.md 3).
        let has_block = self.honest_heights().any(|(_, height)| height > 0);
        self.has_begun_file |= has_block;
        if !self.has_begun_file {
            return self.clock.after(2_000, Event::LoseDisk(loss));
        }
        let node = loss.identity;
        if self.nodes[node].up {
            self.kill(node);
            self.clock.after(loss.down_ms, Event::Restart { node });
        }
        self.lose_files(node, loss.files);
    }

    fn lose_files(&mut self, n: usize, files: LostFiles) {
        self.nodes[n].lose(files);
        self.oracle.counts.lost_logs += u64::from(files != LostFiles::Ledger);
        self.oracle.counts.lost_ledgers += u64::from(files != LostFiles::VoteLog);
    }

    /// Unsynced records may or may not have reached the disk.
    pub(crate) fn kill(&mut self, n: usize) {
        let (node, counts) = (&mut self.nodes[n], &mut self.oracle.counts);
        counts.crashes += 1;
        counts.torn_logs += u64::from(node.log.crash(&mut self.random));
        counts.unwritten_blocks += u64::from(!node.decided.is_empty());
        node.forget_memory();
        self.machines[n] = None;
        for other in 0..self.nodes.len() {
            self.connect(other, n, false);
        }
    }

    pub(crate) fn restart(&mut self, n: usize) {
        if self.nodes.get(n).is_none_or(|node| node.up) {
            return;
        }
        self.start(n);
        let notice = self.random.below(300);
        self.clock.after(notice, Event::Links);
    }

    /// Reports a connection or disconnection to instance `n`, if it is a change.
    pub(crate) fn connect(&mut self, n: usize, other: usize, up: bool) {
        let Some(identity) = self.nodes.get(other).map(|node| node.identity) else {
            return;
        };
        let Some(id) = self.plan.ids.get(identity).copied() else {
            return;
        };
        let Some(node) = self
            .nodes
            .get_mut(n)
            .filter(|node| node.up && node.identity != identity)
        else {
            return;
        };
        let changed = if up {
            node.connected.insert(other)
        } else {
            node.connected.remove(&other)
        };
        if !changed {
            return;
        }
        if up {
            self.takeover_step(n, |it, _| it.connected(id));
        }
        self.feed(n, Input::Peer { id, up });
        self.sync_step(n, SyncEvent::Peer { id, up });
        if up {
            self.gossip_step(n, GossipEvent::Connected(id));
        }
    }

    /// With a probability of `Plan::fragile`, schedules a crash during the current write.
    pub(crate) fn perhaps_crash(&mut self, n: usize) {
        if !self.is_healed && self.plan.fragile > 0 && self.random.per_mille(self.plan.fragile) {
            let (soon, down_ms) = (self.random.below(4), self.random.between(1, 3_000));
            self.clock.after(soon, Event::Crash { node: n, down_ms });
        }
    }

    /// How long an event has to wait, if it is a job of an executor that hangs.
    pub(crate) fn stalled_ms(&self, event: &Event) -> Option<u64> {
        let (Event::Build { node, .. }
        | Event::Executed { node, .. }
        | Event::Import { node, .. }
        | Event::Written { node, .. }) = event
        else {
            return None;
        };
        let ((identity, during), now_ms) = (self.plan.stall.as_ref()?, self.clock.now_ms());
        (self.nodes[*node].identity == *identity && during.contains(&now_ms)).then(|| during.end - now_ms)
    }

    /// Updates all connections to match the network's reachability.
    pub(crate) fn links(&mut self) {
        for a in 0..self.nodes.len() {
            for b in 0..self.nodes.len() {
                let up = self.nodes.get(b).is_some_and(|node| node.up) && self.network.connected(a, b);
                self.connect(a, b, up);
            }
        }
    }

    /// Starts a node from its disk.
    pub(crate) fn start(&mut self, n: usize) {
        let (own, fault_model) = (self.id(n), self.plan.protocol.fault_model());
        let node = &mut self.nodes[n];
        node.up = true;
        let log = node.log.read(self.plan.protocol);
        node.voted = self.has_begun_file || Record::forgotten(&log) > 0 || log.iter().any(Record::is_signed);
        let abstain_through = Abstention::is_open(&log).then_some(u64::MAX);
        let signer = Signer {
            key: self.crypto.keys[node.identity].clone(),
            suite: self.suite.clone(),
            genesis: self.genesis,
        };
        // Twins would find each other's marks.
        let has_store = self.plan.has_stores && !node.faulty && !self.old_rules.trusts_store;
        let takeover = Takeover::new(signer, &log, has_store);
        self.machines[n] = Some(Machines::new(
            own,
            fault_model,
            log,
            node.ledger.head().height,
            takeover,
        ));
        let head = self.nodes[n].ledger.head().height;
        let behind = self.with_machines(n, |it, _| it.abstention.behind(abstain_through, head, None));
        let behind = behind.filter(|_| !self.old_rules.trusts_ledger);
        self.start_core(n, behind.or(abstain_through));
    }
}
