//! Public facts as ordinary manifests, for the namespaces of other agencies: `althing bundle` and `kubectl althing bundle`.
//!
//! ```text
//! manifests, statuses ─▶ export ─▶ FILE ─▶ read ─┬─▶ inspect
//!   cluster | folder                             └─▶ diff ──▶ import ─▶ cluster | folder
//! ```
//!
//! Own agencies and nodes become `external` ones. No private key is read, let alone written. `folder` reads and writes the facts of this
//! machine, `kubernetes/src/bundle` those of a cluster; all else is pure, but for reading the bundle's file.

mod args;
mod diff;
pub mod export;
mod facts;
mod folder;
pub mod import;
pub mod inspect;
mod read;
#[cfg(test)]
mod testing;

use clap::Subcommand;

pub use args::{ExportArgs, ImportArgs, InspectArgs};
pub use diff::FieldChange;

use self::args::FolderArgs;
use crate::args::GlobalArgs;

/// Commands for bundles on this machine, where manifests are in a folder.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write the public facts of your agencies and nodes to standard output, as manifests for other agencies
    ///
    /// Works like `kubectl althing bundle export`, on the facts that `althing up` has signed. With --for or --group, the signed genesis
    /// hashes of the selected groups are included.
    Export {
        #[command(flatten)]
        args: ExportArgs,
        #[command(flatten)]
        location: FolderArgs,
    },
    /// Show and check the contents of a bundle: fingerprints, nodeIDs, addresses, genesis hashes
    Inspect(InspectArgs),
    /// Show the changes that importing a bundle would make, by object and field, and the objects it would refuse
    Diff {
        #[command(flatten)]
        args: ImportArgs,
        #[command(flatten)]
        location: FolderArgs,
    },
    /// Write a bundle into the folder of manifests; nothing is written unless every check of diff passes
    ///
    /// The objects of each agency go into from-AGENCY.yaml, and a joined Group into group-NAME.yaml. Run `althing up` to apply them.
    Import {
        #[command(flatten)]
        args: ImportArgs,
        #[command(flatten)]
        location: FolderArgs,
    },
}

/// Carries a command out; false when something is wrong with a bundle.
pub(crate) fn run(global: &GlobalArgs, command: &Command) -> anyhow::Result<bool> {
    match command {
        Command::Export { args, location } => folder::export(global, location, args),
        Command::Inspect(args) => inspect::run(args, global.output),
        Command::Diff { args, location } => folder::compare(global, location, args),
        Command::Import { args, location } => folder::import(global, location, args),
    }
}
