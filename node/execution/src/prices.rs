//! The work costs of operations. Work measures execution time: one unit is
//! 7.5 ns on the reference machine, a 2.0 GHz Skylake without SHA extensions (ADR 0059).
//!
//! An operation's work equals its gas unless this file defines otherwise. Refunds do not reduce work, and gas that a
//! failed frame forfeits is not counted. `make bench PART=gas` measures every operation against a block's time budget
//! (spec/ledger.md 2).

use althing_types::Address;
use althing_types::genesis::StateKind;
use revm::bytecode::opcode::{
    ADDMOD, CALL, CALLCODE, COINBASE, DELEGATECALL, DIV, JUMPDEST, KECCAK256, MOD, MULMOD, SDIV, SELFBALANCE, SMOD,
    SSTORE, STATICCALL,
};

/// The work (metered execution time) that each opcode costs in addition to its gas. docs/spec/ledger.md 15 lists the totals.
pub(crate) const SURCHARGES: [u8; 256] = {
    let mut all = [0; 256];
    let mut opcode = 0;
    while opcode < all.len() {
        all[opcode] = match opcode as u8 {
            // It checks the cancellation flag.
            JUMPDEST => 1, // On some processors, it takes three times as long as the other instructions that push an address.
            COINBASE => 4,
            SELFBALANCE => 9,
            DIV | SDIV | MOD | SMOD => 11,
            ADDMOD => 16,
            MULMOD => 28,
            // Unlike a warm read, which has the same gas, a write also adds an entry to the journal.
            SSTORE => 100,
            CALL | CALLCODE | DELEGATECALL | STATICCALL => 150,
            KECCAK256 => 170,
            _ => 0,
        };
        opcode += 1;
    }
    all
};
/// The additional work (metered execution time) of a read that may have to load and unpack a block of the disk, which
/// takes about 50 µs in a state of ten million slots. Ethereum's gas pays only for a read from a cache or a Bloom filter.
pub(crate) const DISK_READ_WORK: u64 = 5_900;
/// The number of consecutive slots that count as one read from the disk, because they are stored together.
pub(crate) const SLOTS_OF_DISK_READ: u64 = 32;
/// The work (metered execution time) per 32 bytes that are hashed or passed to a system contract. It is based on SM3,
/// the slowest hash.
pub(crate) const WORD_WORK: u64 = 64;
/// Ethereum's gas per 32 hashed bytes, which the interpreter already counts as work (metered execution time).
const HASHED_WORD_GAS: u64 = 6;
/// The additional work (metered execution time) per 32 bytes of initialisation code, which each creation scans for jump
/// destinations.
const INIT_CODE_WORD_WORK: u64 = 46;
/// The number of data bytes in a log that cost no additional work (metered execution time). Each further byte costs
/// `EVENT_BYTE_WORK`, because it stays on every node's disk.
const EVENT_BYTES: usize = 128;
const EVENT_BYTE_WORK: u64 = 24;
/// The input size of a governance call, in bytes, above which each byte costs `ARGUMENT_BYTE_GAS`. Decoding can be
/// expensive, because strings may overlap and invalid UTF-8 triples in length.
const ARGUMENT_BYTES: usize = 256;
const ARGUMENT_BYTE_GAS: u64 = 16;
/// The work (metered execution time) per byte of deployed code. It is below the 200 gas per byte, so that one
/// transaction can deploy a contract of the maximum size.
pub(crate) const CODE_BYTE_WORK: u64 = 40;
/// The additional work (metered execution time) per EIP-7702 authorisation, equal to that of `ecRecover`. The
/// authorisation's 25,000 gas cover writing the account.
pub(crate) const AUTHORIZATION_WORK: u64 = 21_000;
/// The additional work (metered execution time) for calling an account with an EIP-7702 delegation. Checking whether it
/// is frozen requires hashing its address.
pub(crate) const DELEGATED_CALL_WORK: u64 = 300;
/// The work (metered execution time) of checking an account's permission `send` when sending is restricted, which reads
/// one cold slot. The costs of creations and authorisations already include their checks.
pub(crate) const SEND_CHECK_WORK: u64 = 2_100;
/// The work (metered execution time) of checking a called contract's list of writers, if any contract has such a list.
pub(crate) const WRITER_CHECK_WORK: u64 = 100;
/// The additional work (metered execution time) of a transaction's first check of a contract's list of writers, which
/// computes slot numbers and reads cold storage.
pub(crate) const COLD_WRITER_CHECK_WORK: u64 = 2_100;
/// The work (metered execution time) of reading one manager of a factory that creates a contract.
pub(crate) const MANAGER_CHECK_WORK: u64 = 2_100;
/// The work (metered execution time) that a transaction must have used per byte of output for its receipt to keep that
/// output.
///
/// Output that was read from storage or from the input has always cost more than this. Untouched memory is almost free
/// to return, and could otherwise fill every node's disk.
pub(crate) const OUTPUT_BYTE_WORK: u64 = 8;
/// The maximum gas given to the EVM, regardless of `tx_gas_limit`. An instruction allocates memory before its work
/// (metered execution time) is counted, and this much gas pays for 32 MiB.
pub(crate) const GAS_MAX: u64 = 1 << 31;

