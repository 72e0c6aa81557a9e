//! Converts token amounts between decimal text, such as `1.5`, and the token's smallest units.

use alloy_primitives::U256;
use althing_bridge::rpc::printable;
use althing_bridge_types::{Fee, Token};
use anyhow::Context;

/// Parses a decimal amount of tokens, such as `1.5`, into the smallest units of a token with `decimals` decimal places.
///
/// # Errors
///
/// Fails if the text is not a plain decimal number, overflows, or has too many decimal places. Amounts are never
/// rounded.
pub fn parse(text: &str, decimals: u8) -> anyhow::Result<U256> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let width = usize::from(decimals);
    let digits = format!("{whole}{fraction:0<width$}");
    let is_plain = !whole.is_empty() && fraction.len() <= width && digits.bytes().all(|it| it.is_ascii_digit());
    let amount = if is_plain {
        U256::from_str_radix(&digits, 10).ok()
    } else {
        None
    };
    amount.with_context(|| {
        format!("{text:?} is no amount; expected whole tokens with at most {decimals} decimals, such as 25")
    })
}

/// Formats an amount given in the token's smallest units as a decimal number of tokens, without rounding and without
/// trailing zeros.
pub fn number(amount: U256, decimals: u8) -> String {
    let width = usize::from(decimals) + 1;
    let digits = format!("{:0>width$}", amount.to_string());
    let (whole, fraction) = digits.split_at(digits.len() + 1 - width);
    match fraction.trim_end_matches('0') {
        "" => whole.to_owned(),
        fraction => format!("{whole}.{fraction}"),
    }
}

pub(super) fn of(token: &Token, amount: U256) -> String {
    format!("{} {}", number(amount, token.decimals), printable(&token.symbol))
}

/// Formats a fee, such as `2 RLC + 0.1%`, or `-` if there is none.
pub fn fee(token: &Token, fee: Fee) -> String {
    let share = format!("{}%", number(U256::from(fee.basis_points), 2));
    match (fee.flat.is_zero(), fee.basis_points) {
        (true, 0) => "-".to_owned(),
        (true, _) => share,
        (false, _) => format!("{} + {share}", of(token, fee.flat)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_read_and_shown_exactly() {
        for (text, decimals, units) in [("1.5", 3, 1500), ("100", 0, 100), ("0.001", 3, 1), ("20", 1, 200)] {
            assert_eq!(parse(text, decimals).unwrap(), U256::from(units));
            assert_eq!(number(U256::from(units), decimals), text);
        }
        for text in ["", ".", "1.0001", "-1", "1e3", "1_0", "1,5", "0x10", &"9".repeat(78)] {
            assert!(parse(text, 3).is_err(), "{text}");
        }
    }
}
