//! Starts and restarts a core as the node's consensus thread does, when the node's own rules ask for it (spec/ledger.md 3).

use althing_consensus::{Input, PersistId, Record, Start};
use althing_replication::sync::SyncEvent;

use crate::cluster::Cluster;
use crate::plan::NodeFault;

/// The delay between healing and the manual intervention for nodes that still abstain.
pub(crate) const INTERVENTION_MS: u64 = 10_000;

impl Cluster {
    /// Handles the height that sync has determined.
    pub(crate) fn abstain_through(&mut self, n: usize, through: u64) {
        let node = &self.nodes[n];
        if node.is_lifted {
            return;
        }
        if through == 0 {
            self.oracle.counts.beginnings += 1;
            if self.plan.faults.get(node.identity) == Some(&NodeFault::Forgetful) && node.lost {
                self.oracle.begins_anew(node.identity, &self.plan);
            }
        } else {
            self.oracle.counts.abstentions += 1;
        }
        let is_writing = !node.decided.is_empty();
        if let Some(through) = self.with_machines(n, |it, _| it.abstention.determined(through, is_writing)) {
            self.start_core(n, Vec::new(), Some(through));
        }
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
        self.start_core(n, Vec::new(), Some(u64::MAX));
        self.sync_step(n, SyncEvent::VotesLost);
        true
    }

    /// Starts the core from the ledger. As in the node, only the first start of a process gets the log.
    pub(crate) fn start_core(&mut self, n: usize, log: Vec<Record>, abstain_through: Option<u64>) {
        let node = &mut self.nodes[n];
        node.log.sync(PersistId(u64::MAX));
        // Persist ids restart with the core, so pending events of the old one must be invalidated.
        node.life += 1;
        node.saved = None;
        node.withheld.clear();
        node.timers.clear();
        let start = Start {
            head: node.ledger.head(),
            sealers: self.plan.sealers(node.ledger.epoch()),
            log,
            abstain_through,
            recovered: None,
        };
        self.feed(n, Input::Start(start));
        for other in self.nodes[n].connected.clone() {
            let id = self.id(other);
            self.feed(n, Input::Peer { id, up: true });
        }
        self.with_machines(n, |it, _| it.pool_report.restart());
        self.pool_changed(n);
    }

    /// Models an administrator who ends the abstention of nodes that never lost a disk (spec/ledger.md 3). They missed the group's start
    /// because of a crash or a partition, and have never voted.
    pub(crate) fn intervene(&mut self) {
        for n in 0..self.nodes.len() {
            let node = &mut self.nodes[n];
            let abstains = node.up && node.core.status().abstaining_through.is_some();
            if abstains && self.plan.faults.get(node.identity) == Some(&NodeFault::Honest) {
                node.is_lifted = true;
                self.oracle.counts.interventions += 1;
                self.flush(n);
                self.start_core(n, Vec::new(), Some(0));
            }
        }
    }
}
