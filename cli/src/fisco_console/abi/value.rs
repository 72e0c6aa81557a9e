//! Parses one argument that the user typed into a value of a given Solidity type.
//!
//! alloy's `coerce_str` is not used, because it guesses at units, exponents and hex without `0x`, and has different
//! escape rules.

use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_primitives::{Address, B256, Function, I256, Sign, U256, hex};

use crate::fisco_console::words::{is_digits, unquote};

/// Parses `word` as a value of the Solidity type `of`. Returns `None` unless it has the syntax that [`accepted`]
/// describes.
pub(super) fn read(of: &DynSolType, word: &str) -> Option<DynSolValue> {
    Some(match of {
        DynSolType::String => DynSolValue::String(word.to_owned()),
        DynSolType::Bool => DynSolValue::Bool(word.parse().ok()?),
        DynSolType::Address => DynSolValue::Address(Address::try_from(&*from_hex(word)?).ok()?),
        DynSolType::Function => DynSolValue::Function(Function::try_from(&*from_hex(word)?).ok()?),
        DynSolType::Bytes if word.starts_with("0x") => DynSolValue::Bytes(from_hex(word)?),
        DynSolType::Bytes => DynSolValue::Bytes(word.into()),
        DynSolType::FixedBytes(size) => {
            let bytes = if word.starts_with("0x") {
                from_hex(word).filter(|bytes| bytes.len() == *size)?
            } else {
                (word.len() <= *size).then(|| word.into())?
            };
            DynSolValue::FixedBytes(B256::right_padding_from(&bytes), *size)
        }
        DynSolType::Uint(bits) => DynSolValue::Uint(magnitude(word).filter(|n| n.bit_len() <= *bits)?, *bits),
        DynSolType::Int(bits) => {
            let (sign, digits) = word
                .strip_prefix('-')
                .map_or((Sign::Positive, word), |rest| (Sign::Negative, rest));
            let number = I256::checked_from_sign_and_abs(sign, magnitude(digits)?)?;
            let without_sign = if number.is_negative() { !number } else { number };
            (without_sign.into_raw().bit_len() < *bits).then_some(DynSolValue::Int(number, *bits))?
        }
        _ => item(of, word).filter(|(_, rest)| rest.is_empty())?.0,
    })
}

pub(super) fn accepted(of: &DynSolType) -> String {
    match of {
        DynSolType::Bool => "true or false".to_owned(),
        DynSolType::Address => "0x and 40 hex digits".to_owned(),
        DynSolType::Function => "0x and 48 hex digits".to_owned(),
        DynSolType::Bytes => "0x and pairs of hex digits, or text that does not begin with 0x".to_owned(),
        DynSolType::FixedBytes(size) => format!("0x and {} hex digits, or text of at most {size} bytes", 2 * size),
        DynSolType::Int(_) | DynSolType::Uint(_) => {
            format!("a whole number in the range of {of}, in decimal digits or as 0x and hex digits")
        }
        _ => format!("a {of}, with arrays as [a,b], tuples as (a,b) and text in quotes"),
    }
}

fn from_hex(word: &str) -> Option<Vec<u8>> {
    let digits = word.strip_prefix("0x")?;
    // Check the digits first, because `hex::decode` would accept a second `0x` prefix.
    (digits.is_empty() || is_digits(digits, 16)).then(|| hex::decode(digits).ok())?
}

fn magnitude(word: &str) -> Option<U256> {
    let (digits, radix) = word.strip_prefix("0x").map_or((word, 10), |digits| (digits, 16));
    is_digits(digits, radix).then(|| U256::from_str_radix(digits, radix.into()).ok())?
}

/// Parses a value of type `of` from the start of `text`, and returns it with the remaining text. The depth of recursion
/// is bounded by the type, whatever the text contains.
fn item<'a>(of: &DynSolType, text: &'a str) -> Option<(DynSolValue, &'a str)> {
    let text = text.trim_ascii_start();
    let (value, rest) = match of {
        DynSolType::Array(inner) => {
            let (values, rest) = list(std::iter::repeat(&**inner), text.strip_prefix('[')?, ']')?;
            (DynSolValue::Array(values), rest)
        }
        DynSolType::FixedArray(inner, length) => {
            let (values, rest) = list(std::iter::repeat(&**inner), text.strip_prefix('[')?, ']')?;
            (values.len() == *length).then_some((DynSolValue::FixedArray(values), rest))?
        }
        DynSolType::Tuple(types) => {
            let (values, rest) = list(types.iter(), text.strip_prefix('(')?, ')')?;
            (values.len() == types.len()).then_some((DynSolValue::Tuple(values), rest))?
        }
        _ if text.starts_with(['"', '\'']) => {
            let (word, rest) = unquote(text)?;
            (read(of, &word)?, rest)
        }
        _ => {
            // Stopping at `"` and at opening brackets rejects unquoted JSON, which would otherwise be split at its
            // commas.
            let (word, rest) = text.split_at(text.find([',', '[', ']', '(', ')', '"']).filter(|end| *end > 0)?);
            (read(of, word.trim_ascii_end())?, rest)
        }
    };
    Some((value, rest.trim_ascii_start()))
}

fn list<'a, 't>(
    mut types: impl Iterator<Item = &'t DynSolType>,
    text: &'a str,
    close: char,
) -> Option<(Vec<DynSolValue>, &'a str)> {
    let mut values = Vec::new();
    let mut rest = text.trim_ascii_start();
    loop {
        if let Some(after) = rest.strip_prefix(close) {
            return Some((values, after));
        }
        if !values.is_empty() {
            rest = rest.strip_prefix(',')?;
        }
        let (value, after) = item(types.next()?, rest)?;
        values.push(value);
        rest = after;
    }
}
