//! The kinds of values in configuration files.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

type Read<T> = Box<dyn Fn(&str) -> Option<T>>;
type Write<T> = Box<dyn Fn(&T) -> Option<String>>;

pub(super) struct Syntax<T> {
    /// Completes "accepted is …" in errors.
    pub accepted: String,
    pub read: Read<T>,
    /// None leaves the key out.
    pub write: Write<T>,
}

impl<T: 'static> Syntax<T> {
    pub(super) fn new(accepted: impl Into<String>, read: impl Fn(&str) -> Option<T> + 'static) -> Self
    where
        T: Display,
    {
        Self {
            accepted: accepted.into(),
            read: Box::new(read),
            write: Box::new(|value| Some(value.to_string())),
        }
    }

    pub(super) fn optional(self) -> Syntax<Option<T>> {
        Syntax {
            accepted: self.accepted,
            read: Box::new(move |text| (self.read)(text).map(Some)),
            write: Box::new(move |value| (self.write)(value.as_ref()?)),
        }
    }
}

pub(super) fn number<T: FromStr + PartialOrd + Display + 'static>(range: RangeInclusive<T>) -> Syntax<T> {
    let accepted = format!("a whole number from {} to {}", range.start(), range.end());
    Syntax::new(accepted, move |text| {
        text.parse()
            .ok()
            .filter(|number| !text.starts_with('+') && range.contains(number))
    })
}

/// Words are read in any case. The first word of a value is written.
pub(super) fn choice<T: Copy + PartialEq>(words: &'static [(&'static str, T)]) -> Syntax<T> {
    Syntax {
        accepted: words.iter().map(|(word, _)| *word).collect::<Vec<_>>().join(", "),
        read: Box::new(|text| Some(words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text))?.1)),
        write: Box::new(|value| Some(words.iter().find(|(_, it)| it == value)?.0.to_owned())),
    }
}

pub(super) fn boolean() -> Syntax<bool> {
    choice(&[("true", true), ("false", false)])
}

pub(super) fn parsed<T: FromStr + Display + 'static>(accepted: &str) -> Syntax<T> {
    Syntax::new(accepted, |text| text.parse().ok().filter(|_| !text.is_empty()))
}
