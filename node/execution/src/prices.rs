//! The prices of work. A unit is 7.5 ns on the reference machine, a 2.0 GHz Skylake without SHA extensions (ADR 0043).
//!
//! An operation's work is its gas, except as this file says. Refunds give no work back, and gas that a failed frame forfeits is no work.
//! `make bench PART=gas` measures every operation against a block's part of a round (spec/ledger.md 2).

use althing_types::Address;
use althing_types::genesis::StateKind;
use revm::bytecode::opcode::{
    ADDMOD, CALL, CALLCODE, DELEGATECALL, DIV, JUMPDEST, KECCAK256, MOD, MULMOD, SDIV, SELFBALANCE, SMOD, SSTORE,
    STATICCALL,
};

/// The work of each opcode beside its gas. docs/contracts.md has the sums.
pub(crate) const SURCHARGES: [u8; 256] = {
    let mut all = [0; 256];
    let mut opcode = 0;
    while opcode < all.len() {
        all[opcode] = match opcode as u8 {
            // It looks at the flag that stops an execution.
            JUMPDEST => 1,
            SELFBALANCE => 9,
            DIV | SDIV | MOD | SMOD => 11,
            ADDMOD => 16,
            MULMOD => 28,
            // The check of the writer's rights reads words of a system contract.
            SSTORE => 100,
            CALL | CALLCODE | DELEGATECALL | STATICCALL => 150,
            KECCAK256 => 170,
            _ => 0,
        };
        opcode += 1;
    }
    all
};
/// Work of each 32 bytes that are hashed, or that a system contract is called with. SM3 is the slowest.
pub(crate) const WORD_WORK: u64 = 64;
/// The gas that Ethereum takes for hashing them, which the interpreter counts as work already.
const HASHED_WORD_GAS: u64 = 6;
/// Work of 32 bytes of initialisation code beside their gas: each creation searches all of it for jump destinations.
const INIT_CODE_WORD_WORK: u64 = 46;
/// Bytes of an event whose work is their gas, and the surcharge on each further one: they stay on the disk of every node.
const EVENT_BYTES: usize = 128;
const EVENT_BYTE_WORK: u64 = 24;
/// Bytes of an ordinary call of a governance contract, and the price of each further one. Strings may overlap, and invalid UTF-8 is decoded to
/// three times its length.
const ARGUMENT_BYTES: usize = 256;
const ARGUMENT_BYTE_GAS: u64 = 16;
/// Work of a byte of a contract's code, which takes 200 gas: one of full length fits into a transaction.
pub(crate) const CODE_BYTE_WORK: u64 = 40;
/// The surcharge on an authorisation (EIP-7702): that of `ecRecover`. Its 25,000 gas stand for writing the account.
pub(crate) const AUTHORIZATION_WORK: u64 = 21_000;
/// The surcharge on a call to a delegated account, whose check for freezing hashes its address.
pub(crate) const DELEGATED_CALL_WORK: u64 = 300;
/// The check of an account against a closed permission send, which reads a cold word. The prices of creations and authorisations cover theirs.
pub(crate) const SEND_CHECK_WORK: u64 = 2_100;
/// A receipt keeps the output of a transaction that did this much work for each byte of it. Bytes from storage or from the
/// transaction's input always cost more; untouched memory costs next to nothing, and would fill the disk of every node.
pub(crate) const OUTPUT_BYTE_WORK: u64 = 8;
/// Bytes of memory that a transaction, a call or a simulation may take, as `footprint` counts them. A node runs seven at once by default.
pub(crate) const MEMORY_BYTES_MAX: usize = 64 << 20;
/// The most gas that the EVM is given, whatever `tx_gas_limit` allows. An instruction takes its memory before its work is counted, and this
/// much pays for 32 MiB.
pub(crate) const GAS_MAX: u64 = 1 << 31;
/// Bytes of distinct contracts that a block may load. Work does not bound them: 256 KiB are loaded for 2,600.
pub(crate) const CODE_BYTES_MAX: u64 = 32 << 20;
/// The part of them that one transaction or call may load: less than a fifth, as with work, so that none takes a block from the others.
pub(crate) const CODE_BYTES_OF_ONE: u64 = 6 << 20;

/// A transaction's first change to a word of storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WordChange {
    /// It was zero.
    New,
    Overwrite,
}

impl WordChange {
    /// Ethereum's price, beside that of reading the word (EIP-2929).
    pub(crate) const fn gas(self) -> u64 {
        match self {
            Self::New => 19_900,
            Self::Overwrite => 2_800,
        }
    }

    /// The change that an `SSTORE` paid for with this gas. A read takes 2,200 at most.
    pub(crate) fn paid_with(gas: u64) -> Option<Self> {
        [Self::New, Self::Overwrite]
            .into_iter()
            .find(|change| gas >= change.gas())
    }

    /// The work in place of [`Self::gas`]. In a trie, a change hashes and writes the word's whole path.
    pub(crate) const fn work(self, state: StateKind) -> u64 {
        match (state, self) {
            (StateKind::Storage, _) => 1_000,
            (StateKind::Mpt, Self::New) => 19_900,
            (StateKind::Mpt, Self::Overwrite) => 10_000,
        }
    }
}

const fn words(bytes: usize) -> u64 {
    bytes.div_ceil(32) as u64
}

/// The surcharge on hashing so many bytes.
pub(crate) const fn hash_work(bytes: usize) -> u64 {
    words(bytes).saturating_mul(WORD_WORK - HASHED_WORD_GAS)
}

/// The surcharge on so many bytes of initialisation code.
pub(crate) const fn init_code_work(bytes: usize) -> u64 {
    words(bytes).saturating_mul(INIT_CODE_WORD_WORK)
}

/// The surcharge on an event with so many bytes of data.
pub(crate) const fn event_work(bytes: usize) -> u64 {
    (bytes.saturating_sub(EVENT_BYTES) as u64).saturating_mul(EVENT_BYTE_WORK)
}

/// The gas and work of decoding so many bytes of input to a governance contract, beside [`WORD_WORK`].
pub(crate) const fn long_arguments_gas(bytes: usize) -> u64 {
    (bytes.saturating_sub(ARGUMENT_BYTES) as u64).saturating_mul(ARGUMENT_BYTE_GAS)
}

/// The work of a unit of gas in a precompiled contract of Ethereum.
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
        // Powers (slowest for their gas with a modulus that ends in many zeros), BLS12-381.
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
