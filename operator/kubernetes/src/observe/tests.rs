//! Derives a node's troubles from objects in the API server's format.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, NodeName};
use althing_operator::plan::report::{GroupReport, NodeReport};
use althing_operator::plan::{Identity, Observed, ObstructionKind, PodProblemKind};
use althing_types::genesis::Cryptography;
use althing_types::{B256, GroupId};
use serde_json::{Value, json};

use super::{Seen, observe};
use crate::ask::Heard;
use crate::child::ChildKind;
use crate::diff::Withheld;
use crate::lower::testing::{Town, node};
use crate::names;
use crate::secrets::{Contents, key_places, texts};
use crate::world::{
    Entry, Item, Kind, MachineFacts, PodFacts, StatefulSetFacts, WarningKind, World, child_entry, warning,
};

const NO_ROOM: &str = "0/1 nodes are available: 1 Insufficient memory. no new claims to deallocate";
const NO_VOLUME: &str = "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found";
const NO_CLASS: &str = "storageclass.storage.k8s.io \"no-such-class\" not found";
const QUOTA: &str =
    "pods \"node-0-0\" is forbidden: exceeded quota: none, requested: pods=1, used: pods=0, limited: pods=0";
const BEFORE: &str = "2026-06-01T12:00:00Z";
const AFTER: &str = "2026-06-01T12:00:05Z";

/// The objects of node-0, in the world.
struct Scene {
    world: World,
    manifests: NamespaceManifests,
    withheld: BTreeMap<NodeName, Withheld>,
    version: u64,
}

impl Scene {
    /// A StatefulSet without a pod, and a claim that waits.
    fn new() -> Self {
        let mut scene = Self {
            world: World::default(),
            manifests: Town::four_agencies().manifests,
            withheld: BTreeMap::new(),
            version: 0,
        };
        scene.child(ChildKind::StatefulSet, "node-0", "set-1", &Value::Null);
        scene.claim("Pending");
        scene
    }

    fn put(&mut self, entry: Option<Entry>) {
        self.world.put("trade", entry.unwrap());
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
        let item = Item::Pod(Box::new(PodFacts::of(&pod)));
        self.put(Some(Entry::of(&pod.metadata, item)));
    }

    fn pod_goes(&self) {
        assert!(self.world.remove("trade", Kind::Pod, "node-0-0", Some("pod-1")));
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
        self.warn(WarningKind::PodNotMade, "node-0", uid, at, &note);
    }

    fn warn_of_claim(&mut self) {
        self.warn(WarningKind::VolumeNotMade, "node-0-data", "claim-1", BEFORE, NO_CLASS);
    }