/// The kind of a transaction's first write to a storage slot, which determines its gas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WordChange {
    /// The slot was zero before the write.
    New,
    Overwrite,
}

impl WordChange {
    /// Returns Ethereum's gas for this storage write, excluding the cost of reading the slot (EIP-2929).
    pub(crate) const fn gas(self) -> u64 {
        match self {
            Self::New => 19_900,
            Self::Overwrite => 2_800,
        }
    }

    /// Infers the kind of write from the gas that an `SSTORE` used. Returns `None` if it paid only for a read, which
    /// costs at most 2,200.
    pub(crate) fn paid_with(gas: u64) -> Option<Self> {
        [Self::New, Self::Overwrite]
            .into_iter()
            .find(|change| gas >= change.gas())
    }

    /// Returns the work (metered execution time) that is counted for a storage write instead of [`Self::gas`].
    ///
    /// With a trie, the slot's whole path is read, hashed and rewritten. In a contract with ten million slots, about four
    /// nodes of that path come from the disk, whether the slot is new or not.
    pub(crate) const fn work(state: StateKind) -> u64 {
        match state {
            StateKind::Storage => 1_000,
            StateKind::Mpt => 40_000,
        }
    }
}

const fn words(bytes: usize) -> u64 {
    bytes.div_ceil(32) as u64
}

/// Returns the work (metered execution time), in addition to gas, of hashing `bytes` bytes.
pub(crate) const fn hash_work(bytes: usize) -> u64 {
    words(bytes).saturating_mul(WORD_WORK - HASHED_WORD_GAS)
}

/// Returns the cost, as both gas and work (metered execution time), of passing `bytes` bytes to or from a system contract.
pub(crate) const fn copy_work(bytes: usize) -> u64 {
    words(bytes).saturating_mul(WORD_WORK)
}

/// Returns the work (metered execution time), in addition to gas, of analysing `bytes` bytes of initialisation code.
pub(crate) const fn init_code_work(bytes: usize) -> u64 {
    words(bytes).saturating_mul(INIT_CODE_WORD_WORK)
}

/// Returns the work (metered execution time), in addition to gas, of emitting a log with `bytes` bytes of data.
pub(crate) const fn event_work(bytes: usize) -> u64 {
    (bytes.saturating_sub(EVENT_BYTES) as u64).saturating_mul(EVENT_BYTE_WORK)
}

/// Returns the cost, as both gas and work (metered execution time), of decoding `bytes` bytes of input to a governance
/// contract. It is charged in addition to [`WORD_WORK`].
pub(crate) const fn long_arguments_gas(bytes: usize) -> u64 {
    (bytes.saturating_sub(ARGUMENT_BYTES) as u64).saturating_mul(ARGUMENT_BYTE_GAS)
}

/// Returns the units of work (metered execution time) per unit of gas for the Ethereum precompiled contract at this
/// address.
pub(crate) const fn precompile_factor(contract: &Address) -> u64 {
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
        // MODEXP (slowest for its gas with a modulus that ends in many zeros), BLS12-381.
        0x05 | 0x0b..=0x11 => 16,
        // P256VERIFY.
        0x100 => 20,
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes with other prices split a group.
    #[test]
    fn factors_are_those_of_protocol_version_1() {
        let numbers = (1..=0x12_u16).chain([0x100]);
        let found: Vec<_> = numbers
            .map(|number| precompile_factor(&Address::left_padding_from(&number.to_be_bytes())))
            .collect();
        assert_eq!(
            found,
            [7, 4, 1, 1, 16, 10, 10, 7, 4, 10, 16, 16, 16, 16, 16, 16, 16, 1, 20]
        );
    }
}
