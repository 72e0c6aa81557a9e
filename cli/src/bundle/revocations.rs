//! The command `bundle revocations`, which prints the registrar's signed revocation list for other agencies to copy.

use althing_planner::manifest::NamespaceManifests;
use anyhow::Context;
use serde_json::json;

use crate::terminal::output::{self, Format};

/// Prints the signed list in the Consortium's status, as a line for `spec` of another namespace's Consortium.
///
/// # Errors
///
/// Fails if this namespace has signed no list.
pub fn print(manifests: &NamespaceManifests, format: Format) -> anyhow::Result<bool> {
    let mut consortiums = manifests.consortiums.values();
    let list = consortiums.find_map(|it| it.status.as_ref()?.revocations.as_ref());
    let list = list.context(
        "no revocation list is signed here; only the registrar signs one, once its spec.revocations is applied",
    )?;
    match format {
        Format::Json => output::json(list)?,
        Format::Table => output::text(&format!("  revocations: {}\n", json!(list)))?,
    }
    Ok(true)
}
