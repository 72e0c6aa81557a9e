//! Derives a node's troubles from objects in the API server's format.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, NodeName};
use althing_planner::plan::{Identity, Observed, PodProblemKind, RestartBlockerKind};
use althing_types::genesis::Cryptography;
use althing_types::status::{GroupStatus, NodeStatus};
use althing_types::{B256, GroupId};
use serde_json::{Value, json};

use super::{ObservationInput, observe};
use crate::cache::{
    Entry, Item, Kind, ObjectCache, ObservedMachine, ObservedPod, ObservedStatefulSet, WarningKind, child_entry,
    warning,
};
use crate::child::ChildKind;
use crate::diff::IncompleteNode;
use crate::names;
use crate::node_client::PollResult;
use crate::secrets::{SecretContents, key_locations, texts};
use crate::testing::{Fixture, node};

const NO_CAPACITY: &str = "0/1 nodes are available: 1 Insufficient memory. no new claims to deallocate";
const NO_VOLUME: &str = "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found";
const NO_CLASS: &str = "storageclass.storage.k8s.io \"no-such-class\" not found";
const QUOTA: &str =
    "pods \"node-0-0\" is forbidden: exceeded quota: none, requested: pods=1, used: pods=0, limited: pods=0";
const BEFORE: &str = "2026-06-01T12:00:00Z";
const AFTER: &str = "2026-06-01T12:00:05Z";

/// The objects of node-0, in the cache.
struct NodeFixture {
    cache: ObjectCache,
    manifests: NamespaceManifests,
    incomplete: BTreeMap<NodeName, IncompleteNode>,
    version: u64,
}

impl NodeFixture {
    /// A StatefulSet without a pod, and a claim that waits.
    fn new() -> Self {
        let mut node_0 = Self {
            cache: ObjectCache::default(),
            manifests: Fixture::four_agencies().manifests,
            incomplete: BTreeMap::new(),
            version: 0,
        };
        node_0.child(ChildKind::StatefulSet, "node-0", "set-1", &Value::Null);
        node_0.claim("Pending");
        node_0
    }

    fn put(&mut self, entry: Option<Entry>) {
        self.cache.put("trade", entry.unwrap());
    }

    fn metadata(&mut self, name: &str, uid: &str) -> Value {
        self.version += 1;
        json!({"name": name, "namespace": "trade", "uid": uid, "resourceVersion": self.version.to_string()})
    }

    fn child(&mut self, kind: ChildKind, name: &str, uid: &str, status: &Value) {
        let metadata = self.metadata(name, uid);
        let object =
            json!({"apiVersion": kind.api_version(), "kind": kind.kind(), "metadata": metadata, "status": status});
        self.put(child_entry(kind, serde_json::from_value(object).unwrap(), None));
    }

    fn claim(&mut self, phase: &str) {
        let status = json!({ "phase": phase });
        self.child(ChildKind::PersistentVolumeClaim, "node-0-data", "claim-1", &status);
    }

    /// A pod without a machine; `why` in the scheduler's words.
    fn pod(&mut self, made: &str, why: Option<&str>) {
        let mut metadata = self.metadata("node-0-0", "pod-1");
        metadata["creationTimestamp"] = json!(made);
        let condition = why.map(|why| json!({"type": "PodScheduled", "status": "False", "message": why}));
        let conditions: Vec<Value> = condition.into_iter().collect();
        let pod = json!({"metadata": metadata, "status": {"conditions": conditions}});
        let pod = serde_json::from_value(pod).unwrap();
        let item = Item::Pod(Box::new(ObservedPod::of(&pod)));
        self.put(Some(Entry::of(&pod.metadata, item)));
    }

    fn delete_pod(&self) {
        assert!(self.cache.remove("trade", Kind::Pod, "node-0-0", Some("pod-1")));
    }

    fn warn(&mut self, kind: WarningKind, name: &str, uid: &str, at: &str, note: &str) {
        let metadata = self.metadata(&format!("{name}.18ab"), "event-1");
        let event = json!({
            "metadata": metadata,
            "regarding": {"kind": kind.events().1, "name": name, "uid": uid},
            "note": note,
            "deprecatedLastTimestamp": at,
            "eventTime": null,
        });
        self.put(warning(kind, &serde_json::from_value(event).unwrap()));
    }

    fn refuse(&mut self, uid: &str, at: &str) {
        let note = format!("create Pod node-0-0 in StatefulSet node-0 failed error: {QUOTA}");
        self.warn(WarningKind::PodCreation, "node-0", uid, at, &note);
    }

