//! The input of the agent's decision logic: the state of one chain at one block, as agreed by the chain's endpoints.
//!
//! The hook contract keeps two records that only grow: the transfers that have left, by nonce, and those that have arrived.
//! The agent reads them by index. Unlike events, they cannot be crowded by strangers, and can be read in pages of any size.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256};
use althing_governance::Governance;
use althing_types::{FaultModel, NodeId};

use crate::message::Message;
use crate::settings::OnChain;

/// Identifies a block by its number and hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BlockId {
    pub number: u64,
    pub hash: B256,
}

/// A transfer that has left its origin chain, with the number of its block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sent {
    pub message: Message,
    pub id: B256,
    pub block: u64,
}

/// A transfer that was delivered on its destination chain, or cancelled there, or refunded on its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Arrival {
    /// The position in the hook's record.
    pub index: u64,
    pub id: B256,
    pub block: u64,
    pub is_cancelled: bool,
}

/// A position in the hook's two records: the number of entries before it in each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    pub sent: u32,
    pub arrivals: u64,
}

/// The parts of a group's governance state that concern a bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct GroupState {
    pub fault_model: FaultModel,
    pub sealers: Vec<NodeId>,
    /// The voting weight of each account in the committee.
    pub seats: BTreeMap<Address, u32>,
    /// The weight that decides a vote. It is 0 without a committee.
    pub required_weight: u64,
    /// The number of the last block that changed the sealers.
    pub sealers_changed: Option<u64>,
    /// The number of the last block that restarted the group after it lost its quorum.
    pub recovered: Option<u64>,
}

impl From<Governance> for GroupState {
    fn from(state: Governance) -> Self {
        Self {
            fault_model: state.fault_model(),
            sealers: state.sealers().as_slice().to_vec(),
            seats: state.seats().clone(),
            required_weight: state.required_weight(),
            sealers_changed: state.sealers_changed_at(),
            recovered: state.recoveries().last().map(|it| it.height),
        }
    }
}

/// The state of the bridge's contracts and of the agent's account after one block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Snapshot {
    pub settings: OnChain,
    /// The amount locked (on the foreign chain) or the supply of the wrapped token (on the group).
    pub held: U256,
    /// The amount that can still be delivered to this chain under the daily limit.
    pub left: U256,
    /// The balance of the agent's account, in wei.
    pub balance: U256,
    /// The nonce of the agent's account.
    pub nonce: u64,
    /// The governance state, or `None` if the chain is not a group.
    pub group: Option<GroupState>,
}

/// The data read from one chain at the block `tip`. It replaces anything read earlier from `start` onwards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reading {
    pub tip: BlockId,
    /// The newest final block, which is `tip` or one of its ancestors.
    pub last_final: BlockId,
    pub start: Position,
    pub sent: Vec<Sent>,
    pub arrivals: Vec<Arrival>,
    /// The state at `tip`, or `None` if the records have more entries than were read.
    pub snapshot: Option<Snapshot>,
}
