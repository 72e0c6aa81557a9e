//! Collects the objects for a key backup, and encrypts them.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::ConsortiumBackup;
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::health::status::Reason;
use althing_planner::plan::KeyState;
use althing_types::key_backup::BYTES_MAX;
use anyhow::ensure;
use k8s_openapi::api::core::v1::Secret;
use serde::Deserialize;
use serde_json::json;
use tracing::warn;
use zeroize::Zeroizing;

use crate::apply::{WriteError, Writer};
use crate::child::ChildKind;
use crate::driver::snapshot::NamespaceSnapshot;
use crate::key_backup::archive::{Archive, Item, Kind};
use crate::key_backup::contents::{fingerprints, genesis_title, saved_ledger_keys, stored, summarise};
use crate::names;
use crate::secrets::private_key;
use althing_key_backup::contents::user_key_secrets;
use althing_key_backup::decide::{Situation, lock_out_of};
use althing_key_backup::encryption;
use althing_key_backup::record::Record;

/// The maximum number of Secrets that are read only because the last backup has them. A tenant can edit that list.
const FORMER_SECRETS_MAX: usize = 256;

/// The objects that a backup would contain now.
pub(super) struct Survey {
    /// The objects by `Kind/name`. Secrets that come from the cache lack their private keys.
    items: BTreeMap<String, Item>,
    pub(super) situation: Situation,
    /// Whether a key can change without any watch event.
    pub(super) has_unwatched: bool,
}

impl Survey {
    /// Takes the objects from the snapshot, and reads the users' Secrets with keys, which are not watched.
    pub(super) async fn take(
        writer: &Writer,
        snapshot: &NamespaceSnapshot,
        spec: &ConsortiumBackup,
        record: &Record,
    ) -> anyhow::Result<Self> {
        let state = &snapshot.state;
        let mut items = cached_items(snapshot);
        let user_secrets = user_key_secrets(&snapshot.cached.manifests);
        let unwatched = unwatched_secrets(snapshot, record, &items, &user_secrets);
        let mut bytes = 0;
        for name in &unwatched {
            if let Some(secret) = writer.secret(snapshot.plan.namespace.as_str(), name).await? {
                let item = counted(&secret, &mut bytes)?;
                items.extend(item.is_kept().then(|| (item.title(), item)));
            }
        }

        let groups = snapshot.cached.manifests.groups.keys();
        let mut needed: BTreeSet<_> = groups.map(genesis_title).collect();
        needed.extend(user_secrets.iter().map(|name| Kind::Secret.title(name)));
        let mut suspect = saved_ledger_keys(&snapshot.cached.manifests, record);
        let statuses = &snapshot.plan.statuses;
        let mismatched: BTreeSet<_> = statuses
            .iter()
            .filter(|status| status.conditions.iter().any(|it| it.reason == Reason::KeyMismatch))
            .map(|status| &status.object)
            .collect();
        for (identity, location) in &state.locations {
            let title = Kind::Secret.title(&location.secret);
            if mismatched.contains(&names::owner_of(identity)) && !state.contents.tls_pairs.contains(identity) {
                suspect.insert(title.clone());
            }
            if identity.kind().needs_backup() && snapshot.plan.desired.identities.binary_search(identity).is_ok() {
                needed.insert(title);
            }
        }
        let restore = state.observed.keys.restore.as_ref();
        let secret = items.get(&Kind::Secret.title(BACKUP_SECRET));
        let situation = Situation {
            uid: stored(&snapshot.objects).map(|(entry, _)| entry.uid.clone()),
            contents: summarise(spec, &items, &fingerprints(&state.locations, &state.observed), record),
            needed,
            suspect,
            target: crate::child::digest(&json!(spec.target)),
            lock_out: lock_out_of(&spec.target),
            supersedes: secret.and_then(Item::superseded_backup),
            is_restore_open: restore.is_some_and(|it| !it.is_complete),
            completed_restore: restore.filter(|it| it.is_complete).map(|it| it.id.clone()),
            now: snapshot.now,
        };
        Ok(Self {
            items,
            situation,
            has_unwatched: !unwatched.is_empty(),
        })
    }

