//! Writes results to standard output. [`crate::terminal::paint`] adds colours.

use std::io::{self, Write};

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
