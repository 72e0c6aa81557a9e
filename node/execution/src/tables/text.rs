//! Converts the values of table fields, which are stored as text: integers in decimal, and addresses as 40 hex digits.

use alloy_primitives::hex;
use althing_types::{Address, U256};

/// The maximum number of digits in a parsed integer. It is enough for any 256-bit number, and bounds the parsing time.
const DIGITS_MAX: usize = 80;

/// Parses a decimal integer. A negative number yields its two's complement, so this serves both `getInt` and `getUInt`.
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

/// Parses an address of 40 hex digits, with or without `0x`.
pub(crate) fn address(text: &[u8]) -> Option<Address> {
    hex::decode_to_array(text).ok().map(Address::new)
}

/// Parses an address as FISCO does: hex text of the wrong length, including empty text, yields the zero address.
/// Returns `None` if the text is not hex.
pub(crate) fn address_or_zero(text: &[u8]) -> Option<Address> {
    let digits = text.strip_prefix(b"0x").unwrap_or(text);
    let is_hex = digits.iter().all(u8::is_ascii_hexdigit);
    is_hex.then(|| address(digits).unwrap_or_default())
}

/// Returns `text` truncated or padded with trailing zeros to `length` bytes.
pub(crate) fn padded(text: &[u8], length: usize) -> Vec<u8> {
    text.iter().copied().chain(std::iter::repeat(0)).take(length).collect()
}
