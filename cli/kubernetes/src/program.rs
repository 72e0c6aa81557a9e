//! The command line of `kubectl althing`.

use std::process::ExitCode;
use std::sync::Arc;

use althing_cli::logs::LogsArgs;
use althing_cli::manual::{self, GLOBAL_OPTIONS};
use althing_cli::status::{Platform, StatusClient};
use althing_cli::terminal::output::Format;
use althing_cli::{ExitStatus, run_to_exit_code};
use clap::{Parser, Subcommand};

use crate::backend::{ClusterBackend, Purpose};
use crate::cluster::Cluster;
use crate::target::Target;
use crate::why::{self, WhyArgs};
use crate::{backup, bundle, logs, sdk, shared_console};

/// Manage consortium ledgers on a Kubernetes cluster.
#[derive(Parser)]
#[command(
    name = "kubectl althing",
    bin_name = "kubectl althing",
    version,
    about,
    arg_required_else_help = true
)]
struct Cli {
    /// Output format
    #[arg(short, long, global = true, help_heading = GLOBAL_OPTIONS, value_enum, default_value_t = Format::Table)]
    output: Format,
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    command: Command,
}

/// Commands for a cluster.
#[derive(Subcommand)]
#[allow(clippy::large_enum_variant, reason = "there is one, for the whole run")]
enum Command {
    #[command(flatten)]
    Shared(althing_cli::command::Command<Cluster>),
    /// Explain why an object is not ready; without an argument, explain every object that has a problem
    Why(WhyArgs),
    /// Print the log of a node
    Logs(LogsArgs),
    /// Serve the web console on this machine, with your rights on the cluster, and open it in a browser
    Web(althing_web::WebArgs),
    /// Serve the shared web console; the operator runs this in its pod
    #[command(hide = true)]
    SharedConsole,
    /// Copy the certificates, key and config.toml that FISCO's SDKs connect with, to a folder or another namespace
    Sdk(sdk::Options),
    /// Export, inspect, compare and import bundles: the public facts that agencies exchange
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Write the keys, certificates and records of a namespace to an encrypted file; or back up, list or verify its ledgers
    Backup(backup::BackupArgs),
    /// Restore the keys and records of a namespace from its backup target or from a file; no key in use is overwritten
    Restore(backup::RestoreArgs),
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let cli = manual::parse::<Cli>(Platform::Cluster);
    run_to_exit_code(run(&cli))
}

async fn run(cli: &Cli) -> anyhow::Result<ExitStatus> {
    let target = &cli.target;
    let output = cli.output;
    let is_success = match &cli.command {
        Command::Shared(command) => return Box::pin(command.run(&Cluster::new(target.clone()), output)).await,
        Command::Web(args) => {
            let backend = ClusterBackend::connect(target, Purpose::Web).await?;
            return althing_web::serve(StatusClient::new(Arc::new(backend)), args, target.selectors()).await;
        }
        Command::SharedConsole => return Box::pin(shared_console::run()).await,
        Command::Why(args) => why::run(target, args, output).await,
        Command::Logs(args) => logs::run(target, args).await,
        Command::Backup(options) => backup::backup(target, options, output).await,
        Command::Restore(options) => Box::pin(backup::restore(target, options, output)).await,
        Command::Sdk(options) => sdk::run(target, options, output).await,
        Command::Bundle(command) => bundle::run(target, command, output).await,
    };
    is_success.map(ExitStatus::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_an_example_that_it_accepts() {
        assert_eq!(manual::faults::<Cli>(Platform::Cluster), [""; 0]);
    }
}
