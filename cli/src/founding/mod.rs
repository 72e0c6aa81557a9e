//! Founds a consortium and adds agencies to it, with three files and one call (ADR 0089).
//!
//! ```text
//! registrar   init ─▶ invite ─┐                 ┌─▶ admit ─┐              each seat, for a later member
//!                        invitation        application   welcome
//! applicant                   └─▶ join ─────────┘          └─▶ accept ─▶ approve
//! ```
//!
//! Every command is `View ─▶ checks ─▶ Folder`, which is pure, and then `run`: write the folder, apply it, wait for the operator's
//! signatures, write the file for the other side. No private key is read but by the vote of `approve`.

mod applicant;
mod approve;
mod args;
mod folder;
mod init;
mod letter;
mod machine;
mod phrase;
mod registrar;
mod run;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod view;

use std::path::Path;

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::AgencyName;
use serde_json::Value;

pub use args::Command;
pub(crate) use machine::{MachineArgs, run_on_machine};
pub use run::run;

use crate::status::{Platform, StatusClient};

/// The input and output that differ between this machine and a cluster.
#[allow(async_fn_in_trait, reason = "a command runs on one task")]
pub trait Site {
    fn place(&self) -> Platform;

    /// The peers' port of the first node, unless its manifest names one.
    fn first_port(&self) -> u16;

    /// The objects that are applied, with their statuses. Empty in a new namespace.
    async fn applied(&self) -> anyhow::Result<NamespaceManifests>;

    /// The manifests of an agency's bundle that peers have passed on, in YAML. Nothing of them is checked.
    async fn received(&self, agency: &AgencyName) -> anyhow::Result<Option<String>>;

    /// Applies the folder, of which `objects` are the manifests of the four kinds. With `until_blocks`, a site whose statuses do not
    /// show a quorum waits for the first blocks itself.
    async fn apply(&self, folder: &Path, objects: &[Value], until_blocks: bool) -> anyhow::Result<()>;

    async fn lookout(&self) -> anyhow::Result<StatusClient>;
}
