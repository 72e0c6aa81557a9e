//! Limits the memory that the cached objects of one namespace may use.
//!
//! For objects beyond the limit, the cache keeps only names and versions. Such a namespace is not reconciled, because a
//! plan made from some of its objects would treat the others as deleted.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::ConsortiumSpec;
use althing_planner::manifest::{Manifest, NamespaceManifests, Object};
use althing_planner::plan::cost;

use super::{Item, NamespaceObjects};
use crate::child::{Child, ChildKind};

/// The minimum charge for an object against the memory budget, so that the budget also limits the number of objects.
const OBJECT_BYTES: usize = 1 << 10;
/// The minimum charge for a manifest against the memory budget. It is higher than for other objects, because a manifest
/// costs time in every reconciliation.
const MANIFEST_BYTES: usize = 16 << 10;
/// How many object names the cache keeps for a namespace, in addition to the largest number of objects that fit into
/// its memory budget.
const SPARE_NAMES: usize = 1024;
/// The maximum length of a cached object's name. The API server does not limit the names of PodDisruptionBudgets and
/// Events.
const NAME_BYTES_MAX: usize = 253;
/// The name of the placeholder entry that represents all objects of a kind whose names could not be cached. Only a
/// later full list removes it. It cannot collide with a real name, which never contains a slash.
pub(super) const OVERFLOW: &str = "~/overflow";
/// The approximate number of Kubernetes objects that are generated for one Node.
const CHILDREN: usize = 10;

/// Returns whether an object name can be a cache key. It must be short and ASCII, because different names with invalid
/// UTF-8 become equal in JSON.
pub(super) const fn is_cacheable(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX && name.is_ascii()
}

/// The maximum memory, in bytes, for the cached objects of each namespace. The default is unlimited.
#[derive(Clone, Copy, Debug)]
pub struct MemoryBudget(pub usize);

impl Default for MemoryBudget {
    fn default() -> Self {
        Self(usize::MAX)
    }
}

/// The objects that the manifests of a namespace ask for do not fit into its [`MemoryBudget`].
#[derive(Debug, thiserror::Error)]
#[error(
    "the namespace is not reconciled: the objects for its manifests would exceed {limit_mib} MiB. Undo the last change to the \
     manifests, or have the operator's ALTHING_NAMESPACE_MIB raised"
)]
pub struct BudgetExceeded {
    limit_mib: usize,
}

impl MemoryBudget {
    /// Returns whether the sum of `sizes`, in bytes, fits into the budget. It stops adding at the limit, so that a
    /// flood of small objects does not take quadratic time.
    pub(super) fn covers(self, mut sizes: impl Iterator<Item = usize>) -> bool {
        sizes.try_fold(self.0, usize::checked_sub).is_some()
    }

    /// Returns the number of cache entries in a namespace beyond which not even the names of further objects are kept.
    pub(super) const fn names_max(self) -> usize {
        self.0 / OBJECT_BYTES + SPARE_NAMES
    }

    /// Collects lazily generated objects, and fails as soon as they and the `cached` objects exceed the budget.
    /// Generated objects repeat templates, trusted certificates and files, so small manifests can expand to gigabytes.
    ///
    /// Sizes are counted as the cache will count them after the writes. Otherwise the writes could push the namespace
    /// over its budget, where it is no longer reconciled and nothing would shrink the objects again.
    pub(crate) fn collect(
        self,
        cached: &NamespaceObjects,
        children: impl Iterator<Item = Child>,
    ) -> Result<Vec<Child>, BudgetExceeded> {
        let mut collected = Vec::new();
        let mut bytes: usize = cached.values().map(|entry| entry.bytes).sum();
        for child in children {
            let known = cached.get(&(child.kind.into(), child.name.clone()));
            let wanted = cost::cached(&child.body.to_string()).max(OBJECT_BYTES);
            // A child that shrinks frees nothing yet: its write may come last, or fail.
            bytes += wanted.saturating_sub(known.map_or(0, |entry| entry.bytes));
            if bytes > self.0 {
                return Err(BudgetExceeded {
                    limit_mib: self.0 >> 20,
                });
            }
            collected.push(child);
        }
        Ok(collected)
    }

