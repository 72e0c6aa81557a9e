//! The core's input: a stretch of one chain, as its endpoints agree on it.

use alloy_primitives::{B256, U256};

use crate::message::Message;
use crate::settings::OnChain;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BlockId {
    pub number: u64,
    pub hash: B256,
}

/// A transfer at its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sent {
    pub message: Message,
    pub id: B256,
    pub block: u64,
    pub transaction: B256,
}

/// In the order of their blocks, whose number comes first in each pair.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Events {
    pub sent: Vec<Sent>,
    pub delivered: Vec<(u64, B256)>,
    pub eras: Vec<(u64, u64)>,
    /// The blocks that record a recovery of the group.
    pub recoveries: Vec<u64>,
}

/// The contracts and the agent's account after one block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Snapshot {
    pub settings: OnChain,
    /// The mailbox's count of its messages.
    pub sent: u32,
    /// The locked tokens, or the supply of the twin.
    pub held: U256,
    /// The amount that the daily limit still lets arrive.
    pub left: U256,
    pub balance: U256,
    pub nonce: u64,
}

/// The blocks `from` to `tip`. They replace all that was read of those and later blocks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reading {
    pub from: u64,
    pub tip: BlockId,
    /// Never after `tip`.
    pub last_final: BlockId,
    pub events: Events,
    /// At `tip`. Absent for old blocks, whose state few endpoints keep.
    pub snapshot: Option<Snapshot>,
}
