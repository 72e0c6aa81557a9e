//! The parts of `logs` that both programs share.

use clap::Args;

/// The arguments of the `logs` command, shared by `althing` and `kubectl althing`.
#[derive(Debug, Args)]
pub struct LogsArgs {
    /// The name of the Node
    #[arg(value_name = "NODE")]
    pub node: String,
    /// Keep running, and print new lines as they come
    #[arg(long)]
    pub follow: bool,
    /// The number of lines from the end to begin with
    #[arg(long, value_name = "LINES", default_value_t = 100)]
    pub tail: u32,
}
