//! Connections between nodes, and the messages on them.

use althing_consensus::{pbft, raft};
use althing_replica::env::Module;
use althing_replication::compact::{Message, Named, Rebuilds, Source, Step};
use althing_replication::sync::SyncMessage;
use althing_replication::{gossip, snapshot};
use althing_types::{Bytes, FaultModel, Lane, NodeId};

use super::event::Event;
use super::{Cluster, Phase};
use crate::env::disk::SyncedBytes;
use crate::env::frame::Frame;
use crate::trace::Verbosity;

/// A consensus message, as the simulator reads it. Aura has the messages of PBFT.
#[derive(Debug)]
pub(super) enum ConsensusMessage {
    Pbft(pbft::Message),
    Raft(raft::Message),
}

impl Cluster {
    /// Makes and breaks connections so that they match the network.
    pub(crate) fn update_links(&mut self) {
        for a in 0..self.nodes.len() {
            for b in 0..self.nodes.len() {
                self.connect(a, b, self.nodes[b].process.is_some() && self.network.connected(a, b));
            }
        }
    }

    /// Tells node `n` that `other` has connected or disconnected, if that is a change.
    pub(super) fn connect(&mut self, n: usize, other: usize, up: bool) {
        let id = self.id(other);
        if self.id(n) == id {
            return;
        }
        let Some(process) = &self.nodes[n].process else {
            return;
        };
        let mut host = process.host.state.lock();
        let has_changed = if up {
            host.peers.insert(other, id).is_none()
        } else {
            host.peers.remove(&other).is_some()
        };
        drop(host);
        if has_changed {
            process.replica.peer(id, up);
            self.apply_effects(n);
        }
    }

    /// Closes the connections to a peer, which dials again.
    pub(super) fn punish(&mut self, n: usize, peer: &NodeId) {
        let is_falsifier = self
            .plan
            .identity(peer)
            .is_some_and(|identity| self.nodes[identity].falsifier.is_some());
        if !is_falsifier {
            self.check_accusation(n, peer, "a false message");
        }
        for other in 0..self.nodes.len() {
            if self.id(other) == *peer {
                self.connect(n, other, false);
                self.connect(other, n, false);
            }
        }
        self.clock.after(self.random.between(100, 2_000), Event::UpdateLinks);
    }

    /// Sends a replica's message, or what a liar makes of it.
    pub(super) fn send(
        &mut self,
        n: usize,
        to: &[usize],
        is_broadcast: bool,
        frame: &Frame,
        vote_log: Option<&SyncedBytes>,
    ) {
        self.trace.record((n, to, &frame.bytes));
        let expanded = self.expand(n, frame);
        let whole = expanded.as_ref().unwrap_or(frame);
        self.note_proposal(n, whole);
        if self.nodes[n].is_honest() {
            self.check_sent(n, to, whole, vote_log);
        }
        if frame.module == Module::Transactions
            && let Ok(gossip) = gossip::decode(&frame.bytes)
        {
            let transactions: usize = gossip.batches.iter().map(|batch| batch.transactions.len()).sum();
            self.counts.gossiped += (transactions * to.len()) as u64;
        }
        if !self.send_lies_instead(n, to, is_broadcast, frame, whole) {
            let holds = self.holds(n, whole);
            for other in to {
                match holds.as_ref().and_then(|holds| holds[*other]) {
                    None => self.transmit(n, *other, frame),
                    Some(hold) => self.hold_back(n, *other, frame, hold),
                }
            }
        }
    }

    /// Restores a compact message from its sender's pool, so that the checks and the liars can read it.
    pub(super) fn expand(&self, n: usize, frame: &Frame) -> Option<Frame> {
        let (Module::Consensus, Ok(Some(Message::Compact(compact)))) = (frame.module, Message::decode(&frame.bytes))
        else {
            return None;
        };
        let replica = self.nodes[n].replica()?;
        let source = Source {
            peer: self.id(n),
            role: compact.role(),
            is_sealer: true,
        };
        let mut rebuilds = Rebuilds::default();
        replica.pool().with(|pool| {
            rebuilds.begin(source, compact, Vec::new(), (0, 0), &|id| {
                pool.only_with_prefix(&id).map(Named::from)
            })
        });
        match rebuilds.step(0, replica.hash_fn())? {
            (_, Step::Rebuilt { message, .. }) => Some(Frame {
                bytes: message,
                ..*frame
            }),
            _ => None,
        }
    }

