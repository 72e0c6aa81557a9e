//! The command line of `althing`.

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::args::GlobalArgs;
use crate::outcome::{ExitStatus, run_to_exit_code};
use crate::{bundle, console, doctor, down, genesis, import, privacy, recover, sdk, status, up, vote};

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
enum Command {
    /// Start or update the consortium that the manifests describe
    Up(up::Options),
    /// Stop every node, keeping keys and data
    Down(down::Options),
    /// Show the heights, views, lag, peers and certificates of the nodes
    Status,
    /// Diagnose problems and suggest fixes
    Doctor,
    /// List the changes that can be voted on, with their votes and effects
    Approvals(vote::ApprovalsArgs),
    /// Vote for a change as an agency of this machine
    Vote(vote::LocalVoteArgs),
    /// Create, sign or check the recovery document of a group that has permanently lost its quorum
    Recover(recover::local::Options),
    /// Query nodes, vote and administer groups with the commands of FISCO's console
    #[command(after_help = console::ABOUT)]
    Console(console::LocalConsoleArgs),
    /// Write the certificates, key and config.toml that FISCO's SDKs connect with
    Sdk(sdk::local::Options),
    /// Export, inspect, compare and import bundles: the public facts that agencies exchange
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Make keys, ciphertexts and anonymous signatures for the privacy contracts (not audited)
    #[command(subcommand)]
    Privacy(privacy::Command),
    /// Write parts of a Group's genesis from the files of other Ethereum nodes
    #[command(subcommand)]
    Genesis(genesis::Command),
    /// Write manifests from the files of another ledger
    #[command(subcommand)]
    Import(import::Command),
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    run_to_exit_code(run(&cli))
}

async fn run(cli: &Cli) -> anyhow::Result<ExitStatus> {
    let is_success = match &cli.command {
        Command::Console(args) => return console::console(&cli.global, args).await,
        Command::Up(options) => up::run(&cli.global, options).await,
        Command::Down(options) => down::run(&cli.global, options),
        Command::Status => status::run(&cli.global).await,
        Command::Doctor => doctor::run(&cli.global).await,
        Command::Approvals(args) => vote::approvals(&cli.global, args).await,
        Command::Vote(args) => vote::vote(&cli.global, args).await,
        Command::Sdk(options) => sdk::local::run(&cli.global, options),
        Command::Bundle(command) => bundle::run(&cli.global, command),
        Command::Privacy(command) => privacy::run(&cli.global, command),
        Command::Genesis(command) => genesis::run(command, cli.global.output),
        Command::Import(command) => import::run(command, cli.global.output),
        Command::Recover(options) => recover::local::run(&cli.global, options).await,
    };
    is_success.map(ExitStatus::from)
}
