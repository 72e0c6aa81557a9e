//! Colours for output to a terminal.

use std::io::{IsTerminal, stdout};

/// The ANSI escape sequence that ends a style.
const RESET: &str = "\u{1b}[0m";
/// The ANSI escape sequence that begins each style other than the plain one.
const COLOURS: [(Style, &str); 5] = [
    (Style::Good, "\u{1b}[32m"),
    (Style::Waiting, "\u{1b}[33m"),
    (Style::Bad, "\u{1b}[31m"),
    (Style::Dim, "\u{1b}[2m"),
    (Style::Strong, "\u{1b}[1m"),
];

/// Applies ANSI colours to text, or leaves it unchanged if colours are disabled.
#[derive(Clone, Copy, Debug)]
pub struct Painter {
    is_on: bool,
}

/// The meaning of a piece of terminal output, which determines its colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// Ordinary text, in the terminal's default colour.
    Plain,
    /// A healthy state, shown in green.
    Good,
    /// A transient state that should resolve without intervention, shown in yellow.
    Waiting,
    /// A problem that needs the user's attention, shown in red.
    Bad,
    /// Secondary information, shown dimmed.
    Dim,
    /// A heading, shown in bold.
    Strong,
}

impl Painter {
    /// A painter that never adds colours.
    pub const OFF: Self = Self { is_on: false };
    /// A painter that always adds colours.
    #[cfg(test)]
    pub(super) const ON: Self = Self { is_on: true };

    /// Returns a painter that uses colours if standard output is a terminal, unless `NO_COLOR` is set or `TERM` is
    /// `dumb`.
    pub fn for_stdout() -> Self {
        let is_unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|value| value == "dumb");
        Self {
            is_on: stdout().is_terminal() && !is_unwanted,
        }
    }

    /// Wraps `text` in the ANSI escape codes for `style`, if colours are enabled.
    pub fn paint(self, style: Style, text: &str) -> String {
        match COLOURS.iter().find(|(it, _)| *it == style) {
            Some((_, colour)) if self.is_on && !text.is_empty() => format!("{colour}{text}{RESET}"),
            _ => text.to_owned(),
        }
    }

    /// Returns whether `text` begins with an escape sequence that this painter writes.
    pub(super) fn begins_with_colour(self, text: &str) -> bool {
        self.is_on && (text.starts_with(RESET) || COLOURS.iter().any(|(_, it)| text.starts_with(it)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_painted_only_when_colours_are_on() {
        assert_eq!(Painter::OFF.paint(Style::Bad, "stalled"), "stalled");
        let on = Painter::ON;
        assert_eq!(on.paint(Style::Bad, "stalled"), "\u{1b}[31mstalled\u{1b}[0m");
        assert_eq!(on.paint(Style::Plain, "x"), "x");
    }
}
