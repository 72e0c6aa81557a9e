//! Values are text: integers are decimal, and addresses are 40 hex digits.

use alloy_primitives::hex;
use althing_types::{Address, U256};

/// More than the largest integer has. The bound keeps the time of parsing fixed.
const DIGITS_MAX: usize = 80;

/// A negative number gives its two's complement, so one function serves `getInt` and `getUInt`.
pub(crate) fn integer(text: &[u8]) -> Option<U256> {
    let digits = match text {
        [b'-' | b'+', digits @ ..] | digits => digits,
    };
    if !(1..=DIGITS_MAX).contains(&digits.len()) || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let number = U256::from_base_be(10, digits.iter().map(|digit| u64::from(digit - b'0'))).ok()?;
    Some(if text.starts_with(b"-") {
        number.wrapping_neg()
    } else {
        number
    })
}

/// With or without `0x`.
pub(crate) fn address(text: &[u8]) -> Option<Address> {
    hex::decode_to_array(text).ok().map(Address::new)
}

/// As FISCO reads a field: hex digits of another number, or none at all, give the zero address.
pub(crate) fn address_or_zero(text: &[u8]) -> Option<Address> {
    let digits = text.strip_prefix(b"0x").unwrap_or(text);
    let is_hex = digits.iter().all(u8::is_ascii_hexdigit);
    is_hex.then(|| address(digits).unwrap_or_default())
}

/// The first bytes, filled up with zeros.
pub(crate) fn padded(text: &[u8], length: usize) -> Vec<u8> {
    text.iter().copied().chain(std::iter::repeat(0)).take(length).collect()
}
