//! Handles messages for heights other than the current one.
//!
//! A message for a later height shows that this node is behind: it is buffered, and the missing blocks are fetched
//! after a short delay. A message for an earlier height may show that its sender is behind, and is then answered with
//! the latest commit certificate.

use althing_types::NodeId;
use althing_types::codec::SEALERS_MAX;

use super::{Committed, Message, Pbft};
use crate::{FUTURE_HEIGHTS, Output, Refusal, Timer, To};

/// The delay before fetching from peers that are ahead. Normally their COMMITs arrive within it.
const BEHIND_MS: u64 = 200;
/// The interval between repeated requests for missing blocks while this node is still behind.
const BEHIND_AGAIN_MS: u64 = 1_000;
/// The minimum interval between two copies of the head's certificate for one peer.
const CERTIFICATE_RESEND_MS: u64 = 500;

impl Pbft {
    /// Handles a message of a future height, whose sender has committed the heights below. Messages up to two heights ahead are buffered
    /// without penalty, because peers may commit a moment earlier.
    pub(super) fn on_ahead(&mut self, message: Message) {
        let height = message.slot().height;
        let distance = height - self.round.slot.height;
        let Some(sender) = message.sender() else {
            if let Message::Committed(committed) = &message {
                // A sealer that committed a height has moved on to the next.
                for holder in self.holders(&committed.certificate) {
                    self.note_ahead(holder, height.saturating_add(1));
                }
            }
            return;
        };
        self.note_ahead(sender, height);
        if distance > FUTURE_HEIGHTS {
            return self.refuse(sender, Refusal::TooFarAhead);
        }
        self.future.push(sender, message, &self.sealers);
    }

    /// Records that `peer` was seen at the future height `height`. Sealers always get an entry; other peers get one
    /// only while the table has room, which bounds its size.
    fn note_ahead(&mut self, peer: NodeId, height: u64) {
        if self.sealers.contains(&peer) || self.ahead.contains_key(&peer) || self.ahead.len() < SEALERS_MAX {
            let seen = self.ahead.entry(peer).or_default();
            *seen = height.max(*seen);
        }
    }

    /// Processes the messages buffered for the current height as if they had just arrived. Returns whether there were
    /// any.
    pub(super) fn rule_future(&mut self) -> bool {
        let due = self.future.take(self.round.slot.height);
        let any = !due.is_empty();
        for message in due {
            self.on_current(message);
        }
        any
    }

    /// Returns whether this node needs to fetch blocks: a peer is at a later height, or the decided block was never
    /// received.
    pub(super) fn is_behind(&self) -> bool {
        !self.ahead.is_empty() || self.round.fetched
    }

    pub(super) fn on_behind_timer(&mut self) {
        if !self.timers.behind.is_due(self.now, Timer::Behind, &mut self.out) || !self.is_behind() {
            return;
        }
        let (hash, mut from) = match &self.round.decided {
            Some(decided) if self.round.fetched => (Some(decided.block), self.holders(decided)),
            _ => (None, Vec::new()),
        };
        from.extend(
            self.ahead
                .keys()
                .filter(|peer| !from.contains(peer))
                .copied()
                .collect::<Vec<_>>(),
        );
        self.out.push(Output::Fetch {
            height: self.round.slot.height,
            hash,
            from,
        });
        self.timers
            .behind
            .set(self.now, BEHIND_AGAIN_MS, Timer::Behind, &mut self.out);
    }

    pub(super) fn update_behind_timer(&mut self) {
        if self.is_behind() {
            self.timers
                .behind
                .set_if_idle(self.now, BEHIND_MS, Timer::Behind, &mut self.out);
        } else {
            self.timers.behind.cancel(Timer::Behind, &mut self.out);
        }
    }

    /// Handles a message of a decided height. A round change, or any message below the head's height, shows that the sender missed the
    /// decision, so it is sent the head's certificate. This also serves a sealer that the decision removed. A vote for the head is merely
    /// late.
    pub(super) fn on_passed(&mut self, message: &Message) {
        let Some(sender) = message.sender().filter(|sender| *sender != self.me) else {
            return;
        };
        let stuck = matches!(message, Message::RoundChange(_)) || message.slot().height < self.head.height;
        if !stuck {
            return;
        }
        let Some(certificate) = self.head_certificate.clone() else {
            return;
        };
        let now = self.now.monotonic_ms;
        if self
            .certificate_sent_ms
            .get(&sender)
            .is_some_and(|at| now < at.saturating_add(CERTIFICATE_RESEND_MS))
        {
            return;
        }
        // Senders need not be sealers, so the table needs its own bound.
        if self.certificate_sent_ms.len() >= SEALERS_MAX {
            self.certificate_sent_ms
                .retain(|_, at| now < at.saturating_add(CERTIFICATE_RESEND_MS));
        }
        if self.certificate_sent_ms.len() < SEALERS_MAX {
            self.certificate_sent_ms.insert(sender, now);
            self.send(To::One(sender), &Message::Committed(Committed { certificate }), None);
        }
    }
}
