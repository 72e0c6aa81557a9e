//! Children under a platform's demands: assigned ids, both IP families, narrow egress, sealers apart.

use althing_planner::kinds::template::secret_variables;
use althing_planner::plan::{Peer, PodProblem};
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::testing::{Fixture, node};

fn with_template(template: Value) -> Fixture {
    let mut fixture = Fixture::four_agencies();
    fixture.manifests.consortiums.values_mut().next().unwrap().spec.template =
        serde_json::from_value(template).unwrap();
    fixture.converge();
    fixture
}

/// Backs up the namespace's keys, and the ledgers of only node-0, to the S3 server at `endpoint`.
fn back_up_node_0(fixture: &mut Fixture, endpoint: &str) {
    let target = json!({"s3": {"bucket": "ledgers", "endpoint": endpoint}, "credentialsSecretName": "s3"});
    let keys = json!({"target": {"s3": {"bucket": "keys"}, "credentialsSecretName": "keys"}, "recipients": ["age1a"]});
    let manifests = &mut fixture.manifests;
    manifests.consortiums.values_mut().next().unwrap().spec.backup = serde_json::from_value(keys).unwrap();
    for (name, node) in &mut manifests.nodes {
        let backup = match name.as_str() {
            "node-0" => json!({"target": target, "encryptionKeySecretName": "key"}),
            _ => json!({"disabled": true}),
        };
        node.spec.backup = serde_json::from_value(backup).unwrap();
    }
}

fn pod(fixture: &Fixture, name: &str) -> Value {
    fixture.child(ChildKind::StatefulSet, name).body["spec"]["template"].clone()
}

#[test]
fn pods_name_no_id_where_the_platform_assigns_them() {
    let mut fixture = Fixture::four_agencies();
    let has_id =
        |pod: &Value| ["\"runAsUser\"", "\"runAsGroup\"", "\"fsGroup\""].map(|it| pod.to_string().contains(it));
    assert_eq!(has_id(&pod(&fixture, "node-0")), [true; 3]);
    fixture.settings.assigned_ids = true;
    let pod = pod(&fixture, "node-0");
    assert_eq!(has_id(&pod), [false; 3]);
    assert_eq!(pod["spec"]["securityContext"]["runAsNonRoot"], true);
    assert!(
        !pod.to_string().contains(&format!("ode\":{}", 0o440)),
        "any user reads the files"
    );
}

#[test]
fn the_remedy_fits_the_refusal() {
    for (why, remedy) in [
        (
            "unable to validate against any security context constraint: [provider restricted-v2: …]",
            "ALTHING_ASSIGNED_IDS",
        ),
        ("exceeded quota: pods", "fit spec.resources"),
        ("maximum memory usage per Container is 512Mi", "fit spec.resources"),
        (
            "ValidatingAdmissionPolicy 'registries' denied request",
            "satisfy the policy",
        ),
    ] {
        assert!(PodProblem::remedy_for_refusal(why).contains(remedy), "{why}");
    }
}

#[test]
fn sealers_are_required_to_stand_apart_only_on_demand() {
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    for (apart, topology, needs_zone) in [
        ("Preferred", Value::Null, false),
        ("Machines", json!("kubernetes.io/hostname"), false),
        ("Zones", json!("topology.kubernetes.io/zone"), true),
    ] {
        let affinity = &pod(&with_template(json!({"sealersApart": apart})), "node-0")["spec"]["affinity"];
        let term = &affinity["podAntiAffinity"][required][0];
        assert_eq!(term["topologyKey"], topology);
        assert_eq!(
            term.to_string().contains("seals.althing.dev/group-1"),
            !topology.is_null()
        );
        assert_eq!(affinity["nodeAffinity"][required].is_object(), needs_zone);
    }
}

