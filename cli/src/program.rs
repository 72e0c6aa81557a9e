//! The commands of `althing`.

use clap::Subcommand;

use crate::args::GlobalArgs;
use crate::outcome::ExitStatus;
use crate::status::command;
use crate::{
    backup, bridge, bundle, console, doctor, down, founding, genesis, import, logs, privacy, recover, sdk, store, up,
    vote,
};

// A doc comment here would replace the description of the program in its help.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "other crates only parse and run a command")]
pub enum Command {
    #[command(flatten)]
    Founding(founding::Command<founding::MachineArgs>),
    /// Start or update the consortium that the manifests describe
    Up(up::Options),
    /// Stop every node, keeping keys and data
    Down(down::Options),
    /// Show each node and group: state, height, leader, and whether a failure would stop it
    Status(command::Options),
    /// Diagnose problems and suggest fixes
    Doctor,
    /// Print the log of a node
    Logs(logs::Options),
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
    /// Check the database servers that hold the nodes' ledgers
    #[command(subcommand)]
    Store(store::Command),
    /// Back the nodes' ledgers up now, or list or verify their backups
    Backup(backup::BackupOptions),
    /// Replace the ledgers of stopped nodes with their backups; the former files are moved aside
    Restore(backup::RestoreOptions),
    /// Deploy a token bridge, deposit, withdraw, and follow transfers
    Bridge(bridge::LocalOptions),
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

impl Command {
    /// Runs the command to its end.
    pub async fn run(&self, global: &GlobalArgs) -> anyhow::Result<ExitStatus> {
        let is_success = match self {
            Self::Console(args) => return console::console(global, args).await,
            Self::Founding(command) => Box::pin(founding::run_on_machine(global, command)).await,
            Self::Up(options) => up::run(global, options).await,
            Self::Down(options) => down::run(global, options),
            Self::Status(options) => command::run(global, options).await,
            Self::Doctor => doctor::run(global).await,
            Self::Logs(options) => logs::run(global, options).await,
            Self::Approvals(args) => vote::approvals(global, args).await,
            Self::Vote(args) => vote::vote(global, args).await,
            Self::Sdk(options) => sdk::local::run(global, options),
            Self::Bundle(command) => bundle::run(global, command),
            Self::Store(command) => store::run(global, command).await,
            Self::Backup(options) => backup::backup(global, options).await,
            Self::Restore(options) => backup::restore(global, options).await,
            Self::Bridge(options) => Box::pin(bridge::run_local(global, options)).await,
            Self::Privacy(command) => privacy::run(global, command),
            Self::Genesis(command) => genesis::run(command, global.output),
            Self::Import(command) => import::run(command, global.output),
            Self::Recover(options) => recover::local::run(global, options).await,
        };
        is_success.map(ExitStatus::from)
    }
}
