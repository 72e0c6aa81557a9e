//! The pod and the claim of a node in each phase of a move.

use althing_crds::v1alpha1::{NodeStorage, StorageEngine, StoreConnection, StorePhase};
use althing_planner::plan::UserSecret;
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::diff::writes;
use crate::lower::{LiveValues, Volume, mounts_secret};
use crate::names::{annotation, label};
use crate::testing::{Fixture, applied, node};

fn connection(secret: &str) -> StoreConnection {
    StoreConnection {
        secret_name: secret.to_owned(),
        ca_secret_name: Some("authority".to_owned()),
    }
}

/// node-0 has a volume and a pod on it.
fn fixture(engine: StorageEngine, phase: StorePhase) -> Fixture {
    let mut fixture = Fixture::four_agencies();
    fixture.live_values = LiveValues::of(&applied(&fixture.children()));
    let volume = Volume {
        request: "10Gi".to_owned(),
        ..Volume::default()
    };
    fixture.live_values.volumes.insert(node("node-0"), volume);
    fixture.live_values.on_volume.insert(node("node-0"));
    fixture.manifests.nodes.get_mut("node-0").unwrap().spec.storage = Some(NodeStorage {
        engine: Some(engine),
        connection: Some(connection("database")),
        size: Some("2048Mi".to_owned()),
        ..NodeStorage::default()
    });
    fixture.converge();
    let stores = &mut fixture.plan.as_mut().unwrap().desired.stores;
    stores.get_mut(&node("node-0")).unwrap().phase = phase;
    fixture
}

fn template(fixture: &Fixture) -> Value {
    fixture.child(ChildKind::StatefulSet, "node-0").body["spec"]["template"].take()
}

fn claim(fixture: &Fixture) -> Option<Value> {
    let mut children = fixture.children().into_iter();
    let claim = children.find(|it| it.at() == (ChildKind::PersistentVolumeClaim, "node-0-data"));
    claim.map(|claim| claim.body)
}

#[test]
fn pod_mounts_only_the_keys_of_a_connection() {
    for (engine, folder) in [
        (StorageEngine::PostgreSQL, "store"),
        (StorageEngine::RocksDB, "former-store"),
    ] {
        let set = fixture(engine, StorePhase::MovingIn)
            .child(ChildKind::StatefulSet, "node-0")
            .body;
        let sources = set["spec"]["template"]["spec"]["volumes"][0]["projected"]["sources"]
            .as_array()
            .unwrap();
        let item = |key: &str| json!({"key": key, "path": format!("{folder}/{key}")});
        assert_eq!(
            sources[sources.len() - 2..],
            [
                json!({"secret": {"name": "database", "items": [item("uri"), item("client.pem")], "optional": true}}),
                json!({"secret": {"name": "authority", "items": [item("ca.crt")]}}),
            ]
        );
        let is_mounted = |name, folder| {
            let secrets = UserSecret::of_connection(&connection(name), folder);
            secrets.iter().all(|secret| mounts_secret(&set, secret))
        };
        assert!(is_mounted("database", folder));
        assert!(!is_mounted("node-0-key", folder));
        assert!(!is_mounted("database", "other"), "a new folder needs a new label check");
    }
}

#[test]
fn next_pod_leaves_the_volume_only_when_the_node_is_stored() {
    let stored = fixture(StorageEngine::PostgreSQL, StorePhase::Stored);
    let next = template(&stored);
    assert_eq!(
        next["spec"]["volumes"][1],
        json!({"name": "data", "emptyDir": {"sizeLimit": "2048Mi"}})
    );
    assert_eq!(
        next["spec"]["containers"][0]["env"][1],
        json!({"name": "ALTHING_DATA_BYTES", "value": "2147483648"})
    );
    assert_eq!(next["spec"]["tolerations"][0]["tolerationSeconds"], 20);
    for phase in [StorePhase::MovingIn, StorePhase::MovingOut, StorePhase::MovedOut] {
        let moving = fixture(StorageEngine::PostgreSQL, phase);
        let pod = template(&moving);
        assert_eq!(
            pod["spec"]["volumes"][1]["persistentVolumeClaim"]["claimName"],
            "node-0-data"
        );
        assert_eq!(pod["spec"]["tolerations"][0], Value::Null);
        assert_eq!(pod["metadata"], next["metadata"], "the phase restarts no pod");
        let writes = writes(&stored.children(), &applied(&moving.children()));
        assert!(writes.delete.is_empty() && writes.conflicts.is_empty(), "{writes:?}");
    }
}

#[test]
fn local_copy_is_requested_and_may_be_evicted() {
    let pod = |phase| template(&fixture(StorageEngine::PostgreSQL, phase));
    let request = |pod: &Value| pod["spec"]["containers"][0]["resources"]["requests"]["ephemeral-storage"].clone();
    let stored = pod(StorePhase::Stored);
    assert_eq!(request(&stored), "2048Mi");
    assert_eq!(request(&pod(StorePhase::MovingIn)), Value::Null);
    let annotations = &stored["metadata"]["annotations"];
    assert_eq!(
        annotations["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"],
        "data"
    );
}

#[test]
fn claim_is_protected_until_no_pod_uses_it_and_never_made_again() {
    let mut fixture = fixture(StorageEngine::PostgreSQL, StorePhase::Stored);
    let marks = |fixture: &Fixture| {
        let metadata = claim(fixture).unwrap()["metadata"].take();
        (
            metadata["labels"][label::KEEP] == "true",
            metadata["annotations"][annotation::SUPERSEDED] == "true",
        )
    };
    assert_eq!(marks(&fixture), (true, false));
    fixture.live_values.on_volume.clear();
    assert_eq!(marks(&fixture), (false, true));
    fixture.live_values.volumes.clear();
    assert_eq!(claim(&fixture), None);
}
