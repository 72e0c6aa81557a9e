//! The state of the height being decided.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_primitives::B256;

use super::candidates::Candidates;
use super::round_changes::RoundChanges;
use super::votes::Votes;
use super::{Message, Phase, RoundChange, SignedBy, VoteCertificate};
use crate::{PersistId, Slot};

/// A message that this node signed, kept so that it can be resent unchanged.
#[derive(Debug)]
pub(super) struct SentMessage {
    pub(super) view: u64,
    pub(super) message: Message,
    /// The vote log record that must be durable before the message is sent; `None` if the message was restored from the
    /// log.
    pub(super) after: Option<PersistId>,
}

/// This node's latest round change.
#[derive(Clone, Debug)]
pub(super) struct SentRoundChange {
    pub(super) change: RoundChange,
    pub(super) proof: Option<Arc<VoteCertificate>>,
    pub(super) after: Option<PersistId>,
}

/// The state of the height being decided, across all its views.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) slot: Slot,
    /// When this node entered the current view, by the monotonic clock.
    pub(super) entered_ms: u64,
    /// The proposal of the current view that may be voted for: its view and block.
    pub(super) accepted: Option<(u64, B256)>,
    /// When this node began to build the block of this height, or accepted that of another leader, by the monotonic clock.
    pub(super) began_ms: Option<u64>,
    /// The view, block hash and signature of the first proposal seen in the current view, kept to prove equivocation if
    /// the leader sends another.
    pub(super) proposed: Option<(u64, B256, SignedBy)>,
    /// The record of this node's proposal, until it is durable and the proposal has been sent.
    pub(super) unsent_proposal: Option<PersistId>,
    /// Whether a valid proposal was seen at this height.
    pub(super) proposal_seen: bool,
    /// Whether a round of this height timed out on this node.
    pub(super) timed_out: bool,
    pub(super) candidates: Candidates,
    pub(super) prepares: Votes,
    pub(super) commits: Votes,
    pub(super) round_changes: RoundChanges,
    /// The quorum of PREPAREs from the highest view in which this node sent COMMIT. The node reports this block in its
    /// round changes.
    pub(super) lock: Option<Arc<VoteCertificate>>,
    /// Proof that the height is decided, from commits or from a relayed certificate.
    pub(super) decided: Option<Arc<VoteCertificate>>,
    /// The newest message of each phase that this node signed.
    pub(super) own: BTreeMap<Phase, SentMessage>,
    pub(super) own_change: Option<SentRoundChange>,
    /// Whether this node has entered the current view and has yet to sign the round change that announces it.
    pub(super) owes_change: bool,
    pub(super) build: Build,
    /// The hash of the block that this node built as leader of the current view.
    pub(super) built: Option<B256>,
    /// The hashes of the blocks that are already in the vote log, and need not be written again.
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

    /// Returns whether this node has signed a message of `phase` in `view` or a later one.
    pub(super) fn has_signed(&self, phase: Phase, view: u64) -> bool {
        self.own.get(&phase).is_some_and(|own| own.view >= view)
    }

    /// Returns the hashes of the blocks that must not be evicted: the accepted, locked, decided and locally built ones.
    pub(super) fn needed(&self) -> Vec<B256> {
        let lock = self.lock.as_ref().map(|lock| lock.block);
        let decided = self.decided.as_ref().map(|certificate| certificate.block);
        [self.accepted.map(|(_, block)| block), lock, decided, self.built]
            .into_iter()
            .flatten()
            .collect()
    }
}

/// The state of the leader's request to build a block. Only one build runs at a time, because further ones would queue
/// ahead of the commit of the first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Build {
    /// The leader may request a new block to be built.
    #[default]
    Open,
    /// A block is being built.
    Running,
    /// A block is being built, and may miss transactions that have arrived since the build began.
    Outdated,
    /// The block build has ended. Another may start only for a new reason, such as new transactions.
    Ended,
}
