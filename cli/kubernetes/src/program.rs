//! The command line of `kubectl althing`.

use std::process::ExitCode;

use althing_cli::console::Choice;
use althing_cli::output::Format;
use althing_cli::recover::Recover;
use althing_cli::vote::Decision;
use althing_cli::{Ended, run_to_exit_code};
use clap::{Parser, Subcommand};

use crate::target::Target;
use crate::why::Asked;
use crate::{backup, bundle, console, doctor, recover, tree, vote, why};

/// Consortium ledgers on a Kubernetes cluster.
#[derive(Debug, Parser)]
#[command(
    name = "kubectl althing",
    bin_name = "kubectl althing",
    version,
    about,
    arg_required_else_help = true
)]
struct Cli {
    /// How results are written
    #[arg(short, long, global = true, value_enum, default_value_t = Format::Table)]
    output: Format,
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    command: Command,
}

/// Commands for a cluster.
#[derive(Debug, Subcommand)]
enum Command {
    /// Consortium, agencies, nodes and groups: heights, lag, certificates, what waits and why
    Status,
    /// What is in the way of an object, or of every object that is not as it should be
    Why(Asked),
    /// Examine objects and nodes: obstacles, refused peers, clocks and volumes, each with the next step
    Doctor,
    /// The changes that can be voted on: what is asked, who voted, what it would do
    Approvals,
    /// Vote for a change, with the governance key of an agency of this namespace
    Vote(Decision),
    /// Ask the nodes, vote and administer groups by the commands of FISCO's console
    #[command(after_help = althing_cli::console::ABOUT)]
    Console(Choice),
    /// Public facts as manifests, for other agencies
    #[command(subcommand)]
    Bundle(bundle::Command),
    /// Make or sign the document by which a group goes on that has lost its quorum for good
    Recover(Recover),
    /// Write the keys, certificates and records of a namespace to an encrypted file
    Backup(backup::Backup),
    /// Put the objects of a backup into a namespace; nothing is overwritten
    Restore(backup::Restore),
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    run_to_exit_code(run(&cli))
}

async fn run(cli: &Cli) -> anyhow::Result<Ended> {
    let (target, output) = (&cli.target, cli.output);
    let is_well = match &cli.command {
        Command::Console(choice) => return console::console(target, choice, output).await,
        Command::Status => tree::run(target, output).await,
        Command::Why(asked) => why::run(target, asked, output).await,
        Command::Doctor => doctor::run(target, output).await,
        Command::Approvals => vote::approvals(target, output).await,
        Command::Vote(decision) => vote::vote(target, decision).await,
        Command::Recover(options) => recover::run(target, options, output).await,
        Command::Backup(options) => backup::backup(target, options, output).await,
        Command::Restore(options) => backup::restore(target, options, output).await,
        Command::Bundle(command) => bundle::run(target, command, output).await,
    };
    is_well.map(Ended::from)
}
