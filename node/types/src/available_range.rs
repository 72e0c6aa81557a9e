//! Describes how much of a group's history one node has. A node lacks old data if it has pruned it, or if it joined
//! from a snapshot (spec/ledger.md 9).

use alloy_rlp::{RlpDecodable, RlpEncodable};
use serde::{Deserialize, Serialize};

/// For each kind of data, the lowest height from which a ledger has all of it. The default describes a complete ledger.
/// The genesis block is always kept.
///
/// Complete block data is recorded as 0 or 1, and a complete state history as 0, even if the ledger begins at a greater
/// height. These values can therefore be judged without the genesis.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable, Serialize, Deserialize)]
pub struct Oldest {
    /// The oldest available height for headers, commit certificates and the index from block hash to height.
    pub header: u64,
    /// The oldest available height for transactions and their senders. Never below `header`.
    pub body: u64,
    /// The oldest available height for receipts and the indexes of transactions, events and accounts. Never below
    /// `body`.
    pub receipt: u64,
    /// The oldest block whose resulting state can be read. The ledger has the state history of all later blocks.
    pub state: u64,
}

/// A kind of ledger data that can be missing for old blocks. Each variant selects one field of [`Oldest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Header,
    Body,
    Receipt,
    State,
}

/// The history that a node announces to its peers as available. Peers cannot verify this claim.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct AvailableRange {
    pub oldest: Oldest,
    /// Whether the node prunes old blocks, so that others must not rely on it to keep them.
    pub is_pruning: bool,
    /// Whether an external database holds the node's complete ledger.
    pub has_store: bool,
    /// Whether the node is configured as an archive node and has the state of every block.
    pub is_archive: bool,
}

impl Oldest {
    /// Returns the oldest height from which the given kind of data is available.
    pub const fn of(&self, part: Part) -> u64 {
        match part {
            Part::Header => self.header,
            Part::Body => self.body,
            Part::Receipt => self.receipt,
            Part::State => self.state,
        }
    }

    /// Returns whether the ledger has all of its history. Block 0 has no transactions, so block data that starts at
    /// height 1 is complete.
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

/// The pruning status of a ledger that lacks old blocks or has a retention limit. `althing_status` reports it as a
/// group's `past`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PastStatus {
    pub oldest: Oldest,
    /// The connected members that claim to have all blocks and receipts.
    pub kept_by: Vec<crate::NodeId>,
    /// A human-readable reason why blocks older than the retention limit have not been pruned yet, if any.
    pub waits: Option<String>,
}

/// A node's checkpoints (blocks trusted to be on the group's chain), and the members that have all historical states.
/// `althing_status` reports it as a group's `history`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HistoryStatus {
    /// The newest block of this node's ledger that nodes can be given as a trusted checkpoint. `None` at block 0, and
    /// while the node has halted, has seen a fork, or has not reached the checkpoint that it was configured with.
    pub latest_checkpoint: Option<crate::Checkpoint>,
    /// The earliest checkpoint with the current sealers and recoveries. It is the same on all nodes that are in sync, so
    /// agencies sign it for new members, who can then compare their offers. `None` if the node lacks that block's header.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub common_checkpoint: Option<crate::Checkpoint>,
    /// The block that the node's ledger must contain, according to its file `group.N.checkpoint`.
    pub trusted_checkpoint: Option<crate::Checkpoint>,
    /// Whether the ledger could have been forged by former sealers. This is the case if it ends below the trusted
    /// checkpoint, its head was certified by sealers other than the checkpoint's, and no peer's headers have confirmed
    /// it yet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unconfirmed: bool,
    /// The nodes, among this node and its connected members, that claim to be archive nodes.
    pub archive_nodes: Vec<crate::NodeId>,
    /// The nodes that claim to have the state of every block at present. Unless such a node is an archive node, it
    /// loses the old states when its disk is replaced.
    pub with_all_states: Vec<crate::NodeId>,
}
