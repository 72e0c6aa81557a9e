//! Stores the watched objects by namespace, and decides which version of an object is current.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::item::{Entry, Item, Kind, LogicalTime, NamespaceObjects, is_newer, is_older};
use super::machine::ObservedMachine;
use super::warning;

/// The number of recent deletions that the cache remembers. It must exceed the number of objects that are deleted while
/// one response is in flight.
const TOMBSTONES_MAX: usize = 4096;

/// The in-memory cache of all watched Kubernetes objects, by namespace.
#[derive(Debug, Default)]
pub struct ObjectCache {
    by_namespace: Mutex<HashMap<String, NamespaceObjects>>,
    /// Recently deleted objects. The response to a write may arrive after the deletion event of its object.
    tombstones: Mutex<VecDeque<Tombstone>>,
    /// The pairs of namespace and kind whose last list request the API server denied.
    forbidden: Mutex<BTreeSet<(String, Kind)>>,
    /// The counter that supplies the next [`LogicalTime`], by which cache operations are ordered.
    clock: AtomicU64,
    /// The cluster's machines (Kubernetes nodes) by name. Empty if machines are not watched.
    machines: Mutex<Arc<BTreeMap<String, ObservedMachine>>>,
}

/// The record of a deleted object, which keeps a late response from putting it back into the cache.
#[derive(Debug)]
struct Tombstone {
    uid: String,
    version: String,
    at: LogicalTime,
}

impl ObjectCache {
    pub(super) fn forbidden(&self) -> MutexGuard<'_, BTreeSet<(String, Kind)>> {
        self.forbidden.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the operator lacks the permission to list some kind in a namespace, which leaves its cache
    /// incomplete.
    pub fn is_forbidden(&self, namespace: &str) -> bool {
        self.forbidden().iter().any(|(of, _)| of == namespace)
    }

    /// Advances the cache's logical clock, and returns a time that is later than that of every cached entry.
    pub fn now(&self) -> LogicalTime {
        LogicalTime(self.clock.fetch_add(1, Ordering::AcqRel))
    }

    fn by_namespace(&self) -> MutexGuard<'_, HashMap<String, NamespaceObjects>> {
        self.by_namespace.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a snapshot of the cached objects of a namespace.
    pub fn objects(&self, namespace: &str) -> NamespaceObjects {
        self.by_namespace().get(namespace).cloned().unwrap_or_default()
    }

    /// Returns the namespaces that have at least one cached object.
    pub fn namespaces(&self) -> Vec<String> {
        self.by_namespace().keys().cloned().collect()
    }

    fn tombstones(&self) -> MutexGuard<'_, VecDeque<Tombstone>> {
        self.tombstones.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether `entry` is a stale version of an object that has since been deleted. A later version is not
    /// stale: a watch also reports a deletion when an object only loses its labels, and that object may come back.
    fn is_deleted(&self, entry: &Entry) -> bool {
        let tombstones = self.tombstones();
        let mut same = tombstones.iter().filter(|tombstone| tombstone.uid == entry.uid);
        same.any(|tombstone| !is_newer(&entry.resource_version, &tombstone.version))
    }

    /// Detects a restore of etcd. Returns the resource version that was cached for an object before `list_started`, if
    /// the listed `entry` has an older one. Without a restore, a list is never older than what was known before it.
    pub fn version_before(&self, namespace: &str, entry: &Entry, list_started: LogicalTime) -> Option<String> {
        if matches!(entry.kind(), Kind::Warning(_)) {
            // Different Events are cached under the name of one object, so their versions prove nothing.
            return None;
        }
        if !entry.name.is_ascii() {
            // Names that differ only in invalid UTF-8 are equal in JSON, so the cached object may be another one.
            return None;
        }
        let known = self.entry(namespace, entry.kind(), &entry.name);
        let known = known.map(|known| (known.cached_at, known.resource_version.clone()));
        let tombstones = self.tombstones();
        let tombstones = tombstones.iter().filter(|tombstone| tombstone.uid == entry.uid);
        let mut versions = known
            .into_iter()
            .chain(tombstones.map(|tombstone| (tombstone.at, tombstone.version.clone())));
        let before = versions.find(|(at, version)| *at < list_started && is_older(&entry.resource_version, version));
        before.map(|(_, version)| version)
    }

