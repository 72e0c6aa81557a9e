//! The block environment, fixed before any transaction executes.

use althing_governance::SystemConfig;
use althing_types::{Address, Genesis, GroupId, HashFn, NodeId};

use crate::prices::CODE_BYTES_MAX;

/// Block limits (spec/ledger.md 2): the genesis values, as amended by votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockLimits {
    /// Maximum number of transactions.
    pub transactions: u32,
    /// Bytes of all transactions as they were signed.
    pub bytes: u64,
    /// Gas that one transaction may ask for, and that a header names as its limit. It does not bound a block: work does
    /// ([`BlockLimits::block_work_max`]).
    pub gas: u64,
    /// How long view 0 may last, milliseconds.
    pub timeout_ms: u64,
    /// The heartbeat in force, milliseconds; 0 for none. It limits nothing, but contracts may read it.
    pub heartbeat_ms: u64,
}

/// Milliseconds of the shortest round by which work is counted: what a contract of full length needs is there in any group.
const ROUND_MS_MIN: u64 = 3_000;
/// The work of a millisecond: a unit takes 7.5 ns of processor time.
const WORK_OF_MS: u64 = 133_333;

impl BlockLimits {
    /// Those of a block that is held to this configuration.
    pub const fn new(config: &SystemConfig, block_bytes: u64) -> Self {
        Self {
            transactions: config.transactions,
            bytes: block_bytes,
            gas: config.gas,
            timeout_ms: config.timeout_ms,
            heartbeat_ms: config.heartbeat_ms,
        }
    }

    /// The time in which a block is to execute, milliseconds: a quarter of a round.
    pub const fn execution_ms(&self) -> u64 {
        self.timeout_ms / 4
    }

    /// Work that all transactions of a block together may do: it executes within a quarter of a round (spec/ledger.md 2).
    pub fn block_work_max(&self) -> u64 {
        self.work_of_round(4)
    }

    /// Work that one of them may do: a fifth of that. Other clients wait for it twice, at the leader and at the voters. It is more than
    /// the gas that Ethereum gives a transaction (2^24, EIP-7825).
    pub fn transaction_work_max(&self) -> u64 {
        self.work_of_round(20)
    }

    /// Work that a call may do: that of a whole round, since no block waits for it.
    pub fn call_work_max(&self) -> u64 {
        self.work_of_round(1)
    }

    /// The work that is the same part of a block as so many bytes of loaded code.
    pub fn work_of_code(&self, bytes: u64) -> u64 {
        bytes.saturating_mul(self.block_work_max()) / CODE_BYTES_MAX
    }

    fn work_of_round(&self, parts: u64) -> u64 {
        (self.timeout_ms.max(ROUND_MS_MIN) / parts).saturating_mul(WORK_OF_MS)
    }
}

/// One of the ways in which a block is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Limit {
    /// By count.
    #[error("transactions")]
    Transactions,
    /// By bytes.
    #[error("bytes of transactions")]
    Bytes,
    /// By the work of its transactions.
    #[error("units of work")]
    Work,
    /// By bytes of the contracts that were loaded.
    #[error("bytes of loaded code")]
    Code,
    /// By the time its making may take: the caller's flag was raised.
    #[error("time")]
    Time,
}

/// The numbers a transaction is signed for: Ethereum's have the first, FISCO's the other two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainIds {
    /// The chain id of the group's EVM.
    pub evm: u64,
    /// The consortium's chain id.
    pub chain: u64,
    pub group: GroupId,
}

impl ChainIds {
    /// Those of a group.
    pub const fn of(genesis: &Genesis) -> Self {
        Self {
            evm: genesis.evm_chain_id,
            chain: genesis.chain_id,
            group: genesis.group_id,
        }
    }
}

/// A block as its transactions see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockContext {
    /// Height.
    pub number: u64,
    /// Time in milliseconds since 1970; contracts see whole seconds, unless the genesis gives them milliseconds.
    pub unix_ms: u64,
    /// The value of `COINBASE`: the proposer's [`beneficiary`]. No fees are paid to it.
    pub beneficiary: Address,
    /// The ids that transactions must match; `CHAINID` returns the EVM chain id.
    pub ids: ChainIds,
    /// `GASLIMIT` returns the gas limit from here.
    pub limits: BlockLimits,
}

impl BlockContext {
    /// The system configuration that the block is held to.
    pub(crate) const fn in_force(&self, protocol_version: u32) -> SystemConfig {
        SystemConfig {
            transactions: self.limits.transactions,
            gas: self.limits.gas,
            timeout_ms: self.limits.timeout_ms,
            heartbeat_ms: self.limits.heartbeat_ms,
            protocol_version,
        }
    }

    /// The timestamp in seconds, as the header has it.
    pub const fn timestamp(&self) -> u64 {
        self.unix_ms / 1000
    }
}

/// The address a proposer goes by in headers and in `COINBASE`: the last 20 bytes of the edition's hash of its nodeID, as
/// an account's address is made of its public key. Zero in block 0, which has no proposer.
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
