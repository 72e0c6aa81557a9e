//! The Secrets that people give a node. The edges bring their entries to it as files; the plan knows only their names.

use althing_crds::v1alpha1::NodeSpec;
use althing_types::{backup, encryption};

use crate::controller::{Context, Hold, Outcome};
use crate::name::NodeName;
pub use crate::plan::GivenSecret;
use crate::status::Reason;

/// Every [`GivenSecret::folder`].
pub const FOLDERS: &[&str] = &[encryption::KEY_FOLDER, backup::SECRET_FOLDER];

pub fn given_secrets(spec: &NodeSpec) -> Vec<GivenSecret> {
    let of_disk = spec.encryption.iter().map(|it| GivenSecret {
        field: "spec.encryption.secretName",
        name: it.secret_name.clone(),
        folder: encryption::KEY_FOLDER,
        files: encryption::FILES,
    });
    let of_backups = spec.backup.iter().map(|it| GivenSecret {
        field: "spec.backup.secretName",
        name: it.secret_name.clone(),
        folder: backup::SECRET_FOLDER,
        files: backup::SECRET_FILES,
    });
    of_disk.chain(of_backups).collect()
}

/// Holds a spec with a Secret that the node cannot be given.
pub(super) fn check(ctx: &Context<'_>, node: &NodeName, secrets: &[GivenSecret]) -> Outcome<()> {
    for secret in secrets {
        if let Some(fault) = ctx.observed.secret_faults.get(&(node.clone(), secret.clone())) {
            let text = format!("{}: {fault}", secret.field);
            // On a cluster another controller may yet make the Secret. On one machine only a person does.
            return Err(if ctx.observed.queries_nodes {
                Hold::pending(Reason::ReferenceMissing, text)
            } else {
                Hold::stalled(Reason::ReferenceMissing, text)
            });
        }
    }
    Ok(())
}