    /// Reads all Secrets, and returns the encrypted backup with `record` inside it. Fails if a Secret has disappeared or
    /// got another key since the snapshot, because the record would then claim a key that the backup lacks.
    pub(super) async fn encrypt(
        &self,
        writer: &Writer,
        snapshot: &NamespaceSnapshot,
        spec: &ConsortiumBackup,
        record: &Record,
    ) -> anyhow::Result<Vec<u8>> {
        let namespace = snapshot.plan.namespace.as_str();
        let mut items = vec![];
        let mut bytes = 0;
        for item in self.items.values() {
            if item.kind == Kind::ConfigMap {
                items.push(item.clone());
                continue;
            }
            let name = &item.metadata.name;
            let secret = writer.secret(namespace, name).await?;
            let secret = secret.filter(|it| has_observed_key(snapshot, name, it));
            let secret = secret.ok_or_else(|| WriteError::Conflict {
                what: format!("read Secret {name}"),
                why: "the Secret was deleted, or its key has changed since the operator last read it".to_owned(),
            })?;
            items.push(counted(&secret, &mut bytes)?);
        }
        let (mut archive, warnings) = Archive::of(&snapshot.cached.manifests, items)?;
        for warning in warnings {
            warn!(%namespace, "{warning}");
        }
        let titles: BTreeSet<_> = archive.items.iter().map(Item::title).collect();
        let own = Kind::Secret.title(BACKUP_SECRET);
        for title in record.saved().keys().chain([&own]) {
            ensure!(
                titles.contains(title),
                "{title} cannot be backed up; it needs the label {} and the type Opaque or kubernetes.io/tls",
                names::label::OWNER
            );
        }
        archive.set_record(record);
        let plaintext = Zeroizing::new(serde_json::to_vec(&archive)?);
        let ciphertext = encryption::encrypt(&spec.recipients, &plaintext)?;
        check_size(ciphertext.len())?;
        Ok(ciphertext)
    }
}

/// Returns the watched objects that belong in a backup, by `Kind/name`.
fn cached_items(snapshot: &NamespaceSnapshot) -> BTreeMap<String, Item> {
    let live = snapshot.state.live.values().filter_map(|child| {
        let kind = match child.kind {
            ChildKind::ConfigMap => Kind::ConfigMap,
            ChildKind::Secret => Kind::Secret,
            _ => return None,
        };
        // Objects from a list response do not state their kind.
        let mut body = child.body().clone();
        body["apiVersion"] = json!("v1");
        body["kind"] = json!(kind);
        Item::deserialize(body).ok()
    });
    live.filter(Item::is_kept).map(|item| (item.title(), item)).collect()
}

/// Returns the names of the Secrets that must be read because `cached` may lack them. Those of the last backup are among
/// them, since their manifests may not have been applied yet after a restore.
fn unwatched_secrets(
    snapshot: &NamespaceSnapshot,
    record: &Record,
    cached: &BTreeMap<String, Item>,
    user_secrets: &BTreeSet<String>,
) -> BTreeSet<String> {
    let mut all = user_secrets.clone();
    for (identity, location) in &snapshot.state.locations {
        let is_cached = cached.contains_key(&Kind::Secret.title(&location.secret));
        if snapshot.state.contents.keys.contains_key(identity) && (location.is_provided || !is_cached) {
            all.insert(location.secret.clone());
        }
    }
    let former = record.saved().keys().filter(|title| !cached.contains_key(*title));
    let former = former.filter_map(|title| title.strip_prefix("Secret/"));
    all.extend(former.take(FORMER_SECRETS_MAX).map(str::to_owned));
    all
}

/// Returns whether the Secret `name` still has the key that the snapshot has seen in it, if any.
fn has_observed_key(snapshot: &NamespaceSnapshot, name: &str, secret: &Secret) -> bool {
    let mut users = snapshot.state.locations.iter().filter(|(_, it)| it.secret == name);
    users.all(|(identity, _)| match snapshot.state.contents.keys.get(identity) {
        Some(KeyState::Present(seen)) => private_key(identity, secret).is_ok_and(|key| key.public() == *seen),
        _ => true,
    })
}

/// Converts a Secret, and adds its size to `bytes`. Fails if that sum is too large for a backup.
fn counted(secret: &Secret, bytes: &mut usize) -> anyhow::Result<Item> {
    let item = Item::of_secret(secret)?;
    *bytes += json!(item).to_string().len();
    check_size(*bytes)?;
    Ok(item)
}

fn check_size(bytes: usize) -> anyhow::Result<()> {
    ensure!(
        bytes <= BYTES_MAX,
        "the keys and records exceed {} MiB; delete those of former nodes and groups, or divide the Nodes among several namespaces",
        BYTES_MAX >> 20
    );
    Ok(())
}
