//! Keeps the annotations that stop a group from starting at block 0 again (ADR 0042).
//!
//! The keys of the Consortium and the Agencies, the genesis records and the record of a restore are annotated with their own
//! UIDs. The API server gives a copy another UID, so the operator notices a restore by any tool. No copy can be too early for
//! that: a generated key starts with the UID of its manifest, and a key that a user has brought is annotated before the operator
//! creates any other key or a genesis.
//!
//! A genesis record is also annotated when enough nodes have reported that its group has had a block.

use std::collections::BTreeSet;

use alloy_primitives::keccak256;
use althing_planner::backup::restore::format_id;
use althing_planner::governance::Witnesses;
use althing_planner::health::status::ObjectRef;
use althing_planner::plan::{GenesisRecord, Step};
use serde_json::{Value, json};
use tracing::warn;

use super::context::Context;
use super::keys::RETRY;
use super::snapshot::NamespaceSnapshot;
use crate::apply::{CreateOutcome, Target, WriteError};
use crate::child::ChildKind;
use crate::diff::LiveChild;
use crate::metrics::Failure;
use crate::names::{self, RESTORE_COMPLETE, RESTORE_ID, RESTORE_RECORD, annotation, label};

/// Opens a restore if the namespace is a copy, or else makes sure that a copy of it would be recognised. Returns whether it
/// has written anything, in which case the snapshot's plan must not be used.
pub(super) async fn open_restore(
    context: &Context,
    namespace: &str,
    snapshot: &NamespaceSnapshot,
) -> Result<bool, WriteError> {
    check_restore_is_seen(context, namespace, snapshot).await?;
    let record = find(snapshot, ChildKind::ConfigMap, RESTORE_RECORD);
    let witnesses = witnesses(snapshot);
    // Keys are read by name, so the plan can use one before the watch has delivered its annotations.
    if record.is_none()
        && witnesses.is_empty()
        && let Some(key) = keys(snapshot).next()
    {
        return Err(unseen(ChildKind::Secret, key));
    }
    let manifests = &snapshot.cached.manifests;
    let manifest_uid = |object: &LiveChild| manifests.metadata(&object.owner()?)?.uid.as_deref();
    let Some(id) = new_restore_id(record, &witnesses, manifest_uid) else {
        // The record of a restore reveals a copy by itself.
        if record.is_some() || !snapshot.plan.steps.iter().any(is_irreversible) {
            return Ok(false);
        }
        return annotate_brought(context, namespace, &witnesses).await;
    };
    let target = Target::of(ChildKind::ConfigMap.into());
    if let Some(record) = record {
        let mut patch = patch(record, &json!({annotation::UID: null}));
        // Keys may have been created since the copy was taken, so this restore is never complete by itself.
        patch["data"] = json!({RESTORE_ID: id, RESTORE_COMPLETE: null});
        context.writer.merge(namespace, &target, RESTORE_RECORD, &patch).await?;
    } else {
        let metadata = json!({"name": RESTORE_RECORD, "labels": {label::MANAGED_BY: label::ALTHING}});
        let body = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {RESTORE_ID: id}});
        if context.writer.create(namespace, &target, &body).await? == CreateOutcome::AlreadyExists {
            return Err(unseen(ChildKind::ConfigMap, RESTORE_RECORD));
        }
    }
    context.metrics.count_write();
    warn!(%namespace, "the keys or records of this namespace were restored or copied, so restore {id} is open until you complete it \
        (docs/guides/disaster-recovery.md)");
    Ok(true)
}

/// Records the UIDs of those `witnesses` that record none. Returns whether there were any.
async fn annotate_brought(context: &Context, namespace: &str, witnesses: &[&LiveChild]) -> Result<bool, WriteError> {
    let mut has_written = false;
    for object in witnesses.iter().filter(|it| recorded_uid(it).is_none()) {
        let target = Target::of(object.kind.into());
        let patch = patch(object, &json!({annotation::UID: object.uid()}));
        context.writer.merge(namespace, &target, &object.name, &patch).await?;
        context.metrics.count_write();
        has_written = true;
    }
    Ok(has_written)
}

const fn is_irreversible(step: &Step) -> bool {
    matches!(step, Step::CreateKey(_) | Step::RecordGenesis(_))
}

/// Fails if the plan creates a key or a genesis without knowing that the namespace was restored. Keys are read by name, so
/// a snapshot can have the restored keys before the watch has delivered the record of the restore.
async fn check_restore_is_seen(
    context: &Context,
    namespace: &str,
    snapshot: &NamespaceSnapshot,
) -> Result<(), WriteError> {
    if snapshot.state.observed.restore.is_some() || !snapshot.plan.steps.iter().any(is_irreversible) {
        return Ok(());
    }
    let target = Target::of(ChildKind::ConfigMap.into());
    if !context.writer.exists(namespace, &target, RESTORE_RECORD).await? {
        return Ok(());
    }
    Err(unseen(ChildKind::ConfigMap, RESTORE_RECORD))
}

fn unseen(kind: ChildKind, name: &str) -> WriteError {
    WriteError::Conflict {
        what: format!("read {kind} {name}"),
        why: format!(
            "the watch does not show it yet; it needs the label {}={}",
            label::MANAGED_BY,
            label::ALTHING
        ),
    }
}

