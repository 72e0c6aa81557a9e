//! Keeps the annotations that reveal a copied namespace, and stop a group from starting at block 0 again (ADR 0042).
//!
//! The keys of the Consortium and the Agencies, the genesis records and the record of a restore are annotated with their own
//! UIDs. The API server gives a copy another UID, so the operator notices a copy by any tool. No copy can be too early for
//! that: a generated key starts with the UID of its manifest, and a key that a user has brought is annotated before the operator
//! creates any other key or a genesis.
//!
//! A genesis record is also annotated when enough nodes have reported that its group has had a block.

use std::collections::BTreeSet;

use althing_planner::backup::restore::THIS_IS_A_COPY;
use althing_planner::governance::Witnesses;
use althing_planner::health::status::ObjectRef;
use althing_planner::plan::{GenesisRecord, Restore, Step};
use serde_json::{Value, json};
use tracing::warn;

use super::context::Context;
use super::keys::RETRY;
use super::snapshot::NamespaceSnapshot;
use crate::apply::{CreateOutcome, Target, WriteError};
use crate::child::ChildKind;
use crate::diff::LiveChild;
use crate::key_backup::restore_record::{self, NAME as RESTORE_RECORD};
use crate::lower::pod_identity::bound_account;
use crate::metrics::Failure;
use crate::names::{self, annotation, label};

/// Marks the namespace if it is a copy, or else makes sure that a copy of it would be recognised. Returns whether it has written
/// anything, in which case the snapshot's plan must not be used. Call this only for a namespace that is not marked yet.
pub(super) async fn mark_copy(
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
    // Until the first manifest with a key has arrived, the keys of the others must tell.
    let evidence = if witnesses.is_empty() {
        annotated(snapshot).collect()
    } else {
        witnesses.clone()
    };
    let copied = copied_witness(record, &evidence, manifest_uid).filter(|_| !is_established(snapshot));
    if copied.is_none() {
        // The record of a restore reveals a copy by itself.
        if record.is_some() || !snapshot.plan.steps.iter().any(is_irreversible) {
            return Ok(false);
        }
        return annotate_brought(context, namespace, &witnesses).await;
    }
    let target = Target::of(ChildKind::ConfigMap.into());
    if let Some(record) = record {
        let mut patch = patch(record, &json!({annotation::UID: null}));
        patch["data"] = restore_record::data(&Restore::default(), record.uid());
        context.writer.merge(namespace, &target, RESTORE_RECORD, &patch).await?;
    } else {
        let body = restore_record::undeclared();
        if context.writer.create(namespace, &target, &body).await? == CreateOutcome::AlreadyExists {
            return Err(unseen(ChildKind::ConfigMap, RESTORE_RECORD));
        }
    }
    context.metrics.count_write();
    warn!(%namespace, "{THIS_IS_A_COPY}");
    Ok(true)
}

