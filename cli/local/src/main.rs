//! The program `althing`: the commands of `althing-cli`, and the web console, which builds on them.

use std::process::ExitCode;

use althing_cli::status::{LocalBackend, Platform, StatusClient};
use althing_cli::{GlobalArgs, manual, run_to_exit_code};
use clap::{Parser, Subcommand};

/// Run consortium ledgers on this machine.
#[derive(Debug, Parser)]
#[command(
    name = "althing",
    version,
    about,
    arg_required_else_help = true,
    after_help = "On a Kubernetes cluster: kubectl althing, which is the program kubectl-althing"
)]
struct Cli {
    #[command(flatten)]
    global: GlobalArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "there is one, for the whole run")]
enum Command {
    #[command(flatten)]
    Terminal(althing_cli::Command),
    /// Serve the web console on this machine, and open it in a browser
    Web {
        /// The namespace [default: the only one]
        #[arg(short, long)]
        namespace: Option<String>,
        #[command(flatten)]
        args: althing_web::WebArgs,
    },
}

fn main() -> ExitCode {
    let cli = manual::parse::<Cli>(Platform::Machine);
    match &cli.command {
        Command::Terminal(command) => run_to_exit_code(command.run(&cli.global)),
        Command::Web { namespace, args } => run_to_exit_code(async {
            let backend = LocalBackend::open(&cli.global, namespace.as_deref())?;
            althing_web::serve(StatusClient::new(backend), args, cli.global.selectors()).await
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_an_example_that_it_accepts() {
        assert_eq!(manual::faults::<Cli>(Platform::Machine), [""; 0]);
    }
}
