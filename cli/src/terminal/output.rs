//! Writes results to standard output, and errors, warnings and notes to standard error. [`crate::terminal::paint`] adds colours.

use std::fmt::Display;
use std::io::{self, Write};

use althing_types::text::is_unprintable;
use clap::ValueEnum;
use serde::Serialize;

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
    let _ = writeln!(io::stderr(), "{line}");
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
    // A message can quote a node or another agency's file, which must not control the terminal.
    line_to_stderr(&format!("{label}: {}", printable_lines(&message.to_string())));
}

/// Replaces the unprintable characters in `text` with spaces, but keeps line breaks. Use it for text that may come from
/// peers, which could contain terminal escape sequences.
pub fn printable_lines(text: &str) -> String {
    text.replace(|it: char| is_unprintable(it) && it != '\n', " ")
}
