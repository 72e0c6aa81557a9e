//! The agents of a bridge.

use althing_crds::v1alpha1::{Bridge, BridgeSpec};
use althing_planner::health::status::ObjectRef;
use althing_planner::name::BridgeName;
use althing_planner::plan::UserSecret;
use serde_json::json;

use crate::child::{Child, ChildKind};
use crate::diff::{Writes, writes};
use crate::lower::mounts_secret;
use crate::testing::{Fixture, applied};

const AGENT: &str = "rlc-agency-a-agent";

fn with_bridge() -> Fixture {
    let address = |digit: &str| format!("0x{}", digit.repeat(40));
    let spec = json!({
        "group": "group-1", "foreign": {"chainId": 1, "endpointsSecretName": "ethereum"}, "token": {"address": address("1")},
        "signers": [{"agency": "agency-a", "owner": address("4")}, {"agency": "agency-b", "owner": address("5"), "endpointsSecretName": "own"}],
        "threshold": 2,
        "limits": {"minimum": "1", "daily": "1000"},
        "contracts": {"foreign": address("2"), "home": address("3")},
    });
    let mut fixture = Fixture::four_agencies();
    let bridge = Bridge::new("rlc", serde_json::from_value(spec).unwrap());
    fixture
        .manifests
        .bridges
        .insert(BridgeName::new("rlc").unwrap(), bridge);
    fixture.admit();
    fixture.converge();
    fixture
}

fn writes_after(edit: impl FnOnce(&mut Fixture)) -> Writes {
    let mut fixture = with_bridge();
    let live = applied(&fixture.children());
    edit(&mut fixture);
    fixture.converge();
    let mut writes = writes(&fixture.children(), &live);
    writes.stop_agents(&fixture.manifests, &fixture.lowering().desired.agents, &live);
    writes
}

fn spec(fixture: &mut Fixture) -> &mut BridgeSpec {
    &mut fixture.manifests.bridges.get_mut("rlc").unwrap().spec
}

#[test]
fn bridge_adds_children_and_changes_no_other() {
    let fixture = with_bridge();
    let others =
        |children: Vec<Child>| Vec::from_iter(children.into_iter().filter(|it| it.owner.object.kind() != "Bridge"));
    assert_eq!(others(fixture.children()), Fixture::four_agencies().children());
    let set = fixture.child(ChildKind::StatefulSet, AGENT).body;
    serde_json::from_value::<k8s_openapi::api::apps::v1::StatefulSet>(set.clone()).unwrap();
    let mounts = |name| mounts_secret(&set, &UserSecret::endpoints(name));
    assert!(mounts("ethereum") && !mounts("own") && !mounts("agency-a-sdk-key"));
    assert!(
        !set.to_string().contains("agency-b"),
        "it has only its own agency's keys"
    );
    let config = fixture.child(ChildKind::ConfigMap, AGENT).body["data"].to_string();
    assert!(
        config.contains("https://node-0:8545/group/1") && config.contains("sdk.crt"),
        "{config}"
    );
    let policy = fixture.child(ChildKind::NetworkPolicy, "rlc-agency-a-agent-rpc").body;
    assert_eq!(
        policy["spec"]["ingress"][0]["ports"],
        json!([{"port": 8545, "protocol": "TCP"}])
    );
}

#[test]
fn agent_is_kept_while_held_and_deleted_when_unwanted() {
    let at_rest = writes_after(|_| ());
    assert!(at_rest.is_empty(), "{at_rest:#?}");
    let unlabelled = writes_after(|it| {
        let secret = (
            ObjectRef::Bridge(BridgeName::new("rlc").unwrap()),
            UserSecret::endpoints("other"),
        );
        it.observed.credentials.secret_faults.insert(secret, String::new());
        spec(it).foreign.endpoints_secret_name = "other".to_owned();
    });
    assert_eq!(unlabelled.delete, []);
    assert!(unlabelled.apply.iter().all(|it| it.child.name == "bridge.rlc.accepted"));
    assert!(
        writes_after(|it| drop(it.manifests.agencies.remove("agency-b")))
            .delete
            .iter()
            .all(|it| !it.name.contains("agent"))
    );
    assert_eq!(writes_after(|it| spec(it).contracts = None).delete, []);
    let given_up = writes_after(|it| {
        spec(it).allow_delete = true;
        spec(it).contracts = None;
    });
    assert_eq!(given_up.delete.len(), 2 * 5);
}
