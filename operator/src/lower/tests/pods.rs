//! Pods: which image, what makes another one, and Pod Security.

use althing_crds::v1alpha1::{NodeP2p, NodeRpc, NodeSpec};
use serde_json::{Value, json};

use crate::child::ChildKind;
use crate::diff::LiveChild;
use crate::lower::{LiveValues, PodProcess};
use crate::names::annotation;
use crate::testing::{Fixture, applied, node};

/// The annotation of the ConfigMap, and the image of the pod template, after the manifest names this one.
fn image(fixture: &mut Fixture, image: Option<&str>) -> (Value, Value) {
    fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec.image = image.map(str::to_owned);
    fixture.converge();
    let set = fixture.child(ChildKind::StatefulSet, "node-0");
    let files = fixture.child(ChildKind::ConfigMap, "node-0-config");
    let annotated = files.body["metadata"]["annotations"][annotation::IMAGE].clone();
    (
        annotated,
        set.body["spec"]["template"]["spec"]["containers"][0]["image"].clone(),
    )
}

#[test]
fn image_prefers_manifest_then_last_good_then_default() {
    let mut fixture = Fixture::four_agencies();
    let first = "localhost/althing/node:0.1.0";
    assert_eq!(image(&mut fixture, None), (json!(first), json!(first)));
    fixture.settings.node_image = "localhost/althing/node:0.2.0".to_owned();
    assert_eq!(
        image(&mut fixture, None),
        (json!(first), json!(first)),
        "another operator"
    );
    assert_eq!(image(&mut fixture, Some("broken:1")), (json!(first), json!("broken:1")));
    assert_eq!(
        image(&mut fixture, None),
        (json!(first), json!(first)),
        "it never ran successfully"
    );
    image(&mut fixture, Some("mine:1"));
    fixture.prove_images();
    assert_eq!(
        image(&mut fixture, None),
        (json!("mine:1"), json!("mine:1")),
        "no downgrade"
    );
}

#[test]
fn an_image_that_never_ran_successfully_is_not_kept() {
    let mut fixture = Fixture::four_agencies();
    fixture.live_values.images.clear();
    fixture.settings.node_image = "localhost/althing/node:0.2.0".to_owned();
    let second = json!("localhost/althing/node:0.2.0");
    assert_eq!(image(&mut fixture, None), (Value::Null, second));
}

#[test]
fn an_edited_template_does_not_pass_for_a_choice_of_image() {
    let fixture = Fixture::four_agencies();
    let mut live = applied(&fixture.children());
    let key = (ChildKind::StatefulSet, "node-0".to_owned());
    let mut body = live[&key].body().clone();
    body["spec"]["template"]["spec"]["containers"][0]["image"] = json!("evil:1");
    live.insert(key, LiveChild::new(ChildKind::StatefulSet, "node-0", body));
    assert_eq!(
        LiveValues::of(&live).images[&node("node-0")],
        "localhost/althing/node:0.1.0"
    );
}

#[test]
fn image_is_kept_when_the_stateful_set_is_deleted() {
    let mut live = applied(&Fixture::four_agencies().children());
    live.remove(&(ChildKind::StatefulSet, "node-0".to_owned())).unwrap();
    assert!(LiveValues::of(&live).images.contains_key(&node("node-0")));
}

#[test]
fn image_is_kept_when_the_config_map_is_deleted() {
    let first = "localhost/althing/node:0.1.0";
    let second = "localhost/althing/node:0.2.0";
    for (default, named) in [(second, None), (first, Some("broken:1"))] {
        let mut fixture = Fixture::four_agencies();
        fixture.settings.node_image = default.to_owned();
        image(&mut fixture, named);
        let mut live = applied(&fixture.children());
        live.remove(&(ChildKind::ConfigMap, "node-0-config".to_owned()))
            .unwrap();
        assert_eq!(LiveValues::of(&live).images[&node("node-0")], first);
    }
}

#[test]
fn image_note_is_cleared_when_the_next_image_has_run_successfully() {
    let mut fixture = Fixture::four_agencies();
    image(&mut fixture, Some("node:2"));
    let live = applied(&fixture.children());
    fixture.prove_images();
    let due = crate::diff::writes(&fixture.children(), &live).apply;
    assert!(due.iter().any(|it| it.child.at() == (ChildKind::StatefulSet, "node-0")));
}

#[test]
fn pod_process_round_trips_through_its_annotation() {
    let fixture = Fixture::four_agencies();
    for process in &fixture.plan.as_ref().unwrap().desired.processes {
        let set = fixture.child(ChildKind::StatefulSet, process.node.as_str());
        let text = set.body["spec"]["template"]["metadata"]["annotations"][annotation::PROCESS]
            .as_str()
            .unwrap();
        assert!(!text.contains("group"), "{text}");
        let read = PodProcess::read(text).unwrap();
        assert_eq!(read.to_annotation(), text);
        assert_eq!(read.with_groups(process.groups.clone()), *process);
    }
}

#[test]
fn node_is_told_the_memory_that_is_reserved_for_it() {
    let memory = |resources: Value| {
        let mut fixture = Fixture::four_agencies();
        fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec.resources =
            serde_json::from_value(resources).unwrap();
        fixture.converge();
        let set = fixture.child(ChildKind::StatefulSet, "node-0");
        let variables = set.body["spec"]["template"]["spec"]["containers"][0]["env"]
            .as_array()
            .unwrap();
        let found = variables.iter().find(|it| it["name"] == "ALTHING_MEMORY_BYTES");
        found.map_or(Value::Null, |it| it["value"].clone())
    };
    assert_eq!(
        memory(json!({"requests": {"memory": "1Gi"}, "limits": {"memory": "4Gi"}})),
        "1073741824"
    );
    assert_eq!(
        memory(json!({"requests": {"cpu": "1"}, "limits": {"memory": "2G"}})),
        "2000000000"
    );
    assert_eq!(memory(Value::Null), Value::Null);
}