    fn warn_of_claim(&mut self) {
        self.warn(WarningKind::Provisioning, "node-0-data", "claim-1", BEFORE, NO_CLASS);
    }

    fn observed(&self, poll: &PollResult, machines: &BTreeMap<String, ObservedMachine>, now: &str) -> Observed {
        observe(&ObservationInput {
            objects: &self.cache.objects("trade"),
            manifests: &self.manifests,
            contents: &SecretContents::default(),
            poll,
            machines,
            incomplete: &self.incomplete,
            refused: &BTreeMap::new(),
            now: now.parse().unwrap(),
        })
    }

    /// A pod that runs on machine m1 since then.
    fn run(&mut self, since: &str) {
        let mut metadata = self.metadata("node-0-0", "pod-1");
        metadata["creationTimestamp"] = json!(since);
        let pod =
            json!({"metadata": metadata, "spec": {"nodeName": "m1", "containers": []}, "status": {"startTime": since}});
        let pod = serde_json::from_value(pod).unwrap();
        let item = Item::Pod(Box::new(ObservedPod::of(&pod)));
        self.put(Some(Entry::of(&pod.metadata, item)));
    }

    fn trouble(&self) -> Option<(PodProblemKind, String)> {
        let observed = self.observed(&PollResult::default(), &BTreeMap::new(), AFTER);
        assert!(
            observed.nodes.problems.len() <= 1,
            "of other nodes: {:?}",
            observed.nodes.problems
        );
        let trouble = observed.nodes.problems.get(&node("node-0"))?;
        Some((trouble.kind, trouble.message.clone()))
    }
}

fn expected(kind: PodProblemKind, message: &str) -> Option<(PodProblemKind, String)> {
    Some((kind, message.to_owned()))
}

#[test]
fn a_pod_without_capacity_is_unschedulable_though_its_claim_waits() {
    let mut node_0 = NodeFixture::new();
    node_0.pod(BEFORE, Some(NO_CAPACITY));
    assert_eq!(node_0.trouble(), expected(PodProblemKind::Unschedulable, NO_CAPACITY));
    node_0.claim("Bound");
    assert_eq!(node_0.trouble(), expected(PodProblemKind::Unschedulable, NO_CAPACITY));
    let disk = "0/1 nodes are available: 1 Insufficient ephemeral-storage.";
    node_0.pod(BEFORE, Some(disk));
    assert_eq!(node_0.trouble(), expected(PodProblemKind::Unschedulable, disk));
}

#[test]
fn a_volume_that_the_scheduler_misses_is_reported_as_the_volume() {
    for why in [
        "persistentvolumeclaim \"node-0-data\" not found",
        "0/1 nodes are available: 1 node(s) didn't find available persistent volumes to bind.",
        "0/1 nodes are available: 1 node(s) did not have enough free storage.",
        "0/2 nodes are available: 1 Insufficient memory, 1 node(s) had volume node affinity conflict.",
        "storageclass.storage.k8s.io \"no-such-class\" not found",
    ] {
        let mut node_0 = NodeFixture::new();
        node_0.pod(BEFORE, Some(why));
        assert_eq!(node_0.trouble(), expected(PodProblemKind::VolumeCannotBind, why));
    }
}

#[test]
fn unbound_claim_is_a_trouble_only_when_it_lasts() {
    let mut node_0 = NodeFixture::new();
    node_0.pod(BEFORE, Some(NO_VOLUME));
    assert_eq!(node_0.trouble(), None, "its volume is being made");
    node_0.pod("2026-06-01T11:56:00Z", Some(NO_VOLUME));
    assert_eq!(node_0.trouble(), expected(PodProblemKind::VolumeCannotBind, NO_VOLUME));
    node_0.claim("Bound");
    assert_eq!(node_0.trouble(), None, "the scheduler has not looked again");
}

#[test]
fn the_claim_s_own_warning_is_reported_until_it_is_bound() {
    let mut node_0 = NodeFixture::new();
    node_0.warn_of_claim();
    assert_eq!(node_0.trouble(), None, "the pod may still be refused or scheduled");
    node_0.pod(BEFORE, None);
    let expected = expected(PodProblemKind::VolumeCannotBind, NO_CLASS);
    assert_eq!(
        node_0.trouble(),
        expected,
        "the scheduler waits for the volume and says nothing"
    );
    node_0.pod(BEFORE, Some(NO_VOLUME));
    assert_eq!(node_0.trouble(), expected, "the claim's controller knows more");
    node_0.claim("Bound");
    node_0.pod(BEFORE, None);
    assert_eq!(node_0.trouble(), None);
}

