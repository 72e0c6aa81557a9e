//! Chooses the Byzantine nodes, and lets their [behaviours](crate::byzantine) alter messages.

use std::sync::Arc;

use althing_consensus::{Domains, Slot, open_envelope};
use althing_replica::env::{Clock, Module};
use althing_replication::sync::SyncMessage;
use althing_types::{FaultModel, Lane, NodeId};

use super::Cluster;
use super::node::Node;
use super::transport::ConsensusMessage;
use crate::byzantine::fuzzer::Fuzzer;
use crate::byzantine::{self, Liar, LiarContext, Misconduct, Outbox, Recipient};
use crate::env::frame::Frame;
use crate::swarm::{Fault, Feature};

impl Cluster {
    /// Whether a group with these sealers tolerates its liars, and `more` further ones.
    pub(super) fn tolerates_liars(&self, sealers: &[NodeId], more: usize) -> bool {
        self.liars_among(sealers) + more <= self.plan.fault_model().faults_tolerated(sealers.len())
    }

    pub(super) fn liars_among(&self, sealers: &[NodeId]) -> usize {
        let identities = sealers.iter().filter_map(|id| self.plan.identity(id));
        identities.filter(|identity| !self.nodes[*identity].is_honest()).count()
    }

    /// Gives a node a random Byzantine behaviour if the group tolerates that, and returns whether it does.
    pub(super) fn make_liar(&mut self, n: usize) -> bool {
        let Some(head) = self.best_head() else { return false };
        let sealers = head.governance.sealers();
        let is_tolerated = self.plan.fault_model() == FaultModel::Byzantine
            && self.tolerates_liars(sealers.as_slice(), usize::from(sealers.contains(&self.id(n))));
        if !is_tolerated || self.plan.retires(&self.id(n)) || !self.nodes[n].is_honest() {
            return false;
        }
        if self.random.per_mille(80) {
            let twin = self.make_twin(n);
            for peer in 0..twin {
                // Each peer reaches one of the twins, or both.
                if let Some(hidden) = [n, twin].get(self.random.index(3)) {
                    self.network.hide(peer, *hidden);
                }
            }
        } else if self
            .random
            .per_mille(if self.plan.has(Feature::NewGroup) { 400 } else { 800 })
        {
            self.make_fuzzer(n);
        } else {
            let liar = byzantine::draw(&mut self.random, &self.plan);
            self.say(format_args!("node {n} lies from now on: {liar:?}"));
            self.nodes[n].misconduct = Some(Misconduct::Scripted(liar));
        }
        true
    }

    fn make_fuzzer(&mut self, n: usize) {
        let mut fuzzer = Fuzzer::new(&mut self.random, &self.plan.crypto, n);
        self.say(format_args!("node {n} lies at random from now on: {:?}", fuzzer.rates));
        for node in &mut self.nodes {
            if let Some(Misconduct::Random(accomplice)) = &mut node.misconduct {
                accomplice.own_keys.push(Arc::clone(&fuzzer.own_keys[0]));
                fuzzer.own_keys.push(Arc::clone(&accomplice.own_keys[0]));
            }
        }
        self.nodes[n].misconduct = Some(Misconduct::Random(fuzzer));
    }

    /// Starts a second machine with a copy of a node's key and disk, and returns its number.
    pub(crate) fn make_twin(&mut self, n: usize) -> usize {
        let twin = self.nodes.len();
        self.say(format_args!("node {twin} is a copy of node {n}"));
        self.nodes[n].misconduct = Some(Misconduct::Duplicate);
        self.nodes.push(Node {
            misconduct: Some(Misconduct::Duplicate),
            database: Arc::new(self.nodes[n].database.copy()),
            checkpoint_file: self.nodes[n].checkpoint_file.clone(),
            ..Node::new(n, self.nodes[n].disk.copy(), Arc::clone(&self.nodes[n].hsm))
        });
        self.start(twin);
        twin
    }

    /// Returns whether the node has sent something else in place of its replica's message, or has withheld it. `frame` is the
    /// message with its whole block, and `sent` the form in which the replica has sent it.
    pub(super) fn send_lies_instead(
        &mut self,
        n: usize,
        to: &[usize],
        is_broadcast: bool,
        sent: &Frame,
        frame: &Frame,
    ) -> bool {
        let Some(first) = to.first().copied() else { return false };
        if let Some(falsifier) = &self.nodes[n].falsifier
            && let Some(bytes) = falsifier.outgoing(&mut self.random, self.plan.crypto.suite.hash_fn(), frame)
        {
            self.reached.faults.insert(match frame.module {
                Module::Sync => Fault::FalseBlocks,
                Module::Transactions => Fault::FalseHints,
                _ => Fault::FalseSnapshot,
            });
            self.counts.falsified += 1;
            self.transmit(n, first, &Frame { bytes, ..*frame });
            to[1..].iter().for_each(|other| self.transmit(n, *other, frame));
            return true;
        }
        if matches!(self.nodes[n].misconduct, None | Some(Misconduct::Duplicate))
            || self.nodes[n].record.has_false_chain
        {
            return false;
        }
        if self.let_fuzzer_send(n, |fuzzer, context| fuzzer.outgoing(context, to, sent, frame)) {
            return true;
        }
        if let Some(ConsensusMessage::Pbft(message)) = self.decode(frame) {
            let recipient = if is_broadcast {
                Recipient::All
            } else {
                Recipient::One(self.nodes[first].identity)
            };
            let (_, bytes) = open_envelope(&frame.bytes);
            self.send_consensus_lies(n, |liar, context| liar.outgoing(context, recipient, &message, bytes));
            return true;
        }
        let (Module::Sync, Ok(message)) = (frame.module, SyncMessage::decode(&frame.bytes)) else {
            return false;
        };
        for other in to {
            let peer = self.nodes[*other].identity;
            let lie = self.ask_liar(n, |liar, context| match message.clone() {
                SyncMessage::Status(status) => liar.status(context, peer, status).map(SyncMessage::Status),
                SyncMessage::Blocks(blocks) => liar.blocks(context, blocks).map(SyncMessage::Blocks),
                request @ SyncMessage::Request(_) => Some(request),
            });
            if let Some(lie) = lie.flatten() {
                self.transmit(
                    n,
                    *other,
                    &Frame {
                        bytes: lie.encode(),
                        ..*frame
                    },
                );
            }
        }
        true
    }

