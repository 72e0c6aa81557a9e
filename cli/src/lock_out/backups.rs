//! Starts new backups after a break-in, because the intruder knows the secret of the present ones.
//!
//! With that secret he could decrypt the ledger backups and forge key backups. Backups under different secrets cannot share a
//! target, so the new ones get a folder of their own. It is below the old prefix, where the same credentials may write.
//!
//! The prefix changes first, and the secret is deleted afterwards. In between, the operator and the nodes write nothing into
//! the new folder, because a secret is valid only for [its own folder](lock_out_folder).

use althing_planner::backup::target::declared;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_types::backup::{LOCK_OUT_FOLDER, lock_out_folder};
use anyhow::{Context, ensure};
use serde_json::json;

use super::Report;
use crate::backend::Backend;
use crate::revocation::AgencyManifest;

/// The number of digits of a date and a time in whole seconds.
const TIME_DIGITS: usize = 14;

/// The target of the Consortium's backups.
struct Target {
    consortium: ObjectRef,
    /// The field of `spec.backup.target` that has the prefix.
    provider: &'static str,
    prefix: String,
}

impl Target {
    /// Returns `None` if the namespace has no backups.
    fn of(applied: &NamespaceManifests) -> Option<Self> {
        let (name, backup) = declared(applied)?;
        let target = json!(backup.target);
        let provider = ["s3", "azure", "gcs"].into_iter().find(|it| target[it].is_object())?;
        Some(Self {
            consortium: ObjectRef::Consortium(name.clone()),
            provider,
            prefix: target[provider]["prefix"].as_str().unwrap_or_default().to_owned(),
        })
    }

    async fn has_older_secret(&self, backend: &dyn Backend) -> anyhow::Result<bool> {
        let of_secret = backend.lock_out_of_backup_secret().await?;
        Ok(of_secret.is_some_and(|folder| folder.as_str() < lock_out_folder(&self.prefix)))
    }
}

/// Returns whether the lock-out `id` has yet to change the prefix or to delete the secret.
pub(super) async fn are_unfinished(
    backend: &dyn Backend,
    applied: &NamespaceManifests,
    id: &str,
) -> anyhow::Result<bool> {
    match Target::of(applied) {
        Some(target) => Ok(new_prefix(&target.prefix, id).is_some() || target.has_older_secret(backend).await?),
        None => Ok(false),
    }
}

/// Takes the steps that the lock-out `id` has not taken yet, and adds them to `report`. `resume` says how to repeat the command.
/// Returns false if the new prefix was recorded, but applying it has failed, for example because a node cannot restart.
pub(super) async fn start(
    backend: &dyn Backend,
    manifest: &mut AgencyManifest,
    id: &str,
    resume: &str,
    report: &mut Report,
) -> anyhow::Result<bool> {
    let Some(mut target) = Target::of(&backend.applied().await?) else {
        return Ok(true);
    };
    let mut failure = None;
    if let Some(prefix) = new_prefix(&target.prefix, id) {
        let (consortium, provider) = (&target.consortium, target.provider);
        ensure!(
            manifest.object(consortium)?["spec"]["backup"]["target"][provider].is_object(),
            "{consortium} has another spec.backup.target in your folder than in the namespace"
        );
        let field = ["spec", "backup", "target", provider, "prefix"];
        let changed = manifest
            .change_object(backend, consortium, &[(&field, json!(prefix))])
            .await;
        failure = changed.err();
        // The file is written before it is applied, so it must be committed even after a failure.
        if manifest.object(consortium)?["spec"]["backup"]["target"][provider]["prefix"] == prefix {
            report.written.insert(manifest.path_of(consortium)?);
        }
        target = Target::of(&backend.applied().await?).context("spec.backup has disappeared")?;
        if target.prefix != prefix {
            failure.map_or(Ok(()), Err)?;
            report.next.push(format!(
                "Have the Consortium applied, and then {resume}. Until then, the backups use the secret that the intruder knows."
            ));
            return Ok(true);
        }
    }
    if target.has_older_secret(backend).await? {
        backend.delete_backup_secret().await?;
    }
    report.done.push(format!(
        "The old secret of the backups has been deleted. New backups get a new one, and go below the prefix {}.",
        target.prefix
    ));
    if let Some(error) = &failure {
        report.next.push(format!(
            "Applying that prefix is not complete: {}. Correct that, and apply your manifests.",
            crate::describe_error(error)
        ));
    }
    report.next.push(
        "A node makes no new backups until it has restarted with the new prefix, and a group that cannot spare a sealer needs a pause for \
         that. Note the new origin, but keep the old one until `backup verify` has passed: until then, only the old backups have your \
         ledgers (docs/guides/break-in.md)."
            .to_owned(),
    );
    Ok(failure.is_none())
}

/// Returns the prefix with the folder of the lock-out `id`, which replaces that of an earlier one. Returns `None` if `old` has
/// that folder or a later one.
fn new_prefix(old: &str, id: &str) -> Option<String> {
    let digits: String = id.chars().filter(char::is_ascii_digit).take(TIME_DIGITS).collect();
    let folder = format!("{LOCK_OUT_FOLDER}{digits}");
    let kept = old
        .split('/')
        .filter(|it| !it.is_empty() && !it.contains(LOCK_OUT_FOLDER));
    (lock_out_folder(old) < folder.as_str()).then(|| Vec::from_iter(kept.chain([folder.as_str()])).join("/"))
}

#[cfg(test)]
mod tests {
    use super::new_prefix;

    #[test]
    fn each_lock_out_has_one_folder_below_the_original_prefix() {
        let first = new_prefix("ledger/trade", "2027-01-02T03:04:05.678Z").unwrap();
        assert_eq!(first, "ledger/trade/after-lock-out-20270102030405");
        assert_eq!(new_prefix(&first, "2028").unwrap(), "ledger/trade/after-lock-out-2028");
        assert_eq!(new_prefix("", "2028").unwrap(), "after-lock-out-2028");
    }

    #[test]
    fn resumed_lock_out_never_returns_to_its_folder() {
        let prefix = "after-lock-out-20270102030405";
        assert_eq!(new_prefix(prefix, "2027-01-02T03:04:05.678Z"), None);
        assert_eq!(new_prefix(prefix, "2027-01-01T00:00:00Z"), None);
    }
}
