//! Enlarges the volumes that run short of space, up to `spec.storage.maxSize`.
//!
//! An expansion is a patch of its own, and lowering then keeps the larger request. As a part of the generated claim, a
//! refused expansion would hold back the node's restarts and upgrades, although nobody has changed its manifest.

use althing_planner::disk::is_short;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::NodeName;
use althing_planner::quantity;
use althing_types::status::DiskStatus;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use tracing::{info, warn};

use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::Target;
use crate::cache::Kind;
use crate::child::ChildKind;
use crate::lower::Volume;
use crate::metrics::Failure;
use crate::names::{self, annotation};

/// The least time between two expansions of a volume, because cloud providers limit their frequency.
const PAUSE: SignedDuration = SignedDuration::from_hours(6);
const GIB: u128 = 1 << 30;

#[derive(Debug, PartialEq, Eq)]
enum Growth {
    /// The claim is to request this size.
    To(String),
    /// The volume cannot grow now. Holds the note for the Node's status.
    Held(String),
}

/// Decides whether a volume grows. Returns `None` if there is nothing to do or to report.
fn decide(volume: &Volume, disk: DiskStatus, limit: &str, now: Timestamp) -> Option<Growth> {
    let capacity = volume.capacity.as_deref()?;
    let capacity_bytes = quantity::bytes(capacity)?;
    let limit_bytes = quantity::bytes(limit)?;
    let disk_bytes = u128::from(disk.size_bytes);
    let is_pending = quantity::bytes(&volume.request)? > capacity_bytes;
    if !is_pending && disk_bytes > capacity_bytes * 2 {
        return Some(Growth::Held(format!(
            "spec.storage.maxSize has no effect, because its volume of {capacity} is part of a larger file system: remove the field, and watch the free space there"
        )));
    }
    if !is_short(disk) {
        return None;
    }
    let next = volume.grown_at.and_then(|at| at.checked_add(PAUSE).ok());
    let obstacle = if is_pending {
        format!(
            "is waiting to be expanded to {}: the events of its PersistentVolumeClaim say why",
            volume.request
        )
    } else if capacity_bytes >= limit_bytes {
        "has reached spec.storage.maxSize: raise that, or set retention.days in spec.settings".to_owned()
    } else if let Some(next) = next.filter(|next| now < *next) {
        format!("grows again at {next:.0}: raise spec.storage.size if that is too late")
    } else if disk_bytes < capacity_bytes / 5 * 4 {
        // A file system takes far less than a fifth for itself, and one that has missed an expansion lacks a third.
        "its file system has not grown with the volume: see the events of its pod, or restart the node".to_owned()
    } else {
        let gibibytes = (capacity_bytes * 3 / 2).div_ceil(GIB);
        let size = if gibibytes * GIB < limit_bytes {
            format!("{gibibytes}Gi")
        } else {
            limit.to_owned()
        };
        return Some(Growth::To(size));
    };
    Some(Growth::Held(format!(
        "its volume of {capacity} is short of space and {obstacle}"
    )))
}

