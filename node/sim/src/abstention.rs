//! Abstention after a possible loss of votes, by the node's own rule (spec/ledger.md 3).
//!
//! A new vote log is indistinguishable from a lost one, so a node without an abstention record sends no vote until its peers report their
//! status. If a quorum has not begun, it may vote. Otherwise it abstains through the heights at which it may have voted.

use althing_consensus::{Input, PersistId, Standing, Start};

use crate::cluster::Cluster;
use crate::event::Event;
use crate::network::Packet;
use crate::plan::NodeFault;

/// The delay between healing and the manual intervention for nodes that still abstain.
pub(crate) const INTERVENTION_MS: u64 = 10_000;

impl Cluster {
    pub(crate) fn true_status(&self, n: usize) -> Standing {
        let node = self.nodes.get(n);
        let height = node.map_or(0, |node| node.ledger.head().height);
        let begun = height > 0 || node.is_some_and(|node| node.voted);
        Standing { height, begun }
    }

    /// The status that a node reports, which may be false if the node is Byzantine.
    pub(crate) fn reported_status(&mut self, n: usize) -> Standing {
        let status = self.true_status(n);
        self.lie(n, |liar, context| liar.status(context, status))
            .unwrap_or(status)
    }

    /// Sends this node's status over a connection, which is reliable while it is open.
    pub(crate) fn on_connect(&mut self, n: usize, other: usize) {
        let status = self.reported_status(n);
        let Some(process) = self.nodes.get(other).map(|node| node.process) else {
            return;
        };
        if let Some(delay) = self.network.send_on_connection(n, other) {
            let packet = Packet::Status { status, process };
            let (from, to) = (n, other);
            self.clock.after(delay, Event::Packet { from, to, packet });
        }
    }

    /// Delivers a peer's status. A status sent to an earlier process is lost with its connection.
    pub(crate) fn on_status(&mut self, from: usize, to: usize, status: Standing, process: u32) {
        let Some(&id) = self.nodes.get(from).and_then(|node| self.plan.ids.get(node.identity)) else {
            return;
        };
        let Some(node) = self.nodes.get_mut(to).filter(|node| node.process == process) else {
            return;
        };
        node.witnesses.report(id, status);
        let mine = node.ledger.head().height;
        self.determine_abstention(to);
        if status.height > mine {
            self.ask(to, from, mine);
        }
    }

    /// Determines the abstention height, if it is still open and enough statuses have arrived.
    fn determine_abstention(&mut self, n: usize) {
        let status = self.true_status(n);
        let Some(node) = self.nodes.get(n).filter(|node| node.open) else {
            return;
        };
        let sealers = self.plan.sealers(node.ledger.epoch());
        let (own, model) = (self.plan.ids.get(node.identity), self.plan.protocol.fault_model());
        let Some(through) = own.and_then(|own| node.witnesses.abstain_through(own, status, &sealers, model)) else {
            return;
        };
        if through == 0 {
            self.oracle.counts.beginnings += 1;
            if self.plan.faults.get(node.identity) == Some(&NodeFault::Forgetful) && node.lost {
                self.oracle.begins_anew(node.identity, &self.plan);
            }
        } else {
            self.oracle.counts.abstentions += 1;
        }
        self.restart_core(n, through);
    }

    /// Restarts the core within the same process, with the determined abstention height.
    fn restart_core(&mut self, n: usize, through: u64) {
        self.flush(n);
        let Some(node) = self.nodes.get_mut(n) else { return };
        node.open = false;
        let head = node.ledger.head();
        let sealers = self.plan.sealers(node.ledger.epoch());
        node.log.sync(PersistId(u64::MAX));
        let log = node.log.read(self.plan.protocol);
        // Persist ids restart with the core, so pending events of the old one must be invalidated.
        node.life += 1;
        node.saved = None;
        node.withheld.clear();
        node.timers.clear();
        node.forget_reasons();
        let known: Vec<usize> = node.connected.iter().copied().collect();
        let abstain_through = Some(through);
        self.feed(
            n,
            Input::Start(Start {
                head,
                sealers,
                log,
                abstain_through,
                recovered: None,
            }),
        );
        for other in known {
            self.notify_peer(n, other, true);
        }
        for input in self.work(n) {
            self.feed(n, input);
        }
    }

    /// Models an administrator who ends the abstention of nodes that never lost a disk (spec/ledger.md 3). They missed the group's start
    /// because of a crash or a partition, and have never voted.
    pub(crate) fn intervene(&mut self) {
        for n in 0..self.nodes.len() {
            let Some(node) = self.nodes.get(n).filter(|node| node.up) else {
                continue;
            };
            let abstains = node.core.status().abstaining_through.is_some();
            if abstains && self.plan.faults.get(node.identity) == Some(&NodeFault::Honest) {
                self.oracle.counts.interventions += 1;
                self.restart_core(n, 0);
            }
        }
    }
}
