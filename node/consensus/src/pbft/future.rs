//! A bounded buffer for messages of future heights.

use std::collections::{BTreeMap, VecDeque};

use althing_types::{NodeId, SealerSet};

use super::Message;

/// The maximum number of messages for future heights that are buffered per sender. Beyond it, the oldest is evicted.
pub const FUTURE_MESSAGES_MAX: usize = 12;
/// The maximum number of proposals that are buffered per sender: one for each future height that is accepted.
const FUTURE_BLOCKS_MAX: usize = 2;
/// The maximum number of senders in the buffer that are not sealers now, but may be at the future height. A few
/// suffice, because the membership changes by one node at a time.
const NON_SEALERS_MAX: usize = 4;

/// The buffered messages for heights that this node has not reached, by sender.
#[derive(Debug, Default)]
pub(super) struct FutureMessages(BTreeMap<NodeId, VecDeque<Message>>);

impl FutureMessages {
    /// Buffers a message for a future height, within the sender's limits. A round change is stored without its
    /// certificate and block, which the sender resends.
    pub(super) fn push(&mut self, sender: NodeId, mut message: Message, sealers: &SealerSet) {
        if let Message::RoundChange(change) = &mut message {
            change.certificate = None;
            change.candidate = None;
        }
        if !self.0.contains_key(&sender) && !sealers.contains(&sender) {
            let non_sealers = self.0.keys().filter(|known| !sealers.contains(known)).count();
            if non_sealers >= NON_SEALERS_MAX {
                return;
            }
        }
        let kept = self.0.entry(sender).or_default();
        // A resent copy must not evict the sender's other messages.
        if kept.contains(&message) {
            return;
        }
        let is_block = |message: &Message| matches!(message, Message::Proposal(_));
        let too_many = is_block(&message) && kept.iter().filter(|m| is_block(m)).count() >= FUTURE_BLOCKS_MAX;
        if too_many && let Some(oldest) = kept.iter().position(is_block) {
            kept.remove(oldest);
        }
        if kept.len() >= FUTURE_MESSAGES_MAX {
            kept.pop_front();
        }
        kept.push_back(message);
    }

    /// Removes and returns the messages of `height`, and drops those below it.
    pub(super) fn take(&mut self, height: u64) -> Vec<Message> {
        let mut due = Vec::new();
        for kept in self.0.values_mut() {
            for message in std::mem::take(kept) {
                match message.slot().height {
                    of if of == height => due.push(message),
                    of if of > height => kept.push_back(message),
                    _ => {}
                }
            }
        }
        self.0.retain(|_, kept| !kept.is_empty());
        due
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;

    use super::*;
    use crate::Slot;
    use crate::pbft::{Phase, SignedBy, Vote};

    fn vote(sealer: NodeId, height: u64, view: u64) -> Message {
        let by = SignedBy {
            sealer,
            signature: [0; 64],
        };
        Message::Vote(Vote {
            slot: Slot { height, view },
            phase: Phase::Prepare,
            block: B256::ZERO,
            by,
        })
    }

    #[test]
    fn buffered_future_messages_are_bounded_per_sender() {
        let [liar, honest] = [NodeId::new([1; 64]), NodeId::new([2; 64])];
        let sealers = SealerSet::new(vec![liar, honest]);
        let mut future = FutureMessages::default();
        future.push(honest, vote(honest, 5, 0), &sealers);
        for view in 0..1_000 {
            future.push(liar, vote(liar, 5, view), &sealers);
        }
        let due = future.take(5);
        assert_eq!(due.len(), FUTURE_MESSAGES_MAX + 1);
        assert!(
            due.contains(&vote(honest, 5, 0)),
            "one sender's flood costs another nothing"
        );
    }

    #[test]
    fn strangers_cannot_fill_the_buffer() {
        let sealers = SealerSet::new(vec![]);
        let mut future = FutureMessages::default();
        for n in 0..100 {
            let stranger = NodeId::new([n; 64]);
            future.push(stranger, vote(stranger, 5, 0), &sealers);
        }
        assert_eq!(future.take(5).len(), NON_SEALERS_MAX);
    }

    #[test]
    fn passed_heights_are_dropped_and_later_ones_kept() {
        let sealer = NodeId::new([1; 64]);
        let sealers = SealerSet::new(vec![sealer]);
        let mut future = FutureMessages::default();
        for height in 4..7 {
            future.push(sealer, vote(sealer, height, 0), &sealers);
        }
        assert_eq!(future.take(5), [vote(sealer, 5, 0)]);
        assert_eq!(future.take(6), [vote(sealer, 6, 0)]);
        assert!(future.0.is_empty());
    }
}
