//! Requests from a consensus to the shell.

use alloy_primitives::{B256, Bytes};
use althing_types::{CommitCertificate, NodeId};

use crate::{Candidate, Head, PersistId, Slot, Timer};

/// The recipients of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum To {
    /// Every connected peer of the group but this node: sealers, and observers, who follow by the same messages.
    All,
    /// One peer, if connected.
    One(NodeId),
}

/// A signature and its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedTag {
    /// The block hash; for a round change, the hash of its claim.
    pub subject: B256,
    /// r‖s.
    pub signature: [u8; 64],
}

/// Proof that a sealer signed two conflicting messages for one height, view and phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Evidence {
    pub offender: NodeId,
    pub slot: Slot,
    /// The protocol's name for the kind of both statements.
    pub phase: &'static str,
    /// The statement received first, which counts.
    pub first: SignedTag,
    /// The conflicting statement, which does not count.
    pub second: SignedTag,
}

/// The reason why a message with valid signatures was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refusal {
    /// The sender is not a sealer at this height. It may be honest around a membership change.
    NotASealer,
    /// A proposal from a sealer that does not lead that view, or of a new block in the step of another.
    NotTheLeader,
    /// A proposal or round change without the proof it needs.
    Unjustified,
    /// A proposal that does not extend this node's head, or whose height is not its own.
    WrongParent,
    /// A proposal whose time is more than 15 s ahead of this node's clock, or that skips steps which are not over.
    TooFarInTheFuture,
    /// More than two heights ahead, or of a term beyond those of this height: not kept. A hint that this node is behind, not an offence by itself.
    TooFarAhead,
}

impl Refusal {
    /// A stable identifier for metric labels.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotASealer => "not_a_sealer",
            Self::NotTheLeader => "not_the_leader",
            Self::Unjustified => "unjustified",
            Self::WrongParent => "wrong_parent",
            Self::TooFarInTheFuture => "too_far_in_the_future",
            Self::TooFarAhead => "too_far_ahead",
        }
    }

    /// Whether only a Byzantine node sends such a message. The sender's signature does not cover proofs, so blaming the sender is sound
    /// only because messages are never relayed.
    pub const fn is_malice(self) -> bool {
        matches!(self, Self::NotTheLeader | Self::Unjustified)
    }
}

/// An action for the shell. Actions must be started in the order in which they are emitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Append to the vote log and make durable, then answer [`crate::Input::Persisted`]. Records of one step may share one
    /// disk synchronisation. Records of heights the ledger has passed may be dropped.
    Persist {
        /// Returned in [`crate::Input::Persisted`].
        id: PersistId,
        /// The height the record belongs to.
        height: u64,
        /// The encoded [`crate::Record`].
        record: Bytes,
    },
    /// Send a signed, encoded message, but never before `after` (and everything before it) is durable.
    Send {
        to: To,
        message: Bytes,
        /// The record it must wait for.
        after: Option<PersistId>,
    },
    /// Set a timer, replacing its previous deadline.
    Timer {
        timer: Timer,
        /// From now.
        after_ms: u64,
    },
    /// Stop a timer.
    Cancel { timer: Timer },
    /// Build a block on this parent and answer [`crate::Input::Built`]. A request for a newer slot replaces an older one.
    Build {
        slot: Slot,
        /// The block to build on.
        parent: Head,
        /// Whether a block is needed even without transactions. Otherwise only a heartbeat permits an empty one.
        may_be_empty: bool,
    },
    /// Execute a candidate over its parent, which is the ledger's head, and answer [`crate::Input::Executed`].
    Execute {
        parent: B256,
        /// The candidate; its hash is the key of the overlay.
        candidate: Candidate,
    },
    /// Drop a candidate's overlay. A running execution of it may be cancelled.
    Discard(B256),
    /// Write this block to the ledger, irrevocably: receipts are released, `safe` and `finalized` move. All later outputs depend on it. It
    /// has no effect if sync has already written the block.
    Commit {
        hash: B256,
        /// The block, executed as [`crate::Outcome::Valid`].
        candidate: Candidate,
        /// Its certificate, stored beside it.
        certificate: CommitCertificate,
    },
    /// Fetch the blocks up to this height from one of these peers; answered by [`crate::Input::Imported`]. Only a hint, because a Byzantine
    /// peer can trigger it.
    Fetch {
        /// The height that peers appear to have.
        height: u64,
        /// The block's hash, where it is certified.
        hash: Option<B256>,
        /// The nodes expected to have it.
        from: Vec<NodeId>,
    },
    /// A sealer equivocated.
    Evidence(Box<Evidence>),
    /// A message with valid signatures was refused.
    Refused { sender: NodeId, reason: Refusal },
    /// A certified block conflicts with this node's result: the group halts on this node, with an alarm. No further outputs follow.
    Halt {
        height: u64,
        /// The certified block.
        hash: B256,
        /// A description of the mismatch, for logs.
        reason: String,
    },
}
