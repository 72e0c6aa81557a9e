//! The part of a group's past that one ledger has. It lacks the rest after pruning, or because it began with a snapshot (spec/ledger.md 9).

use alloy_rlp::{RlpDecodable, RlpEncodable};
use serde::{Deserialize, Serialize};

/// The heights from which a ledger has every row of a kind. The default is a whole ledger. Block 0 is always there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable, Serialize, Deserialize)]
pub struct Oldest {
    /// Headers, their certificates, and the heights of their hashes.
    pub header: u64,
    /// Transactions and their senders. Never below `header`.
    pub body: u64,
    /// Receipts, and the indexes of transactions, events and accounts. Never below `body`.
    pub receipt: u64,
    /// The state after this block can be read, because the history of all later blocks is there.
    pub state: u64,
}

/// A field of [`Oldest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Header,
    Body,
    Receipt,
    State,
}

/// A node's announcement of its past. No peer can check it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct AvailableRange {
    pub oldest: Oldest,
    /// It has a retention, so others must not rely on its old blocks.
    pub is_pruning: bool,
    /// A database server holds its whole ledger.
    pub has_store: bool,
    /// It is configured as an archive node, and has all states.
    pub is_archive: bool,
}

impl Oldest {
    pub const fn of(&self, part: Part) -> u64 {
        match part {
            Part::Header => self.header,
            Part::Body => self.body,
            Part::Receipt => self.receipt,
            Part::State => self.state,
        }
    }

    /// Whether nothing is missing. Block 0 has no transactions, so rows from block 1 on are all rows.
    pub const fn is_whole(&self) -> bool {
        self.header <= 1 && self.body <= 1 && self.receipt <= 1 && self.state == 0
    }
}

impl std::fmt::Display for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Header => "headers",
            Self::Body => "transactions",
            Self::Receipt => "receipts and events",
            Self::State => "states",
        })
    }
}

/// `past` of a group in the answer of `althing_status`, for a ledger that lacks blocks or has a retention.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PastStatus {
    pub oldest: Oldest,
    /// The connected members that say that they have all blocks and receipts.
    pub kept_by: Vec<crate::NodeId>,
    /// Why blocks beyond the retention are still there, in words.
    pub waits: Option<String>,
}

/// `history` of a group in the answer of `althing_status`: the block that the node trusts, and the members that have all old states.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HistoryStatus {
    /// The newest block of this node's ledger that can serve as a checkpoint. `None` at block 0, and while the node has halted, has seen a
    /// fork, or has not reached its own checkpoint.
    pub latest_checkpoint: Option<crate::Checkpoint>,
    /// The checkpoint in the node's `group.N.checkpoint`.
    pub trusted_checkpoint: Option<crate::Checkpoint>,
    /// Whether the ledger could be a former quorum's: it ends below the checkpoint, other sealers than the checkpoint's have certified its
    /// head, and no peer's headers have confirmed it yet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unconfirmed: bool,
    /// This node and its connected members, as far as they say that they are archive nodes.
    pub archive_nodes: Vec<crate::NodeId>,
    /// Those that say that they have all states at present. One that is no archive node loses them with its next disk.
    pub with_all_states: Vec<crate::NodeId>,
}
