//! The cache of watched objects: one shelf per namespace, so that a reconciliation reads a consistent snapshot.
//!
//! Invariants: it holds no private keys (Secrets are watched as metadata); an older version of an object never replaces a newer one, so a
//! lagging watch does not hide the operator's writes; warnings about a pod are dropped once the pod appears.

mod budget;
mod feed;
mod item;
mod lists;
mod machine;
mod warning;
mod watch;

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

pub use budget::Budget;
pub use item::{Entry, Item, Kind, Manifest, Moment, PodFacts, SecretFacts, StatefulSetFacts, child_entry};
use item::{is_newer, is_older};
pub use lists::StorePutBack;
pub use machine::MachineFacts;
pub use warning::{WarningFacts, WarningKind, warning};
pub use watch::{Extent, Watching, start};

/// Deleted objects that are remembered: more than are deleted while one answer is on its way.
const ENDED_MAX: usize = 4096;

/// The objects of one namespace.
pub type Shelf = BTreeMap<(Kind, String), Arc<Entry>>;

/// Everything that is watched, by namespace.
#[derive(Debug, Default)]
pub struct World {
    /// Of each namespace.
    pub budget: Budget,
    shelves: Mutex<HashMap<String, Shelf>>,
    /// The objects that were deleted last. An answer to a write may come after the news that its object is gone.
    ended: Mutex<VecDeque<Ended>>,
    /// The kinds of a listed namespace whose last list was forbidden.
    forbidden: Mutex<BTreeSet<(String, Kind)>>,
    /// How much was taken in.
    moments: AtomicU64,
    /// The machines, where they are watched.
    machines: Mutex<Arc<BTreeMap<String, MachineFacts>>>,
}

/// An object that was deleted.
#[derive(Debug)]
struct Ended {
    uid: String,
    version: String,
    at: Moment,
}

impl World {
    /// An empty one.
    pub fn with_budget(budget: Budget) -> Self {
        Self {
            budget,
            ..Self::default()
        }
    }

    fn forbidden(&self) -> MutexGuard<'_, BTreeSet<(String, Kind)>> {
        self.forbidden.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the operator lacks its rights in a namespace, and therefore knows only a part of it.
    pub fn is_forbidden(&self, namespace: &str) -> bool {
        self.forbidden().iter().any(|(of, _)| of == namespace)
    }

    /// Whether a new list of this kind would bring objects that were dropped and have room now.
    fn needs_list(&self, covers: impl Fn(&str) -> bool, kind: Kind) -> bool {
        self.shelves().iter().any(|(namespace, shelf)| {
            let mut of_kind = shelf
                .range((kind, String::new())..)
                .take_while(|((of, _), _)| *of == kind);
            covers(namespace)
                && of_kind.any(|(_, entry)| matches!(entry.item, Item::Dropped(_)))
                && self.budget.covers(shelf.values().map(|entry| entry.bytes))
        })
    }

    /// The present: whatever was taken in before is earlier.
    pub fn now(&self) -> Moment {
        Moment(self.moments.fetch_add(1, Ordering::AcqRel))
    }

    fn shelves(&self) -> MutexGuard<'_, HashMap<String, Shelf>> {
        self.shelves.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The namespace as it is known now.
    pub fn shelf(&self, namespace: &str) -> Shelf {
        self.shelves().get(namespace).cloned().unwrap_or_default()
    }

    /// The namespaces that hold anything.
    pub fn namespaces(&self) -> Vec<String> {
        self.shelves().keys().cloned().collect()
    }

    fn ended(&self) -> MutexGuard<'_, VecDeque<Ended>> {
        self.ended.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this is what an object was before its deletion. One that only lost the labels by which it is watched may come back.
    fn has_ended(&self, entry: &Entry) -> bool {
        let ended = self.ended();
        let mut same = ended.iter().filter(|ended| ended.uid == entry.uid);
        same.any(|ended| !is_newer(&entry.resource_version, &ended.version))
    }

    /// The version that was known of an object before a complete list was asked for, where the list has an older one. A list is never older
    /// than what was known before it, so the store itself was put back.
    pub fn version_before(&self, namespace: &str, entry: &Entry, asked: Moment) -> Option<String> {
        if matches!(entry.kind(), Kind::Warning(_)) {
            // Many events are kept under the name of one object.
            return None;
        }
        let known = self.entry(namespace, entry.kind(), &entry.name);
        let known = known.map(|known| (known.taken_in, known.resource_version.clone()));
        let ended = self.ended();
        let ended = ended.iter().filter(|ended| ended.uid == entry.uid);
        let mut versions = known
            .into_iter()
            .chain(ended.map(|ended| (ended.at, ended.version.clone())));
        let before = versions.find(|(at, version)| *at < asked && is_older(&entry.resource_version, version));
        before.map(|(_, version)| version)
    }

