//! The command line of `althing`.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand};

use crate::outcome::{Ended, run_to_exit_code};
use crate::output::Format;
use crate::{bundle, console, doctor, down, recover, status, up, vote};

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
    common: Common,
    #[command(subcommand)]
    command: Command,
}

/// Options of every command.
#[derive(Debug, Args)]
pub(crate) struct Common {
    /// The directory for keys, configuration and data [default: $XDG_STATE_HOME/althing or ~/.local/state/althing]
    #[arg(long, global = true, value_name = "DIR", env = "ALTHING_STATE")]
    pub(crate) state: Option<PathBuf>,
    /// Output format
    #[arg(short, long, global = true, value_enum, default_value_t = Format::Table)]
    pub(crate) output: Format,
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
    Approvals(vote::Look),
    /// Vote for a change as an agency of this machine
    Vote(vote::Vote),
    /// Create, sign or check the recovery document of a group that has permanently lost its quorum
    Recover(recover::local::Options),
    /// Query nodes, vote and administer groups with the commands of FISCO's console
    #[command(after_help = console::ABOUT)]
    Console(console::Here),
    /// Export, inspect, compare and import bundles: the public facts that agencies exchange
    #[command(subcommand)]
    Bundle(bundle::Command),
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    run_to_exit_code(run(&cli))
}

async fn run(cli: &Cli) -> anyhow::Result<Ended> {
    let is_well = match &cli.command {
        Command::Console(here) => return console::console(&cli.common, here).await,
        Command::Up(options) => up::run(&cli.common, options).await,
        Command::Down(options) => down::run(&cli.common, options),
        Command::Status => status::run(&cli.common).await,
        Command::Doctor => doctor::run(&cli.common).await,
        Command::Approvals(look) => vote::approvals(&cli.common, look).await,
        Command::Vote(wanted) => vote::vote(&cli.common, wanted).await,
        Command::Bundle(command) => bundle::run(&cli.common, command),
        Command::Recover(options) => recover::local::run(&cli.common, options).await,
    };
    is_well.map(Ended::from)
}