#[test]
fn pod_has_no_trouble_when_volume_is_pending_without_warning() {
    let mut node_0 = NodeFixture::new();
    node_0.pod(BEFORE, None);
    assert_eq!(node_0.trouble(), None);
}

#[test]
fn a_refused_pod_is_reported_in_the_words_of_the_api_server() {
    let mut node_0 = NodeFixture::new();
    assert_eq!(node_0.trouble(), None);
    node_0.refuse("set-1", BEFORE);
    assert_eq!(node_0.trouble(), expected(PodProblemKind::PodRefused, QUOTA));
}

#[test]
fn an_old_refusal_is_forgotten_when_the_pod_is_there() {
    let mut node_0 = NodeFixture::new();
    node_0.refuse("set-1", BEFORE);
    node_0.pod(AFTER, None);
    assert_eq!(node_0.trouble(), None);
    node_0.refuse("set-1", BEFORE);
    node_0.delete_pod();
    assert_eq!(
        node_0.trouble(),
        None,
        "a restart is no refusal, though the event is listed again"
    );
    node_0.refuse("set-1", "2026-06-01T12:10:00Z");
    assert_eq!(
        node_0.trouble(),
        expected(PodProblemKind::PodRefused, QUOTA),
        "refused anew"
    );
}

#[test]
fn a_pod_is_refused_while_the_one_before_is_still_seen() {
    let mut node_0 = NodeFixture::new();
    node_0.pod(BEFORE, None);
    node_0.refuse("set-1", AFTER);
    assert_eq!(node_0.trouble(), None);
    node_0.delete_pod();
    assert_eq!(node_0.trouble(), expected(PodProblemKind::PodRefused, QUOTA));
}

#[test]
fn a_refusal_of_another_object_of_the_name_is_no_trouble() {
    let mut node_0 = NodeFixture::new();
    node_0.refuse("set-0", BEFORE);
    assert_eq!(node_0.trouble(), None);
}

#[test]
fn a_pod_that_cannot_start_is_reported_in_the_kubelets_words() {
    let mut node_0 = NodeFixture::new();
    node_0.run(BEFORE);
    let note = "MountVolume.SetUp failed for volume \"key\" : secret \"node-0-key\" not found";
    node_0.warn(WarningKind::Mount, "node-0-0", "pod-0", BEFORE, note);
    assert_eq!(node_0.trouble(), None, "of the pod before it");
    node_0.warn(WarningKind::Mount, "node-0-0", "pod-1", BEFORE, note);
    assert_eq!(node_0.trouble(), expected(PodProblemKind::PodCannotStart, note));
}

#[test]
fn a_claim_made_anew_keeps_its_pod_from_being_restarted() {
    let mut node_0 = NodeFixture::new();
    node_0.run(BEFORE);
    let mut claim = |made: &str| {
        let mut metadata = node_0.metadata("node-0-data", "claim-2");
        metadata["creationTimestamp"] = json!(made);
        let object = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata});
        node_0.put(child_entry(
            ChildKind::PersistentVolumeClaim,
            serde_json::from_value(object).unwrap(),
            None,
        ));
        let observed = node_0.observed(&PollResult::default(), &BTreeMap::new(), AFTER);
        observed.nodes.restart_blockers.get(&node("node-0")).map(|it| it.kind)
    };
    assert_eq!(claim(BEFORE), None);
    assert_eq!(claim(AFTER), Some(RestartBlockerKind::VolumeDeleted));
}

#[test]
fn eviction_is_obstructed_when_a_mounted_object_is_missing() {
    let mut node_0 = NodeFixture::new();
    let pod = serde_json::from_value(json!({"metadata": node_0.metadata("node-0-0", "pod-1")})).unwrap();
    let summary = ObservedPod {
        is_running: true,
        ..ObservedPod::of(&pod)
    };
    node_0.put(Some(Entry::of(&pod.metadata, Item::Pod(Box::new(summary)))));
    node_0.incomplete.insert(node("node-0"), IncompleteNode::default());
    let kind = || {
        node_0
            .observed(&PollResult::default(), &BTreeMap::new(), AFTER)
            .nodes
            .restart_blockers[&node("node-0")]
            .kind
    };
    assert_eq!(kind(), RestartBlockerKind::PodRefused);
    let claim = Kind::Child(ChildKind::PersistentVolumeClaim);
    node_0.cache.remove("trade", claim, "node-0-data", Some("claim-1"));
    assert_eq!(kind(), RestartBlockerKind::VolumeDeleted);
}

