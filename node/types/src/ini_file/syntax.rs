//! Parsers and formatters for the types of values in INI files: numbers, decimals, booleans and keywords.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

type Read<T> = Box<dyn Fn(&str) -> Option<T>>;
type Write<T> = Box<dyn Fn(&T) -> Option<String>>;

/// How to parse, format and describe one type of INI value.
pub(crate) struct Syntax<T> {
    /// A description of the valid values, which follows "accepted is" in error messages.
    pub accepted: String,
    pub read: Read<T>,
    /// Formats a value, or returns `None` to omit the key from the file.
    pub write: Write<T>,
}

impl<T: 'static> Syntax<T> {
    pub(crate) fn new(accepted: impl Into<String>, read: impl Fn(&str) -> Option<T> + 'static) -> Self
    where
        T: Display,
    {
        Self {
            accepted: accepted.into(),
            read: Box::new(read),
            write: Box::new(|value| Some(value.to_string())),
        }
    }

    pub(crate) fn optional(self) -> Syntax<Option<T>> {
        Syntax {
            accepted: self.accepted,
            read: Box::new(move |text| (self.read)(text).map(Some)),
            write: Box::new(move |value| (self.write)(value.as_ref()?)),
        }
    }
}

pub(crate) fn number<T: FromStr + PartialOrd + Display + 'static>(range: RangeInclusive<T>) -> Syntax<T> {
    let accepted = format!("a whole number from {} to {}", range.start(), range.end());
    Syntax::new(accepted, move |text| {
        digits(text)?.parse().ok().filter(|number| range.contains(number))
    })
}

/// Returns the syntax for a choice among keywords, which are matched case-insensitively. If several keywords have the
/// same value, the first is written.
pub(crate) fn choice<T: Copy + PartialEq>(words: &'static [(&'static str, T)]) -> Syntax<T> {
    Syntax {
        accepted: words.iter().map(|(word, _)| *word).collect::<Vec<_>>().join(", "),
        read: Box::new(|text| Some(words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text))?.1)),
        write: Box::new(|value| Some(words.iter().find(|(_, it)| it == value)?.0.to_owned())),
    }
}

pub(crate) fn boolean() -> Syntax<bool> {
    choice(&[("true", true), ("false", false)])
}

pub(crate) fn parsed<T: FromStr + Display + 'static>(accepted: &str) -> Syntax<T> {
    Syntax::new(accepted, |text| if text.is_empty() { None } else { text.parse().ok() })
}

pub(crate) fn thousandths(range: RangeInclusive<u64>) -> Syntax<u64> {
    let low = thousandths_text(*range.start());
    let high = thousandths_text(*range.end());
    Syntax {
        accepted: format!("a number from {low} to {high} with at most three decimals"),
        read: Box::new(move |text| read_thousandths(text).filter(|number| range.contains(number))),
        write: Box::new(|number| Some(thousandths_text(*number))),
    }
}

pub(super) fn read_thousandths(text: &str) -> Option<u64> {
    let (whole, fraction) = text
        .split_once('.')
        .map_or((text, "0"), |(whole, fraction)| (whole, fraction));
    let digits_of_fraction = digits(fraction)?;
    if digits_of_fraction.len() > 3 {
        return None;
    }
    let thousandths: u64 = format!("{digits_of_fraction:0<3}").parse().ok()?;
    digits(whole)?
        .parse::<u64>()
        .ok()?
        .checked_mul(1000)?
        .checked_add(thousandths)
}

/// Formats a count of thousandths as a decimal number, for example 2500 as `2.5`.
pub fn thousandths_text(number: u64) -> String {
    match number % 1000 {
        0 => (number / 1000).to_string(),
        rest => format!("{}.{rest:03}", number / 1000).trim_end_matches('0').to_owned(),
    }
}

/// Returns `text` if it consists of one or more ASCII digits. This rejects input such as `+1`, which `str::parse`
/// accepts.
pub(super) fn digits(text: &str) -> Option<&str> {
    (!text.is_empty() && text.bytes().all(|b| b.is_ascii_digit())).then_some(text)
}
