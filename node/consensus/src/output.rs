//! The actions that a consensus state machine asks its host (the node or the simulator) to carry out.

use alloy_primitives::{B256, Bytes};
use althing_types::{CommitCertificate, NodeId};

use crate::{Candidate, Head, PersistId, Slot, Timer};

/// The recipients of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum To {
    /// Every connected peer of the group. This includes observers, which learn of new blocks from the same messages as
    /// sealers.
    All,
    /// One peer, if connected.
    One(NodeId),
}

/// A sealer's signature together with the hash that it voted for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedTag {
    /// The hash that was signed: that of the block or, for a round change, that of the sender's claim about its last
    /// prepared block.
    pub subject: B256,
    /// The signature as `r` followed by `s`, 32 bytes each.
    pub signature: [u8; 64],
}

/// Proof that a sealer signed two conflicting messages for one height, view and phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Evidence {
    pub offender: NodeId,
    pub slot: Slot,
    /// The name of the phase in which both messages were signed, such as `prepare`.
    pub phase: &'static str,
    /// The signed message that was received first, which is the one that the protocol uses.
    pub first: SignedTag,
    /// The conflicting signed message that was received later, which the protocol ignores.
    pub second: SignedTag,
}

/// The reason why a message with valid signatures was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refusal {
    /// The sender is not a sealer at this height. It may be honest around a membership change.
    NotASealer,
    /// The proposal comes from a sealer that does not lead its view or, in Aura, its new block has a time in another
    /// sealer's slot.
    NotTheLeader,
    /// A proposal or round change without the proof it needs.
    Unjustified,
    /// The message does not build on this node's last block.
    WrongParent,
    /// The proposal's time is more than 15 s ahead of this node's clock or, in Aura, it skips time slots that are not
    /// over.
    TooFarInTheFuture,
    /// The time of the proposal's new block is more than an hour behind this node's clock.
    TooFarInThePast,
    /// The message is more than two heights ahead, or its Raft term exceeds the limit for this height, so it is
    /// dropped. This suggests that this node is behind, and does not prove misbehaviour.
    TooFarAhead,
}

impl Refusal {
    /// Returns a stable identifier of the reason, for metric labels.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotASealer => "not_a_sealer",
            Self::NotTheLeader => "not_the_leader",
            Self::Unjustified => "unjustified",
            Self::WrongParent => "wrong_parent",
            Self::TooFarInTheFuture => "too_far_in_the_future",
            Self::TooFarInThePast => "too_far_in_the_past",
            Self::TooFarAhead => "too_far_ahead",
        }
    }

    /// Returns whether only a Byzantine node sends such a message. The sender's signature does not cover embedded
    /// proofs, so blaming the sender is sound only because messages are never relayed.
    pub const fn is_malice(self) -> bool {
        matches!(self, Self::NotTheLeader | Self::Unjustified)
    }
}

/// An action for the host. Actions must be started in the order in which they are emitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Append to the vote log and make durable, then answer [`crate::Input::Persisted`]. Records of one step may share one
    /// disk synchronisation. Records of heights the ledger has passed may be dropped.
    Persist {
        /// The id of this write, which the host returns in [`crate::Input::Persisted`].
        id: PersistId,
        /// The height the record belongs to.
        height: u64,
        /// The encoded [`crate::Record`].
        record: Bytes,
    },
    /// Send an encoded message, but not before the vote log record `after` and all earlier ones are durable.
    Send {
        to: To,
        message: Bytes,
        /// The vote log record that must be durable before the message is sent, if any.
        after: Option<PersistId>,
    },
    /// Set a timer, replacing its previous deadline.
    Timer {
        timer: Timer,
        /// The time from now until the timer expires, in milliseconds.
        after_ms: u64,
    },
    /// Stop a timer.
    Cancel { timer: Timer },
    /// Build a block on this parent and answer [`crate::Input::Built`]. A request for a later height or view replaces
    /// an older one.
    Build {
        slot: Slot,
        /// The block to build on.
        parent: Head,
        /// Whether a block is needed even without transactions. Otherwise an empty one is permitted only when the group
        /// has been idle for its heartbeat interval.
        may_be_empty: bool,
    },
    /// Execute a candidate over its parent, which is the ledger's head, and answer [`crate::Input::Executed`]. If this node
    /// has built the block, the host executes it as a voter would, because building it proves nothing about their result.
    Execute {
        parent: B256,
        /// The block to execute. The host keeps its uncommitted state changes under the block's hash.
        candidate: Candidate,
    },
    /// Drop the uncommitted state changes of the proposed block with this hash. A running execution of it may be
    /// cancelled.
    Discard(B256),
    /// Write this block to the ledger irrevocably, which publishes its receipts and advances the RPC block tags `safe`
    /// and `finalized`. All later outputs depend on it. It has no effect if sync has already written the block.
    Commit {
        hash: B256,
        /// The block, executed as [`crate::Outcome::Valid`].
        candidate: Candidate,
        /// The block's commit certificate, which is stored with it.
        certificate: CommitCertificate,
    },
    /// Fetch the blocks up to this height from one of these peers; answered by [`crate::Input::Imported`]. Only a hint, because a Byzantine
    /// peer can trigger it.
    Fetch {
        /// The height that peers appear to have.
        height: u64,
        /// The hash of the block at that height, if a quorum's signatures have already established it.
        hash: Option<B256>,
        /// The nodes that are expected to have the block.
        from: Vec<NodeId>,
    },
    /// Report the proof that a sealer signed two conflicting messages.
    Evidence(Box<Evidence>),
    /// A message with valid signatures was refused.
    Refused { sender: NodeId, reason: Refusal },
    /// A certified block conflicts with this node's result: the group halts on this node, with an alarm. No further outputs follow.
    Halt {
        height: u64,
        /// The hash of the certified block that conflicts with this node's result.
        hash: B256,
        /// A description of the mismatch, for logs.
        reason: String,
    },
}

impl Output {
    /// The action after the node's key has failed to sign. A state machine leaves the message unsent, and signs it in a
    /// later step if it is still due. This timer makes sure that there is such a step.
    pub const RETRY_SIGNING: Self = Self::Timer {
        timer: Timer::Sign,
        after_ms: 250,
    };
}
