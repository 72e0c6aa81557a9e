//! Starts and restarts a core as the node's consensus thread does, when the node's own rules ask for it (spec/ledger.md 3).

use althing_consensus::{Input, PersistId, Start};
use althing_replication::AbstentionEnd;
use althing_replication::sync::SyncEvent;

use crate::cluster::Cluster;
use crate::plan::NodeFault;
use crate::transaction;

impl Cluster {
    /// Handles the height that sync has determined.
    pub(crate) fn abstain_through(&mut self, n: usize, end: AbstentionEnd) {
        let node = &self.nodes[n];
        if end.through == 0 {
            self.oracle.counts.beginnings += 1;
            if self.plan.faults.get(node.identity) == Some(&NodeFault::Forgetful) && node.lost {
                self.oracle.begins_anew(node.identity, &self.plan);
            }
        } else {
            self.oracle.counts.abstentions += 1;
        }
        let is_writing = !node.decided.is_empty();
        if let Some(through) = self.with_machines(n, |it, _| it.abstention.determined(end, is_writing)) {
            self.start_core(n, Some(through));
        }
    }

    /// Submits a transaction that has never existed before, and tells sync its hash.
    pub(crate) fn submit_barrier(&mut self, n: usize) {
        let barrier = self.invent(&[0]);
        self.accept(n, &barrier);
        self.sync_step(n, SyncEvent::BarrierSubmitted(transaction::hash(barrier[0])));
    }

    /// Returns whether a signature of this node proves a loss. Liars and twins do not mind what else their key has signed.
    pub(crate) fn detect_lost_votes(&mut self, n: usize, signed: Option<u64>) -> bool {
        let node = &self.nodes[n];
        if node.faulty || signed.is_none() {
            return false;
        }
        let (is_writing, has_lost) = (!node.decided.is_empty(), node.lost);
        let Some(lost) = self.with_machines(n, |it, _| it.abstention.cited(signed, is_writing)) else {
            return false;
        };
        self.oracle.found_votes_lost(n, lost.height, has_lost);
        self.start_core(n, Some(u64::MAX));
        self.sync_step(n, SyncEvent::VotesLost);
        true
    }

    /// Starts the core from the ledger.
    pub(crate) fn start_core(&mut self, n: usize, abstain_through: Option<u64>) {
        let log = self.with_machines(n, |it, _| {
            it.takeover.restart(abstain_through);
            it.start_log.next_start()
        });
        let node = &mut self.nodes[n];
        node.log.sync(PersistId(u64::MAX));
        // Persist ids restart with the core, so pending events of the old one must be invalidated.
        node.life += 1;
        node.saved = None;
        node.withheld.clear();
        node.timers.clear();
        let head = node.ledger.head();
        let start = Start {
            head,
            head_view: node.ledger.block(head.height).map_or(0, |it| it.certificate.view),
            sealers: self.plan.sealers(node.ledger.epoch()),
            log,
            abstain_through,
            recovered: None,
        };
        self.feed(n, Input::Start(start));
        // The node syncs the record of an abstention before it shows the height to anybody.
        self.nodes[n].log.sync(PersistId(u64::MAX));
        for other in self.nodes[n].connected.clone() {
            let id = self.id(other);
            self.feed(n, Input::Peer { id, up: true });
        }
        self.with_machines(n, |it, _| it.pool_report.restart());
        if abstain_through.is_some_and(|through| through != u64::MAX) {
            self.sync_step(n, SyncEvent::Determined);
        }
        self.pool_changed(n);
    }

    pub(crate) fn release_work(&mut self, n: usize) {
        self.with_machines(n, |it, _| it.pool_report.release());
        self.pool_changed(n);
    }
}