#[test]
fn affinity_of_a_template_adds_to_the_rules_that_keep_sealers_apart() {
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let pool = |name| json!({"matchExpressions": [{"key": "pool", "operator": "In", "values": [name]}]});
    let avoided = json!({"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "batch"}}});
    let spread = json!([{"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway"}]);
    let fixture = with_template(json!({
        "sealersApart": "Zones",
        "affinity": {
            "nodeAffinity": {required: {"nodeSelectorTerms": [pool("a"), pool("b")]}},
            "podAntiAffinity": {required: [avoided]},
        },
        "topologySpreadConstraints": spread,
    }));
    let spec = &pod(&fixture, "node-0")["spec"];
    assert_eq!(spec["topologySpreadConstraints"], spread);
    let rules = &spec["affinity"]["podAntiAffinity"][required];
    assert_eq!(rules[0], avoided);
    assert_eq!(rules[1]["topologyKey"], "topology.kubernetes.io/zone");
    let terms = spec["affinity"]["nodeAffinity"][required]["nodeSelectorTerms"].as_array();
    let keys = |term: &Value| [0, 1].map(|index| term["matchExpressions"][index]["key"].clone());
    let keys: Vec<_> = terms.unwrap().iter().map(keys).collect();
    assert_eq!(keys, [["pool", "topology.kubernetes.io/zone"]; 2]);
}

#[test]
fn secret_gives_one_variable_and_overrides_none_of_the_operator() {
    let pod = pod(&with_template(json!({"secretEnv": {"HTTPS_PROXY": "proxy"}})), "node-0");
    assert!(!pod["spec"]["volumes"].to_string().contains("proxy"));
    let variables = pod["spec"]["containers"][0]["env"].as_array().unwrap();
    let source = json!({"secretKeyRef": {"name": "proxy", "key": "HTTPS_PROXY", "optional": true}});
    let declared = json!({"name": "HTTPS_PROXY", "valueFrom": source});
    assert!(variables.contains(&declared), "{variables:?}");
    for variable in variables.iter().filter(|it| **it != declared) {
        let mut manifests = Fixture::four_agencies().manifests;
        let template = json!({"secretEnv": {variable["name"].as_str().unwrap(): "proxy"}});
        manifests.nodes.get_mut("node-0").unwrap().spec.template = serde_json::from_value(template).unwrap();
        assert!(secret_variables(&manifests, &node("node-0")).is_empty(), "{variable}");
    }
}

#[test]
fn narrowed_egress_lets_a_node_reach_its_backups() {
    let mut fixture = with_template(json!({"egress": {}}));
    back_up_node_0(&mut fixture, "https://s3:8333");
    fixture.converge();
    let ports = |name| fixture.child(ChildKind::NetworkPolicy, name).body["spec"]["egress"][3]["ports"].clone();
    assert_eq!(ports("node-0"), json!([{"port": 8333, "protocol": "TCP"}]));
    assert_eq!(ports("node-1"), Value::Null);
}

#[test]
fn narrowed_egress_follows_peers_and_changes_no_pod() {
    let egress = json!({"networks": ["2001:db8::/32"], "allow": [{"namespace": "vault", "port": 8200}]});
    let mut fixture = with_template(json!({"egress": egress}));
    assert_eq!(pod(&fixture, "node-0"), pod(&Fixture::four_agencies(), "node-0"));
    let rules = |fixture: &Fixture| fixture.child(ChildKind::NetworkPolicy, "node-0").body["spec"]["egress"].clone();
    let alone = rules(&fixture);
    let is_narrow = |rule: &Value| rule["to"].is_array() || rule["ports"][0]["port"] == 53;
    assert!(alone.as_array().unwrap().iter().all(is_narrow), "{alone}");
    assert_eq!(
        (alone[3]["ports"][0]["port"].as_u64(), &alone[4]),
        (Some(8200), &Value::Null)
    );
    fixture.plan.as_mut().unwrap().desired.network[0].peers.push(Peer {
        node: node("theirs"),
        node_id: None,
        address: "[2001:db8::7]:31000".to_owned(),
    });
    let peers = &rules(&fixture)[3];
    assert_eq!(peers["ports"], json!([{"port": 31000, "protocol": "TCP"}]));
    assert_eq!(peers["to"][0]["ipBlock"]["cidr"], "2001:db8::/32");
}

/// Returns the destinations that node-0 may reach on every port.
fn reached_on_every_port(fixture: &Fixture) -> Vec<Value> {
    let policy = fixture.child(ChildKind::NetworkPolicy, "node-0").body;
    let rules = policy["spec"]["egress"].as_array().unwrap().iter();
    let open = rules.filter(|rule| rule["ports"].is_null());
    open.flat_map(|rule| rule["to"].as_array().unwrap().clone()).collect()
}

#[test]
fn narrowed_egress_reaches_the_name_servers_on_whatever_port_they_listen() {
    let reached = reached_on_every_port(&with_template(json!({"egress": {}})));
    let is_name_server = |peer: &Value| {
        peer["namespaceSelector"]["matchExpressions"][0]["values"] == json!(["kube-system"])
            && peer["podSelector"]["matchLabels"]["k8s-app"] == "kube-dns"
    };
    assert!(reached.iter().any(is_name_server), "{reached:?}");
}

#[test]
fn narrowed_egress_reaches_the_pods_behind_the_service_of_its_backups() {
    let mut fixture = with_template(json!({"egress": {}}));
    fixture.settings.cluster_domain = "cluster.local".to_owned();
    for (endpoint, expected) in [
        ("http://s3", vec!["trade"]),
        ("http://s3.storage/", vec!["storage"]),
        ("https://S3.Storage.svc:443", vec!["storage"]),
        ("http://s3.storage.svc.cluster.local.", vec!["storage"]),
        ("https://s3.storage.example", vec![]),
        ("https://s3.storage.svc.example", vec![]),
        ("http://s3.-", vec![]),
        ("http://192.0.2.7", vec![]),
        ("http://[2001:db8::7]:9000", vec![]),
    ] {
        back_up_node_0(&mut fixture, endpoint);
        let reached = reached_on_every_port(&fixture);
        let whole = reached.iter().filter(|peer| peer["podSelector"].is_null());
        let names = whole.map(|peer| {
            peer["namespaceSelector"]["matchExpressions"][0]["values"][0]
                .as_str()
                .unwrap()
        });
        assert_eq!(names.collect::<Vec<_>>(), expected, "{endpoint}");
    }
}

#[test]
fn narrowed_egress_lets_an_encrypted_node_reach_vault() {
    let mut fixture = with_template(json!({"egress": {}}));
    let spec = &mut fixture.manifests.nodes.get_mut("node-0").unwrap().spec;
    let vault = json!({"address": "https://vault", "key": "disk", "auth": {"tokenSecretName": "token"}});
    spec.encryption = serde_json::from_value(json!({"vault": vault})).unwrap();
    fixture.converge();
    let policy = fixture.child(ChildKind::NetworkPolicy, "node-0").body;
    assert_eq!(policy["spec"]["egress"][3]["ports"][0]["port"], 443);
    assert_eq!(policy["spec"]["egress"][3]["ports"][1]["port"], 8200);
}

#[test]
fn pod_gets_its_environment_and_account_by_a_restart_and_no_api_token() {
    let mut fixture = with_template(json!({"env": {"RUST_BACKTRACE": "1"}}));
    let before = pod(&fixture, "node-0");
    let variables = before["spec"]["containers"][0]["env"].as_array().unwrap();
    assert!(variables.contains(&json!({"name": "RUST_BACKTRACE", "value": "1"})));
    let spec = &mut fixture.manifests.nodes.get_mut("node-0").unwrap().spec;
    spec.service_account_name = Some("cloud".to_owned());
    fixture.converge();
    let after = pod(&fixture, "node-0");
    assert_eq!(after["spec"]["serviceAccountName"], "cloud");
    assert_eq!(after["spec"]["automountServiceAccountToken"], false);
    assert_ne!(after["metadata"]["annotations"], before["metadata"]["annotations"]);
}