    fn observed(&self, heard: &Heard, machines: &BTreeMap<String, MachineFacts>, now: &str) -> Observed {
        observe(&Seen {
            shelf: &self.world.shelf("trade"),
            manifests: &self.manifests,
            contents: &Contents::default(),
            heard,
            machines,
            withheld: &self.withheld,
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
        let item = Item::Pod(Box::new(PodFacts::of(&pod)));
        self.put(Some(Entry::of(&pod.metadata, item)));
    }

    fn trouble(&self) -> Option<(PodProblemKind, String)> {
        let observed = self.observed(&Heard::default(), &BTreeMap::new(), AFTER);
        assert!(observed.problems.len() <= 1, "of other nodes: {:?}", observed.problems);
        let trouble = observed.problems.get(&node("node-0"))?;
        Some((trouble.kind, trouble.message.clone()))
    }
}

fn told(kind: PodProblemKind, message: &str) -> Option<(PodProblemKind, String)> {
    Some((kind, message.to_owned()))
}

#[test]
fn a_pod_without_room_is_unschedulable_though_its_claim_waits() {
    let mut scene = Scene::new();
    scene.pod(BEFORE, Some(NO_ROOM));
    assert_eq!(scene.trouble(), told(PodProblemKind::Unschedulable, NO_ROOM));
    scene.claim("Bound");
    assert_eq!(scene.trouble(), told(PodProblemKind::Unschedulable, NO_ROOM));
    let disk = "0/1 nodes are available: 1 Insufficient ephemeral-storage.";
    scene.pod(BEFORE, Some(disk));
    assert_eq!(scene.trouble(), told(PodProblemKind::Unschedulable, disk));
}

#[test]
fn a_volume_that_the_scheduler_misses_is_told_as_the_volume() {
    for why in [
        "persistentvolumeclaim \"node-0-data\" not found",
        "0/1 nodes are available: 1 node(s) didn't find available persistent volumes to bind.",
        "0/1 nodes are available: 1 node(s) did not have enough free storage.",
        "0/2 nodes are available: 1 Insufficient memory, 1 node(s) had volume node affinity conflict.",
        "storageclass.storage.k8s.io \"no-such-class\" not found",
    ] {
        let mut scene = Scene::new();
        scene.pod(BEFORE, Some(why));
        assert_eq!(scene.trouble(), told(PodProblemKind::VolumeCannotBind, why));
    }
}

#[test]
fn unbound_claim_is_a_trouble_only_when_it_lasts() {
    let mut scene = Scene::new();
    scene.pod(BEFORE, Some(NO_VOLUME));
    assert_eq!(scene.trouble(), None, "its volume is being made");
    scene.pod("2026-06-01T11:56:00Z", Some(NO_VOLUME));
    assert_eq!(scene.trouble(), told(PodProblemKind::VolumeCannotBind, NO_VOLUME));
    scene.claim("Bound");
    assert_eq!(scene.trouble(), None, "the scheduler has not looked again");
}

#[test]
fn the_claim_s_own_warning_is_told_until_it_is_bound() {
    let mut scene = Scene::new();
    scene.warn_of_claim();
    assert_eq!(scene.trouble(), None, "the pod may still be refused or scheduled");
    scene.pod(BEFORE, None);
    let expected = told(PodProblemKind::VolumeCannotBind, NO_CLASS);
    assert_eq!(
        scene.trouble(),
        expected,
        "the scheduler waits for the volume and says nothing"
    );
    scene.pod(BEFORE, Some(NO_VOLUME));
    assert_eq!(scene.trouble(), expected, "the claim's controller knows more");
    scene.claim("Bound");
    scene.pod(BEFORE, None);
    assert_eq!(scene.trouble(), None);
}

#[test]
fn pod_has_no_trouble_when_volume_is_pending_without_warning() {
    let mut scene = Scene::new();
    scene.pod(BEFORE, None);
    assert_eq!(scene.trouble(), None);
}

#[test]
fn a_refused_pod_is_told_in_the_words_of_the_api_server() {
    let mut scene = Scene::new();
    assert_eq!(scene.trouble(), None);
    scene.refuse("set-1", BEFORE);
    assert_eq!(scene.trouble(), told(PodProblemKind::PodRefused, QUOTA));
}

#[test]
fn an_old_refusal_is_forgotten_when_the_pod_is_there() {
    let mut scene = Scene::new();
    scene.refuse("set-1", BEFORE);
    scene.pod(AFTER, None);
    assert_eq!(scene.trouble(), None);
    scene.refuse("set-1", BEFORE);
    scene.pod_goes();
    assert_eq!(
        scene.trouble(),
        None,
        "a restart is no refusal, though the event is listed again"
    );
    scene.refuse("set-1", "2026-06-01T12:10:00Z");
    assert_eq!(scene.trouble(), told(PodProblemKind::PodRefused, QUOTA), "refused anew");
}

#[test]
fn a_pod_is_refused_while_the_one_before_is_still_seen() {
    let mut scene = Scene::new();
    scene.pod(BEFORE, None);
    scene.refuse("set-1", AFTER);
    assert_eq!(scene.trouble(), None);
    scene.pod_goes();
    assert_eq!(scene.trouble(), told(PodProblemKind::PodRefused, QUOTA));
}

#[test]
fn a_refusal_of_another_object_of_the_name_is_no_trouble() {
    let mut scene = Scene::new();
    scene.refuse("set-0", BEFORE);
    assert_eq!(scene.trouble(), None);
}

#[test]
fn a_pod_that_cannot_start_is_told_in_the_kubelets_words() {
    let mut scene = Scene::new();
    scene.run(BEFORE);
    let note = "MountVolume.SetUp failed for volume \"key\" : secret \"node-0-key\" not found";
    scene.warn(WarningKind::VolumeNotMounted, "node-0-0", "pod-0", BEFORE, note);
    assert_eq!(scene.trouble(), None, "of the pod before it");
    scene.warn(WarningKind::VolumeNotMounted, "node-0-0", "pod-1", BEFORE, note);
    assert_eq!(scene.trouble(), told(PodProblemKind::PodCannotStart, note));
}

#[test]
fn a_claim_made_anew_keeps_its_pod_from_being_restarted() {
    let mut scene = Scene::new();
    scene.run(BEFORE);
    let mut claim = |made: &str| {
        let mut metadata = scene.metadata("node-0-data", "claim-2");
        metadata["creationTimestamp"] = json!(made);
        let object = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata});
        scene.put(child_entry(
            ChildKind::PersistentVolumeClaim,
            serde_json::from_value(object).unwrap(),
            None,
        ));
        let observed = scene.observed(&Heard::default(), &BTreeMap::new(), AFTER);
        observed.obstructed.get(&node("node-0")).map(|it| it.kind)
    };
    assert_eq!(claim(BEFORE), None);
    assert_eq!(claim(AFTER), Some(ObstructionKind::VolumeDeleted));
}

