//! The input of the bridge agent's decision logic: the events and contract state in a range of one chain's blocks, as
//! agreed by the chain's endpoints.

use alloy_primitives::{B256, U256};

use crate::message::Message;
use crate::settings::OnChain;

/// Identifies a block by its number and hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BlockId {
    pub number: u64,
    pub hash: B256,
}

/// A transfer as dispatched on its origin chain, with the block and transaction that sent it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sent {
    pub message: Message,
    pub id: B256,
    pub block: u64,
    pub transaction: B256,
}

/// The bridge's events in a range of blocks, in block order. The first element of each pair is the block number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Events {
    pub sent: Vec<Sent>,
    pub delivered: Vec<(u64, B256)>,
    pub epochs: Vec<(u64, u64)>,
    /// The numbers of the blocks that record a restart of the group after it lost its quorum.
    pub recoveries: Vec<u64>,
}

/// The state of the bridge's contracts and of the agent's account after one block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Snapshot {
    pub settings: OnChain,
    /// The total number of messages that the Hyperlane mailbox contract has dispatched.
    pub sent: u32,
    /// The amount locked (on the foreign chain) or the supply of the wrapped token (on the group).
    pub held: U256,
    /// The amount that can still be delivered to this chain under the daily limit.
    pub left: U256,
    pub balance: U256,
    pub nonce: u64,
}

/// The data read from blocks `from` to `tip` of one chain. It replaces anything read earlier from block `from` onwards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reading {
    pub from: u64,
    pub tip: BlockId,
    /// The newest final block, capped at the last block that was read (`tip`).
    pub last_final: BlockId,
    pub events: Events,
    /// The contract state at block `tip`. `None` while catching up on old blocks, whose state few endpoints keep.
    pub snapshot: Option<Snapshot>,
}