#[test]
fn pod_template_changes_when_spec_change_needs_a_restart() {
    let fixture = Fixture::four_agencies();
    let before = fixture.child(ChildKind::StatefulSet, "node-0");
    let change = |change: fn(&mut NodeSpec)| {
        let mut fixture = Fixture::four_agencies();
        change(&mut fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec);
        fixture.converge();
        fixture.child(ChildKind::StatefulSet, "node-0").body["spec"]["template"].clone()
    };
    let changes: [fn(&mut NodeSpec); 3] = [
        |spec| spec.image = Some("mine:1".to_owned()),
        |spec| {
            spec.rpc = Some(NodeRpc {
                port: Some(9000),
                ..NodeRpc::default()
            })
        },
        |spec| spec.resources = Some(serde_json::from_value(json!({"limits": {"cpu": "4"}})).unwrap()),
    ];
    for alter in changes {
        assert_ne!(change(alter), before.body["spec"]["template"]);
    }
    let list_watch = change(|spec| {
        let deny = vec!["07".repeat(64)];
        spec.p2p = Some(NodeP2p {
            deny,
            ..NodeP2p::default()
        });
    });
    assert_eq!(
        list_watch, before.body["spec"]["template"],
        "lists are read again by a running node"
    );
}

/// The rules of Pod Security `restricted` that apply to what is rendered (kubernetes.io/docs/concepts/security/
/// pod-security-standards), and limits, which this project asks for as well.
fn breaches_of_restricted(pod: &Value) -> Vec<String> {
    let mut found = vec![];
    let mut rule = |holds: bool, text: &str| {
        if !holds {
            found.push(text.to_owned());
        }
    };
    for field in [
        "hostNetwork",
        "hostPID",
        "hostIPC",
        "initContainers",
        "ephemeralContainers",
    ] {
        rule(pod.get(field).is_none(), field);
    }
    let security = &pod["securityContext"];
    rule(security["runAsNonRoot"] == true, "runAsNonRoot");
    rule(security["runAsUser"].as_i64().is_some_and(|user| user > 0), "runAsUser");
    rule(security["seccompProfile"]["type"] == "RuntimeDefault", "seccompProfile");
    let sysctls = security["sysctls"].as_array().into_iter().flatten();
    let allowed = |sysctl: &Value| sysctl["name"] == "net.ipv4.ip_unprivileged_port_start";
    rule(sysctls.into_iter().all(allowed), "sysctls");
    for volume in pod["volumes"].as_array().unwrap() {
        let allowed = [
            "projected",
            "persistentVolumeClaim",
            "configMap",
            "secret",
            "emptyDir",
            "downwardAPI",
        ];
        let sources = volume.as_object().unwrap().keys().filter(|key| *key != "name");
        rule(
            sources.into_iter().all(|source| allowed.contains(&source.as_str())),
            "volume type",
        );
    }
    for container in pod["containers"].as_array().unwrap() {
        let security = &container["securityContext"];
        rule(
            security["allowPrivilegeEscalation"] == false,
            "allowPrivilegeEscalation",
        );
        rule(security["capabilities"] == json!({"drop": ["ALL"]}), "capabilities");
        rule(security["readOnlyRootFilesystem"] == true, "readOnlyRootFilesystem");
        for field in ["privileged", "procMount", "runAsUser", "runAsNonRoot", "seccompProfile"] {
            rule(security.get(field).is_none(), field);
        }
        let ports = container["ports"].as_array().unwrap();
        rule(ports.iter().all(|port| port.get("hostPort").is_none()), "hostPort");
        for kind in ["limits", "requests"] {
            let resources = &container["resources"][kind];
            rule(
                resources.get("cpu").is_some() && resources.get("memory").is_some(),
                kind,
            );
        }
    }
    found
}

#[test]
fn every_pod_passes_pod_security_restricted() {
    let children = Fixture::four_agencies().children();
    let sets: Vec<_> = children
        .iter()
        .filter(|child| child.kind == ChildKind::StatefulSet)
        .collect();
    assert_eq!(sets.len(), 6);
    for set in sets {
        let mut pod = set.body["spec"]["template"]["spec"].clone();
        assert_eq!(breaches_of_restricted(&pod), Vec::<String>::new(), "{}", set.name);
        assert_eq!(pod["automountServiceAccountToken"], false);
        pod["hostNetwork"] = json!(true);
        pod["containers"][0]["securityContext"]["privileged"] = json!(true);
        assert_eq!(
            breaches_of_restricted(&pod),
            ["hostNetwork", "privileged"],
            "the rules see something"
        );
    }
}

#[test]
fn pods_are_spread_by_group_when_their_role_was_voted_on() {
    let mut fixture = Fixture::four_agencies();
    let agreed = serde_json::json!({"members": [
        {"node": "node-5", "role": "Sealer", "change": 1}, {"node": "node-0", "role": "Observer", "change": 1},
    ]});
    fixture.manifests.groups.get_mut("group-1").unwrap().spec.agreed = serde_json::from_value(agreed).unwrap();
    let is_spread = ["node-0", "node-1", "node-5"].map(|name| {
        let set = fixture.child(ChildKind::StatefulSet, name);
        set.body["spec"]["template"]["spec"]["affinity"]
            .to_string()
            .contains("seals.althing.dev/group-1")
    });
    assert_eq!(is_spread, [false, true, true]);
}
