//! Parses Kubernetes resource quantities and compares them by value. For example, `1000m` equals `1`, and `1Gi` equals
//! `1073741824`.

use std::cmp::Ordering;

/// The decimal suffixes of Kubernetes quantities, each with its power of ten. Nano is the smallest unit.
const DECIMAL: [(&str, i32); 10] = [
    ("n", -9),
    ("u", -6),
    ("m", -3),
    ("", 0),
    ("k", 3),
    ("M", 6),
    ("G", 9),
    ("T", 12),
    ("P", 15),
    ("E", 18),
];
/// The binary suffixes of Kubernetes quantities, each with its power of 1024.
const BINARY: [(&str, u32); 6] = [("Ki", 1), ("Mi", 2), ("Gi", 3), ("Ti", 4), ("Pi", 5), ("Ei", 6)];
/// The maximum length of a quantity's numeric part, which guards against overflow.
const DIGITS_MAX: usize = 18;

/// Parses a Kubernetes quantity into units of 10⁻⁹, rounding up as the API server does. Returns `None` if the text is
/// malformed or too large.
pub fn nanos(text: &str) -> Option<i128> {
    let (negative, text) = match text.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let end = text
        .find(|c: char| !c.is_ascii_digit() && c != '.')
        .unwrap_or(text.len());
    let (number, suffix) = text.split_at(end);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() && fraction.is_empty() || fraction.contains('.') || number.len() > DIGITS_MAX {
        return None;
    }
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let exponent = 9 - i32::try_from(fraction.len()).ok()?;
    let value = match BINARY.iter().find(|(known, _)| *known == suffix) {
        Some((_, power)) => scaled(digits.checked_mul(1024_i128.checked_pow(*power)?)?, exponent)?,
        None => scaled(digits, exponent.checked_add(decimal_exponent(suffix)?)?)?,
    };
    Some(if negative { -value } else { value })
}

/// Parses a Kubernetes quantity into whole bytes. Returns `None` if the text is malformed, negative or too large.
pub fn bytes(text: &str) -> Option<u128> {
    Some(u128::try_from(nanos(text)?).ok()? / 1_000_000_000)
}

fn decimal_exponent(suffix: &str) -> Option<i32> {
    if let Some((_, exponent)) = DECIMAL.iter().find(|(known, _)| *known == suffix) {
        return Some(*exponent);
    }
    let number = suffix.strip_prefix('e').or_else(|| suffix.strip_prefix('E'))?;
    number
        .parse::<i32>()
        .ok()
        .filter(|exponent| (-30..=30).contains(exponent))
}

/// Returns `value · 10^exponent` rounded up, or `None` on overflow.
fn scaled(value: i128, exponent: i32) -> Option<i128> {
    let power = 10_i128.checked_pow(exponent.unsigned_abs())?;
    if exponent < 0 {
        Some(value / power + i128::from(value % power != 0))
    } else {
        value.checked_mul(power)
    }
}

/// Compares two Kubernetes quantities by value. Returns `None` if either is malformed.
pub fn compare(one: &str, other: &str) -> Option<Ordering> {
    Some(nanos(one)?.cmp(&nanos(other)?))
}

/// Returns whether two resource quantities are equal after rounding up to thousandths, as the API server does.
pub fn is_same(one: &str, other: &str) -> bool {
    let thousandths =
        |text| nanos(text).map(|nanos| nanos.div_euclid(1_000_000) + i128::from(nanos.rem_euclid(1_000_000) != 0));
    one == other || thousandths(one).is_some_and(|one| thousandths(other) == Some(one))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_compared_by_value() {
        for (one, other) in [
            ("1000m", "1"),
            ("1Gi", "1073741824"),
            ("1Gi", "1024Mi"),
            ("0.5", "500m"),
            ("1.5Gi", "1536Mi"),
            ("2k", "2000"),
            ("1e3", "1k"),
            ("1E3", "1k"),
            ("1E", "1000P"),
            (".5", "0.5"),
            ("+1", "1"),
            ("0", "0Gi"),
            ("100u", "0.1m"),
            ("0.0155", "16m"),
        ] {
            assert!(is_same(one, other), "{one} = {other}");
        }
        for (less, more) in [
            ("999m", "1"),
            ("1G", "1Gi"),
            ("-1", "0"),
            ("10Gi", "11Gi"),
            ("1n", "1u"),
        ] {
            assert_eq!(compare(less, more), Some(Ordering::Less), "{less} < {more}");
        }
    }

    #[test]
    fn invalid_quantity_equals_only_itself() {
        for text in [
            "",
            "Gi",
            "1 Gi",
            "1Zi",
            "1.2.3",
            "e3",
            "1e99",
            "--1",
            "1000000000000000000000",
        ] {
            assert_eq!(nanos(text), None, "{text}");
            assert!(is_same(text, text) && !is_same(text, "1"));
        }
    }
}
