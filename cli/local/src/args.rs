//! The options that all commands of `althing` share.

use std::path::PathBuf;

use althing_cli::manual::GLOBAL_OPTIONS;
use althing_cli::terminal::output::Format;
use clap::Args;

/// The namespace of objects whose manifest names none. It is the same default as that of `kubectl`.
pub(crate) const DEFAULT_NAMESPACE: &str = "default";

/// Options of every command.
#[derive(Clone, Debug, Args)]
pub(crate) struct GlobalArgs {
    /// The directory for keys, configuration and data [default: $XDG_STATE_HOME/althing or ~/.local/state/althing]
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS, value_name = "DIR", env = "ALTHING_STATE")]
    pub(crate) state: Option<PathBuf>,
    /// Output format
    #[arg(short, long, global = true, help_heading = GLOBAL_OPTIONS, value_enum, default_value_t = Format::Table)]
    pub(crate) output: Format,
}

impl GlobalArgs {
    /// Returns the `--state` arguments that make another command use the same state directory, from any working
    /// directory. The list is empty for the default directory.
    pub(crate) fn selectors(&self) -> Vec<String> {
        let state = self.state.as_ref().and_then(|it| std::path::absolute(it).ok());
        state
            .map(|it| vec!["--state".to_owned(), it.display().to_string()])
            .unwrap_or_default()
    }
}