#[test]
fn eviction_is_obstructed_when_a_mounted_object_is_missing() {
    let mut scene = Scene::new();
    let pod = serde_json::from_value(json!({"metadata": scene.metadata("node-0-0", "pod-1")})).unwrap();
    let facts = PodFacts {
        is_running: true,
        ..PodFacts::of(&pod)
    };
    scene.put(Some(Entry::of(&pod.metadata, Item::Pod(Box::new(facts)))));
    scene.withheld.insert(node("node-0"), Withheld::default());
    let kind = || scene.observed(&Heard::default(), &BTreeMap::new(), AFTER).obstructed[&node("node-0")].kind;
    assert_eq!(kind(), ObstructionKind::PodRefused);
    let claim = Kind::Child(ChildKind::PersistentVolumeClaim);
    scene.world.remove("trade", claim, "node-0-data", Some("claim-1"));
    assert_eq!(kind(), ObstructionKind::VolumeDeleted);
}

#[test]
fn eviction_is_obstructed_when_the_stateful_set_is_missing() {
    let mut scene = Scene::new();
    scene.run(BEFORE);
    scene.withheld.insert(node("node-0"), Withheld::default());
    let set = Kind::Child(ChildKind::StatefulSet);
    scene.world.remove("trade", set, "node-0", Some("set-1"));
    let found = &scene.observed(&Heard::default(), &BTreeMap::new(), AFTER).obstructed[&node("node-0")];
    assert_eq!(found.kind, ObstructionKind::PodRefused);
    assert!(found.message.contains("StatefulSet node-0"), "{}", found.message);
}

#[test]
fn eviction_is_obstructed_when_template_or_mount_is_stale() {
    let kind = |revision: &str, observed_generation: i64, withheld: Withheld| {
        let (mut scene, town) = (Scene::new(), Town::four_agencies());
        for mut child in town.children() {
            let metadata = scene.metadata(&child.name, "child-1");
            child.body["metadata"] = metadata.clone();
            let facts = (child.kind == ChildKind::StatefulSet).then(|| {
                child.body["metadata"]["generation"] = json!(2);
                child.body["status"] =
                    json!({"replicas": 1, "observedGeneration": observed_generation, "updateRevision": revision});
                StatefulSetFacts::of(&serde_json::from_value(child.body.clone()).unwrap())
            });
            scene.put(match child.kind {
                ChildKind::Secret => Some(Entry::of(
                    &serde_json::from_value(metadata).unwrap(),
                    Item::Secret(Default::default()),
                )),
                kind => child_entry(kind, serde_json::from_value(child.body).unwrap(), facts),
            });
        }
        // The annotations agree, as after `kubectl set image`.
        let template = &town.child(ChildKind::StatefulSet, "node-0").body["spec"]["template"];
        let mut metadata = scene.metadata("node-0-0", "pod-1");
        metadata["annotations"] = template["metadata"]["annotations"].clone();
        metadata["labels"]["controller-revision-hash"] = json!("first");
        let pod = serde_json::from_value(json!({ "metadata": metadata })).unwrap();
        let item = Item::Pod(Box::new(PodFacts::of(&pod)));
        scene.put(Some(Entry::of(&pod.metadata, item)));
        scene.withheld.insert(node("node-0"), withheld);
        scene.observed(&Heard::default(), &BTreeMap::new(), AFTER).obstructed[&node("node-0")].kind
    };
    let withheld = |has_wanted_template, stale_mount: Option<&str>| Withheld {
        has_wanted_template,
        stale_mount: stale_mount.map(str::to_owned),
        ..Withheld::default()
    };
    assert_eq!(kind("first", 2, withheld(false, None)), ObstructionKind::NotAccepted);
    assert_eq!(kind("second", 2, withheld(false, None)), ObstructionKind::PodRefused);
    assert_eq!(kind("second", 2, withheld(true, None)), ObstructionKind::NotAccepted);
    assert_eq!(kind("first", 1, withheld(true, None)), ObstructionKind::PodRefused);
    let stale = withheld(true, Some("ConfigMap node-0-config"));
    assert_eq!(kind("first", 2, stale), ObstructionKind::PodRefused);
}

