//! How a command ends: its exit code, and its error as one sentence.

use std::process::ExitCode;

use crate::terminal::output;

/// As clap exits when the command line is wrong.
const USAGE_EXIT_CODE: u8 = 2;

/// How a command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitStatus {
    Success,
    /// Something is wrong, or was refused.
    Failure,
    /// The command line, or a line of the console, is no command.
    UsageError,
}

impl From<bool> for ExitStatus {
    fn from(is_success: bool) -> Self {
        if is_success { Self::Success } else { Self::Failure }
    }
}

/// Runs a command to its end. Its error goes to standard error.
pub fn run_to_exit_code(command: impl Future<Output = anyhow::Result<ExitStatus>>) -> ExitCode {
    let runtime = match tokio::runtime::Runtime::new() {
        Ok(runtime) => runtime,
        Err(error) => return report(&anyhow::Error::new(error).context("start the runtime")),
    };
    match runtime.block_on(command) {
        Ok(ExitStatus::Success) => ExitCode::SUCCESS,
        Ok(ExitStatus::Failure) => ExitCode::FAILURE,
        Ok(ExitStatus::UsageError) => ExitCode::from(USAGE_EXIT_CODE),
        Err(error) => report(&error),
    }
}

fn report(error: &anyhow::Error) -> ExitCode {
    output::line_to_stderr(&format!("althing: {}", describe_error(error)));
    ExitCode::FAILURE
}

/// An error and its causes. A cause that its effect repeats already is left out.
pub fn describe_error(error: &anyhow::Error) -> String {
    error
        .chain()
        .fold(String::new(), |text, cause| match cause.to_string() {
            cause if text.is_empty() => cause,
            cause if text.contains(&cause) => text,
            cause => format!("{text}: {cause}"),
        })
}
