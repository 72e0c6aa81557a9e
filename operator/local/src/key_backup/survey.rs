//! Compares a state directory with its last key backup. This module performs no I/O.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Keccak256, keccak256};
use althing_crds::v1alpha1::ConsortiumBackup;
use althing_key_backup::contents::{fingerprint, latest_recovery, user_key_secrets};
use althing_key_backup::decide::{Situation, lock_out_of};
use althing_key_backup::record::Contents;
use althing_planner::health::status::{ObjectRef, Reason};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::{Identity, NamespacePlan, SavedKeys};
use althing_types::backup::KEY_FILE;
use serde_json::json;

use super::archive::{Archive, FileKind, SECRET_PATH};

const SECRET_PREFIX: &str = "Secret/";

/// Returns the fingerprints of the irreplaceable files by their paths, and of the users' Secrets by `Secret/NAME`.
fn fingerprints(present: &Archive) -> BTreeMap<String, String> {
    let files = present
        .classified()
        .filter(|(_, kind, _)| kind.is_irreplaceable())
        .map(|(path, _, text)| (path.to_owned(), fingerprint(text)));
    // A disk's key is rotated in place, so only the key of ledger backups must stay the same.
    let secrets = present.secrets.iter().map(|(name, entries)| {
        let ledger_key = entries.get(KEY_FILE).map(fingerprint);
        (format!("{SECRET_PREFIX}{name}"), ledger_key.unwrap_or_default())
    });
    files.chain(secrets).collect()
}

/// Tells the planner which of the present keys and genesis records are in the last confirmed backup.
pub(crate) fn saved_keys(present: &Archive) -> SavedKeys {
    let record = &present.record;
    let mut saved = SavedKeys {
        admits_new: present.files.contains_key(SECRET_PATH) && record.uid == present.directory && !record.is_behind(),
        ..SavedKeys::default()
    };
    let fingerprints = fingerprints(present).into_iter();
    for (title, _) in fingerprints.filter(|(title, it)| record.saved().get(title) == Some(it)) {
        match FileKind::of(&title) {
            Some(FileKind::Key(identity)) => saved.keys.extend([identity]),
            Some(FileKind::Genesis(group)) => saved.genesis.extend([group]),
            _ => {}
        }
    }
    let secrets = record.saved().keys().filter_map(|it| it.strip_prefix(SECRET_PREFIX));
    saved.secrets = secrets.map(str::to_owned).collect();
    saved
}

fn contents(present: &Archive, spec: &ConsortiumBackup) -> Contents {
    let mut digest = Keccak256::new();
    let mut gossip = Keccak256::new();
    // With the directory's id in the digest, a restored or adopted directory writes a backup at once (`takeover`).
    digest.update(json!([present.directory, spec.target, spec.recipients, present.secrets]).to_string());
    for (path, kind, text) in present.classified() {
        let (hasher, hash) = match kind {
            FileKind::Incidental => continue,
            FileKind::Gossip => (&mut gossip, keccak256(text)),
            FileKind::Checkpoint => (&mut digest, keccak256(latest_recovery(text))),
            _ => (&mut digest, keccak256(text)),
        };
        hasher.update(path);
        hasher.update(hash);
    }
    Contents {
        digest: digest.finalize(),
        gossip: gossip.finalize(),
        keys: fingerprints(present),
    }
}

/// Describes the state directory for [`althing_key_backup::decide::decide`]. The caller adds the time and the user's decisions.
pub(crate) fn situation(
    present: &Archive,
    spec: &ConsortiumBackup,
    manifests: &NamespaceManifests,
    plan: &NamespacePlan,
) -> Situation {
    let secrets = user_key_secrets(manifests);
    let is_mismatched = |identity: &Identity| {
        let status = plan.statuses.iter().find(|it| it.object == ObjectRef::from(identity));
        // A root key from a Secret is replaced on purpose.
        let is_provided = matches!(identity, Identity::ChainCa(key) if key.is_provided());
        !is_provided && status.is_some_and(|it| it.conditions.iter().any(|it| it.reason == Reason::KeyMismatch))
    };
    let mut needed = BTreeSet::new();
    let mut suspect = BTreeSet::new();
    for (title, saved) in present.record.saved() {
        let (is_needed, is_suspect) = match FileKind::of(title) {
            Some(FileKind::Key(it)) => (plan.desired.identities.contains(&it), is_mismatched(&it)),
            Some(FileKind::Genesis(group)) => (manifests.groups.contains_key(&group), true),
            Some(_) => (true, true),
            None => {
                let is_named = title.strip_prefix(SECRET_PREFIX).is_some_and(|it| secrets.contains(it));
                (is_named, is_named && !saved.is_empty())
            }
        };
        needed.extend(is_needed.then(|| title.clone()));
        suspect.extend(is_suspect.then(|| title.clone()));
    }
    Situation {
        uid: present
            .files
            .contains_key(SECRET_PATH)
            .then(|| present.directory.clone()),
        contents: contents(present, spec),
        needed,
        suspect,
        target: keccak256(json!(spec.target).to_string()),
        lock_out: lock_out_of(&spec.target),
        ..Situation::default()
    }
}