#[test]
fn eviction_is_obstructed_when_the_stateful_set_is_missing() {
    let mut node_0 = NodeFixture::new();
    node_0.run(BEFORE);
    node_0.incomplete.insert(node("node-0"), IncompleteNode::default());
    let set = Kind::Child(ChildKind::StatefulSet);
    node_0.cache.remove("trade", set, "node-0", Some("set-1"));
    let found = &node_0
        .observed(&PollResult::default(), &BTreeMap::new(), AFTER)
        .nodes
        .restart_blockers[&node("node-0")];
    assert_eq!(found.kind, RestartBlockerKind::PodRefused);
    assert!(found.message.contains("StatefulSet node-0"), "{}", found.message);
}

#[test]
fn eviction_is_obstructed_when_template_or_mount_is_stale() {
    let kind = |revision: &str, observed_generation: i64, incomplete: IncompleteNode| {
        let mut node_0 = NodeFixture::new();
        let fixture = Fixture::four_agencies();
        for mut child in fixture.children() {
            let metadata = node_0.metadata(&child.name, "child-1");
            child.body["metadata"] = metadata.clone();
            let summary = (child.kind == ChildKind::StatefulSet).then(|| {
                child.body["metadata"]["generation"] = json!(2);
                child.body["status"] =
                    json!({"replicas": 1, "observedGeneration": observed_generation, "updateRevision": revision});
                ObservedStatefulSet::of(&serde_json::from_value(child.body.clone()).unwrap())
            });
            node_0.put(match child.kind {
                ChildKind::Secret => Some(Entry::of(
                    &serde_json::from_value(metadata).unwrap(),
                    Item::Secret(Default::default()),
                )),
                kind => child_entry(kind, serde_json::from_value(child.body).unwrap(), summary),
            });
        }
        // The annotations agree, as after `kubectl set image`.
        let template = &fixture.child(ChildKind::StatefulSet, "node-0").body["spec"]["template"];
        let mut metadata = node_0.metadata("node-0-0", "pod-1");
        metadata["annotations"] = template["metadata"]["annotations"].clone();
        metadata["labels"]["controller-revision-hash"] = json!("first");
        let pod = serde_json::from_value(json!({ "metadata": metadata })).unwrap();
        let item = Item::Pod(Box::new(ObservedPod::of(&pod)));
        node_0.put(Some(Entry::of(&pod.metadata, item)));
        node_0.incomplete.insert(node("node-0"), incomplete);
        node_0
            .observed(&PollResult::default(), &BTreeMap::new(), AFTER)
            .nodes
            .restart_blockers[&node("node-0")]
            .kind
    };
    let incomplete = |has_wanted_template, stale_mount: Option<&str>| IncompleteNode {
        has_wanted_template,
        stale_mount: stale_mount.map(str::to_owned),
        ..IncompleteNode::default()
    };
    assert_eq!(
        kind("first", 2, incomplete(false, None)),
        RestartBlockerKind::NotAccepted
    );
    assert_eq!(
        kind("second", 2, incomplete(false, None)),
        RestartBlockerKind::PodRefused
    );
    assert_eq!(
        kind("second", 2, incomplete(true, None)),
        RestartBlockerKind::NotAccepted
    );
    assert_eq!(kind("first", 1, incomplete(true, None)), RestartBlockerKind::PodRefused);
    let stale = incomplete(true, Some("ConfigMap node-0-config"));
    assert_eq!(kind("first", 2, stale), RestartBlockerKind::PodRefused);
}

#[test]
fn pod_is_kept_when_its_stateful_set_is_being_deleted() {
    let mut node_0 = NodeFixture::new();
    node_0.run(BEFORE);
    let mut set = Fixture::four_agencies().child(ChildKind::StatefulSet, "node-0").body;
    set["metadata"] = node_0.metadata("node-0", "set-1");
    set["metadata"]["deletionTimestamp"] = json!(BEFORE);
    set["metadata"]["finalizers"] = json!(["example.com/never"]);
    let summary = ObservedStatefulSet::of(&serde_json::from_value(set.clone()).unwrap());
    node_0.put(child_entry(
        ChildKind::StatefulSet,
        serde_json::from_value(set).unwrap(),
        Some(summary),
    ));
    let found = &node_0
        .observed(&PollResult::default(), &BTreeMap::new(), AFTER)
        .nodes
        .restart_blockers[&node("node-0")];
    assert_eq!(found.kind, RestartBlockerKind::PodRefused);
    let expected = &found.message;
    assert!(expected.contains("example.com/never"), "{expected}");
}

