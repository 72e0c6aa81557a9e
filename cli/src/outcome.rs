//! How a command ends: its exit code, and its error as one sentence.

use std::process::ExitCode;

use crate::output;

/// As clap exits when the command line is wrong.
const MISUSED: u8 = 2;

/// How a command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    Well,
    /// Something is wrong, or was refused.
    Wrong,
    /// The command line, or a line of the console, is no command.
    Misused,
}

impl From<bool> for Ended {
    fn from(is_well: bool) -> Self {
        if is_well { Self::Well } else { Self::Wrong }
    }
}

/// Runs a command to its end. Its error goes to standard error.
pub fn run_to_exit_code(command: impl Future<Output = anyhow::Result<Ended>>) -> ExitCode {
    let runtime = match tokio::runtime::Runtime::new() {
        Ok(runtime) => runtime,
        Err(error) => return report(&anyhow::Error::new(error).context("start the runtime")),
    };
    match runtime.block_on(command) {
        Ok(Ended::Well) => ExitCode::SUCCESS,
        Ok(Ended::Wrong) => ExitCode::FAILURE,
        Ok(Ended::Misused) => ExitCode::from(MISUSED),
        Err(error) => report(&error),
    }
}

fn report(error: &anyhow::Error) -> ExitCode {
    output::line_to_stderr(&format!("althing: {}", sentence(error)));
    ExitCode::FAILURE
}

/// An error and its causes. A cause that its effect repeats already is left out.
pub fn sentence(error: &anyhow::Error) -> String {
    error
        .chain()
        .fold(String::new(), |text, cause| match cause.to_string() {
            cause if text.is_empty() => cause,
            cause if text.contains(&cause) => text,
            cause => format!("{text}: {cause}"),
        })
}
