//! Starts new backups after a break-in, because the intruder knows the secret of the present ones.
//!
//! With that secret he could decrypt the ledger backups and forge key backups. Backups under different secrets cannot share a
//! target, so the new ones get a folder of their own. It is below the old prefix, where the same credentials may write.

use std::path::PathBuf;

use althing_planner::backup::target::declared;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use anyhow::ensure;
use serde_json::json;

use crate::backend::Backend;
use crate::revocation::AgencyManifest;

/// The beginning of the folder's name, which continues with the time in `spec.lockOut`.
const FOLDER: &str = "after-lock-out-";
/// The number of digits of a date and a time in whole seconds.
const TIME_DIGITS: usize = 14;

/// The change of the Consortium that starts new backups.
pub(super) struct NewBackups {
    consortium: ObjectRef,
    /// The field of `spec.backup.target` that has the prefix.
    provider: &'static str,
    pub(super) prefix: String,
}

impl NewBackups {
    /// Returns the change for the lock-out `id`, or `None` if the namespace has no backups or the change has been applied.
    pub(super) fn needed(applied: &NamespaceManifests, id: &str) -> Option<Self> {
        let (name, backup) = declared(applied)?;
        let target = json!(backup.target);
        let provider = ["s3", "azure", "gcs"].into_iter().find(|it| target[it].is_object())?;
        let old = target[provider]["prefix"].as_str().unwrap_or_default();
        let prefix = new_prefix(old, id);
        (prefix != old).then(|| Self {
            consortium: ObjectRef::Consortium(name.clone()),
            provider,
            prefix,
        })
    }

    /// Deletes the secret, and then changes the prefix. Returns the files that have changed.
    pub(super) async fn start(
        &self,
        backend: &dyn Backend,
        manifest: &mut AgencyManifest,
    ) -> anyhow::Result<Vec<PathBuf>> {
        let Self {
            consortium, provider, ..
        } = self;
        ensure!(
            manifest.object(consortium)?["spec"]["backup"]["target"][provider].is_object(),
            "{consortium} has another spec.backup.target in your folder than in the namespace"
        );
        // In the other order, the operator would write a backup with the old secret into the new folder.
        backend.delete_backup_secret().await?;
        let field = ["spec", "backup", "target", provider, "prefix"];
        manifest
            .change_object(backend, consortium, &[(&field, json!(self.prefix))])
            .await
    }
}

/// Returns the prefix for the lock-out `id`. Its folder replaces that of an earlier lock-out.
fn new_prefix(old: &str, id: &str) -> String {
    let digits: String = id.chars().filter(char::is_ascii_digit).take(TIME_DIGITS).collect();
    let folder = format!("{FOLDER}{digits}");
    let kept = old.split('/').filter(|it| !it.is_empty() && !it.starts_with(FOLDER));
    Vec::from_iter(kept.chain([folder.as_str()])).join("/")
}

#[cfg(test)]
mod tests {
    use super::new_prefix;

    #[test]
    fn each_lock_out_has_one_folder_below_the_original_prefix() {
        let first = new_prefix("ledger/trade", "2027-01-02T03:04:05.678Z");
        assert_eq!(first, "ledger/trade/after-lock-out-20270102030405");
        assert_eq!(new_prefix(&first, "2027-01-02T03:04:05.678Z"), first);
        assert_eq!(new_prefix(&first, "2028"), "ledger/trade/after-lock-out-2028");
        assert_eq!(new_prefix("", "2028"), "after-lock-out-2028");
    }
}
