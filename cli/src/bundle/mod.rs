//! Public facts as ordinary manifests, for the namespaces of other agencies: `althing bundle` and `kubectl althing bundle`.
//!
//! ```text
//! manifests, statuses ─▶ export ─▶ FILE ─▶ read ─┬─▶ inspect   what it holds
//!   cluster | folder                             └─▶ diff ──▶ import ─▶ cluster | folder
//! ```
//!
//! Own agencies and nodes become `external` ones. No private key is read, let alone written. `folder` reads and writes the facts of this
//! machine, `kubernetes/src/bundle` those of a cluster; all else is pure, but for reading the bundle's file.

mod diff;
pub mod export;
mod facts;
mod folder;
pub mod import;
pub mod inspect;
mod read;
#[cfg(test)]
mod testing;

use std::path::PathBuf;

use clap::{Args, Subcommand};

pub use diff::FieldChange;

use crate::Common;

/// Commands for bundles on this machine, where manifests are in a folder.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write the public facts of your agencies and nodes to standard output, as manifests for other agencies
    ///
    /// Works like `kubectl althing bundle export`, on the facts that `althing up` has signed. With --for or --group, the signed genesis
    /// hashes of the selected groups are included.
    Export {
        #[command(flatten)]
        wanted: Export,
        #[command(flatten)]
        here: Here,
    },
    /// Show and check the contents of a bundle: fingerprints, nodeIDs, addresses, genesis hashes
    Inspect(Inspect),
    /// Show the changes that importing a bundle would make, by object and field, and the objects it would refuse
    Diff {
        #[command(flatten)]
        wanted: Import,
        #[command(flatten)]
        here: Here,
    },
    /// Write a bundle into the folder of manifests; nothing is written unless every check of diff passes
    ///
    /// The objects of each agency go into from-AGENCY.yaml, and a joined Group into group-NAME.yaml. Run `althing up` to apply them.
    Import {
        #[command(flatten)]
        wanted: Import,
        #[command(flatten)]
        here: Here,
    },
}

/// The location of the manifests on this machine.
#[derive(Debug, Args)]
pub(crate) struct Here {
    /// The folder of manifests that is given to `althing up`
    #[arg(short = 'f', long = "folder", value_name = "DIR")]
    folder: PathBuf,
    /// The namespace [default: the only one of the folder]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
}

/// Arguments of `bundle export`.
#[derive(Debug, Args)]
pub struct Export {
    /// Export only these agencies and their nodes [default: all of your agencies]
    #[arg(long = "agency", value_name = "NAME")]
    agencies: Vec<String>,
    /// Also export this Group; may be given several times
    #[arg(long = "group", value_name = "NAME")]
    groups: Vec<String>,
    /// The receiving agency; include the signed genesis hashes of only the groups in which it takes part
    #[arg(long = "for", value_name = "AGENCY")]
    reader: Option<String>,
}

/// Arguments of `bundle inspect`.
#[derive(Debug, Args)]
pub struct Inspect {
    /// The bundle file, or - for standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

/// Arguments of `bundle diff` and `bundle import`.
#[derive(Debug, Args)]
pub struct Import {
    /// The bundle file, or - for standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Accept this Group although none of your agencies or nodes is in it yet; may be given several times
    #[arg(long = "join", value_name = "GROUP")]
    joins: Vec<String>,
}

/// Carries a command out; false when something is wrong with a bundle.
pub(crate) fn run(common: &Common, command: &Command) -> anyhow::Result<bool> {
    match command {
        Command::Export { wanted, here } => folder::export(common, here, wanted),
        Command::Inspect(wanted) => inspect::run(wanted, common.output),
        Command::Diff { wanted, here } => folder::compare(common, here, wanted),
        Command::Import { wanted, here } => folder::import(common, here, wanted),
    }
}
