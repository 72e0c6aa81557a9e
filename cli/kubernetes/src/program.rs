//! The command line of `kubectl althing`.

use std::process::ExitCode;
use std::sync::Arc;

use althing_cli::lifecycle::{LifecycleArgs, Request};
use althing_cli::logs::LogsArgs;
use althing_cli::manual::{self, GLOBAL_OPTIONS};
use althing_cli::status::{Platform, StatusClient};
use althing_cli::terminal::output::Format;
use althing_cli::{ExitStatus, run_to_exit_code};
use clap::{Parser, Subcommand};

use crate::backend::{ClusterBackend, Purpose};
use crate::cluster::Cluster;
use crate::target::Target;
use crate::{backup, bundle, lifecycle, logs, sdk, shared_console};

/// Manage consortium ledgers on a Kubernetes cluster.
#[derive(Parser)]
#[command(name = "kubectl althing", bin_name = "kubectl althing", version, about)]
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
    /// Restart or start one node, if its groups keep their quorums
    Restart(LifecycleArgs),
    /// Stop one node, if its groups keep their quorums
    ///
    /// The command sets spec.suspend of the Node, and restart removes it.
    Stop(LifecycleArgs),
    /// Print the log of a node
    Logs(LogsArgs),
    /// Open the web console in a browser, with your rights on the cluster
    Web(althing_web::WebArgs),
    /// Serve the shared web console; the operator runs this in its pod
    #[command(hide = true)]
    SharedConsole,
    /// Write the certificates and settings for FISCO's SDKs
    Sdk(sdk::Options),
    /// Exchange certificates and addresses with other agencies as files
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Back up a namespace's keys, and restore a lost namespace
    #[command(subcommand)]
    Namespace(backup::Command),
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
            let client = StatusClient::new(Arc::new(backend));
            return Box::pin(althing_web::serve(
                client,
                Cluster::new(target.clone()),
                args,
                target.selectors(),
            ))
            .await;
        }
        Command::SharedConsole => return Box::pin(shared_console::run()).await,
        Command::Restart(args) => Box::pin(lifecycle::run(target, Request::Restart, args, output)).await,
        Command::Stop(args) => Box::pin(lifecycle::run(target, Request::Stop, args, output)).await,
        Command::Logs(args) => logs::run(target, args).await,
        Command::Namespace(command) => backup::run(target, command, output).await,
        Command::Sdk(options) => sdk::run(target, options, output).await,
        Command::Bundle(command) => bundle::run(target, command, output).await,
    };
    is_success.map(ExitStatus::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_page_is_current() {
        assert_eq!(manual::check_reference::<Cli>(Platform::Cluster), None);
    }

    #[test]
    fn every_command_has_a_heading_and_an_example_that_it_accepts() {
        assert_eq!(manual::faults::<Cli>(Platform::Cluster), [""; 0]);
    }
}
