//! Messages: released when they are durable, changed by liars, sent, and received.

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, decode_message};
use althing_consensus::{Input, MessageRefusal, PersistId, Slot, To, open_envelope};
use althing_types::genesis::ConsensusKind;

use crate::byzantine::{Liar, LiarContext, Outbox, Recipient};
use crate::cluster::{Cluster, LIMITS};
use crate::event::Event;
use crate::network::Packet;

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

    /// The liars and the check for double votes read the messages of PBFT.
    fn as_pbft(&self, bytes: &[u8]) -> Option<Message> {
        let is_pbft = self.plan.protocol.kind() == ConsensusKind::Pbft;
        is_pbft.then(|| decode_message(bytes, LIMITS, &self.reader()).ok())?
    }

    /// Calls this instance's Byzantine behaviour, if it has one.
    pub(crate) fn lie<T>(&mut self, n: usize, ask: impl FnOnce(&mut dyn Liar, &mut LiarContext<'_>) -> T) -> Option<T> {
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
            self.send(n, recipient, &Packet::Consensus(bytes));
        }
    }

    pub(crate) fn send(&mut self, n: usize, recipient: Recipient, packet: &Packet) {
        let me = self.nodes.get(n).map(|node| node.identity);
        for to in 0..self.nodes.len() {
            let identity = self.nodes.get(to).map(|node| node.identity);
            let is_recipient = match recipient {
                Recipient::All => identity != me,
                Recipient::One(one) => identity == Some(one) && identity != me,
            };
            if !is_recipient {
                continue;
            }
            for delay in self.network.send(self.clock.now_ms(), n, to) {
                self.clock.after(
                    delay,
                    Event::Packet {
                        from: n,
                        to,
                        packet: packet.clone(),
                    },
                );
            }
        }
    }

    pub(crate) fn arrive(&mut self, from: usize, to: usize, packet: Packet) {
        if !self.nodes.get(to).is_some_and(|node| node.up) {
            return;
        }
        match packet {
            Packet::Consensus(bytes) => {
                let (reader, suite) = (self.reader(), self.suite.as_ref());
                let (recovery, payload) = open_envelope(&bytes);
                let message = self.plan.protocol.read_message(&payload, LIMITS);
                let verified = match message.and_then(|it| it.verify(recovery, &reader, suite, self.genesis.into())) {
                    Ok(verified) => verified,
                    Err(refusal) => {
                        self.oracle.counts.unsigned += u64::from(matches!(refusal, MessageRefusal::Invalid { .. }));
                        return;
                    }
                };
                if self.nodes.get(to).is_some_and(|node| node.liar.is_some())
                    && let Some(message) = self.as_pbft(&bytes)
                    && let Some(lies) = self.lie(to, |liar, context| liar.incoming(context, &message))
                {
                    self.send_all(to, lies);
                }
                self.feed(to, Input::Message(verified));
            }
            Packet::Status { status, process } => self.on_status(from, to, status, process),
            Packet::Request(above) => self.answer(from, to, above),
            Packet::Blocks(blocks) => self.import(to, blocks),
        }
    }
}
