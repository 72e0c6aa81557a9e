//! The subcommands of `kubectl althing bundle`.

mod balancers;
pub(crate) mod cluster;

use std::path::PathBuf;

use althing_cli::bundle::{ExportArgs, ImportArgs, InspectArgs, inspect};
use althing_cli::terminal::output::Format;
use clap::Subcommand;

use crate::target::Target;

/// The subcommands that export, inspect, compare and import bundles (the files in which agencies exchange certificates
/// and addresses).
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write the public data of your agencies and nodes to standard output, as manifests for other agencies
    ///
    /// Each of your Agencies is exported as an external one with its certificate and governance account, each of your Nodes as an external
    /// one with its nodeID, address and certificate. A Group is included only if --group names it, with its genesis pinned by hash and
    /// without the settings of this namespace. Give such a bundle only to agencies of those groups.
    ///
    /// The operator signs this data with the agency's key; data that is not signed yet is left out. A group needs no pinned hash once
    /// the signed hashes of all its agencies are present. A request for a first certificate is not signed: the registrar compares its
    /// fingerprint with you over another channel.
    Export(ExportArgs),
    /// Show and check the contents of a bundle: fingerprints, nodeIDs, addresses, genesis hashes
    ///
    /// Needs no cluster. The check fails if a certificate does not match its nodeID, a node's certificate was not issued by its agency, a
    /// certificate has expired, or the bundle contains data that must not leave a namespace.
    Inspect(InspectArgs),
    /// Show the changes that importing a bundle would make, by object and field, and the objects it would refuse
    ///
    /// Nothing is written. An import refuses private keys, your own objects, unsupported kinds, invalid or outdated attestations, a
    /// different key or nodeID under an existing name, and groups in which you do not take part.
    Diff(ImportArgs),
    /// Apply a bundle to the namespace; nothing is applied unless every check of diff passes
    ///
    /// Objects are applied as by `kubectl apply --server-side`. An existing Group is compared and left unchanged.
    Import {
        #[command(flatten)]
        args: ImportArgs,
        /// Write the objects into this folder of manifests instead, for Git; have the folder applied afterwards
        #[arg(short = 'f', long, value_name = "DIR")]
        manifests: Option<PathBuf>,
    },
}

/// Runs a `bundle` subcommand. Returns false if the bundle (a file of agencies' certificates and addresses) is
/// incomplete, invalid or refused.
pub(crate) async fn run(target: &Target, command: &Command, output: Format) -> anyhow::Result<bool> {
    match command {
        Command::Export(args) => cluster::export(target, args, output).await,
        Command::Inspect(args) => inspect::run(args, output),
        Command::Diff(args) => cluster::compare(target, args, output).await,
        Command::Import { args, manifests } => cluster::import(target, args, manifests.as_deref(), output).await,
    }
}