/// Decides about the volume of `node`, if it may grow and the node keeps its ledgers there.
fn growth_of(snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<Growth> {
    let live_values = &snapshot.state.live_values;
    if !live_values.on_volume.contains(node)
        || live_values.leaving.contains(node)
        || snapshot.plan.desired.is_stored(node)
    {
        return None;
    }
    let storage = snapshot.cached.manifests.nodes.get(node)?.spec.storage.as_ref()?;
    decide(
        live_values.volumes.get(node)?,
        snapshot.state.observed.answers.reports.get(node)?.disk?,
        storage.max_size.as_deref()?,
        snapshot.now,
    )
}

/// Requests the expansions that are due, and notes in a Node's status why its volume cannot grow. A refused expansion
/// is tried again in the next reconciliation.
pub(super) async fn enlarge(reconciliation: &mut Reconciliation<'_>, snapshot: &NamespaceSnapshot) {
    for node in snapshot.state.observed.answers.reports.keys() {
        let note = match growth_of(snapshot, node) {
            None => None,
            Some(Growth::Held(note)) => Some(note),
            Some(Growth::To(size)) => request(reconciliation, snapshot, node, &size).await,
        };
        reconciliation
            .failures
            .note(ObjectRef::Node(node.clone()), note.into_iter().collect());
    }
}

/// Makes a node's claim request `size`, unless it has changed since the snapshot. Returns a note if that fails.
async fn request(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    node: &NodeName,
    size: &str,
) -> Option<String> {
    let context = reconciliation.context;
    let namespace = reconciliation.namespace.as_str();
    let kind = ChildKind::PersistentVolumeClaim;
    let claim = snapshot.state.live.get(&(kind, names::data(node)))?;
    let annotations = json!({annotation::GROWN_AT: snapshot.now.to_string()});
    let patch = json!({
        "metadata": {"resourceVersion": claim.resource_version(), "annotations": annotations},
        "spec": {"resources": {"requests": {"storage": size}}},
    });
    let target = Target::of(Kind::Child(kind));
    match context.writer.merge(namespace, &target, &claim.name, &patch).await {
        Ok(()) => {
            info!(%namespace, %node, "its volume is short of space and grows to {size}");
            context.metrics.count_write();
            // The next status shows the pending expansion, even if nothing else happens to the claim.
            context.queue.push(namespace);
            None
        }
        Err(error) => {
            warn!(%namespace, %node, "{error}");
            context.metrics.count_failure(Failure::Child(kind, &error));
            error.is_user_visible().then(|| {
                format!(
                    "its volume is short of space and cannot grow to {size}; check the quota, and allowVolumeExpansion of its StorageClass: {error}"
                )
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    fn volume(request: &str, capacity: &str) -> Volume {
        Volume {
            request: request.to_owned(),
            capacity: Some(capacity.to_owned()),
            ..Volume::default()
        }
    }

    /// A file system on a device of `size`, which is short of space.
    fn short(size: &str) -> DiskStatus {
        DiskStatus {
            size_bytes: u64::try_from(quantity::bytes(size).unwrap() / 100 * 95).unwrap(),
            ..DiskStatus::default()
        }
    }

    #[test]
    fn volume_grows_by_half_every_six_hours_up_to_its_limit() {
        let mut live = volume("10Gi", "10Gi");
        let mut steps = vec![];
        for hour in 0..48 {
            let now = NOW + SignedDuration::from_hours(hour);
            if let Some(Growth::To(size)) = decide(&live, short(&live.request), "30G", now) {
                live = volume(&size, &size);
                live.grown_at = Some(now);
                steps.push(format!("{hour}: {size}"));
            }
        }
        assert_eq!(steps, ["0: 15Gi", "6: 23Gi", "12: 30G"]);
    }

    #[test]
    fn volume_with_enough_space_stays() {
        let disk = DiskStatus {
            free_bytes: 5 << 30,
            ..short("10Gi")
        };
        for limit in ["1", "10Gi", "999999Ti"] {
            assert_eq!(decide(&volume("10Gi", "10Gi"), disk, limit, NOW), None);
        }
    }

    #[test]
    fn status_says_why_a_volume_does_not_grow() {
        for (request, capacity, disk, words) in [
            ("15Gi", "10Gi", "10Gi", "expanded to 15Gi"),
            ("15Gi", "15Gi", "10Gi", "has not grown"),
            ("10Gi", "10Gi", "500Gi", "larger file system"),
            ("30Gi", "30Gi", "30Gi", "has reached"),
            ("40Gi", "40Gi", "40Gi", "has reached"),
        ] {
            let growth = decide(&volume(request, capacity), short(disk), "30Gi", NOW);
            assert!(
                matches!(&growth, Some(Growth::Held(note)) if note.contains(words)),
                "{growth:?}"
            );
        }
    }
}
