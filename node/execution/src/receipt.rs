//! Converts the EVM's results to receipts, with FISCO's status numbers.

use std::hash::{BuildHasher, Hash};

use alloy_primitives::map::{AddressMap, B256Map, HashMap};
use alloy_primitives::{BloomInput, keccak256};
use althing_types::codec::OUTPUT_BYTES_MAX;
use althing_types::{B256, Bloom, Bytes, HashFn, Log, Receipt};
use revm::context::result::{ExecutionResult, HaltReason, Output};

use crate::Usage;
use crate::prices::OUTPUT_BYTE_WORK;
use crate::work::Excess;

/// The FISCO transaction status codes that can occur in a receipt.
pub mod status {
    /// The transaction succeeded.
    pub const OK: u32 = 0;
    /// The transaction failed for a reason that has no specific code.
    pub const UNKNOWN: u32 = 1;
    /// The balance was too low for the value to be transferred.
    pub const NOT_ENOUGH_CASH: u32 = 7;
    /// The code contained an invalid instruction.
    pub const BAD_INSTRUCTION: u32 = 10;
    /// The code jumped to an invalid destination.
    pub const BAD_JUMP_DESTINATION: u32 = 11;
    /// The transaction ran out of gas, or exceeded a limit that its output names. As in FISCO, this also covers code
    /// that is too large to deploy.
    pub const OUT_OF_GAS: u32 = 12;
    /// The EVM stack overflowed.
    pub const OUT_OF_STACK: u32 = 13;
    /// An instruction needed more items than the EVM stack held.
    pub const STACK_UNDERFLOW: u32 = 14;
    /// A precompiled contract refused its input.
    pub const PRECOMPILED_ERROR: u32 = 21;
    /// The transaction reverted.
    pub const REVERT: u32 = 22;
    /// The address of the contract to create is already in use.
    pub const ADDRESS_ALREADY_USED: u32 = 24;
    /// The account lacks the permission to send, to deploy, or to write to the contract.
    pub const PERMISSION_DENIED: u32 = 25;
    /// A FISCO-format transaction sent input to an address without code.
    pub const CALL_ADDRESS_ERROR: u32 = 26;
    /// The called contract is frozen, which blocks all calls to it.
    pub const CONTRACT_FROZEN: u32 = 30;
    /// The sender, or an account with an EIP-7702 delegation that the transaction uses, is frozen (blocked by a
    /// governance vote).
    pub const ACCOUNT_FROZEN: u32 = 31;
}

/// The EVM's result for one transaction, with the work (metered execution time) and memory that it used.
pub(crate) struct TransactionResult {
    pub(crate) result: ExecutionResult,
    /// The FISCO status code to report if the result is a revert.
    pub(crate) revert_status: u32,
    /// What the execution has used. The sizes that depend on the block are still zero.
    pub(crate) usage: Usage,
    /// The resource limit that the transaction exceeded, if any. The result is then a halt that used all gas.
    pub(crate) excess: Option<Excess>,
}

/// Returns the FISCO status code for an exceptional halt of the EVM.
pub(crate) const fn halt_status(reason: &HaltReason) -> u32 {
    match reason {
        HaltReason::OutOfGas(_)
        | HaltReason::OutOfOffset
        | HaltReason::CreateContractSizeLimit
        | HaltReason::CreateInitCodeSizeLimit => status::OUT_OF_GAS,
        HaltReason::OpcodeNotFound
        | HaltReason::InvalidFEOpcode
        | HaltReason::NotActivated
        | HaltReason::CreateContractStartingWithEF => status::BAD_INSTRUCTION,
        HaltReason::InvalidJump => status::BAD_JUMP_DESTINATION,
        HaltReason::StackOverflow => status::OUT_OF_STACK,
        HaltReason::StackUnderflow => status::STACK_UNDERFLOW,
        HaltReason::PrecompileError | HaltReason::PrecompileErrorWithContext(_) => status::PRECOMPILED_ERROR,
        HaltReason::CreateCollision => status::ADDRESS_ALREADY_USED,
        HaltReason::OutOfFunds | HaltReason::OverflowPayment => status::NOT_ENOUGH_CASH,
        HaltReason::NonceOverflow
        | HaltReason::StateChangeDuringStaticCall
        | HaltReason::CallNotAllowedInsideStatic
        | HaltReason::CallTooDeep => status::UNKNOWN,
    }
}

/// A cache of the hashes of log addresses and topics for Bloom filters. The same few values recur throughout a block.
#[derive(Default)]
pub(crate) struct BloomHashes {
    addresses: AddressMap<B256>,
    topics: B256Map<B256>,
}

impl BloomHashes {
    /// The maximum number of cached addresses, and of cached topics. A block may contain very many distinct topics.
    const KEPT_MAX: usize = 4096;

    /// Computes the Bloom filter of the addresses and topics of `logs` (Yellow Paper 4.3.1).
    fn bloom(&mut self, logs: &[Log]) -> Bloom {
        let mut bloom = Bloom::ZERO;
        for log in logs {
            bloom.accrue(BloomInput::Hash(cached_hash(&mut self.addresses, log.address)));
            for topic in log.topics() {
                bloom.accrue(BloomInput::Hash(cached_hash(&mut self.topics, *topic)));
            }
        }
        bloom
    }
}

fn cached_hash<K: AsRef<[u8]> + Eq + Hash, S: BuildHasher>(known: &mut HashMap<K, B256, S>, key: K) -> B256 {
    if let Some(hash) = known.get(&key) {
        return *hash;
    }
    let hash = keccak256(&key);
    if known.len() < BloomHashes::KEPT_MAX {
        known.insert(key, hash);
    }
    hash
}

/// Builds a transaction's receipt, as if it were the first in its block.
///
/// A successful creation has an empty output, because its code is stored in the state.
pub(crate) fn receipt(
    transaction_type: u8,
    TransactionResult {
        result,
        revert_status,
        usage,
        excess,
    }: TransactionResult,
    evm_hash: HashFn,
    hashes: &mut BloomHashes,
) -> Receipt {
    let gas_used = result.tx_gas_used();
    let mut receipt = Receipt {
        transaction_type,
        status: status::OK,
        gas_used,
        cumulative_gas_used: gas_used,
        logs: Vec::new(),
        logs_bloom: Bloom::ZERO,
        contract: Bytes::new(),
        output: Bytes::new(),
    };
    match result {
        ExecutionResult::Success { logs, output, .. } => {
            receipt.logs_bloom = hashes.bloom(&logs);
            receipt.logs = logs;
            match output {
                Output::Call(data) => receipt.output = data,
                Output::Create(_, address) => {
                    receipt.contract = address
                        .map(|address| Bytes::copy_from_slice(address.as_slice()))
                        .unwrap_or_default();
                }
            }
        }
        ExecutionResult::Revert { output, .. } => {
            receipt.status = revert_status;
            receipt.output = output;
        }
        ExecutionResult::Halt { reason, .. } => receipt.status = halt_status(&reason),
    }
    if receipt.output.len() > OUTPUT_BYTES_MAX || receipt.output.len() as u64 > usage.work / OUTPUT_BYTE_WORK {
        receipt.output = Bytes::new();
    }
    if let Some(excess) = excess {
        receipt.output = excess.output(evm_hash);
    }
    receipt
}
