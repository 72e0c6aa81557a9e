//! Higher gas prices for operations that Ethereum underprices relative to their execution time. Gas is free on this ledger, so one client
//! could fill every block with them.
//!
//! A block may use as much gas as executes within its part of a round (spec/ledger.md 2) when each unit takes 7.5 ns. `make bench PART=gas`
//! measures every operation against that. The prices are those of a 2.0 GHz Skylake without SHA extensions (ADR 0043).

use althing_types::Address;
use revm::bytecode::opcode::{
    ADDMOD, CALL, CALLCODE, DELEGATECALL, DIV, MOD, MULMOD, SDIV, SELFBALANCE, SMOD, STATICCALL,
};
use revm::context_interface::cfg::{GasId, GasParams};
use revm::interpreter::{CallInputs, Gas, InstructionResult, InterpreterResult};
use revm::primitives::hardfork::SpecId;

/// Ethereum's instructions whose fixed gas differs. docs/contracts.md has both prices.
pub(crate) const INSTRUCTIONS: [(&[u8], u16); 5] = [
    (&[DIV, SDIV, MOD, SMOD], 16),
    (&[SELFBALANCE], 14),
    (&[ADDMOD], 24),
    (&[MULMOD], 36),
    (&[CALL, CALLCODE, DELEGATECALL, STATICCALL], 250),
];
/// Gas of a hash whatever its length, which Ethereum gives for 30.
pub(crate) const HASH_GAS: u16 = 200;
/// Gas of every `SSTORE` beside Ethereum's. It pays for the check of the writer's rights, which reads words of a system contract.
pub(crate) const WRITE_CHECK_GAS: u16 = 100;
/// Gas of a transaction's first change to a word that is not zero, beside reading it (2,800 at Ethereum). It pays for the word's path in a trie.
pub(crate) const OVERWRITE_GAS: u64 = 10_000;
/// Gas of each 32 bytes that `KECCAK256` or `CREATE2` hashes (6 at Ethereum), or that a system contract is called with. SM3 is the slowest.
pub(crate) const WORD_GAS: u64 = 64;
/// Bytes of an event at Ethereum's price, and what each further one costs beside it: they stay on the disk of every node.
const EVENT_BYTES: usize = 128;
const EVENT_BYTE_GAS: u64 = 24;
/// Bytes of an ordinary call of a governance contract, and the gas of each further one. Strings may overlap, and invalid UTF-8 is decoded to
/// three times its length.
const ARGUMENT_BYTES: usize = 256;
const ARGUMENT_BYTE_GAS: u64 = 16;
/// Gas of a byte of a contract's code, for which Ethereum takes 200: one of full length fits into a transaction.
const CODE_BYTE_GAS: u64 = 40;
/// Gas of 32 bytes of initialisation code (2 at Ethereum): each creation searches all of it for jump destinations.
const INIT_CODE_WORD_GAS: u64 = 48;
/// A receipt keeps the output of a transaction that used this much gas for each byte of it. Bytes from storage or from the
/// transaction's input always cost more; untouched memory costs next to nothing, and would fill the disk of every node.
pub(crate) const OUTPUT_BYTE_GAS: u64 = 8;
/// Words that a transaction may write, into its storage or for its own time. Each is remembered until it ends.
pub(crate) const WRITES_MAX: u32 = 1 << 18;
/// Bytes of distinct contracts that a block may load. Gas does not bound them: 256 KiB are loaded for 2,600.
pub(crate) const CODE_BYTES_MAX: u64 = 32 << 20;
/// The part of them that one transaction or call may load: less than a fifth, as with gas, so that none takes a block from the others.
pub(crate) const CODE_BYTES_OF_ONE: u64 = 6 << 20;

/// Ethereum's table of prices with this ledger's entries.
pub(crate) fn table(spec: SpecId) -> GasParams {
    let mut table = GasParams::new_spec(spec);
    table.override_gas([
        (GasId::code_deposit_cost(), CODE_BYTE_GAS),
        (GasId::keccak256_per_word(), WORD_GAS),
        (GasId::initcode_per_word(), INIT_CODE_WORD_GAS),
        (GasId::sstore_reset_without_cold_load_cost(), OVERWRITE_GAS),
        (GasId::sstore_reset_refund(), OVERWRITE_GAS),
    ]);
    table
}

/// The surcharge on Ethereum's price for an event with `bytes` bytes of data.
pub(crate) const fn large_event_gas(bytes: usize) -> u64 {
    (bytes.saturating_sub(EVENT_BYTES) as u64).saturating_mul(EVENT_BYTE_GAS)
}

/// The gas of decoding so many bytes of input to a governance contract, beside [`WORD_GAS`].
pub(crate) const fn long_arguments_gas(bytes: usize) -> u64 {
    (bytes.saturating_sub(ARGUMENT_BYTES) as u64).saturating_mul(ARGUMENT_BYTE_GAS)
}

/// By how much the price of a precompiled contract of Ethereum is multiplied.
const fn multiplier(contract: &Address) -> u64 {
    let [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, high, low] = contract.0.0 else {
        return 1;
    };
    match u16::from_be_bytes([high, low]) {
        // SHA-256, BLAKE2F.
        0x02 | 0x09 => 4,
        // ecRecover, ecPairing.
        0x01 | 0x08 => 7,
        // ecAdd, ecMul, the proof of EIP-4844.
        0x06 | 0x07 | 0x0a => 10,
        // Powers (slowest for their gas with a modulus that ends in many zeros), BLS12-381.
        0x05 | 0x0b..=0x11 => 16,
        // P256VERIFY.
        0x100 => 20,
        _ => 1,
    }
}

/// Calls a precompiled contract of Ethereum at the price it has here. Its own price is taken before it works, so it is given that part of
/// the gas which is left at ours.
pub(crate) fn run_with_surcharge<E>(
    inputs: &CallInputs,
    call: impl FnOnce(&CallInputs) -> Result<Option<InterpreterResult>, E>,
) -> Result<Option<InterpreterResult>, E> {
    let multiplier = multiplier(&inputs.bytecode_address);
    if multiplier == 1 {
        return call(inputs);
    }
    let given = CallInputs {
        gas_limit: inputs.gas_limit / multiplier,
        ..inputs.clone()
    };
    let Some(mut result) = call(&given)? else {
        return Ok(None);
    };
    let used = given
        .gas_limit
        .saturating_sub(result.gas.remaining())
        .saturating_mul(multiplier);
    result.gas = Gas::new(inputs.gas_limit);
    match result.result {
        InstructionResult::Return if result.gas.record_regular_cost(used) => {}
        _ => result.gas.spend_all(),
    }
    Ok(Some(result))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes with other prices split a group.
    #[test]
    fn prices_are_those_of_protocol_version_1() {
        let numbers = (1..=0x12_u16).chain([0x100]);
        let found: Vec<_> = numbers
            .map(|number| multiplier(&Address::left_padding_from(&number.to_be_bytes())))
            .collect();
        assert_eq!(
            found,
            [7, 4, 1, 1, 16, 10, 10, 7, 4, 10, 16, 16, 16, 16, 16, 16, 16, 1, 20]
        );
        assert_eq!(table(SpecId::OSAKA).sstore_reset_refund(), 10_000);
    }
}