    /// Puts a message on the line. A consensus message suffers more than a connection can do to it: it may be repeated or overtaken.
    pub(super) fn transmit(&mut self, from: usize, to: usize, frame: &Frame) {
        if self.is_withheld(to, frame) {
            return;
        }
        let now_ms = self.clock.now_ms();
        let is_ordered = frame.module != Module::Consensus;
        let delays = if is_ordered {
            Vec::from_iter(self.network.send_on_connection(from, to, frame.lane == Lane::Bulk))
        } else {
            self.network.send(now_ms, from, to)
        };
        let mut lines = self.lines.lock();
        for mut delay_ms in delays {
            let Some(line_ms) = lines.carry(now_ms, from, to, frame.lane, frame.bytes.len()) else {
                return;
            };
            delay_ms += line_ms;
            if is_ordered {
                delay_ms = lines.in_order(now_ms, from, to, frame.lane, delay_ms);
            }
            let start = self.nodes[to].starts;
            let frame = frame.clone();
            self.clock.after(delay_ms, Event::Arrive { from, to, start, frame });
        }
    }

    /// Delivers a message. Only a consensus message can outlast a restart of its receiver.
    pub(super) fn arrive(&mut self, from: usize, to: usize, start: u32, frame: Frame) {
        if start != self.nodes[to].starts && frame.module != Module::Consensus {
            return;
        }
        let Some(frame) = self.filter_for_false_chain(from, to, frame) else {
            return;
        };
        // A failure also takes some of the messages that are under way, so that a broadcast reaches only some of its recipients.
        let is_cut = self.nodes[from].process.is_none() || !self.network.reaches(from, to);
        if is_cut && self.phase == Phase::Faults && self.random.per_mille(500) {
            return;
        }
        if self.trace.verbosity == Verbosity::Messages {
            let text = self.describe(&frame);
            self.say(format_args!("    {from} -> {to} {text:.240}"));
        }
        self.let_liar_react(from, to, &frame);
        self.deliver(from, to, frame.module, frame.bytes);
    }

    pub(crate) fn deliver(&mut self, from: usize, to: usize, module: Module, bytes: Bytes) {
        if let Some(process) = &self.nodes[to].process {
            process.host.deliver(self.id(from), module, bytes);
            self.apply_effects(to);
        }
    }

    /// Decodes a consensus message without verifying it. Returns `None` for any other frame, and for a compact message.
    pub(super) fn decode(&self, frame: &Frame) -> Option<ConsensusMessage> {
        let hash = self.plan.crypto.suite.hash_fn();
        match self.plan.fault_model() {
            FaultModel::Byzantine => frame.pbft(hash).map(ConsensusMessage::Pbft),
            FaultModel::Crash => frame.raft(hash).map(ConsensusMessage::Raft),
        }
    }

    fn describe(&self, frame: &Frame) -> String {
        let text = match frame.module {
            Module::Consensus => self.decode(frame).map(|message| match message {
                ConsensusMessage::Pbft(message) => format!("{message:?}"),
                ConsensusMessage::Raft(it) => format!("height {}, term {}: {:?}", it.height, it.term, it.body),
            }),
            Module::Sync => SyncMessage::decode(&frame.bytes)
                .ok()
                .map(|message| format!("{message:?}")),
            Module::SnapshotRequests => snapshot::Ask::decode(&frame.bytes).ok().map(|ask| format!("{ask:?}")),
            Module::Transactions | Module::Forks | Module::SnapshotPages => None,
        };
        text.unwrap_or_else(|| format!("{:?}, {} bytes", frame.module, frame.bytes.len()))
    }
}