/// Declares a record that has no declaration, if the namespace is provably no copy. Somebody has then put the record
/// back or made it up, which must not stop the operator. Returns whether it has, which leaves an open restore.
pub(super) async fn accept_stray_record(
    context: &Context,
    namespace: &str,
    snapshot: &NamespaceSnapshot,
) -> Result<bool, WriteError> {
    let record = find(snapshot, ChildKind::ConfigMap, RESTORE_RECORD);
    let Some(record) = record.filter(|_| is_established(snapshot)) else {
        return Ok(false);
    };
    let restore = Restore {
        id: record.uid().chars().take(8).collect(),
        is_declared: true,
        ..Restore::default()
    };
    let mut patch = patch(record, &json!({annotation::UID: record.uid()}));
    patch["data"] = restore_record::data(&restore, record.uid());
    let target = Target::of(ChildKind::ConfigMap.into());
    context.writer.merge(namespace, &target, RESTORE_RECORD, &patch).await?;
    context.metrics.count_write();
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
    if snapshot.state.observed.keys.restore.is_some() || !snapshot.plan.steps.iter().any(is_irreversible) {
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

/// Returns one of the `witnesses` that is a copy, unless the declared restore in `record` covers it. `manifest_uid` returns the
/// UID of the manifest to which an object belongs.
fn copied_witness<'a, 'b>(
    record: Option<&LiveChild>,
    witnesses: &[&'b LiveChild],
    manifest_uid: impl Fn(&LiveChild) -> Option<&'a str>,
) -> Option<&'b LiveChild> {
    let is_just_declared = record.is_some_and(|it| !is_original(it));
    let is_copied = |object: &&LiveChild| {
        recorded_uid(object).is_some_and(|uid| uid != object.uid() && Some(uid) != manifest_uid(object))
    };
    witnesses.iter().copied().find(is_copied).filter(|_| !is_just_declared)
}

/// Returns whether the operator has recorded a genesis or set up a node in this very namespace. Copied objects were then only put
/// back. A key proves nothing, because Git may bring a user's key into a copy too.
fn is_established(snapshot: &NamespaceSnapshot) -> bool {
    let accounts = &snapshot.state.live_values.accounts;
    snapshot
        .state
        .live
        .values()
        .any(|object| match (object.kind, object.owner()) {
            (ChildKind::ConfigMap, Some(ObjectRef::Group(_))) => is_original(object),
            (ChildKind::StatefulSet, Some(ObjectRef::Node(_))) => {
                bound_account(object.body()).is_some_and(|(name, uid)| accounts.get(name).is_some_and(|it| it == uid))
            }
            _ => false,
        })
}

/// Returns the kind and name of an object that was copied from elsewhere, if there is one.
pub(super) fn copied_object(snapshot: &NamespaceSnapshot) -> Option<String> {
    let manifests = &snapshot.cached.manifests;
    let manifest_uid = |object: &LiveChild| manifests.metadata(&object.owner()?)?.uid.as_deref();
    let object = copied_witness(None, &Vec::from_iter(annotated(snapshot)), manifest_uid)?;
    Some(format!("{} {}", object.kind, object.name))
}

/// Writes the annotations that are missing or outdated. A failure is retried, and holds nothing else up.
pub(super) async fn annotate(context: &Context, namespace: &str, snapshot: &NamespaceSnapshot) {
    let observed = &snapshot.state.observed;
    let manifests = &snapshot.cached.manifests;
    let has_first_block = |genesis: &&GenesisRecord| {
        let with_block = observed.answers.reports.iter().filter_map(|(node, report)| {
            let found = report.groups.get(&genesis.id)?;
            (found.has_blocks() && found.genesis_hash == Some(genesis.hash)).then_some(node)
        });
        let group = manifests.groups.get(&genesis.group);
        !observed.groups.started.contains(&genesis.group)
            && group.is_some_and(|it| Witnesses::from_statuses(manifests, it).suffice(with_block))
    };
    let starting = snapshot.plan.desired.genesis.iter().filter(has_first_block);
    let starting: BTreeSet<_> = starting.map(|it| names::genesis(&it.group)).collect();
    let mut objects = witnesses(snapshot);
    // The manifests of some copied keys may arrive only later.
    let is_other = |object: &&LiveChild| !objects.iter().any(|it| std::ptr::eq(*it, *object));
    let others: Vec<_> = annotated(snapshot).filter(is_other).collect();
    objects.extend(others);
    // The record comes last: while only it is an original, the namespace would count as a copy again.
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

/// Returns all objects with a recorded UID apart from the record of a restore, whether or not their manifests exist.
fn annotated(snapshot: &NamespaceSnapshot) -> impl Iterator<Item = &LiveChild> {
    let all = snapshot.state.live.values();
    all.filter(|it| recorded_uid(it).is_some() && it.name != RESTORE_RECORD)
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
    fn namespace_is_marked_only_for_copies_that_no_restore_covers() {
        let recorded = [None, Some("manifest"), Some("here"), Some("elsewhere")];
        let [new, generated, original, copy] = recorded.map(|recorded| {
            let metadata = json!({"uid": "here", "annotations": {annotation::UID: recorded}});
            LiveChild::new(ChildKind::ConfigMap, "a", json!({"metadata": metadata}))
        });
        for (what, record, witnesses, is_marked) in [
            ("a first start", None, [&new, &new], false),
            ("keys that were just generated", None, [&generated, &new], false),
            ("a copy beside a generated key", None, [&generated, &copy], true),
            ("a copy beside a key from Git", None, [&copy, &original], true),
            ("a copied namespace", None, [&new, &copy], true),
            ("a restore that has just begun", Some(&new), [&copy, &copy], false),
            ("a restored namespace", Some(&original), [&original, &new], false),
            ("a loss after a restore", Some(&original), [&copy, &copy], true),
        ] {
            assert_eq!(
                copied_witness(record, &witnesses, |_| Some("manifest")).is_some(),
                is_marked,
                "{what}"
            );
        }
        assert!(copied_witness(None, &[&generated], |_| Some("the manifest's copy")).is_some());
    }
}
