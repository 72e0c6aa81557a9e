//! Writes results to standard output, and errors, warnings and notes to standard error.
//!
//! Any text may quote a partner, a node or a contract, and none of those may control the terminal. This module therefore
//! escapes the unprintable characters in everything that it writes, and callers need not. The only sequences that pass
//! are the colours of [`Painter`], when they are enabled.

use std::fmt::Display;
use std::io::{self, Write};

use althing_types::text::is_unprintable;
use clap::ValueEnum;
use serde::Serialize;

use crate::terminal::paint::Painter;

/// The format of results on standard output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Human-readable text.
    Table,
    /// One JSON document, for scripts.
    Json,
}

/// Writes text to standard output. A closed pipe, as in `althing status | head`, is not an error.
pub fn text(text: &str) -> anyhow::Result<()> {
    is_read(text).map(drop)
}

/// Writes text to standard output, and returns `false` if the reader has closed the pipe. Commands that stream output
/// use this to know when to stop.
pub fn is_read(text: &str) -> anyhow::Result<bool> {
    write_stdout(&escaped(text, Painter::for_stdout()))
}

/// Clears the terminal, and moves the cursor to its top.
pub fn clear_screen() -> anyhow::Result<()> {
    write_stdout("\u{1b}[H\u{1b}[2J").map(drop)
}

fn write_stdout(text: &str) -> anyhow::Result<bool> {
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        written => Ok(written.map(|()| true)?),
    }
}

/// Writes one JSON document to standard output.
pub fn json(value: &impl Serialize) -> anyhow::Result<()> {
    text(&(serde_json::to_string_pretty(value)? + "\n"))
}

/// Writes a line to standard error.
pub fn line_to_stderr(line: &str) {
    to_stderr(&format!("{line}\n"));
}

/// Writes text to standard error. A closed standard error is no reason to stop.
pub fn to_stderr(text: &str) {
    let _ = io::stderr().write_all(escaped(text, Painter::OFF).as_bytes());
}

/// Asks a yes-or-no `question` on standard error, and returns whether the line on standard input agrees.
pub fn ask(question: &str) -> anyhow::Result<bool> {
    to_stderr(&format!("{question} [y/N] "));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

/// Reports on standard error why a command has failed, as `error: MESSAGE`.
pub fn error(message: impl Display) {
    labelled("error", message);
}

/// Reports on standard error a risk that does not fail the command, as `warning: MESSAGE`.
pub fn warning(message: impl Display) {
    labelled("warning", message);
}

/// Adds a remark on standard error, as `note: MESSAGE`.
pub fn note(message: impl Display) {
    labelled("note", message);
}

fn labelled(label: &str, message: impl Display) {
    line_to_stderr(&format!("{label}: {message}"));
}

/// Replaces each unprintable character with an escape such as `\u001b`, but keeps line breaks, tabs and the colours of
/// `paint`. JSON has the same escapes, so a document keeps its value.
pub(super) fn escaped(text: &str, paint: Painter) -> String {
    let mut shown = String::with_capacity(text.len());
    for (position, character) in text.char_indices() {
        let rest = text.get(position..).unwrap_or_default();
        match character {
            '\r' if rest.starts_with("\r\n") => {}
            '\n' | '\t' => shown.push(character),
            _ if !is_unprintable(character) || paint.begins_with_colour(rest) => shown.push(character),
            _ => shown += &format!("\\u{:04x}", u32::from(character)),
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::terminal::paint::Style;

    const HOSTILE: &str = "\u{1b}[2J\u{9b}8m\u{1b}[8m\rok\u{202e}";

    #[test]
    fn only_our_own_colours_reach_the_terminal() {
        let text = Painter::ON.paint(Style::Bad, HOSTILE) + "\té\r\n";
        let inert = r"\u001b[2J\u009b8m\u001b[8m\u000dok\u202e";
        assert_eq!(
            escaped(&text, Painter::ON),
            Painter::ON.paint(Style::Bad, inert) + "\té\n"
        );
        assert!(!escaped(&text, Painter::OFF).contains('\u{1b}'));
    }

    #[test]
    fn json_keeps_its_value() {
        let value = json!({"why": format!("\\{HOSTILE}\\\u{7f}")});
        let shown = escaped(&value.to_string(), Painter::ON);
        assert!(!shown.contains(is_unprintable), "{shown:?}");
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), value);
    }
}