    /// Returns the bytes of a namespace's memory budget that are available for all copies of genesis documents, which
    /// are stored in ConfigMaps. Cached objects of other kinds are subtracted. So is a quarter of the budget, for the
    /// other contents of ConfigMaps and for objects that are not written yet.
    pub(crate) fn genesis_budget(self, cached: &NamespaceObjects) -> usize {
        let others = cached
            .values()
            .filter(|entry| entry.kind() != ChildKind::ConfigMap.into());
        (self.0 - self.0 / 4).saturating_sub(others.map(|entry| entry.bytes).sum())
    }

    /// Returns whether the manifests still fit into the memory budget after specs were replaced by stored copies, such
    /// as the last accepted spec of an invalid manifest. The namespace's users can edit those copies, and the cache has
    /// counted only their text, not the templates and root CA keys that they expand to.
    pub fn covers_restored(self, manifests: &NamespaceManifests) -> bool {
        let consortiums = manifests.consortiums.values();
        template_copies(manifests.objects().map(|(_, it)| it)) <= self.0
            && self.covers(consortiums.map(|it| older_chain_keys(&it.spec) * MANIFEST_BYTES))
    }

    /// Returns a message that explains why a namespace with these objects cannot be reconciled: an object is
    /// unreadable, or the budget is exceeded. Returns `None` if it can be reconciled.
    pub fn refusal(self, objects: &NamespaceObjects) -> Option<String> {
        for entry in objects.values() {
            if let Item::Unreadable(kind, why) = &entry.item {
                return Some(format!(
                    "the namespace is not reconciled until {kind} {} is corrected or deleted: {why}",
                    entry.name
                ));
            }
        }
        if template_copies(manifests(objects)) > self.0 {
            return Some(format!(
                "the namespace is not reconciled: the copies of spec.template on its objects would exceed {} MiB. Shorten spec.template",
                self.0 >> 20
            ));
        }
        let dropped = objects.values().find(|entry| matches!(entry.item, Item::Dropped(_)))?;
        if dropped.name == OVERFLOW && self.covers(objects.values().map(|entry| entry.bytes)) {
            return Some(format!(
                "the namespace is not reconciled: its objects were too many, or a name is not ASCII or exceeds {NAME_BYTES_MAX} bytes. Delete any {} with such a name",
                dropped.kind()
            ));
        }
        let largest = objects.values().max_by_key(|entry| entry.bytes)?;
        Some(format!(
            "the namespace is not reconciled: its objects have exceeded {} MiB. There are at least {}; the largest is {} {} with {} KiB. Delete those that \
             are not needed, or have the operator's ALTHING_NAMESPACE_MIB raised",
            self.0 >> 20,
            objects.len(),
            largest.kind(),
            largest.name,
            largest.bytes >> 10
        ))
    }
}

fn manifests(objects: &NamespaceObjects) -> impl Iterator<Item = &dyn Object> {
    objects.values().filter_map(|entry| match &entry.item {
        Item::Manifest(manifest) => Some(&**manifest),
        _ => None,
    })
}

/// Estimates the memory, in bytes, for copying the manifests' `spec.template` (labels, annotations and scheduling
/// settings) to every generated object. This needs an early check, because the plan and the key Secrets get such copies
/// before any generated object is charged to the memory budget.
fn template_copies<'a>(objects: impl Iterator<Item = &'a dyn Object>) -> usize {
    let mut largest = BTreeMap::new();
    let mut owners = 0;
    for object in objects.filter(|it| !it.is_external()) {
        owners += 1;
        let Some(it) = object.template() else { continue };
        let pairs = it.labels.iter().chain(&it.annotations);
        let metadata: usize = pairs.map(|(key, value)| key.len() + value.len()).sum();
        let placement = serde_json::to_string(&(
            &it.node_selector,
            &it.tolerations,
            &it.priority_class_name,
            &it.image_pull_secrets,
            &it.env,
        ));
        let of_kind: &mut usize = largest.entry(object.kind()).or_default();
        *of_kind = (CHILDREN * metadata + placement.map_or(0, |text| cost::cached(&text))).max(*of_kind);
    }
    largest.values().sum::<usize>() * owners
}