    pub(crate) fn entry(&self, namespace: &str, kind: Kind, name: &str) -> Option<Arc<Entry>> {
        self.by_namespace()
            .get(namespace)
            .and_then(|objects| objects.get(&(kind, name.to_owned())).cloned())
    }

    /// Stores an object. Returns `false` and stores nothing if the object was deleted, is already cached at this or a
    /// newer version, or is an obsolete warning.
    pub fn put(&self, namespace: &str, mut entry: Entry) -> bool {
        entry.cached_at = self.now();
        let mut by_namespace = self.by_namespace();
        let objects = by_namespace.entry(namespace.to_owned()).or_default();
        let key = (entry.kind(), entry.name.clone());
        warning::remove_replaced(objects, &entry);
        let is_changed = objects
            .get(&key)
            .is_none_or(|known| is_newer(&entry.resource_version, &known.resource_version))
            && !warning::is_obsolete(objects, &entry)
            && !self.is_deleted(&entry);
        if is_changed {
            if let Some(past) = warning::obsoleted_by(objects, &entry) {
                objects.remove(&past);
            }
            objects.insert(key, Arc::new(entry));
        } else if objects.is_empty() {
            by_namespace.remove(namespace);
        }
        is_changed
    }

    /// Caches the API server's response to a write, unless it also contains another client's change to a manifest. That
    /// change must arrive through the watch, which triggers a reconciliation only for versions that are not cached yet.
    pub fn put_written(&self, namespace: &str, entry: Entry) {
        let known = self.entry(namespace, entry.kind(), &entry.name);
        if known.is_none_or(|known| !entry.is_changed_since(&known)) {
            self.put(namespace, entry);
        }
    }

    /// Handles a deletion event: removes the object and leaves a tombstone at this resource version. Returns whether an
    /// entry was removed.
    pub fn record_deletion(&self, namespace: &str, kind: Kind, name: &str, uid: &str, version: &str) -> bool {
        {
            let mut tombstones = self.tombstones();
            tombstones.truncate(TOMBSTONES_MAX - 1);
            tombstones.push_front(Tombstone {
                uid: uid.to_owned(),
                version: version.to_owned(),
                at: self.now(),
            });
        }
        // A list may already have shown that the object regained its labels.
        let is_late = self
            .entry(namespace, kind, name)
            .is_some_and(|known| is_older(version, &known.resource_version));
        !is_late && self.remove(namespace, kind, name, Some(uid))
    }

    /// Removes an object from the cache, and returns whether it did. If `uid` is given, an object with the same name
    /// but another UID is kept.
    pub fn remove(&self, namespace: &str, kind: Kind, name: &str, uid: Option<&str>) -> bool {
        let mut by_namespace = self.by_namespace();
        let Some(objects) = by_namespace.get_mut(namespace) else {
            return false;
        };
        let key = (kind, name.to_owned());
        let is_same = objects
            .get(&key)
            .is_some_and(|known| uid.is_none_or(|uid| known.uid == uid));
        if is_same {
            objects.remove(&key);
        }
        if objects.is_empty() {
            by_namespace.remove(namespace);
        }
        is_same
    }

    /// Removes the objects of `kind` that a full list did not contain, unless they were cached after `list_started`.
    /// Returns the namespaces that lost an object.
    ///
    /// `covers` selects the namespaces that the list covered, and `listed` holds the namespace and name of each listed
    /// object.
    pub fn retain(
        &self,
        covers: impl Fn(&str) -> bool,
        kind: Kind,
        listed: &BTreeSet<(String, String)>,
        list_started: LogicalTime,
    ) -> Vec<String> {
        let mut changed = vec![];
        let mut by_namespace = self.by_namespace();
        for (namespace, objects) in by_namespace.iter_mut() {
            if !covers(namespace) {
                continue;
            }
            let before = objects.len();
            objects.retain(|(of, name), entry| {
                *of != kind || entry.cached_at >= list_started || listed.contains(&(namespace.clone(), name.clone()))
            });
            if objects.len() != before {
                changed.push(namespace.clone());
            }
        }
        by_namespace.retain(|_, objects| !objects.is_empty());
        changed
    }