#[test]
fn pod_is_kept_when_its_stateful_set_is_being_deleted() {
    let mut scene = Scene::new();
    scene.run(BEFORE);
    let mut set = Town::four_agencies().child(ChildKind::StatefulSet, "node-0").body;
    set["metadata"] = scene.metadata("node-0", "set-1");
    set["metadata"]["deletionTimestamp"] = json!(BEFORE);
    set["metadata"]["finalizers"] = json!(["example.com/never"]);
    let facts = StatefulSetFacts::of(&serde_json::from_value(set.clone()).unwrap());
    scene.put(child_entry(
        ChildKind::StatefulSet,
        serde_json::from_value(set).unwrap(),
        Some(facts),
    ));
    let found = &scene.observed(&Heard::default(), &BTreeMap::new(), AFTER).obstructed[&node("node-0")];
    assert_eq!(found.kind, ObstructionKind::PodRefused);
    let told = &found.message;
    assert!(told.contains("example.com/never"), "{told}");
}

#[test]
fn a_tainted_machine_keeps_its_node_and_a_cordoned_one_not() {
    let mut scene = Scene::new();
    scene.run(BEFORE);
    for (spec, is_drained) in [
        (
            json!({"taints": [{"key": "maintenance", "effect": "NoSchedule"}]}),
            false,
        ),
        (json!({"unschedulable": true}), true),
    ] {
        let machine = serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap();
        let machines = BTreeMap::from([("m1".to_owned(), MachineFacts::of(&machine))]);
        let observed = scene.observed(&Heard::default(), &machines, AFTER);
        let obstruction = observed.obstructed.get(&node("node-0")).map(|it| it.kind);
        assert_eq!(obstruction, Some(ObstructionKind::MachineClosed));
        assert_eq!(observed.evictions.contains_key(&node("node-0")), is_drained);
    }
}

#[test]
fn volume_is_out_of_reach_when_its_machine_is_closed() {
    let mut scene = Scene::new();
    scene.claim("Bound");
    let why = "0/4 nodes are available: 1 node(s) were unschedulable, 3 node(s) didn't match PersistentVolume's node affinity";
    scene.pod(BEFORE, Some(why));
    let observed = scene.observed(&Heard::default(), &BTreeMap::new(), AFTER);
    assert_eq!(
        observed.problems[&node("node-0")].kind,
        PodProblemKind::VolumeOutOfReach
    );
}

