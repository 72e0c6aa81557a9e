//! Calls of the privacy contracts. The signatures are valid, because those take the longest.

use alloy_primitives::{U256, keccak256};
use althing_privacy::{MESSAGE_BYTES_MAX, group, ring};

use super::code::Case;
use super::precompiles::called;

/// The input of a function that takes strings.
fn input(function: &str, strings: &[&[u8]]) -> Vec<u8> {
    let word = |value: usize| U256::from(value).to_be_bytes::<32>();
    let signature = format!("{function}({})", vec!["string"; strings.len()].join(","));
    let mut head = keccak256(signature).into_iter().take(4).collect::<Vec<_>>();
    let mut tail = vec![];
    for string in strings {
        head.extend(word(32 * strings.len() + tail.len()));
        tail.extend(word(string.len()));
        tail.extend_from_slice(string);
        tail.resize(tail.len().next_multiple_of(32), 0);
    }
    [head, tail].concat()
}

pub(super) fn cases() -> anyhow::Result<Vec<Case>> {
    let mut cases = Vec::new();
    for bytes in [256, 512] {
        let text = format!("{bytes:04X}{}{}", "ED".repeat(bytes), "B7".repeat(2 * bytes));
        let input = input("paillierAdd", &[text.as_bytes(); 2]);
        cases.push(called(&format!("privacy: add, {} bits", 8 * bytes), 0x5003, &input));
    }
    let long = vec![b'a'; MESSAGE_BYTES_MAX];
    let issuer = group::generate([1; 32])?;
    let credential = group::issue(&issuer, b"", [2; 32])?;
    let key = group::public_key(&issuer)?;
    for (name, message) in [("privacy: group", &[][..]), ("privacy: group, 32 KiB", &long[..])] {
        let signature = group::sign(&credential, message)?;
        let input = input("groupSigVerify", &[signature.as_bytes(), message, key.as_bytes(), b""]);
        cases.push(called(name, 0x5004, &input));
    }
    for (size, message) in [(2, &[][..]), (2, &long[..]), (ring::KEYS_MAX, &[][..])] {
        let keys = (0..=u8::MAX)
            .take(size)
            .map(|seed| ring::public_key(&ring::generate([seed; 32])));
        let keys = keys.collect::<Result<Vec<_>, _>>()?.join(",");
        let signature = ring::sign(&ring::generate([0; 32]), message, &keys)?;
        let input = input("ringSigVerify", &[signature.as_bytes(), message, keys.as_bytes()]);
        let name = format!("privacy: ring {size}, {} KiB", message.len() >> 10);
        cases.push(called(&name, 0x5005, &input));
    }
    Ok(cases)
}
