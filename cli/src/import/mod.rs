//! The command `althing import`, which converts the files of other ledgers.
//!
//! The module `fisco` runs `import fisco` in these steps. It reads configuration files, certificates and databases, but
//! never a private key.
//!
//! ```text
//! folders ─▶ scan ─▶ settings (parse) ─▶ chain (names, members) ─▶ render ─▶ validate as `up` does ─▶ manifests
//!              └───▶ databases (find, compare) ─▶ ledger (accounts, tables) ─▶ snapshots
//! ```
//!
//! The module `accounts` has the other subcommand, `import accounts`.

mod accounts;
mod chain;
mod created;
mod databases;
mod fisco;
pub(crate) mod ledger;
mod render;
mod scan;
mod settings;

use std::path::PathBuf;

use clap::Subcommand;

pub use self::databases::Open;
pub use self::fisco::FiscoArgs;
pub use self::ledger::{Database, Visitor};
use crate::terminal::output::Format;

/// The subcommands of `althing import`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write manifests and snapshots of the state from the folders of stopped FISCO BCOS 2.x nodes
    Fisco(FiscoArgs),
    /// Print spec.genesis.accounts from a genesis file of geth or Besu, or a chain specification of Parity
    Accounts {
        /// The JSON file; - is the standard input
        file: PathBuf,
    },
}

/// Runs a subcommand of `althing import`, and returns `true` on success. `open` opens the databases of FISCO's nodes.
///
/// # Errors
///
/// Fails if the input cannot be read or converted, or if the result cannot be written.
pub fn run(command: &Command, open: Open, format: Format) -> anyhow::Result<bool> {
    match command {
        Command::Fisco(args) => fisco::run(args, open, format),
        Command::Accounts { file } => accounts::run(file, format),
    }
}
