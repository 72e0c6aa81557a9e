//! What operations cost here that Ethereum sells below the time they take. Nobody pays for gas on this ledger, so that one client could
//! fill every block with them.
//!
//! A block may use as much gas as executes within its part of a round (LEDGER.md 2) when each unit takes 7.5 ns. `make bench PART=gas`
//! measures every operation against that.

use althing_types::Address;
use revm::interpreter::{CallInputs, Gas, InstructionResult, InterpreterResult};

/// Gas of `SELFBALANCE`, which Ethereum gives for 5.
pub(crate) const SELF_BALANCE_GAS: u16 = 10;
/// Gas of a hash whatever its length, which Ethereum gives for 30.
pub(crate) const HASH_GAS: u16 = 50;
/// Bytes that are hashed at once (the rate of Keccak-256), and what each further time costs beside Ethereum's price of the bytes.
const HASHED_AT_ONCE: usize = 136;
const HASHED_AGAIN_GAS: u64 = 32;
/// Bytes of an event at Ethereum's price, and what each further one costs beside it: they stay on the disk of every node.
const EVENT_BYTES: usize = 128;
const EVENT_BYTE_GAS: u64 = 24;
/// Gas of a byte of a contract's code, for which Ethereum takes 200: one of full length fits into a transaction.
pub(crate) const CODE_BYTE_GAS: u64 = 40;
/// Words that a transaction may write, into its storage or for its own time. Each is remembered until it ends.
pub(crate) const WRITES_MAX: u32 = 1 << 18;
/// Bytes of distinct contracts that a block or a call may load. Gas does not bound them: 256 KiB are loaded for 2,600.
pub(crate) const CODE_BYTES_MAX: u64 = 32 << 20;

/// What a hash of so many bytes costs beside Ethereum's price.
pub(crate) const fn of_long_hash(bytes: usize) -> u64 {
    ((bytes / HASHED_AT_ONCE) as u64).saturating_mul(HASHED_AGAIN_GAS)
}

/// What an event with so many bytes of data costs beside Ethereum's price.
pub(crate) const fn of_large_event(bytes: usize) -> u64 {
    (bytes.saturating_sub(EVENT_BYTES) as u64).saturating_mul(EVENT_BYTE_GAS)
}

/// By how much the price of a precompiled contract of Ethereum is multiplied.
const fn times(contract: &Address) -> u64 {
    let [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, high, low] = contract.0.0 else {
        return 1;
    };
    match u16::from_be_bytes([high, low]) {
        // Powers, ecPairing, BLAKE2F.
        0x05 | 0x08 | 0x09 => 2,
        // ecRecover, ecAdd, ecMul, the proof of EIP-4844.
        0x01 | 0x06 | 0x07 | 0x0a => 3,
        // BLS12-381.
        0x0b..=0x11 => 4,
        // P256VERIFY.
        0x100 => 8,
        _ => 1,
    }
}

/// Calls a precompiled contract of Ethereum at the price it has here. Its own price is taken before it works, so it is given that part of
/// the gas which is left at ours.
pub(crate) fn charged<E>(
    inputs: &CallInputs,
    call: impl FnOnce(&CallInputs) -> Result<Option<InterpreterResult>, E>,
) -> Result<Option<InterpreterResult>, E> {
    let times = times(&inputs.bytecode_address);
    if times == 1 {
        return call(inputs);
    }
    let given = CallInputs {
        gas_limit: inputs.gas_limit / times,
        ..inputs.clone()
    };
    let Some(mut result) = call(&given)? else {
        return Ok(None);
    };
    let used = given
        .gas_limit
        .saturating_sub(result.gas.remaining())
        .saturating_mul(times);
    result.gas = Gas::new(inputs.gas_limit);
    match result.result {
        InstructionResult::Return if result.gas.record_regular_cost(used) => {}
        _ => result.gas.spend_all(),
    }
    Ok(Some(result))
}
