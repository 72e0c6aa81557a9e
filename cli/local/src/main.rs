//! The program `althing`, which runs consortium ledgers as processes on this machine.
//!
//! Keys, configuration and data are kept in a *state directory*, which holds one consortium. This crate implements the backend of `althing-cli`
//! over that directory, and adds the commands that exist only outside Kubernetes, such as `up` and `down`. `up` leaves a
//! supervisor in the background, which does what the operator does on a cluster.
//!
//! # Modules
//!
//! - `args` and `program` define the options that this program adds to the shared commands.
//! - `state` locates the state directory, and `binary` the node's executable.
//! - `backend` implements the `Backend` trait, using `namespace` to read a namespace and `rpc` to query its nodes.
//! - `up` applies manifests. It uses `chain` to read governance state and submit votes, and `first_block` to check that
//!   a new group produces blocks.
//! - `supervisor` repeats the rounds of `up` in the background.
//! - `doctor` adds the checks of files and processes.
//! - `down`, `adopt`, `machine`, `bundle`, `logs` and `sdk` implement the commands of those names.
//! - `fisco_database` opens the databases that `import fisco` reads.
//! - `container` has what only the container image needs.

mod adopt;
mod args;
mod backend;
mod binary;
mod bundle;
mod chain;
mod container;
mod doctor;
mod down;
mod first_block;
mod fisco_database;
#[cfg(test)]
mod founding;
mod logs;
mod machine;
mod namespace;
mod program;
mod rpc;
mod sdk;
mod state;
mod supervisor;
#[cfg(test)]
#[path = "../../src/testing/mod.rs"]
#[allow(dead_code, reason = "this crate uses only some of the shared fixtures")]
mod testing;
mod up;

use std::process::ExitCode;

use althing_cli::lifecycle::Request;
use althing_cli::status::Platform;
use althing_cli::{ExitStatus, import, manual, privacy, run_to_exit_code};
use clap::{Parser, Subcommand};

use crate::args::GlobalArgs;

/// Run consortium ledgers on this machine.
#[derive(Debug, Parser)]
#[command(
    name = "althing",
    version,
    about,
    after_help = "For the options of a command, run althing COMMAND --help. On a Kubernetes cluster, use kubectl althing."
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
    /// Start or update the consortium that the manifests describe
    Up(up::Options),
    /// Stop every node and the supervisor, keeping keys and data
    ///
    /// They stay stopped, also after a reboot, until up starts them.
    Down(down::Options),
    /// Declare that this copy of a state directory replaces its original
    Adopt(adopt::Options),
    /// Back up and restore the keys of this machine
    #[command(subcommand)]
    Machine(machine::Command),
    /// Run the sample consortium and the web console; the container image starts this
    #[command(hide = true)]
    Quickstart,
    /// Supervise the state directory; up starts this in the background
    #[command(hide = true)]
    Supervise,
    /// Restart or start one node, if its groups keep their quorums
    Restart(up::lifecycle::Options),
    /// Stop one node, if its groups keep their quorums
    ///
    /// The node stays stopped, also after a reboot, until restart or up starts it.
    Stop(up::lifecycle::Options),
    #[command(flatten)]
    Shared(althing_cli::command::Command<GlobalArgs>),
    /// Print the log of a node
    Logs(althing_cli::logs::LogsArgs),
    /// Write the certificates and settings for FISCO's SDKs
    Sdk(sdk::Options),
    /// Exchange certificates and addresses with other agencies as files
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Make keys and signatures for the privacy contracts (not audited)
    #[command(subcommand)]
    Privacy(privacy::Command),
    /// Write manifests, snapshots or accounts from the files of another ledger
    #[command(subcommand)]
    Import(import::Command),
    /// Open the web console in a browser
    Web(althing_web::WebArgs),
}

fn main() -> ExitCode {
    let cli = manual::parse::<Cli>(Platform::Machine);
    run_to_exit_code(run(&cli.global, cli.command))
}

async fn run(global: &GlobalArgs, command: Command) -> anyhow::Result<ExitStatus> {
    let format = global.output;
    let is_success = match command {
        Command::Shared(command) => return Box::pin(command.run(global, format)).await,
        Command::Web(args) => return Box::pin(container::web(global, args)).await,
        Command::Quickstart => return Box::pin(container::quickstart(global)).await,
        Command::Machine(command) => Box::pin(machine::run(global, &command)).await,
        Command::Up(options) => Box::pin(up::run(global, &options)).await,
        Command::Down(options) => down::run(global, &options).await,
        Command::Adopt(options) => adopt::run(global, &options).await,
        Command::Supervise => {
            let state = state::directory(global)?;
            let registration = althing_local_edge::Registration::take(&state, supervisor::VERSION, false)?;
            Box::pin(supervisor::run(&state, registration)).await
        }
        Command::Logs(options) => logs::run(global, &options).await,
        Command::Sdk(options) => sdk::run(global, &options),
        Command::Bundle(command) => bundle::run(global, &command),
        Command::Restart(options) => up::lifecycle::run(global, Request::Restart, &options).await,
        Command::Stop(options) => up::lifecycle::run(global, Request::Stop, &options).await,
        Command::Privacy(command) => privacy::run(&command, format),
        Command::Import(command) => import::run(&command, fisco_database::open, format),
    };
    is_success.map(ExitStatus::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_page_is_current() {
        assert_eq!(manual::check_reference::<Cli>(Platform::Machine), None);
    }

    #[test]
    fn every_command_has_a_heading_and_an_example_that_it_accepts() {
        assert_eq!(manual::faults::<Cli>(Platform::Machine), [""; 0]);
    }
}
