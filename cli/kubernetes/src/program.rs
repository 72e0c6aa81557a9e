//! The command line of `kubectl althing`.

use std::process::ExitCode;

use althing_cli::console::ConsoleArgs;
use althing_cli::logs::LogsArgs;
use althing_cli::recover::RecoverArgs;
use althing_cli::status::{Platform, StatusClient};
use althing_cli::terminal::output::Format;
use althing_cli::vote::{self, VoteArgs};
use althing_cli::{ExitStatus, GLOBAL_OPTIONS, manual, run_to_exit_code};
use clap::{Parser, Subcommand};

use crate::backend::ClusterBackend;
use crate::target::Target;
use crate::why::WhyArgs;
use crate::{backup, bundle, console, doctor, founding, logs, recover, sdk, store, tree, why};

/// Manage consortium ledgers on a Kubernetes cluster.
#[derive(Debug, Parser)]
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
#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Founding(althing_cli::founding::Command<founding::NoArgs>),
    /// Show the consortium, agencies, nodes and groups: heights, lag, certificates and pending changes
    Status {
        /// Keep running, and show the status again whenever it changes
        #[arg(short, long)]
        watch: bool,
    },
    /// Explain why an object is not ready; without an argument, explain every object that has a problem
    Why(WhyArgs),
    /// Diagnose objects and nodes (blocked changes, refused peers, clocks, volumes) and suggest fixes
    Doctor,
    /// Print the log of a node
    Logs(LogsArgs),
    /// List the changes that can be voted on, with their votes and effects
    Approvals,
    /// Vote for a change, with the governance key of an agency of this namespace
    Vote(VoteArgs),
    /// Serve the web console on this machine, with your rights on the cluster, and open it in a browser
    Web(althing_web::WebArgs),
    /// Query nodes, vote and administer groups with the commands of FISCO's console
    #[command(after_help = althing_cli::console::ABOUT)]
    Console(ConsoleArgs),
    /// Copy the certificates, key and config.toml that FISCO's SDKs connect with, to a folder or another namespace
    Sdk(sdk::Options),
    /// Export, inspect, compare and import bundles: the public facts that agencies exchange
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Create, sign or check the recovery document of a group that has permanently lost its quorum
    Recover(RecoverArgs),
    /// Check the database servers that hold the nodes' ledgers
    #[command(subcommand)]
    Store(store::Command),
    /// Deploy a token bridge, deposit, withdraw, and follow transfers
    Bridge(althing_cli::bridge::Options),
    /// Write the keys, certificates and records of a namespace to an encrypted file; or back up, list or verify its ledgers
    Backup(backup::BackupArgs),
    /// Restore the objects of a backup into a namespace; nothing is overwritten
    Restore(backup::RestoreArgs),
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let cli = manual::parse::<Cli>(Platform::Cluster);
    run_to_exit_code(run(&cli))
}

async fn lookout(target: &Target) -> anyhow::Result<StatusClient> {
    Ok(StatusClient::new(ClusterBackend::connect(target).await?.0))
}

async fn run(cli: &Cli) -> anyhow::Result<ExitStatus> {
    let target = &cli.target;
    let output = cli.output;
    let is_success = match &cli.command {
        Command::Console(options) => return console::console(target, options, output).await,
        Command::Web(args) => {
            return althing_web::serve(ClusterBackend::lookout(target).await?, args, target.selectors()).await;
        }
        Command::Founding(command) => Box::pin(founding::run(target, command, output)).await,
        Command::Status { watch } => tree::run(target, *watch, output).await,
        Command::Why(args) => why::run(target, args, output).await,
        Command::Doctor => doctor::run(target, output).await,
        Command::Logs(args) => logs::run(target, args).await,
        Command::Approvals => vote::show(&lookout(target).await?, output).await,
        Command::Vote(vote_args) => vote::run(&lookout(target).await?, vote_args, output).await,
        Command::Recover(options) => recover::run(target, options, output).await,
        Command::Backup(options) => backup::backup(target, options, output).await,
        Command::Restore(options) => backup::restore(target, options, output).await,
        Command::Sdk(options) => sdk::run(target, options, output).await,
        Command::Bridge(options) => Box::pin(crate::bridge::run(target, options, output)).await,
        Command::Store(command) => store::run(target, command, output).await,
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
