//! Snapshots for the tests of the driver's decisions.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_planner::plan::{Process, Step};
use jiff::Timestamp;
use kube::core::ObjectMeta;
use serde_json::Value;

use super::snapshot::{NamespaceSnapshot, ObservedState};
use crate::cache::{Entry, Item, Kind, NamespaceObjects, ObservedPod, ObservedStatefulSet};
use crate::child::ChildKind;
use crate::lower::PodProcess;
use crate::names;
use crate::observe::CachedManifests;
use crate::placement::placement;
use crate::secrets::{SecretContents, key_locations};
use crate::testing::{Fixture, applied, node};

impl NamespaceSnapshot {
    /// Builds a snapshot of the four-agency sample. Every node has its desired StatefulSet and a new, running pod.
    pub(super) fn at_rest() -> Self {
        let fixture = Fixture::four_agencies();
        let children = fixture.children();
        let now = Timestamp::UNIX_EPOCH;
        let plan = fixture.plan.unwrap();
        let revision = Some("1".to_owned());
        let sets = children.iter().filter(|child| child.kind == ChildKind::StatefulSet);
        let sets = sets.map(|child| {
            let summary = ObservedStatefulSet {
                is_observed: true,
                revision: revision.clone(),
                ..ObservedStatefulSet::default()
            };
            let item = Item::Child(child.kind, child.body.to_string().into(), Some(summary));
            entry(child.name.clone(), item)
        });
        let pods = plan.desired.processes.iter().map(|process| {
            let pod = ObservedPod {
                process: Some(PodProcess::of(process).to_annotation()),
                revision: revision.clone(),
                created: Some(now),
                is_running: true,
                ..ObservedPod::default()
            };
            entry(names::pod(&process.node), Item::Pod(Box::new(pod)))
        });
        let objects: NamespaceObjects = sets.chain(pods).collect();
        Self {
            objects,
            state: ObservedState {
                contents: SecretContents::default(),
                locations: key_locations(&fixture.manifests),
                observed: fixture.observed,
                live: applied(&children),
                placement: placement(&fixture.manifests, &fixture.settings, &fixture.live_values),
                live_values: fixture.live_values,
            },
            cached: CachedManifests {
                manifests: fixture.manifests,
                unreadable: vec![],
                terminating: vec![],
            },
            plan,
            awaits_first_poll: false,
            now,
        }
    }

    /// Builds a snapshot of the four-agency sample with a plan that restarts these nodes.
    pub(super) fn restarting(nodes: &[&str]) -> Self {
        let mut snapshot = Self::at_rest();
        let steps = nodes.iter().map(|name| Step::RestartProcess(snapshot.process(name)));
        snapshot.plan.steps = steps.collect();
        snapshot
    }

    /// Returns the process that the node's StatefulSet would start.
    pub(super) fn process(&self, name: &str) -> Process {
        let mut all = self.plan.desired.processes.iter();
        all.find(|process| process.node == node(name)).unwrap().clone()
    }

    /// Returns a process for the node that needs a different pod template.
    pub(super) fn changed_process(&self, name: &str) -> Process {
        Process {
            restart_digest: B256::ZERO,
            ..self.process(name)
        }
    }

    pub(super) fn edit_pod(&mut self, name: &str, edit: impl FnOnce(&mut ObservedPod)) {
        let Item::Pod(pod) = self.item(Kind::Pod, names::pod(&node(name))) else {
            unreachable!()
        };
        edit(pod);
    }

    pub(super) fn edit_set(&mut self, name: &str, edit: impl FnOnce(&mut Value, &mut ObservedStatefulSet)) {
        let Item::Child(_, text, Some(summary)) = self.item(ChildKind::StatefulSet.into(), names::node(&node(name)))
        else {
            unreachable!()
        };
        let mut body: Value = serde_json::from_str(text).unwrap();
        edit(&mut body, summary);
        *text = body.to_string().into();
    }

    fn item(&mut self, kind: Kind, name: String) -> &mut Item {
        &mut Arc::make_mut(self.objects.get_mut(&(kind, name)).unwrap()).item
    }
}

fn entry(name: String, item: Item) -> ((Kind, String), Arc<Entry>) {
    let metadata = ObjectMeta {
        uid: Some(format!("uid-of-{name}")),
        resource_version: Some("7".to_owned()),
        name: Some(name.clone()),
        ..ObjectMeta::default()
    };
    let entry = Entry::of(&metadata, item);
    ((entry.kind(), name), Arc::new(entry))
}