    /// Updates the cached state of a machine, except for `is_drifted`. Returns whether the state has changed.
    pub fn set_machine(&self, machine: &str, mut summary: ObservedMachine) -> bool {
        let mut machines = self.machines.lock().unwrap_or_else(PoisonError::into_inner);
        let machines = Arc::make_mut(&mut machines);
        summary.is_drifted = machines.get(machine).is_some_and(|known| known.is_drifted);
        let before = if summary == ObservedMachine::default() {
            machines.remove(machine)
        } else {
            machines.insert(machine.to_owned(), summary.clone())
        };
        before.unwrap_or_default() != summary
    }

    /// Records that Karpenter wants to replace exactly the machines in `drifted`. Returns the machines whose state has
    /// changed.
    pub(super) fn set_drifted(&self, drifted: &std::collections::BTreeSet<String>) -> Vec<String> {
        let mut machines = self.machines.lock().unwrap_or_else(PoisonError::into_inner);
        let machines = Arc::make_mut(&mut machines);
        let mut changed = vec![];
        for (name, summary) in machines
            .iter_mut()
            .filter(|(name, it)| it.is_drifted != drifted.contains(*name))
        {
            summary.is_drifted = !summary.is_drifted;
            changed.push(name.clone());
        }
        machines.retain(|_, summary| *summary != ObservedMachine::default());
        changed
    }

