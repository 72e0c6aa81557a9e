//! The block environment, fixed before any transaction executes.

use althing_governance::SystemConfig;
use althing_types::extension::Extensions;
use althing_types::{Address, Genesis, GroupId, HashFn, NodeId};

use crate::ResourceLimits;

/// The limits on a block's contents (spec/ledger.md 2). They are set by the genesis and amended by governance votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockLimits {
    /// The maximum number of transactions in a block.
    pub transactions: u32,
    /// The maximum total size of a block's encoded transactions, in bytes.
    pub bytes: u64,
    /// The maximum gas of one transaction, which is also the header's gas limit. A block's total is bounded by work
    /// (metered execution time) instead ([`ResourceLimits::block_work`]).
    pub gas: u64,
    /// The timeout of the first consensus round in milliseconds.
    pub timeout_ms: u64,
    /// The interval between empty blocks in an idle group, in milliseconds, or 0 if there are none. It is not a limit,
    /// but contracts can read it.
    pub heartbeat_ms: u64,
    /// The number of blocks between two state snapshots, which contracts can read too.
    pub snapshot_interval: u64,
    /// The limits on execution, which follow from the timeout.
    pub resources: ResourceLimits,
}

impl BlockLimits {
    /// Returns the limits for a block under `config`, with at most `block_bytes` bytes of transactions.
    pub const fn new(config: &SystemConfig, block_bytes: u64) -> Self {
        Self {
            transactions: config.transactions,
            bytes: block_bytes,
            gas: config.gas,
            timeout_ms: config.timeout_ms,
            heartbeat_ms: config.heartbeat_ms,
            snapshot_interval: config.snapshot_interval,
            resources: ResourceLimits::for_timeout(config.timeout_ms),
        }
    }

    /// Returns the time budget for executing a block, in milliseconds: a quarter of the consensus timeout.
    pub const fn execution_ms(&self) -> u64 {
        self.timeout_ms / 4
    }
}

/// A limit that can make a block full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Limit {
    /// The limit on the number of transactions in a block.
    #[error("transactions")]
    Transactions,
    /// The limit on the total size of a block's transactions.
    #[error("bytes of transactions")]
    Bytes,
    /// The limit on the total work (metered execution time) of a block's transactions.
    #[error("units of work")]
    Work,
    /// The limit on the total size of the contract code that a block loads.
    #[error("bytes of loaded code")]
    Code,
    /// The limit on the total size of a block's transactions and receipts in JSON.
    #[error("bytes of transactions and receipts in JSON")]
    Json,
    /// The time limit for building the block, which the caller signals with the cancellation flag.
    #[error("time")]
    Time,
}

/// The identifiers that bind a signed transaction to one group. Ethereum transactions sign `evm`, and FISCO
/// transactions sign `chain` and `group`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainIds {
    /// The chain id of the group's EVM.
    pub evm: u64,
    /// The consortium's chain id.
    pub chain: u64,
    pub group: GroupId,
}

impl ChainIds {
    /// Returns the identifiers of the group with this genesis.
    pub const fn of(genesis: &Genesis) -> Self {
        Self {
            evm: genesis.evm_chain_id,
            chain: genesis.chain_id,
            group: genesis.group_id,
        }
    }
}

/// The properties of a block that are fixed before its transactions execute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockContext {
    /// The block's height.
    pub number: u64,
    /// The block's time in milliseconds since 1970. Contracts see whole seconds, unless the genesis selects
    /// milliseconds.
    pub unix_ms: u64,
    /// The value of `COINBASE`: the proposer's [`beneficiary`]. No fees are paid to it.
    pub beneficiary: Address,
    /// The ids that transactions must match; `CHAINID` returns the EVM chain id.
    pub ids: ChainIds,
    /// The limits that apply to the block, including the gas limit that `GASLIMIT` returns.
    pub limits: BlockLimits,
}

impl BlockContext {
    /// Returns the system configuration that applies to this block, as contracts can read it: without extensions.
    pub(crate) const fn in_force(&self, protocol_version: u32) -> SystemConfig {
        SystemConfig {
            transactions: self.limits.transactions,
            gas: self.limits.gas,
            timeout_ms: self.limits.timeout_ms,
            heartbeat_ms: self.limits.heartbeat_ms,
            snapshot_interval: self.limits.snapshot_interval,
            protocol_version,
            extensions: Extensions::NONE,
        }
    }

    /// Returns the block's time in whole seconds since 1970, as in its header.
    pub const fn timestamp(&self) -> u64 {
        self.unix_ms / 1000
    }
}

/// Returns the address that represents a block's proposer in the header and in `COINBASE`: the last 20 bytes of the
/// hash of its nodeID. It is zero for block 0, which has no proposer.
pub fn beneficiary(proposer: Option<&NodeId>, hash: HashFn) -> Address {
    proposer.map_or(Address::ZERO, |node| Address::from_word(hash(node.as_bytes())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beneficiary_is_the_hash_of_the_proposers_node_id() {
        let hash: HashFn = |bytes| alloy_primitives::keccak256(bytes);
        let node = NodeId::new([7; 64]);
        assert_eq!(beneficiary(Some(&node), hash), Address::from_raw_public_key(&[7; 64]));
        assert_eq!(beneficiary(None, hash), Address::ZERO);
    }

    #[test]
    fn a_header_has_whole_seconds_rounded_down() {
        let limits = BlockLimits {
            transactions: 1,
            bytes: 1,
            gas: 1,
            timeout_ms: 3_000,
            heartbeat_ms: 0,
            snapshot_interval: 10_000,
            resources: ResourceLimits::for_timeout(3_000),
        };
        let block = BlockContext {
            number: 1,
            unix_ms: 1_999,
            beneficiary: Address::ZERO,
            ids: ChainIds {
                evm: 1,
                chain: 1,
                group: GroupId::try_from(1).unwrap(),
            },
            limits,
        };
        assert_eq!(block.timestamp(), 1);
    }
}