#[test]
fn a_tainted_machine_keeps_its_node_and_a_cordoned_one_not() {
    let mut node_0 = NodeFixture::new();
    node_0.run(BEFORE);
    for (spec, is_drained) in [
        (
            json!({"taints": [{"key": "maintenance", "effect": "NoSchedule"}]}),
            false,
        ),
        (json!({"unschedulable": true}), true),
    ] {
        let machine = serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap();
        let machines = BTreeMap::from([("m1".to_owned(), ObservedMachine::of(&machine))]);
        let observed = node_0.observed(&PollResult::default(), &machines, AFTER);
        let restart_blocker = observed.nodes.restart_blockers.get(&node("node-0")).map(|it| it.kind);
        assert_eq!(restart_blocker, Some(RestartBlockerKind::MachineClosed));
        assert_eq!(observed.nodes.evictions.contains_key(&node("node-0")), is_drained);
    }
}

#[test]
fn volume_is_out_of_reach_when_its_machine_is_closed() {
    let mut node_0 = NodeFixture::new();
    node_0.claim("Bound");
    let why = "0/4 nodes are available: 1 node(s) were unschedulable, 3 node(s) didn't match PersistentVolume's node affinity";
    node_0.pod(BEFORE, Some(why));
    let observed = node_0.observed(&PollResult::default(), &BTreeMap::new(), AFTER);
    assert_eq!(
        observed.nodes.problems[&node("node-0")].kind,
        PodProblemKind::VolumeOutOfReach
    );
}

#[test]
fn image_is_proven_when_it_runs_first_or_is_ready_for_long() {
    let set = Fixture::four_agencies().child(ChildKind::StatefulSet, "node-0");
    let is_proven = |state: Value, kept: Option<&str>, now: &str| {
        let mut node_0 = NodeFixture::new();
        let mut metadata = node_0.metadata("node-0-0", "pod-1");
        let template = &set.body["spec"]["template"];
        metadata["annotations"] = template["metadata"]["annotations"].clone();
        let status = json!({
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": BEFORE}],
            "containerStatuses": [{"name": template["spec"]["containers"][0]["name"], "ready": true, "state": state}],
        });
        let pod =
            serde_json::from_value(json!({"metadata": metadata, "spec": template["spec"], "status": status})).unwrap();
        let item = Item::Pod(Box::new(ObservedPod::of(&pod)));
        node_0.put(Some(Entry::of(&pod.metadata, item)));
        let kept = kept
            .map(|image| (node("node-0"), image.to_owned()))
            .into_iter()
            .collect();
        !super::proven_images(&node_0.cache.objects("trade"), &kept, now.parse().unwrap()).is_empty()
    };
    assert!(!is_proven(json!({"waiting": {"reason": "ErrImagePull"}}), None, AFTER));
    assert!(is_proven(json!({"running": {}}), None, AFTER));
    assert!(!is_proven(json!({"running": {}}), Some("node:0"), AFTER));
    assert!(is_proven(
        json!({"running": {}}),
        Some("node:0"),
        "2026-06-01T12:06:00Z"
    ));
}

#[test]
fn answer_is_unconfirmed_when_its_pod_is_being_deleted() {
    let poll = PollResult {
        pods: BTreeMap::from([(node("node-0"), "pod-1".to_owned())]),
        ..PollResult::default()
    };
    for is_terminating in [false, true] {
        let mut node_0 = NodeFixture::new();
        let pod = serde_json::from_value(json!({"metadata": node_0.metadata("node-0-0", "pod-1")})).unwrap();
        let summary = ObservedPod {
            is_terminating,
            is_running: true,
            ..ObservedPod::of(&pod)
        };
        node_0.put(Some(Entry::of(&pod.metadata, Item::Pod(Box::new(summary)))));
        let observed = node_0.observed(&poll, &BTreeMap::new(), AFTER);
        assert_eq!(observed.answers.unconfirmed.contains(&node("node-0")), is_terminating);
    }
}

