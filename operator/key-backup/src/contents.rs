//! The rules for the contents of a key backup that both archive formats follow.

use std::collections::BTreeMap;

use alloy_primitives::{hex, keccak256};
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::restore::presumed_checkpoint;
use althing_planner::backup::target::node_secrets;
use althing_planner::genesis::GenesisDocument;
use althing_planner::manifest::NamespaceManifests;
use althing_types::genesis::parse_genesis;
use althing_types::{CheckpointFile, backup, encryption};

/// The entries of a user's Secret that hold the key of a node's disk or of its ledger backups.
pub const USER_KEY_FILES: [&str; 3] = [backup::KEY_FILE, encryption::KEY_FILE, encryption::PREVIOUS_FILE];

/// Returns the names of the users' Secrets with keys for the disks or ledger backups of nodes.
pub fn user_key_secrets(manifests: &NamespaceManifests) -> std::collections::BTreeSet<String> {
    let secrets = manifests
        .nodes
        .keys()
        .flat_map(|node| node_secrets(manifests, node, true));
    let with_keys = secrets.filter(|it| it.files.iter().any(|file| USER_KEY_FILES.contains(file)));
    with_keys
        .map(|it| it.name)
        .filter(|name| name != BACKUP_SECRET)
        .collect()
}

/// Returns 16 hexadecimal digits that tell one key or genesis from another.
pub fn fingerprint(bytes: impl AsRef<[u8]>) -> String {
    format!("{:.16}", hex::encode(keccak256(bytes)))
}

/// Returns the [origin](althing_types::key_backup::KeyBackupId::origin) of the backups that contain `secret`.
pub fn origin_of(secret: &str) -> String {
    format!("{:.32}", hex::encode(keccak256(secret)))
}

/// Returns the part of a checkpoint file whose change needs a new backup: its latest recovery. The rest moves with the chain.
pub fn latest_recovery(checkpoint_file: &str) -> String {
    let parsed: serde_json::Value = serde_json::from_str(checkpoint_file).unwrap_or_default();
    let latest = parsed["checkpoint"]["recoveries"].as_array().and_then(|it| it.last());
    latest.map(ToString::to_string).unwrap_or_default()
}

/// Adds a checkpoint file for each `group.N.genesis` among `files` that has none. It claims only that height 1 was seen.
///
/// Any group may have produced blocks since the backup was written. The file keeps its nodes from starting it at block 0
/// again, even if its Group is applied after the restore is complete.
pub fn add_missing_checkpoints(files: &mut BTreeMap<String, String>) {
    let missing = files.iter().filter_map(|(file, text)| {
        let stem = file.strip_suffix(".genesis")?;
        let document = GenesisDocument::of(parse_genesis(file, text).ok()?).ok()?;
        let folder = &stem[..stem.rfind('/').map_or(0, |slash| slash + 1)];
        let name = format!("{folder}{}", CheckpointFile::name(document.genesis.group_id));
        Some((name, presumed_checkpoint(&document).render()))
    });
    for (name, text) in missing.collect::<Vec<_>>() {
        files.entry(name).or_insert(text);
    }
}