/// Returns how many chain keys (root CA keys) have a lower number than the consortium's newest. Every reconciliation
/// looks all of them up, so the budget charges each like a manifest.
fn older_chain_keys(spec: &ConsortiumSpec) -> usize {
    let managed = spec.registrar.as_ref().and_then(|registrar| registrar.managed.as_ref());
    let newest = managed.and_then(|managed| managed.keys.iter().max());
    usize::from(newest.map_or(0, |number| u16::try_from(*number).unwrap_or(u16::MAX).saturating_sub(1)))
}

/// Returns the bytes that a cached object is charged against its namespace's memory budget.
pub(super) fn bytes_of(item: &Item) -> usize {
    let bytes = match item {
        Item::Manifest(manifest) => {
            let older_keys = match manifest {
                Manifest::Consortium(it) => older_chain_keys(&it.spec),
                _ => 0,
            };
            let text = serde_json::to_string(manifest).unwrap_or_default();
            cost::cached(&text).max(MANIFEST_BYTES) + older_keys * MANIFEST_BYTES
        }
        Item::SkippedManifest(_, why) => cost::cached(why).max(MANIFEST_BYTES),
        Item::Child(_, text, _) => cost::cached(text),
        Item::Secret(_) | Item::Pod(_) | Item::Warning(..) | Item::Dropped(_) | Item::Unreadable(..) => {
            cost::cached(&format!("{item:?}"))
        }
    };
    bytes.max(OBJECT_BYTES)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use althing_planner::name::{ConsortiumName, GroupName, Namespace};
    use kube::core::ObjectMeta;
    use serde_json::json;

    use super::*;
    use crate::cache::Entry;
    use crate::testing::{Fixture, node};

    const BUDGET: MemoryBudget = MemoryBudget(2 << 20);

    /// Declares groups 3 to 5 on eight nodes, each with many small accounts.
    fn with_long_lists() -> Fixture {
        let mut fixture = Fixture::four_agencies();
        for name in ["more-0", "more-1"] {
            let model = fixture.manifests.nodes["node-0"].clone();
            fixture.manifests.nodes.insert(node(name), model);
        }
        let account = |number: u32| json!({"address": format!("0xc0de{number:036x}"), "balance": "1"});
        let mut group = fixture.manifests.groups["group-2"].clone();
        group.metadata.uid = None;
        group.spec.genesis.sealers = fixture.manifests.nodes.keys().map(ToString::to_string).collect();
        group.spec.genesis.accounts = serde_json::from_value((0..300).map(account).collect()).unwrap();
        for id in 3..6 {
            group.spec.group_id = id;
            let name = GroupName::new(format!("group-{id}")).unwrap();
            fixture.manifests.groups.insert(name, group.clone());
        }
        fixture.admit();
        fixture
    }

    /// The Groups, and the children of the last plan.
    fn cached(fixture: &Fixture) -> NamespaceObjects {
        let groups = fixture.manifests.groups.iter();
        let groups = groups.map(|(name, it)| (name.to_string(), Item::Manifest(it.clone().into())));
        let children = fixture.children().into_iter().filter(|it| it.kind != ChildKind::Secret);
        let children = children.map(|it| (it.name, Item::Child(it.kind, it.body.to_string().into(), None)));
        let entries = groups.chain(children).map(|(name, item)| {
            let entry = Entry::of(&ObjectMeta::default(), item);
            ((entry.kind(), name), Arc::new(entry))
        });
        entries.collect()
    }

    fn total(objects: &NamespaceObjects) -> usize {
        objects.values().map(|entry| entry.bytes).sum()
    }

    #[test]
    fn children_that_the_cache_would_drop_are_not_written() {
        let mut fixture = with_long_lists();
        let before = cached(&fixture);
        fixture.converge();
        let after = cached(&fixture);
        let fits = |bytes, objects| crate::lower::lower(&fixture.lowering(), MemoryBudget(bytes), objects).is_ok();
        assert!(total(&after) > BUDGET.0, "{}", total(&after));
        assert!(!fits(total(&after) - 1, &before));
        // Secrets count with their content, and nothing counts twice.
        assert!(fits(total(&after) + (256 << 10), &before) && fits(total(&after) + (256 << 10), &after));
    }

    #[test]
    fn group_beyond_the_budget_is_stalled_and_not_recorded() {
        let mut fixture = with_long_lists();
        // The second time, the copies of the first are cached.
        for _ in 0..2 {
            let before = cached(&fixture);
            fixture.observed.genesis_budget = Some(BUDGET.genesis_budget(&before));
            fixture.converge();
            assert!(crate::lower::lower(&fixture.lowering(), BUDGET, &before).is_ok());
            assert!(total(&cached(&fixture)) < BUDGET.0);
            let is_recorded = |name: &str| fixture.observed.genesis.contains_key(name);
            assert_eq!(["group-3", "group-4", "group-5"].map(is_recorded), [true, true, false]);
        }
        let status = fixture
            .observed
            .statuses
            .iter()
            .find(|it| it.object.name() == "group-5");
        let stalled = status
            .unwrap()
            .condition(althing_planner::health::status::ConditionType::Stalled);
        assert!(stalled.unwrap().message.contains("ALTHING_NAMESPACE_MIB"));
    }

    #[test]
    fn rendering_stops_when_trusted_certificates_multiply() {
        let fixture = Fixture::four_agencies();
        let mut lowering = fixture.lowering();
        let budget = MemoryBudget(1 << 20);
        assert!(crate::lower::lower(&lowering, budget, &NamespaceObjects::new()).is_ok());
        let mut desired = lowering.desired.clone();
        desired.trust.values_mut().for_each(|it| it.push("x".repeat(100_000)));
        lowering.desired = &desired;
        assert!(
            crate::lower::lower(&lowering, budget, &NamespaceObjects::new())
                .unwrap_err()
                .to_string()
                .contains("would exceed 1 MiB")
        );
    }

    #[test]
    fn restored_spec_is_refused_when_it_exceeds_the_budget() {
        let is_covered = |newest: u64, bytes| {
            let template = serde_json::json!({"priorityClassName": "x".repeat(bytes)});
            let spec =
                serde_json::json!({"chainId": 1, "registrar": {"managed": {"keys": [newest]}}, "template": template});
            let manifest = serde_json::from_value(serde_json::json!({"metadata": {}, "spec": spec}));
            let mut manifests = NamespaceManifests::new(Namespace::new("a").unwrap());
            manifests
                .consortiums
                .insert(ConsortiumName::new("c").unwrap(), manifest.unwrap());
            MemoryBudget(1 << 20).covers_restored(&manifests)
        };
        assert!(is_covered(2, 100));
        assert!(!is_covered(999, 100) && !is_covered(1 << 31, 100) && !is_covered(2, 1 << 20));
    }

    #[test]
    fn consortium_is_charged_for_every_older_chain_key() {
        let bytes = |newest: u32| {
            let spec = serde_json::json!({"chainId": 1, "registrar": {"managed": {"keys": [newest]}}});
            let manifest = serde_json::from_value(serde_json::json!({"metadata": {}, "spec": spec}));
            bytes_of(&Item::Manifest(Manifest::Consortium(manifest.unwrap())))
        };
        assert_eq!([1, 999].map(bytes), [MANIFEST_BYTES, 999 * MANIFEST_BYTES]);
    }
}