    fn entry(&self, namespace: &str, kind: Kind, name: &str) -> Option<Arc<Entry>> {
        self.shelves()
            .get(namespace)
            .and_then(|shelf| shelf.get(&(kind, name.to_owned())).cloned())
    }

    /// Takes an object in; false when it was deleted, a newer version of it is there already, or this very one, or a warning is of the past.
    pub fn put(&self, namespace: &str, mut entry: Entry) -> bool {
        entry.taken_in = self.now();
        let mut shelves = self.shelves();
        let shelf = shelves.entry(namespace.to_owned()).or_default();
        let key = (entry.kind(), entry.name.clone());
        let is_news = shelf.get(&key).is_none_or(|known| entry.is_newer_than(known))
            && !warning::is_past(shelf, &entry)
            && !self.has_ended(&entry);
        if is_news {
            if let Some(past) = warning::ended_by(shelf, &entry) {
                shelf.remove(&past);
            }
            let others = shelf.iter().filter(|(other, _)| **other != key);
            if !self
                .budget
                .covers(others.map(|(_, other)| other.bytes).chain([entry.bytes]))
            {
                entry.item = Item::Dropped(key.0);
            }
            shelf.insert(key, Arc::new(entry));
        } else if shelf.is_empty() {
            shelves.remove(namespace);
        }
        is_news
    }

    /// Takes in the answer to a write. One with what somebody else changed in a manifest meanwhile is left to the watch: it is news there, and
    /// lets the namespace be looked at again.
    pub fn learn(&self, namespace: &str, entry: Entry) {
        let known = self.entry(namespace, entry.kind(), &entry.name);
        if known.is_none_or(|known| !entry.is_changed_since(&known)) {
            self.put(namespace, entry);
        }
    }

    /// Forgets an object whose deletion, at this version, the watch has told.
    pub fn end(&self, namespace: &str, kind: Kind, name: &str, uid: &str, version: &str) -> bool {
        {
            let mut ended = self.ended();
            ended.truncate(ENDED_MAX - 1);
            ended.push_front(Ended {
                uid: uid.to_owned(),
                version: version.to_owned(),
                at: self.now(),
            });
        }
        self.remove(namespace, kind, name, Some(uid))
    }

    /// Forgets an object; one of another uid that has taken its name stays.
    pub fn remove(&self, namespace: &str, kind: Kind, name: &str, uid: Option<&str>) -> bool {
        let mut shelves = self.shelves();
        let Some(shelf) = shelves.get_mut(namespace) else {
            return false;
        };
        let key = (kind, name.to_owned());
        let is_it = shelf
            .get(&key)
            .is_some_and(|known| uid.is_none_or(|uid| known.uid == uid));
        if is_it {
            shelf.remove(&key);
        }
        if shelf.is_empty() {
            shelves.remove(namespace);
        }
        is_it
    }

    /// After a complete list of one kind: whatever was not listed, and known before the list was asked for, is gone.
    /// Returns the namespaces that lost something.
    pub fn retain(
        &self,
        covers: impl Fn(&str) -> bool,
        kind: Kind,
        listed: &BTreeSet<(String, String)>,
        asked: Moment,
    ) -> Vec<String> {
        let mut changed = vec![];
        let mut shelves = self.shelves();
        for (namespace, shelf) in shelves.iter_mut() {
            if !covers(namespace) {
                continue;
            }
            let before = shelf.len();
            shelf.retain(|(of, name), entry| {
                *of != kind || entry.taken_in >= asked || listed.contains(&(namespace.clone(), name.clone()))
            });
            if shelf.len() != before {
                changed.push(namespace.clone());
            }
        }
        shelves.retain(|_, shelf| !shelf.is_empty());
        changed
    }

    /// Notes what keeps new pods from a machine; true when that is news.
    pub fn set_machine(&self, machine: &str, facts: MachineFacts) -> bool {
        let mut machines = self.machines.lock().unwrap_or_else(PoisonError::into_inner);
        let machines = Arc::make_mut(&mut machines);
        let before = match facts == MachineFacts::default() {
            true => machines.remove(machine),
            false => machines.insert(machine.to_owned(), facts.clone()),
        };
        before.unwrap_or_default() != facts
    }

