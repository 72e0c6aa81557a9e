//! Whether votes may have been lost, and what a node does then: as the node's shell does it (spec/ledger.md 3).
//!
//! A new vote log and a lost one look alike. So a node whose log has no word sends no vote until the others have said
//! where they are: either a quorum that has not begun frees it, or it abstains through the heights where it may have voted.

use althing_consensus::{Input, PersistId, Start};

use crate::cluster::Cluster;
use crate::event::Event;
use crate::network::Packet;
use crate::peer_statuses::Status;
use crate::plan::NodeFault;

/// How long after healing a person looks after those that still abstain.
pub(crate) const INTERVENTION_MS: u64 = 10_000;

impl Cluster {
    pub(crate) fn true_status(&self, n: usize) -> Status {
        let node = self.nodes.get(n);
        let height = node.map_or(0, |node| node.ledger.head().height);
        let begun = height > 0 || node.is_some_and(|node| node.voted);
        Status { height, begun }
    }

    /// The status that a node reports, which may be false if the node is Byzantine.
    pub(crate) fn reported_status(&mut self, n: usize) -> Status {
        let status = self.true_status(n);
        self.lie(n, |liar, world| liar.status(world, status)).unwrap_or(status)
    }

    /// Says where this node is on a new connection, where nothing is lost while it stands.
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
    pub(crate) fn on_status(&mut self, from: usize, to: usize, status: Status, process: u32) {
        let Some(identity) = self.nodes.get(from).map(|node| node.identity) else {
            return;
        };
        let Some(node) = self.nodes.get_mut(to).filter(|node| node.process == process) else {
            return;
        };
        node.beginnings.announced(identity, status);
        let mine = node.ledger.head().height;
        self.settle(to);
        if status.height > mine {
            self.ask(to, from, mine);
        }
    }

    /// Finds out, if it is still open and can be known, through which height this node abstains.
    fn settle(&mut self, n: usize) {
        let status = self.true_status(n);
        let Some(node) = self.nodes.get(n).filter(|node| node.open) else {
            return;
        };
        let sealers = self.plan.sealers(node.ledger.epoch());
        let quorum = self.plan.protocol.fault_model().quorum(sealers.len());
        let sealing: Vec<usize> = sealers
            .as_slice()
            .iter()
            .filter_map(|id| self.plan.identity(id))
            .collect();
        let Some(through) = node.beginnings.abstain_through(node.identity, status, &sealing, quorum) else {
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
        self.start_again(n, through);
    }

    /// The same process starts its core again, knowing through which height to abstain.
    fn start_again(&mut self, n: usize, through: u64) {
        self.flush(n);
        let Some(node) = self.nodes.get_mut(n) else { return };
        node.open = false;
        let head = node.ledger.head();
        let sealers = self.plan.sealers(node.ledger.epoch());
        node.log.sync(PersistId(u64::MAX));
        let log = node.log.read(self.plan.protocol);
        // The ids of a new start begin anew, so nothing of the old one may be waited for.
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

    /// A person frees the nodes that abstain although no disk was ever lost: those that a crash or a split kept from
    /// hearing how the group began. They have never voted. spec/ledger.md 3 leaves that to a person.
    pub(crate) fn intervene(&mut self) {
        for n in 0..self.nodes.len() {
            let Some(node) = self.nodes.get(n).filter(|node| node.up) else {
                continue;
            };
            let abstains = node.core.status().abstaining_through.is_some();
            if abstains && self.plan.faults.get(node.identity) == Some(&NodeFault::Honest) {
                self.oracle.counts.interventions += 1;
                self.start_again(n, 0);
            }
        }
    }
}
