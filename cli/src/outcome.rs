//! Turns the result of a command into an exit code and an error message.

use std::process::ExitCode;

use crate::terminal::output;

/// The exit code for an invalid command line, which is the same one that clap uses.
const USAGE_EXIT_CODE: u8 = 2;

/// The outcome of a command, which determines the exit code of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitStatus {
    Success,
    /// The command found a problem, or its request was refused. The exit code is 1.
    Failure,
    /// The command line, or a line given to the console, is not a valid command. The exit code is 2.
    UsageError,
}

impl From<bool> for ExitStatus {
    fn from(is_success: bool) -> Self {
        if is_success { Self::Success } else { Self::Failure }
    }
}

/// Runs `command` to completion on a new Tokio runtime, and returns the exit code for the process. An error is printed
/// to standard error.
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
    output::error(describe_error(error));
    ExitCode::FAILURE
}

/// Formats an error and its causes, separated by colons. A cause is left out if the text before it already contains its
/// message.
pub fn describe_error(error: &anyhow::Error) -> String {
    error
        .chain()
        .fold(String::new(), |text, cause| match cause.to_string() {
            cause if text.is_empty() => cause,
            cause if text.contains(&cause) => text,
            cause => format!("{text}: {cause}"),
        })
}