    /// The machines; none where they are not watched.
    pub fn machines(&self) -> Arc<BTreeMap<String, MachineFacts>> {
        Arc::clone(&self.machines.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The namespaces with a pod on this machine.
    pub fn namespaces_on(&self, machine: &str) -> Vec<String> {
        let on_it =
            |entry: &Arc<Entry>| matches!(&entry.item, Item::Pod(pod) if pod.machine.as_deref() == Some(machine));
        let shelves = self.shelves();
        let found = shelves.iter().filter(|(_, shelf)| shelf.values().any(on_it));
        found.map(|(namespace, _)| namespace.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::Node;
    use serde_json::json;

    use super::*;

    fn entry(name: &str, uid: &str, version: &str) -> Entry {
        Entry {
            bytes: 1,
            name: name.to_owned(),
            uid: uid.to_owned(),
            resource_version: version.to_owned(),
            taken_in: Moment::default(),
            item: Item::Secret(SecretFacts::default()),
        }
    }

    #[test]
    fn an_answer_that_comes_after_the_deletion_brings_nothing_back() {
        let world = World::default();
        world.put("a", entry("s", "1", "10"));
        assert!(world.end("a", Kind::Secret, "s", "1", "12"));
        assert!(!world.put("a", entry("s", "1", "11")));
        assert!(world.namespaces().is_empty());
        assert!(world.put("a", entry("s", "1", "13")), "it had only lost its labels");
        assert!(world.end("a", Kind::Secret, "s", "1", "14"));
        assert!(world.put("a", entry("s", "2", "15")), "another one of its name");
    }

    #[test]
    fn a_change_that_comes_with_an_answer_is_left_to_the_watch() {
        let node = |version: &str, generation: i64| {
            let metadata = json!({"name": "n", "uid": "1", "resourceVersion": version, "generation": generation});
            let spec = json!({"agency": "a", "storage": {"size": "1Gi"}});
            let object =
                json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": metadata, "spec": spec});
            let node: Node = serde_json::from_value(object).unwrap();
            Entry::of(&node.metadata.clone(), Item::Node(Ok(Box::new(node))))
        };
        let world = World::default();
        world.put("a", node("10", 1));
        world.learn("a", node("11", 1));
        assert!(!world.put("a", node("11", 1)), "the operator's own status is no news");
        world.learn("a", node("13", 2));
        assert!(world.put("a", node("12", 2)), "a person's change");
    }

    #[test]
    fn an_older_version_never_replaces_a_newer_one() {
        let world = World::default();
        assert!(world.put("a", entry("s", "1", "10")));
        assert!(!world.put("a", entry("s", "1", "9")), "a watch that lags behind");
        assert!(!world.put("a", entry("s", "1", "10")), "what was written comes back");
        assert!(world.put("a", entry("s", "2", "11")), "made again");
        assert_eq!(world.shelf("a").len(), 1);
    }

    #[test]
    fn a_late_deletion_spares_what_was_made_again() {
        let world = World::default();
        world.put("a", entry("s", "2", "11"));
        assert!(!world.remove("a", Kind::Secret, "s", Some("1")));
        assert!(world.remove("a", Kind::Secret, "s", Some("2")));
        assert!(world.namespaces().is_empty());
    }

    #[test]
    fn a_list_of_one_namespace_clears_no_other() {
        let world = World::default();
        world.put("a", entry("s", "1", "1"));
        world.put("b", entry("s", "2", "2"));
        let asked = world.now();
        assert_eq!(
            world.retain(|it| it == "a", Kind::Secret, &BTreeSet::new(), asked),
            ["a"]
        );
        assert_eq!(world.namespaces(), ["b"]);
    }

    #[test]
    fn an_object_written_after_the_list_was_asked_for_stays() {
        let world = World::default();
        let asked = world.now();
        world.put("a", entry("s", "1", "7"));
        assert!(world.retain(|_| true, Kind::Secret, &BTreeSet::new(), asked).is_empty());
        assert_eq!(world.namespaces(), ["a"]);
        assert_eq!(
            world.version_before("a", &entry("s", "1", "6"), asked),
            None,
            "the list is the older one"
        );
    }

    #[test]
    fn a_list_older_than_what_was_known_before_it_shows_a_restore() {
        let world = World::default();
        world.put("a", entry("changed", "1", "9"));
        world.put("a", entry("deleted", "2", "4"));
        world.end("a", Kind::Secret, "deleted", "2", "8");
        let asked = world.now();
        let before = |one: &Entry| world.version_before("a", one, asked);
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
    fn object_is_listed_again_when_its_namespace_has_room() {
        let world = World::with_budget(Budget(1));
        let is_refused = |namespace| world.budget.refusal(&world.shelf(namespace)).is_some();
        let (first, second) = (entry("first", "1", "1"), entry("second", "2", "2"));
        let kind = first.kind();
        for (namespace, entry) in [("a", &first), ("a", &second), ("b", &first)] {
            world.put(namespace, entry.clone());
        }
        assert!(is_refused("a") && !is_refused("b") && !world.needs_list(|_| true, kind));
        world.remove("a", kind, "first", None);
        assert!(is_refused("a") && world.needs_list(|_| true, kind) && !world.needs_list(|it| it == "b", kind));
        assert!(world.put("a", second) && !is_refused("a"));
    }
}