/// Returns the id of the restore that must be opened, if any. `manifest_uid` returns the UID of the manifest to which an
/// object belongs.
fn new_restore_id<'a>(
    record: Option<&LiveChild>,
    witnesses: &[&LiveChild],
    manifest_uid: impl Fn(&LiveChild) -> Option<&'a str>,
) -> Option<String> {
    let is_copy = |object: &LiveChild| {
        recorded_uid(object).is_some_and(|uid| uid != object.uid() && Some(uid) != manifest_uid(object))
    };
    let copy = match record {
        Some(record) if is_copy(record) => record,
        // This restore has just been opened, and covers the copies.
        Some(record) if !is_original(record) => return None,
        // Single objects were put back into a namespace that is in use.
        _ if witnesses.iter().copied().any(is_original) => return None,
        _ => witnesses.iter().copied().find(|it| is_copy(it))?,
    };
    let [a, b, c, d, ..] = keccak256(copy.uid()).0;
    Some(format_id([a, b, c, d]))
}

/// Writes the annotations that are missing or outdated. A failure is retried, and holds nothing else up.
pub(super) async fn annotate(context: &Context, namespace: &str, snapshot: &NamespaceSnapshot) {
    let observed = &snapshot.state.observed;
    let manifests = &snapshot.cached.manifests;
    let has_first_block = |genesis: &&GenesisRecord| {
        let with_block = observed.reports.iter().filter_map(|(node, report)| {
            let found = report.groups.get(&genesis.id)?;
            (found.height > 0 && found.genesis_hash == Some(genesis.hash)).then_some(node)
        });
        let group = manifests.groups.get(&genesis.group);
        !observed.started.contains(&genesis.group)
            && group.is_some_and(|it| Witnesses::from_statuses(manifests, it).suffice(with_block))
    };
    let starting = snapshot.plan.desired.genesis.iter().filter(has_first_block);
    let starting: BTreeSet<_> = starting.map(|it| names::genesis(&it.group)).collect();
    let mut objects = witnesses(snapshot);
    // The record comes last: while only it is an original, the copies would open another restore.
    objects.extend(find(snapshot, ChildKind::ConfigMap, RESTORE_RECORD));
    let mut has_failed = false;
    for object in objects {
        let mut annotations = json!({annotation::UID: object.uid()});
        if starting.contains(&object.name) {
            annotations[annotation::STARTED] = json!("true");
        } else if is_original(object) || (has_failed && object.name == RESTORE_RECORD) {
            continue;
        }
        let target = Target::of(object.kind.into());
        let patch = patch(object, &annotations);
        match context.writer.merge(namespace, &target, &object.name, &patch).await {
            Ok(()) => context.metrics.count_write(),
            Err(error) => {
                warn!(%namespace, "{error}");
                context.metrics.count_failure(Failure::Child(object.kind, &error));
                context.queue.push_after(namespace, RETRY);
                has_failed = true;
            }
        }
    }
}

/// Returns the keys and genesis records whose UIDs show whether the namespace is a copy.
fn witnesses(snapshot: &NamespaceSnapshot) -> Vec<&LiveChild> {
    let keys = keys(snapshot).filter_map(|name| find(snapshot, ChildKind::Secret, name));
    let records = snapshot.plan.desired.genesis.iter().filter_map(|genesis| {
        let record = find(snapshot, ChildKind::ConfigMap, &names::genesis(&genesis.group))?;
        (record.owner()? == ObjectRef::Group(genesis.group.clone())).then_some(record)
    });
    keys.chain(records).collect()
}

/// Returns the names of the Secrets with irreplaceable keys of the Consortium and the Agencies. An issuer's pairs are left
/// out, because it may create them anew in a copied namespace.
fn keys(snapshot: &NamespaceSnapshot) -> impl Iterator<Item = &str> {
    let contents = &snapshot.state.contents;
    snapshot.state.locations.iter().filter_map(move |(identity, location)| {
        let is_witness = contents.keys.get(identity)?.public().is_some()
            && names::shows_copies(identity)
            && !contents.tls_pairs.contains(identity);
        is_witness.then_some(location.secret.as_str())
    })
}

fn find<'a>(snapshot: &'a NamespaceSnapshot, kind: ChildKind, name: &str) -> Option<&'a LiveChild> {
    snapshot.state.live.get(&(kind, name.to_owned()))
}

fn recorded_uid(object: &LiveChild) -> Option<&str> {
    object
        .body()
        .pointer("/metadata/annotations")?
        .get(annotation::UID)?
        .as_str()
}

fn is_original(object: &LiveChild) -> bool {
    recorded_uid(object) == Some(object.uid())
}

fn patch(object: &LiveChild, annotations: &Value) -> Value {
    json!({"metadata": {"uid": object.uid(), "resourceVersion": object.resource_version(), "annotations": annotations}})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restore_is_opened_only_for_copies_that_no_restore_covers() {
        let recorded = [None, Some("manifest"), Some("here"), Some("elsewhere")];
        let [new, generated, original, copy] = recorded.map(|recorded| {
            let metadata = json!({"uid": "here", "annotations": {annotation::UID: recorded}});
            LiveChild::new(ChildKind::ConfigMap, "a", json!({"metadata": metadata}))
        });
        for (what, record, witnesses, is_opened) in [
            ("a first start", None, [&new, &new], false),
            ("keys that were just generated", None, [&generated, &new], false),
            ("a copy beside a generated key", None, [&generated, &copy], true),
            ("a repaired Secret", None, [&copy, &original], false),
            ("a copied namespace", None, [&new, &copy], true),
            ("a restore that has just begun", Some(&new), [&copy, &copy], false),
            ("a restored namespace", Some(&original), [&original, &new], false),
            ("a loss after a restore", Some(&original), [&copy, &copy], true),
            ("a copied record", Some(&copy), [&original, &original], true),
        ] {
            let id = new_restore_id(record, &witnesses, |_| Some("manifest"));
            assert_eq!(id.is_some(), is_opened, "{what}");
        }
        let early_copy = new_restore_id(None, &[&generated], |_| Some("the manifest's copy"));
        assert!(early_copy.is_some());
    }
}
