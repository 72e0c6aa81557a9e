//! The arguments of the `bundle` commands.

use std::path::PathBuf;

use althing_planner::name::AgencyName;
use althing_types::AgencyKeyHash;
use anyhow::Context;
use clap::Args;

use crate::phrase::Phrase;

/// Arguments of `bundle export`.
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Export only these agencies and their nodes [default: all of your agencies]
    #[arg(long = "agency", value_name = "AGENCY")]
    pub agencies: Vec<String>,
    /// Also export this group, by name or number; may be given several times
    #[arg(long = "group", value_name = "GROUP")]
    pub groups: Vec<String>,
    /// The receiving agency; include the signed genesis hashes of only the groups in which it takes part
    #[arg(long = "for", value_name = "AGENCY")]
    pub recipient: Option<String>,
}

/// Arguments of `bundle inspect`.
#[derive(Debug, Args)]
pub struct InspectArgs {
    /// The bundle file, or - for standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
}

/// Arguments of `bundle diff` and `bundle import`.
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// The bundle file, or - for standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Accept this group, by name or number, although none of your agencies or nodes is in it yet; may be given several times
    #[arg(long = "join", value_name = "GROUP")]
    pub joins: Vec<String>,
    /// The 35-digit phrase that an agency read out to you; give one for each agency that is new to you or has a new governance key
    #[arg(long = "phrase", value_name = "DIGITS")]
    pub phrases: Vec<Phrase>,
    /// Confirm that an agency has replaced its CA key, by the hash that it read out to you; may be given several times
    #[arg(long = "new-key", value_name = "AGENCY=HASH")]
    pub new_keys: Vec<NewKey>,
}

/// The value of `--new-key`: an agency, and the hash of the key that it has read out.
///
/// The person names the agency, because another member could claim its own key for that agency in a bundle.
#[derive(Clone, Debug)]
pub struct NewKey {
    pub(super) agency: AgencyName,
    pub(super) hash: AgencyKeyHash,
}

impl std::str::FromStr for NewKey {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let (agency, hash) = text.split_once('=').context(
            "give the name of the agency that you have called, then =, then the 64 hex digits that it has read out",
        )?;
        Ok(Self {
            agency: AgencyName::new(agency)?,
            hash: hash.parse()?,
        })
    }
}
