//! The state of the height being decided.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_primitives::B256;

use super::candidates::Candidates;
use super::round_changes::RoundChanges;
use super::votes::Votes;
use super::{Message, Phase, RoundChange, SignedBy, VoteCertificate};
use crate::{PersistId, Slot};

/// A message this node signed, re-sent as it is.
#[derive(Debug)]
pub(super) struct SentMessage {
    pub(super) view: u64,
    pub(super) message: Message,
    /// The record it must wait for; none when it was read from the log.
    pub(super) after: Option<PersistId>,
}

/// This node's latest round change.
#[derive(Clone, Debug)]
pub(super) struct SentRoundChange {
    pub(super) change: RoundChange,
    pub(super) proof: Option<Arc<VoteCertificate>>,
    pub(super) after: Option<PersistId>,
}

/// The height in flight.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) slot: Slot,
    /// When this node entered the current view, by the monotonic clock.
    pub(super) entered_ms: u64,
    /// The proposal of the current view that may be voted for: its view and block.
    pub(super) accepted: Option<(u64, B256)>,
    /// When this node began to build the block of this height, or accepted that of another leader, by the monotonic clock.
    pub(super) began_ms: Option<u64>,
    /// The first proposal of the current view, for evidence.
    pub(super) proposed: Option<(u64, B256, SignedBy)>,
    /// Whether a valid proposal was seen at this height.
    pub(super) proposal_seen: bool,
    /// Whether a round of this height timed out on this node.
    pub(super) timed_out: bool,
    pub(super) candidates: Candidates,
    pub(super) prepares: Votes,
    pub(super) commits: Votes,
    pub(super) round_changes: RoundChanges,
    /// The lock: the prepared certificate of the highest view.
    pub(super) lock: Option<Arc<VoteCertificate>>,
    /// Proof that the height is decided, from commits or from a relayed certificate.
    pub(super) decided: Option<Arc<VoteCertificate>>,
    /// The newest message of each phase that this node signed.
    pub(super) own: BTreeMap<Phase, SentMessage>,
    pub(super) own_change: Option<SentRoundChange>,
    pub(super) build: Build,
    /// The block built for the current slot.
    pub(super) built: Option<B256>,
    /// Candidates whose block is already in the vote log.
    pub(super) logged: Vec<B256>,
    /// Whether the decided block was requested from sync.
    pub(super) fetched: bool,
}

impl Round {
    pub(super) fn new(height: u64, entered_ms: u64) -> Self {
        Self {
            entered_ms,
            slot: Slot { height, view: 0 },
            ..Self::default()
        }
    }

    /// Whether this node has signed this phase in this view or a later one.
    pub(super) fn has_signed(&self, phase: Phase, view: u64) -> bool {
        self.own.get(&phase).is_some_and(|own| own.view >= view)
    }

    /// The candidates that must not be evicted.
    pub(super) fn needed(&self) -> Vec<B256> {
        let lock = self.lock.as_ref().map(|lock| lock.block);
        let decided = self.decided.as_ref().map(|certificate| certificate.block);
        [self.accepted.map(|(_, block)| block), lock, decided, self.built]
            .into_iter()
            .flatten()
            .collect()
    }
}

/// The leader's request for a block. One runs at a time: further ones would queue before the commit of the first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Build {
    /// A block may be requested.
    #[default]
    Open,
    /// A block is being built.
    Running,
    /// A block is being built, and may miss work that has arrived since.
    Outdated,
    /// The build has ended; only new work allows another.
    Ended,
}
