//! Messages: released when they are durable, changed by liars, sent, and received.

use std::cell::Cell;

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, decode_message};
use althing_consensus::{Input, MessageRefusal, PersistId, Slot, To, open_envelope, raft};
use althing_replication::MESSAGE_LIMIT_BYTES;
use althing_types::genesis::ConsensusKind;

use crate::block;
use crate::byzantine::{Liar, LiarContext, Outbox, Recipient};
use crate::cluster::{Cluster, LIMITS};
use crate::event::Event;
use crate::lines::Lane;
use crate::network::{Module, Packet};

impl Cluster {
    pub(crate) fn saved(&mut self, n: usize, id: PersistId) {
        let Some(node) = self.nodes.get_mut(n) else { return };
        node.log.sync(id);
        for (to, bytes) in node.release(id) {
            self.transmit(n, to, bytes);
        }
        self.feed(n, Input::Persisted(id));
    }

    /// Sends a core's message, after any Byzantine alteration.
    pub(crate) fn transmit(&mut self, n: usize, to: To, bytes: Bytes) {
        let recipient = match to {
            To::All => Recipient::All,
            To::One(id) => match self.plan.identity(&id) {
                Some(identity) => Recipient::One(identity),
                None => return,
            },
        };
        if self.plan.protocol.kind() == ConsensusKind::Raft
            && let Ok(message) = raft::decode_message(&bytes, LIMITS, &self.reader())
        {
            self.oracle.sent_raft(n, &message);
        }
        let Some(message) = self.as_pbft(&bytes) else {
            return self.send_all(n, vec![(recipient, bytes)]);
        };
        let lies = self.lie(n, |liar, context| {
            liar.outgoing(context, recipient, &message, bytes.clone())
        });
        if self.nodes.get(n).is_some_and(|node| !node.faulty) {
            let identity = self.nodes.get(n).map_or(n, |node| node.identity);
            self.oracle.sent(identity, &message, &self.plan);
        }
        self.send_all(n, lies.unwrap_or_else(|| vec![(recipient, bytes)]));
    }

    /// The liars and their check for double votes read the messages of PBFT.
    fn as_pbft(&self, bytes: &[u8]) -> Option<Message> {
        let is_pbft = matches!(self.plan.protocol.kind(), ConsensusKind::Pbft | ConsensusKind::Aura);
        is_pbft.then(|| decode_message(bytes, LIMITS, &self.reader()).ok())?
    }