#[test]
fn image_is_proven_when_it_runs_first_or_is_ready_for_long() {
    let set = Town::four_agencies().child(ChildKind::StatefulSet, "node-0");
    let is_proven = |state: Value, kept: Option<&str>, now: &str| {
        let mut scene = Scene::new();
        let mut metadata = scene.metadata("node-0-0", "pod-1");
        let template = &set.body["spec"]["template"];
        metadata["annotations"] = template["metadata"]["annotations"].clone();
        let status = json!({
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": BEFORE}],
            "containerStatuses": [{"name": template["spec"]["containers"][0]["name"], "ready": true, "state": state}],
        });
        let pod =
            serde_json::from_value(json!({"metadata": metadata, "spec": template["spec"], "status": status})).unwrap();
        let item = Item::Pod(Box::new(PodFacts::of(&pod)));
        scene.put(Some(Entry::of(&pod.metadata, item)));
        let kept = kept
            .map(|image| (node("node-0"), image.to_owned()))
            .into_iter()
            .collect();
        !super::proven_images(&scene.world.shelf("trade"), &kept, now.parse().unwrap()).is_empty()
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
    let heard = Heard {
        pods: BTreeMap::from([(node("node-0"), "pod-1".to_owned())]),
        ..Heard::default()
    };
    for is_leaving in [false, true] {
        let mut scene = Scene::new();
        let pod = serde_json::from_value(json!({"metadata": scene.metadata("node-0-0", "pod-1")})).unwrap();
        let facts = PodFacts {
            is_leaving,
            is_running: true,
            ..PodFacts::of(&pod)
        };
        scene.put(Some(Entry::of(&pod.metadata, Item::Pod(Box::new(facts)))));
        let observed = scene.observed(&heard, &BTreeMap::new(), AFTER);
        assert_eq!(observed.unconfirmed.contains(&node("node-0")), is_leaving);
    }
}

#[test]
fn a_halted_group_restarts_its_node_and_a_stopped_one_not() {
    let mut scene = Scene::new();
    scene.run(BEFORE);
    for (genesis, is_restarted) in [(Some(B256::ZERO), true), (None, false)] {
        let group = GroupReport {
            halted: Some("why".to_owned()),
            genesis_hash: genesis,
            ..GroupReport::default()
        };
        let report = NodeReport {
            groups: BTreeMap::from([(GroupId::try_from(1).unwrap(), group)]),
            ..NodeReport::default()
        };
        let heard = Heard {
            reports: BTreeMap::from([(node("node-0"), report)]),
            ..Heard::default()
        };
        let observed = scene.observed(&heard, &BTreeMap::new(), "2026-06-01T13:00:00Z");
        assert_eq!(observed.restarts.contains_key(&node("node-0")), is_restarted);
    }
}

#[test]
fn what_a_registrar_answered_to_another_agency_is_found_again() {
    let mut scene = Scene::new();
    let agency = AgencyName::new("agency-d").unwrap();
    let spec = json!({"consortium": "trade", "external": {"certificateSigningRequest": "a request"}});
    scene.manifests.agencies.get_mut(&agency).unwrap().spec = serde_json::from_value(spec).unwrap();
    let mut contents = Contents::default();
    let identity = Identity::AgencyCa(agency);
    let files = BTreeMap::from([(names::certificate_file(&identity).to_owned(), "an answer".to_owned())]);
    let secret = names::certificate_secret(&identity).unwrap();
    contents.public.insert(secret, Arc::new(files));
    let observed = observe(&Seen {
        shelf: &scene.world.shelf("trade"),
        manifests: &scene.manifests,
        contents: &contents,
        heard: &crate::ask::Heard::default(),
        machines: &BTreeMap::new(),
        withheld: &BTreeMap::new(),
        refused: &BTreeMap::new(),
        now: AFTER.parse().unwrap(),
    });
    let found = observed
        .identities
        .get(&identity)
        .and_then(|found| found.certificate.as_deref());
    assert_eq!(found, Some("an answer"));
}

#[test]
fn written_objects_are_observed_as_planned_in_both_editions() {
    for edition in [Cryptography::Standard, Cryptography::Sm] {
        let town = Town::in_edition(edition);
        let (world, mut contents) = (World::default(), Contents::default());
        for child in town.children() {
            let mut body = child.body.clone();
            body["metadata"]["uid"] = json!(child.name);
            body["metadata"]["resourceVersion"] = json!("1");
            if child.kind == ChildKind::Secret {
                let secret = serde_json::from_value(body.clone()).unwrap();
                contents.public.insert(child.name.clone(), Arc::new(texts(&secret)));
            }
            world.put(
                "trade",
                child_entry(child.kind, serde_json::from_value(body).unwrap(), None).unwrap(),
            );
        }
        let places = key_places(&town.manifests);
        let made = town
            .observed
            .identities
            .iter()
            .filter(|(_, found)| found.key.public().is_some());
        for (identity, found) in made {
            assert!(places.contains_key(identity), "the key of {identity} is looked for");
            contents.keys.insert(identity.clone(), found.key.clone());
        }
        assert_eq!(places.len(), contents.keys.len(), "and no other");
        let observed = observe(&Seen {
            shelf: &world.shelf("trade"),
            manifests: &town.manifests,
            contents: &contents,
            heard: &crate::ask::Heard::default(),
            machines: &BTreeMap::new(),
            withheld: &BTreeMap::new(),
            refused: &BTreeMap::new(),
            now: AFTER.parse().unwrap(),
        });
        let desired = &town.plan.as_ref().unwrap().desired;
        assert!(!desired.files.is_empty());
        for file in &desired.files {
            assert!(file.is_at_rest(observed.files.get(&file.at)), "{edition}: {}", file.at);
        }
        for (identity, found) in &town.observed.identities {
            let seen = observed.identities.get(identity);
            let trimmed = |pem: &Option<String>| pem.as_ref().map(|pem| pem.trim().to_owned());
            let seen = seen.map(|seen| (seen.key.clone(), trimmed(&seen.certificate)));
            assert_eq!(
                seen,
                Some((found.key.clone(), trimmed(&found.certificate))),
                "{edition}: {identity}"
            );
        }
    }
}