#[test]
fn a_halted_group_restarts_its_node_and_a_stopped_one_not() {
    let mut node_0 = NodeFixture::new();
    node_0.run(BEFORE);
    for (genesis, is_restarted) in [(Some(B256::ZERO), true), (None, false)] {
        let group = GroupStatus {
            halted: Some("why".to_owned()),
            genesis_hash: genesis,
            ..GroupStatus::default()
        };
        let report = NodeStatus {
            groups: BTreeMap::from([(GroupId::try_from(1).unwrap(), group)]),
            ..NodeStatus::default()
        };
        let poll = PollResult {
            reports: BTreeMap::from([(node("node-0"), report)]),
            ..PollResult::default()
        };
        let observed = node_0.observed(&poll, &BTreeMap::new(), "2026-06-01T13:00:00Z");
        assert_eq!(observed.nodes.restarts.contains_key(&node("node-0")), is_restarted);
    }
}

#[test]
fn certificate_issued_to_external_agency_is_observed() {
    let mut node_0 = NodeFixture::new();
    let agency = AgencyName::new("agency-d").unwrap();
    let spec = json!({"consortium": "trade", "external": {"certificateSigningRequest": "a request"}});
    node_0.manifests.agencies.get_mut(&agency).unwrap().spec = serde_json::from_value(spec).unwrap();
    let mut contents = SecretContents::default();
    let identity = Identity::AgencyCa(agency);
    let files = BTreeMap::from([(names::certificate_file(&identity).to_owned(), "an answer".to_owned())]);
    let secret = names::certificate_secret(&identity).unwrap();
    contents.public.insert(secret, Arc::new(files));
    let observed = observe(&ObservationInput {
        objects: &node_0.cache.objects("trade"),
        manifests: &node_0.manifests,
        contents: &contents,
        poll: &crate::node_client::PollResult::default(),
        machines: &BTreeMap::new(),
        incomplete: &BTreeMap::new(),
        refused: &BTreeMap::new(),
        now: AFTER.parse().unwrap(),
    });
    let found = observed
        .keys
        .identities
        .get(&identity)
        .and_then(|found| found.certificate.as_deref());
    assert_eq!(found, Some("an answer"));
}

#[test]
fn written_objects_are_observed_as_planned_in_both_editions() {
    for edition in [Cryptography::Standard, Cryptography::Sm] {
        let fixture = Fixture::in_edition(edition);
        let cache = ObjectCache::default();
        let mut contents = SecretContents::default();
        for child in fixture.children() {
            let mut body = child.body.clone();
            body["metadata"]["uid"] = json!(child.name);
            body["metadata"]["resourceVersion"] = json!("1");
            if child.kind == ChildKind::Secret {
                let secret = serde_json::from_value(body.clone()).unwrap();
                contents.public.insert(child.name.clone(), Arc::new(texts(&secret)));
            }
            cache.put(
                "trade",
                child_entry(child.kind, serde_json::from_value(body).unwrap(), None).unwrap(),
            );
        }
        let locations = key_locations(&fixture.manifests);
        let made = fixture
            .observed
            .keys
            .identities
            .iter()
            .filter(|(_, found)| found.key.public().is_some());
        for (identity, found) in made {
            assert!(locations.contains_key(identity), "the key of {identity} is looked for");
            contents.keys.insert(identity.clone(), found.key.clone());
        }
        assert_eq!(locations.len(), contents.keys.len(), "and no other");
        let observed = observe(&ObservationInput {
            objects: &cache.objects("trade"),
            manifests: &fixture.manifests,
            contents: &contents,
            poll: &crate::node_client::PollResult::default(),
            machines: &BTreeMap::new(),
            incomplete: &BTreeMap::new(),
            refused: &BTreeMap::new(),
            now: AFTER.parse().unwrap(),
        });
        let desired = &fixture.plan.as_ref().unwrap().desired;
        assert!(!desired.files.is_empty());
        for file in &desired.files {
            assert!(
                file.is_at_rest(observed.folders.files.get(&file.at)),
                "{edition}: {}",
                file.at
            );
        }
        for (identity, found) in &fixture.observed.keys.identities {
            let input = observed.keys.identities.get(identity);
            let trimmed = |pem: &Option<String>| pem.as_ref().map(|pem| pem.trim().to_owned());
            let input = input.map(|input| (input.key.clone(), trimmed(&input.certificate)));
            assert_eq!(
                input,
                Some((found.key.clone(), trimmed(&found.certificate))),
                "{edition}: {identity}"
            );
        }
    }
}