    /// Calls this instance's Byzantine behaviour, if it has one.
    pub(crate) fn lie<T>(&mut self, n: usize, ask: impl FnOnce(&mut dyn Liar, &mut LiarContext<'_>) -> T) -> Option<T> {
        self.nodes.get(n)?.liar.as_ref()?;
        let unix_ms = self.unix_ms(n);
        let (hash, genesis) = (self.hash(), self.genesis);
        let node = self.nodes.get_mut(n)?;
        let me = node.identity;
        let key = self.crypto.keys.get(me)?.clone();
        let status = node.core.status();
        let liar = node.liar.as_deref_mut()?;
        let slot = Slot {
            height: status.height,
            view: status.view,
        };
        let (random, plan, head, sealers) = (&mut self.random, &self.plan, status.head, status.sealers);
        let counts = &mut self.oracle.counts;
        Some(ask(
            liar,
            &mut LiarContext {
                random,
                counts,
                plan,
                sealers,
                me,
                key: key.as_ref(),
                hash,
                genesis,
                head,
                slot,
                unix_ms,
            },
        ))
    }

    pub(crate) fn send_all(&mut self, n: usize, outbox: Outbox) {
        for (recipient, bytes) in outbox {
            match self.compact(n, recipient, &bytes) {
                Some((compact, content)) => self.send_frame(n, recipient, &compact, content),
                None => self.send_frame(n, recipient, &bytes, self.content_bytes(&bytes)),
            }
        }
    }

    /// Sends a consensus message, which is exposed to more than a connection can do to it: it may be repeated, overtaken, or outlive a crash.
    pub(crate) fn send_frame(&mut self, n: usize, recipient: Recipient, bytes: &Bytes, content: usize) {
        let (me, size) = (self.nodes[n].identity, bytes.len() + content);
        for to in 0..self.nodes.len() {
            let identity = self.nodes[to].identity;
            if identity == me || !(recipient == Recipient::All || recipient == Recipient::One(identity)) {
                continue;
            }
            let delays = self.network.send(self.clock.now_ms(), n, to);
            let has_line = !delays.is_empty() && self.nodes[to].up;
            let Some(line_ms) = self.carry(n, to, Lane::Consensus, if has_line { size } else { 0 }) else {
                continue;
            };
            for delay in delays {
                let packet = Packet::Consensus(bytes.clone());
                self.clock.after(line_ms + delay, Event::Packet { from: n, to, packet });
            }
        }
    }

    /// The bytes that the block in a consensus message stands for. In any protocol, verification shows the block to its decoder.
    fn content_bytes(&self, bytes: &Bytes) -> usize {
        let content = Cell::new(0);
        let measure = |block: &Bytes| {
            content.set(block::content_bytes(block));
            None
        };
        let message = self
            .plan
            .has_documents
            .then(|| self.plan.protocol.read_message(bytes, LIMITS));
        if let Some(message) = message.and_then(Result::ok).filter(|it| it.block_role().is_some()) {
            let _ = message.verify(None, &measure, self.suite.as_ref(), self.genesis.into());
        }
        content.get()
    }

    /// The connected instances among the recipients.
    pub(crate) fn peers(&self, n: usize, to: To) -> Vec<usize> {
        let connected = self.nodes[n].connected.iter().copied();
        connected
            .filter(|other| to == To::All || to == To::One(self.id(*other)))
            .collect()
    }

    /// Sends a message of sync or gossip, in order. `content` is the size of the transactions that it stands for.
    pub(crate) fn send_on_connection(
        &mut self,
        from: usize,
        to: usize,
        (lane, module): (Lane, Module),
        bytes: Bytes,
        content: usize,
    ) {
        let Some(delay) = self.network.send_on_connection(from, to, lane == Lane::Bulk) else {
            return;
        };
        let Some(line_ms) = self.carry(from, to, lane, bytes.len() + content) else {
            return;
        };
        let delay = self
            .lines
            .in_order(self.clock.now_ms(), from, to, lane, line_ms + delay);
        let process = self.nodes[to].process;
        let packet = Packet::OnConnection { module, bytes, process };
        self.clock.after(delay, Event::Packet { from, to, packet });
    }

    /// The milliseconds on the lines; `None` for a message that is dropped.
    fn carry(&mut self, from: usize, to: usize, lane: Lane, size: usize) -> Option<u64> {
        if size > MESSAGE_LIMIT_BYTES {
            if !self.nodes[from].faulty {
                self.oracle.oversized(from, size);
            }
            return None;
        }
        let line_ms = self.lines.carry(self.clock.now_ms(), from, to, lane, size);
        self.oracle.counts.slow_messages += u64::from(line_ms >= Some(1_000));
        line_ms
    }

    pub(crate) fn arrive(&mut self, from: usize, to: usize, packet: Packet) {
        match packet {
            _ if !self.nodes[to].up => {}
            Packet::Consensus(bytes) => self.consensus_frame(from, to, &bytes),
            Packet::OnConnection { process, .. } if process != self.nodes[to].process => {}
            Packet::OnConnection { module, bytes, .. } => match module {
                Module::Sync => self.sync_message(from, to, &bytes),
                Module::Gossip => self.gossip_message(from, to, &bytes),
            },
        }
    }

    pub(crate) fn consensus_message(&mut self, to: usize, bytes: &Bytes) {
        let (reader, suite) = (self.reader(), self.suite.as_ref());
        let (recovery, payload) = open_envelope(bytes);
        let Ok(message) = self.plan.protocol.read_message(&payload, LIMITS) else {
            return;
        };
        let signed = message.height_signed_by(&self.id(to));
        let verified = match message.verify(recovery, &reader, suite, self.genesis.into()) {
            Ok(verified) => verified,
            Err(refusal) => {
                self.oracle.counts.unsigned += u64::from(matches!(refusal, MessageRefusal::Invalid { .. }));
                return;
            }
        };
        if self.nodes[to].liar.is_some()
            && let Some(message) = self.as_pbft(bytes)
            && let Some(lies) = self.lie(to, |liar, context| liar.incoming(context, &message))
        {
            self.send_all(to, lies);
        }
        if !self.old_rules.ignores_relayed_signatures && self.detect_lost_votes(to, signed) {
            self.oracle.counts.lost_votes_in_messages += 1;
        }
        self.feed(to, Input::Message(verified));
    }
}
