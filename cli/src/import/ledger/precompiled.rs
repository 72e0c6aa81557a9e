//! Guesses whether a contract calls a precompiled contract that was added to the source's own build of FISCO.
//!
//! FISCO reserves the addresses from 0x5001 to 0xffff for such contracts. Solidity either pushes the address as a constant,
//! or reads it from a state variable that the constructor has set. Other numbers look the same, so the result is a warning.

use std::collections::BTreeSet;

use althing_types::extension::ExtensionAddress;
use althing_types::{Address, U256};

use crate::bytecode::pushed_numbers;

const JUMPDEST: u8 = 0x5b;
/// The number of slots that can be state variables. The entries of mappings and arrays are at hashes.
const VARIABLES_MAX: u16 = 256;

/// Returns the addresses of unknown precompiled contracts that `code` has as constants.
pub(super) fn in_code(code: &[u8]) -> BTreeSet<u16> {
    let pushed = pushed_numbers(without_metadata(code)).into_iter();
    // In a contract of more than 20 KiB, the targets of jumps are in the same range.
    pushed
        .filter_map(|number| u16::try_from(number).ok())
        .filter(|number| is_unknown(*number) && code.get(usize::from(*number)) != Some(&JUMPDEST))
        .collect()
}

/// Returns the address of an unknown precompiled contract, if `slot` is a state variable with such a value.
pub(super) fn in_slot(slot: U256, value: U256) -> Option<u16> {
    u16::try_from(slot).ok().filter(|slot| *slot < VARIABLES_MAX)?;
    u16::try_from(value).ok().filter(|number| is_unknown(*number))
}

fn is_unknown(number: u16) -> bool {
    // From 0x6000 on, only the first addresses after a round one count, because amounts and masks are common there.
    let is_likely = (0x5001..0x6000).contains(&number) || (number > 0x6000 && (1..0x100).contains(&(number & 0xfff)));
    is_likely && ExtensionAddress::of(&Address::left_padding_from(&number.to_be_bytes())).is_some()
}

/// Removes the metadata that Solidity appends, whose hash would be read as instructions. Its last two bytes are its length,
/// and it begins with the header of a small CBOR map.
fn without_metadata(code: &[u8]) -> &[u8] {
    let split = code.split_last_chunk().and_then(|(rest, length)| {
        let start = rest.len().checked_sub(u16::from_be_bytes(*length).into())?;
        matches!(rest.get(start)?, 0xa1..=0xa3).then(|| &rest[..start])
    });
    split.unwrap_or(code)
}

#[cfg(test)]
mod tests {
    use alloy_primitives::hex;

    use super::*;

    #[test]
    fn only_likely_addresses_of_unknown_contracts_are_found_in_code() {
        for (code, expected) in [
            ("615001", vec![0x5001]),
            ("615100616001", vec![0x5100, 0x6001]),
            // The table factory, Paillier, the hashes, a mask and the number 50000.
            ("61100161500361500661ffff61c350", vec![]),
            // The operand of a longer push.
            ("6461500100ff", vec![]),
            // Metadata of four bytes.
            ("00a16150010004", vec![]),
        ] {
            assert_eq!(Vec::from_iter(in_code(&hex::decode(code).unwrap())), expected, "{code}");
        }
    }

    #[test]
    fn target_of_a_jump_is_no_address() {
        let mut code = hex::decode("61500156").unwrap();
        code.resize(0x5001, 0);
        code.push(JUMPDEST);
        assert!(in_code(&code).is_empty());
    }

    #[test]
    fn only_state_variables_count_among_the_slots() {
        let address = U256::from(0x5001);
        assert_eq!(in_slot(U256::ZERO, address), Some(0x5001));
        assert_eq!(in_slot(U256::MAX, address), None);
    }
}
