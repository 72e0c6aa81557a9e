//! The program `althing`, which runs consortium ledgers as processes on this machine.
//!
//! Keys, configuration and data are kept in a *state directory*. This crate implements the backend of `althing-cli`
//! over that directory, and adds the commands that exist only outside Kubernetes, such as `up` and `down`. No operator
//! runs in the background, so manifests are reconciled only while a command runs.
//!
//! # Modules
//!
//! - `args` and `program` define the options that this program adds to the shared commands.
//! - `state` locates the state directory, and `binary` the node's executable.
//! - `backend` implements the `Backend` trait, using `namespace` to read a namespace and `rpc` to query its nodes.
//! - `up` applies manifests. It uses `chain` to read governance state and submit votes, and `first_block` to check that
//!   a new group produces blocks.
//! - `doctor` adds the checks of files and processes.
//! - `down`, `bundle`, `logs` and `sdk` implement the commands of those names.

mod args;
mod backend;
mod binary;
mod bundle;
mod chain;
mod doctor;
mod down;
mod first_block;
#[cfg(test)]
mod founding;
mod logs;
mod namespace;
mod program;
mod rpc;
mod sdk;
mod state;
#[cfg(test)]
#[path = "../../src/testing/mod.rs"]
#[allow(dead_code, reason = "this crate uses only some of the shared fixtures")]
mod testing;
mod up;

use std::process::ExitCode;

use althing_cli::command::{Program as _, Selection};
use althing_cli::status::{Platform, StatusClient};
use althing_cli::{ExitStatus, backup, genesis, import, manual, privacy, run_to_exit_code};
use clap::{Parser, Subcommand};

use crate::args::GlobalArgs;
use crate::program::{NamespaceOptions, NodeOptions};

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
    /// Start or update the consortium that the manifests describe
    Up(up::Options),
    /// Stop every node, keeping keys and data
    Down(down::Options),
    #[command(flatten)]
    Shared(althing_cli::command::Command<GlobalArgs>),
    /// Print the log of a node
    Logs(logs::Options),
    /// Write the certificates, key and config.toml that FISCO's SDKs connect with
    Sdk(sdk::Options),
    /// Export, inspect, compare and import bundles: the public facts that agencies exchange
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Back the nodes' ledgers up now, or list or verify their backups
    Backup {
        #[command(subcommand)]
        args: Option<backup::Command>,
        #[command(flatten)]
        options: NodeOptions,
    },
    /// Replace the ledgers of stopped nodes with their backups; the former files are moved aside
    Restore {
        #[command(flatten)]
        args: backup::RestoreOptions,
        #[command(flatten)]
        options: NodeOptions,
    },
    /// Make keys, ciphertexts and anonymous signatures for the privacy contracts (not audited)
    #[command(subcommand)]
    Privacy(privacy::Command),
    /// Write parts of a Group's genesis from the files of other Ethereum nodes
    #[command(subcommand)]
    Genesis(genesis::Command),
    /// Write manifests from the files of another ledger
    #[command(subcommand)]
    Import(import::Command),
    /// Serve the web console on this machine, and open it in a browser
    Web {
        #[command(flatten)]
        args: althing_web::WebArgs,
        #[command(flatten)]
        options: NamespaceOptions,
    },
}

fn main() -> ExitCode {
    let cli = manual::parse::<Cli>(Platform::Machine);
    run_to_exit_code(run(&cli.global, cli.command))
}

async fn run(global: &GlobalArgs, command: Command) -> anyhow::Result<ExitStatus> {
    let format = global.output;
    let is_success = match command {
        Command::Shared(command) => return Box::pin(command.run(global, format)).await,
        Command::Web { args, options } => {
            let client = StatusClient::new(global.open(Selection::Namespace(&options)).await?);
            return althing_web::serve(client, &args, global.selectors()).await;
        }
        Command::Up(options) => up::run(global, &options).await,
        Command::Down(options) => down::run(global, &options),
        Command::Logs(options) => logs::run(global, &options).await,
        Command::Sdk(options) => sdk::run(global, &options),
        Command::Bundle(command) => bundle::run(global, &command),
        Command::Backup { args, options } => {
            backup::run(
                &*global.open(Selection::Node(&options)).await?,
                &args.unwrap_or_default(),
                format,
            )
            .await
        }
        Command::Restore { args, options } => {
            backup::restore(&*global.open(Selection::Node(&options)).await?, &args, format).await
        }
        Command::Privacy(command) => privacy::run(&command, format),
        Command::Genesis(command) => genesis::run(&command, format),
        Command::Import(command) => import::run(&command, format),
    };
    is_success.map(ExitStatus::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_an_example_that_it_accepts() {
        assert_eq!(manual::faults::<Cli>(Platform::Machine), [""; 0]);
    }
}
