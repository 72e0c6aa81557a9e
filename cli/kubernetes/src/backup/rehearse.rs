//! `kubectl althing namespace rehearse`, which proves that a namespace could be restored from its backup target and one private
//! age key. It creates only short-lived pods, and writes nothing to the target.

use std::path::PathBuf;

use althing_cli::backup::{Command, Ledgers};
use althing_cli::terminal::output::{self, Format};
use althing_operator::key_backup::archive::{Archive, Item};
use althing_planner::backup::target::declared;
use anyhow::ensure;
use clap::Args;

use super::{Store, download};
use crate::backend::{ClusterBackend, Purpose};
use crate::target::Target;

#[derive(Debug, Args)]
pub(crate) struct RehearseArgs {
    /// The file with the private key of one of the backup's recipients
    #[arg(short, long, value_name = "FILE")]
    identity: PathBuf,
    #[command(flatten)]
    ledgers: Ledgers,
}

/// Checks the newest key backup and then the ledger backups. Returns whether all ledgers can be restored.
pub(super) async fn run(target: &Target, options: &RehearseArgs, format: Format) -> anyhow::Result<bool> {
    let backend = ClusterBackend::connect(target, Purpose::Command).await?;
    ensure!(
        declared(&backend.snapshot().manifests).is_some(),
        "no Consortium has spec.backup. Check a file of keys with `namespace restore FILE --dry-run`, and ledgers with `backup verify`"
    );
    let store = Store::connect(target).await?;
    // Read first, so that a key which is created during the download does not count as missing.
    let mut live = store.all_with_given().await?;
    let (downloaded, archive) = Box::pin(download::fetch(
        &store.client,
        &store.namespace,
        &options.identity,
        None,
    ))
    .await?;
    let name = downloaded.id.file_name();
    archive.ignore_unused(&backend.snapshot().manifests, &mut live);
    let gaps = gaps(&archive, &live);
    ensure!(
        gaps.is_empty(),
        "the newest key backup, {name}, lacks {}; see the Consortium's condition KeysBackedUp",
        gaps.join(", ")
    );
    output::line_to_stderr(&format!("the key backup {name} opens, and has every key and genesis"));
    // The encryption keys in the backup equal those that the pods mount, so no decrypted key has to be sent to the cluster.
    let verify = Command::Verify {
        ledgers: options.ledgers.clone(),
        source: Default::default(),
        scratch: Default::default(),
    };
    althing_cli::backup::run(&backend, &verify, format).await
}

/// Describes what a restore of `archive` would not bring back of the `live` objects, including the keys that encrypt
/// ledger backups.
fn gaps(archive: &Archive, live: &[Item]) -> Vec<String> {
    let mut gaps = archive.lacks(live);
    for item in live {
        let saved = archive.items.iter().find(|saved| saved.title() == item.title());
        if saved.is_some_and(|saved| saved.conflicts_with(item)) {
            gaps.push(format!("the present content of {}", item.title()));
        }
    }
    gaps.sort();
    gaps.dedup();
    gaps
}

#[cfg(test)]
mod tests {
    use althing_operator::names::{self, label};
    use althing_types::backup::KEY_FILE;
    use serde_json::json;

    use super::*;

    fn secret(name: &str, file: &str, content: &str) -> Item {
        let metadata = json!({"name": name, "labels": {label::OWNER: "a", label::KEEP: "true"}});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {file: content}});
        serde_json::from_value(secret).unwrap()
    }

    #[test]
    fn missing_and_different_keys_are_gaps() {
        let saved = [
            secret("node", names::KEY_FILE, "AA=="),
            secret("ledgers", KEY_FILE, "AA=="),
        ];
        let list = json!({"apiVersion": "v1", "kind": "List", "format": 1, "namespace": "trade", "items": saved});
        let archive = serde_json::from_value(list).unwrap();
        assert_eq!(gaps(&archive, &saved), [""; 0]);
        for (name, file) in [
            ("new", names::KEY_FILE),
            ("node", names::KEY_FILE),
            ("ledgers", KEY_FILE),
        ] {
            assert!(!gaps(&archive, &[secret(name, file, "AQ==")]).is_empty(), "{name}");
        }
    }
}
