//! Colours for output to a terminal.

use std::io::{IsTerminal, stdout};

/// Paints words, or leaves them as they are.
#[derive(Clone, Copy, Debug)]
pub struct Painter {
    is_on: bool,
}

/// The semantic colour of a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// As the terminal has it.
    Plain,
    /// A healthy state.
    Good,
    /// It goes on by itself.
    Waiting,
    /// A person is needed.
    Bad,
    /// Secondary information.
    Dim,
    /// A heading.
    Strong,
}

impl Painter {
    /// No colours.
    pub const OFF: Self = Self { is_on: false };

    /// Colours when standard output is a terminal and `NO_COLOR` is not set.
    pub fn for_stdout() -> Self {
        let is_unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|value| value == "dumb");
        Self {
            is_on: stdout().is_terminal() && !is_unwanted,
        }
    }

    /// The text, painted.
    pub fn paint(self, style: Style, text: &str) -> String {
        let code = match style {
            Style::Plain => return text.to_owned(),
            Style::Good => "32",
            Style::Waiting => "33",
            Style::Bad => "31",
            Style::Dim => "2",
            Style::Strong => "1",
        };
        if self.is_on && !text.is_empty() {
            format!("\u{1b}[{code}m{text}\u{1b}[0m")
        } else {
            text.to_owned()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_painted_only_when_colours_are_on() {
        assert_eq!(Painter::OFF.paint(Style::Bad, "stalled"), "stalled");
        let on = Painter { is_on: true };
        assert_eq!(on.paint(Style::Bad, "stalled"), "\u{1b}[31mstalled\u{1b}[0m");
        assert_eq!(on.paint(Style::Plain, "x"), "x");
    }
}