    /// Returns the cluster's machines (Kubernetes nodes) by name. The map is empty if machines are not watched.
    pub fn machines(&self) -> Arc<BTreeMap<String, ObservedMachine>> {
        Arc::clone(&self.machines.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the namespaces that have a cached pod on this machine.
    pub fn namespaces_on(&self, machine: &str) -> Vec<String> {
        let on_it =
            |entry: &Arc<Entry>| matches!(&entry.item, Item::Pod(pod) if pod.machine.as_deref() == Some(machine));
        let by_namespace = self.by_namespace();
        let found = by_namespace.iter().filter(|(_, objects)| objects.values().any(on_it));
        found.map(|(namespace, _)| namespace.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::Node;
    use serde_json::json;

    use super::*;
    use crate::cache::SecretMetadata;

    fn entry(name: &str, uid: &str, version: &str) -> Entry {
        Entry {
            name: name.to_owned(),
            uid: uid.to_owned(),
            resource_version: version.to_owned(),
            cached_at: LogicalTime::default(),
            item: Item::Secret(SecretMetadata::default()),
        }
    }

    #[test]
    fn write_response_is_ignored_after_the_deletion() {
        let cache = ObjectCache::default();
        cache.put("a", entry("s", "1", "10"));
        assert!(cache.record_deletion("a", Kind::Secret, "s", "1", "12"));
        assert!(!cache.put("a", entry("s", "1", "11")));
        assert!(cache.namespaces().is_empty());
        assert!(cache.put("a", entry("s", "1", "13")), "it had only lost its labels");
        assert!(
            !cache.record_deletion("a", Kind::Secret, "s", "1", "12"),
            "a watch that lags behind"
        );
        assert!(cache.record_deletion("a", Kind::Secret, "s", "1", "14"));
        assert!(cache.put("a", entry("s", "2", "15")), "another one of its name");
    }

    #[test]
    fn a_change_that_comes_with_an_answer_is_left_to_the_watch() {
        let node = |version: &str, generation: i64| {
            let metadata = json!({"name": "n", "uid": "1", "resourceVersion": version, "generation": generation});
            let spec = json!({"agency": "a", "storage": {"size": "1Gi"}});
            let object =
                json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": metadata, "spec": spec});
            let node: Node = serde_json::from_value(object).unwrap();
            Entry::of(&node.metadata.clone(), Item::Manifest(node.into()))
        };
        let cache = ObjectCache::default();
        cache.put("a", node("10", 1));
        cache.put_written("a", node("11", 1));
        assert!(!cache.put("a", node("11", 1)), "the operator's own status is no news");
        cache.put_written("a", node("13", 2));
        assert!(cache.put("a", node("12", 2)), "a person's change");
    }

    #[test]
    fn an_older_version_never_replaces_a_newer_one() {
        let cache = ObjectCache::default();
        assert!(cache.put("a", entry("s", "1", "10")));
        assert!(!cache.put("a", entry("s", "1", "9")), "a watch that lags behind");
        assert!(!cache.put("a", entry("s", "1", "10")), "what was written comes back");
        assert!(cache.put("a", entry("s", "2", "11")), "made again");
        assert_eq!(cache.objects("a").len(), 1);
    }

    #[test]
    fn a_late_deletion_spares_what_was_made_again() {
        let cache = ObjectCache::default();
        cache.put("a", entry("s", "2", "11"));
        assert!(!cache.remove("a", Kind::Secret, "s", Some("1")));
        assert!(cache.remove("a", Kind::Secret, "s", Some("2")));
        assert!(cache.namespaces().is_empty());
    }

    #[test]
    fn a_list_of_one_namespace_clears_no_other() {
        let cache = ObjectCache::default();
        cache.put("a", entry("s", "1", "1"));
        cache.put("b", entry("s", "2", "2"));
        let list_started = cache.now();
        assert_eq!(
            cache.retain(|it| it == "a", Kind::Secret, &BTreeSet::new(), list_started),
            ["a"]
        );
        assert_eq!(cache.namespaces(), ["b"]);
    }

    #[test]
    fn an_object_written_after_the_list_was_asked_for_stays() {
        let cache = ObjectCache::default();
        let list_started = cache.now();
        cache.put("a", entry("s", "1", "7"));
        assert!(
            cache
                .retain(|_| true, Kind::Secret, &BTreeSet::new(), list_started)
                .is_empty()
        );
        assert_eq!(cache.namespaces(), ["a"]);
        assert_eq!(
            cache.version_before("a", &entry("s", "1", "6"), list_started),
            None,
            "the list is the older one"
        );
    }

    #[test]
    fn a_list_older_than_what_was_known_before_it_shows_a_restore() {
        let cache = ObjectCache::default();
        cache.put("a", entry("changed", "1", "9"));
        cache.put("a", entry("deleted", "2", "4"));
        cache.record_deletion("a", Kind::Secret, "deleted", "2", "8");
        let list_started = cache.now();
        let before = |one: &Entry| cache.version_before("a", one, list_started);
        assert_eq!(before(&entry("changed", "1", "5")).as_deref(), Some("9"));
        assert_eq!(
            before(&entry("changed", "0", "5")).as_deref(),
            Some("9"),
            "it was made anew since the copy"
        );
        assert_eq!(before(&entry("deleted", "2", "4")).as_deref(), Some("8"));
        assert_eq!(before(&entry("changed", "1", "9")), None);
        assert_eq!(before(&entry("other", "3", "1")), None);
    }

    #[test]
    fn no_restore_is_detected_when_two_names_are_equal_in_json() {
        let cache = ObjectCache::default();
        cache.put("a", entry("a\u{fffd}", "2", "2"));
        assert_eq!(
            cache.version_before("a", &entry("a\u{fffd}", "1", "1"), cache.now()),
            None
        );
    }

    #[test]
    fn event_keeps_one_entry_when_it_names_another_object() {
        let cache = ObjectCache::default();
        for name in ["a", "b"] {
            let metadata = json!({"uid": "1", "creationTimestamp": "2026-01-01T00:00:00Z"});
            let event = serde_json::from_value(json!({"metadata": metadata, "regarding": {"name": name}, "note": "x"}));
            if let Some(entry) = warning::warning(warning::WarningKind::PodCreation, &event.unwrap()) {
                cache.put("a", entry);
            }
        }
        assert!(cache.objects("a").keys().map(|(_, name)| name).eq(["b"]));
    }
}