    /// Shows a liar the message of an honest node. Liars ignore each other, or two of them could exchange lies without end.
    pub(super) fn let_liar_react(&mut self, from: usize, n: usize, frame: &Frame) {
        if let Some(falsifier) = &mut self.nodes[n].falsifier {
            falsifier.incoming(frame);
        }
        if self.nodes[n].is_honest() || !self.nodes[from].is_honest() {
            return;
        }
        if self.nodes[n].is_fuzzer() {
            let peers = self.peers_of(n);
            let whole = self.expand(from, frame);
            let frame = whole.as_ref().unwrap_or(frame);
            self.let_fuzzer_send(n, |fuzzer, context| fuzzer.incoming(context, &peers, frame));
        } else if let Some(ConsensusMessage::Pbft(message)) = self.decode(frame) {
            self.send_consensus_lies(n, |liar, context| liar.incoming(context, &message));
        } else if let (Module::Sync, Ok(SyncMessage::Status(status))) =
            (frame.module, SyncMessage::decode(&frame.bytes))
        {
            self.send_consensus_lies(n, |liar, context| liar.heard(context, from, status));
        }
    }

    fn peers_of(&self, n: usize) -> Vec<usize> {
        let process = self.nodes[n].process.as_ref();
        process.map(|it| it.host.connected(|_| true)).unwrap_or_default()
    }

    /// Sends the frames that a node's fuzzer returns. Returns false if the node has no fuzzer.
    fn let_fuzzer_send(
        &mut self,
        n: usize,
        ask: impl FnOnce(&mut Fuzzer, &mut LiarContext<'_>) -> Vec<(usize, Frame)>,
    ) -> bool {
        let frames = match self.misconduct_of(n) {
            Some((Misconduct::Random(fuzzer), mut context)) => ask(fuzzer, &mut context),
            _ => return self.nodes[n].is_fuzzer(),
        };
        for (peer, frame) in frames {
            self.note_lie(n, peer, &frame);
            self.transmit(n, peer, &frame);
        }
        true
    }

    fn send_consensus_lies(&mut self, n: usize, ask: impl FnOnce(&mut dyn Liar, &mut LiarContext<'_>) -> Outbox) {
        let Some((outbox, domains)) = self.ask_liar(n, |liar, context| (ask(liar, context), context.domains)) else {
            return;
        };
        let peers = self.peers_of(n);
        for (recipient, bytes) in outbox {
            let frame = Frame {
                lane: Lane::Consensus,
                module: Module::Consensus,
                bytes: domains.wrap(u64::MAX, bytes),
            };
            for peer in &peers {
                if [Recipient::All, Recipient::One(self.nodes[*peer].identity)].contains(&recipient) {
                    self.note_lie(n, *peer, &frame);
                    self.transmit(n, *peer, &frame);
                }
            }
        }
    }

    /// Calls the script of a liar that runs.
    fn ask_liar<T>(&mut self, n: usize, ask: impl FnOnce(&mut dyn Liar, &mut LiarContext<'_>) -> T) -> Option<T> {
        match self.misconduct_of(n)? {
            (Misconduct::Scripted(liar), mut context) => Some(ask(&mut **liar, &mut context)),
            _ => None,
        }
    }

    /// Returns the behaviour of a Byzantine node that runs, and what it knows.
    fn misconduct_of(&mut self, n: usize) -> Option<(&mut Misconduct, LiarContext<'_>)> {
        let node = &mut self.nodes[n];
        let process = node.process.as_ref()?;
        let status = process.replica.consensus();
        let context = LiarContext {
            random: &mut self.random,
            counts: &mut self.counts,
            plan: &self.plan,
            replica: &process.replica,
            key: &*self.plan.crypto.keys[node.identity],
            hash: process.replica.hash_fn(),
            domains: Domains::new(
                process.replica.ledger().genesis_hash(),
                node.record.head.as_ref()?.recovery(),
            ),
            head: status.head,
            sealers: status.sealers.clone(),
            slot: Slot {
                height: status.height,
                view: status.view,
            },
            unix_ms: process.host.unix_ms(),
        };
        Some((node.misconduct.as_mut()?, context))
    }
}
