//! The arguments of the `bundle` commands.

use std::path::PathBuf;

use clap::Args;

/// The location of the manifests on this machine.
#[derive(Debug, Args)]
pub(crate) struct FolderArgs {
    /// The folder of manifests that is given to `althing up`
    #[arg(short = 'f', long = "folder", value_name = "DIR")]
    pub(super) folder: PathBuf,
    /// The namespace [default: the only one of the folder]
    #[arg(short, long, value_name = "NAMESPACE")]
    pub(super) namespace: Option<String>,
}

/// Arguments of `bundle export`.
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Export only these agencies and their nodes [default: all of your agencies]
    #[arg(long = "agency", value_name = "NAME")]
    pub(super) agencies: Vec<String>,
    /// Also export this Group; may be given several times
    #[arg(long = "group", value_name = "NAME")]
    pub(super) groups: Vec<String>,
    /// The receiving agency; include the signed genesis hashes of only the groups in which it takes part
    #[arg(long = "for", value_name = "AGENCY")]
    pub(super) recipient: Option<String>,
}

impl ExportArgs {
    /// All own agencies, with their signatures over this group.
    pub(crate) fn of_group(group: &str) -> Self {
        Self {
            agencies: vec![],
            groups: vec![group.to_owned()],
            recipient: None,
        }
    }
}

/// Arguments of `bundle inspect`.
#[derive(Debug, Args)]
pub struct InspectArgs {
    /// The bundle file, or - for standard input
    #[arg(value_name = "FILE")]
    pub(super) file: PathBuf,
}

/// Arguments of `bundle diff` and `bundle import`.
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// The bundle file, or - for standard input
    #[arg(value_name = "FILE")]
    pub(super) file: PathBuf,
    /// Accept this Group although none of your agencies or nodes is in it yet; may be given several times
    #[arg(long = "join", value_name = "GROUP")]
    pub(super) joins: Vec<String>,
}
