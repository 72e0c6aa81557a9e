//! The parts of `logs` that both programs share.

use althing_types::text::is_unprintable;
use clap::Args;

/// The arguments of the `logs` command, shared by `althing` and `kubectl althing`.
#[derive(Debug, Args)]
pub struct LogsArgs {
    /// The name of the Node
    pub node: String,
    /// Keep running, and print new lines as they come
    #[arg(short, long)]
    pub follow: bool,
    /// The number of lines from the end to begin with
    #[arg(long, value_name = "LINES", default_value_t = 100)]
    pub tail: u32,
}

/// Replaces the unprintable characters in log text with spaces, but keeps line breaks. Parts of some lines come from
/// peers, and could contain terminal escape sequences.
pub fn printable_lines(text: &str) -> String {
    text.replace(|it: char| is_unprintable(it) && it != '\n', " ")
}
