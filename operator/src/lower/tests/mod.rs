//! The shape of lowered children, and the changes that must not affect them.

mod agents;
mod console;
mod hostile;
mod inherited_backups;
mod issuers;
mod platform;
mod pods;
mod relayers;
mod stores;
mod user_secrets;

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{
    AgreedMember, DeletionPolicy, ExternalNode, MemberRole, NodeP2p, NodeStorage, PeerService, ServiceType,
};
use althing_planner::exchange::attestation::Statement;
use althing_planner::name::AgencyName;
use althing_planner::plan::{File, FileContent, FileRef, Identity, Ports, Process};
use althing_types::genesis::Cryptography;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube::core::ObjectMeta;
use serde_json::{Value, json};

use super::{LiveValues, Volume, leaf, lower};
use crate::cache::{Entry, Item, NamespaceObjects};
use crate::child::{Child, ChildKind};
use crate::names::annotation;
use crate::testing::{Fixture, applied, node};

const EDITIONS: [Cryptography; 2] = [Cryptography::Standard, Cryptography::Sm];

/// The children of one kind as YAML. Certificates are counted and not shown, because signatures differ from run to run.
fn yaml(children: &[Child], kind: ChildKind) -> String {
    let mut text = String::new();
    for child in children.iter().filter(|child| child.kind == kind) {
        let mut body = child.body.clone();
        if kind == ChildKind::Secret {
            for (_, value) in body["data"].as_object_mut().unwrap() {
                let pem = STANDARD.decode(value.as_str().unwrap()).unwrap();
                let pem = String::from_utf8(pem).unwrap();
                *value = json!(format!("({} certificates)", pem.matches("BEGIN CERTIFICATE-").count()));
            }
        }
        if let Some(process) = body.pointer_mut("/spec/template/metadata/annotations/althing.dev~1process") {
            // The digest covers the text of config.ini, which is shown in full elsewhere.
            let mut read: Value = serde_json::from_str(process.as_str().unwrap()).unwrap();
            read["restartDigest"] = json!("0x…");
            *process = json!(read.to_string());
        }
        text.push_str("---\n");
        text.push_str(&serde_yaml::to_string(&body).unwrap());
    }
    text
}

/// A file of a Secret.
fn text_of(fixture: &Fixture, secret: &str, file: &str) -> String {
    let child = fixture.child(ChildKind::Secret, secret);
    String::from_utf8(STANDARD.decode(child.body["data"][file].as_str().unwrap()).unwrap()).unwrap()
}

/// Whether a child belongs to one of these.
fn is_of(child: &Child, owners: [&str; 2]) -> bool {
    owners.contains(&child.owner.object.name())
}

#[test]
fn the_sample_lowers_to_these_objects() {
    let children = Fixture::four_agencies().children();
    let names: Vec<String> = children
        .iter()
        .map(|child| format!("{} {}", child.kind, child.name))
        .collect();
    insta::assert_snapshot!("all", names.join("\n"));
    // Some kinds exist only for a shared console, which the sample does not have.
    let with_console =
        console::with_console(console::auditors_of(&["group-1"]), "https://ledger.bank.example").children();
    for kind in ChildKind::ALL {
        let has_kind = children.iter().any(|child| child.kind == kind);
        insta::assert_snapshot!(
            kind.kind(),
            yaml(if has_kind { &children } else { &with_console }, kind)
        );
    }
}

#[test]
fn no_two_children_share_a_name_and_all_are_owned_and_labelled() {
    let towns = EDITIONS.map(Fixture::in_edition);
    for children in towns.map(|fixture| fixture.children()) {
        let names: BTreeSet<_> = children.iter().map(Child::at).collect();
        assert_eq!(names.len(), children.len());
        children.iter().for_each(is_owned_and_labelled);
    }
}

fn is_owned_and_labelled(child: &Child) {
    let metadata = &child.body["metadata"];
    for (label, expected) in [("managed-by", "althing"), ("part-of", "trade")] {
        let found = &metadata["labels"][format!("app.kubernetes.io/{label}")];
        assert_eq!(found, expected, "{}", child.name);
    }
    assert_eq!(metadata["namespace"], "trade");
    if let Some(references) = metadata.get("ownerReferences") {
        assert_eq!(references[0]["uid"], child.owner.uid.as_str());
        assert_eq!(
            (&references[0]["controller"], &references[0]["blockOwnerDeletion"]),
            (&json!(true), &json!(false))
        );
    }
}

#[test]
fn rule_2_data_and_records_have_owner_only_with_delete_policy() {
    let mut fixture = Fixture::four_agencies();
    let is_owned = |child: &Child| child.body["metadata"].get("ownerReferences").is_some();
    let claim = |fixture: &Fixture| fixture.child(ChildKind::PersistentVolumeClaim, "node-0-data");
    assert!(!is_owned(&claim(&fixture)));
    assert!(!is_owned(&fixture.child(ChildKind::ConfigMap, "group-1-genesis")));
    assert!(!is_owned(&fixture.child(ChildKind::Secret, "trade-chain")));
    let spec = &mut fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec;
    spec.deletion_policy = Some(DeletionPolicy::Delete);
    assert!(is_owned(&claim(&fixture)));
    let labels = &claim(&fixture).body["metadata"]["labels"];
    assert_eq!(
        labels[crate::names::label::KEEP],
        "true",
        "only its owner takes it along"
    );
}

#[test]
fn rule_3_no_private_key_is_in_any_child() {
    for fixture in EDITIONS.map(Fixture::in_edition) {
        let keys = fixture.private_keys();
        for child in fixture.children() {
            let mut text = child.body.to_string();
            for (_, value) in child.body["data"].as_object().into_iter().flatten() {
                let decoded = value.as_str().and_then(|value| STANDARD.decode(value).ok());
                text.push_str(&String::from_utf8_lossy(&decoded.unwrap_or_default()));
            }
            assert!(!text.contains("PRIVATE KEY"), "{} {}", child.kind, child.name);
            for key in &keys {
                let middle = key.lines().nth(1).unwrap();
                assert!(!text.contains(middle), "{} {}", child.kind, child.name);
            }
        }
    }
}

#[test]
fn rendering_is_stable_across_runs_and_operator_versions() {
    let mut fixture = Fixture::four_agencies();
    fixture.live_values = LiveValues::of(&applied(&fixture.children()));
    let first = fixture.children();
    assert_eq!(first, fixture.children());
    fixture.settings.node_image = "localhost/althing/node:0.2.0".to_owned();
    fixture.converge();
    assert_eq!(first, fixture.children(), "an operator upgrade restarts no pod");
    assert_eq!(
        serde_json::to_string(&first.iter().map(|c| &c.body).collect::<Vec<_>>()).unwrap(),
        serde_json::to_string(&fixture.children().iter().map(|c| &c.body).collect::<Vec<_>>()).unwrap()
    );
}

#[test]
fn joining_a_group_changes_only_where_the_next_pod_is_placed() {
    let mut fixture = Fixture::four_agencies();
    let before = fixture.child(ChildKind::StatefulSet, "node-5");
    let group = fixture
        .manifests
        .groups
        .values_mut()
        .find(|group| group.spec.group_id == 2)
        .unwrap();
    group.spec.agreed.get_or_insert_default().members.push(AgreedMember {
        node: "node-5".to_owned(),
        role: MemberRole::Sealer,
        change: 1,
        force: false,
    });
    fixture.converge();
    let config = fixture.child(ChildKind::ConfigMap, "node-5-config");
    assert!(config.body["data"].get("group.2.genesis").is_some(), "it has joined");
    let mut after = fixture.child(ChildKind::StatefulSet, "node-5");
    for placement in ["/spec/template/metadata/labels", "/spec/template/spec/affinity"] {
        *after.body.pointer_mut(placement).unwrap() = before.body.pointer(placement).unwrap().clone();
    }
    assert_eq!(after, before);
}

#[test]
fn a_renewed_certificate_touches_its_secret_and_nothing_else() {
    let secret = |name| (ChildKind::Secret, name);
    // An agency attests a node's certificate, but not that of its listener.
    let signed = (ChildKind::ConfigMap, "agency-a-attestations");
    let own = Identity::Node(node("node-0"));
    let listener = Identity::Listener(node("node-0"));
    for (edition, identity, expected) in [
        (Cryptography::Standard, &own, vec![secret("node-0-certificate"), signed]),
        (Cryptography::Sm, &own, vec![secret("node-0-certificate"), signed]),
        (
            Cryptography::Standard,
            &Identity::Channel(node("node-0")),
            vec![secret("node-0-channel")],
        ),
        (Cryptography::Sm, &listener, vec![secret("node-0-tls")]),
    ] {
        let mut fixture = Fixture::in_edition(edition);
        let before = fixture.children();
        fixture.observed.keys.identities.get_mut(identity).unwrap().certificate = None;
        fixture.converge();
        let after = fixture.children();
        let pairs = before.iter().zip(&after).filter(|(old, new)| old != new);
        let differing: Vec<_> = pairs.map(|(old, _)| old.at()).collect();
        assert_eq!(differing, expected, "{identity}");
    }
}

#[test]
fn issued_certificate_equals_lowered_certificate() {
    for edition in [Cryptography::Standard, Cryptography::Sm] {
        let fixture = Fixture::in_edition(edition);
        let lowering = fixture.lowering();
        let mut compared = 0;
        for (identity, observed) in &fixture.observed.keys.identities {
            let made = lowering.certificate(identity, observed.certificate.as_deref(), observed.request.as_deref());
            let Some(made) = made else {
                assert!(matches!(identity, Identity::Governance(_)), "{identity}");
                continue;
            };
            let lowered = fixture.child(ChildKind::Secret, &made.name);
            assert_eq!(made, lowered, "{identity}");
            compared += 1;
        }
        assert_eq!(compared, 1 + 4 * 4 + 6 * 3);
    }
}

#[test]
fn sm_client_identities_get_own_secrets_and_pod_folder() {
    let fixture = Fixture::in_edition(Cryptography::Sm);
    let children: Vec<_> = fixture
        .children()
        .into_iter()
        .filter(|child| is_of(child, ["node-0", "agency-a"]))
        .collect();
    insta::assert_snapshot!("sm_secrets", yaml(&children, ChildKind::Secret));
    let set = fixture.child(ChildKind::StatefulSet, "node-0");
    let volumes = &set.body["spec"]["template"]["spec"]["volumes"];
    insta::assert_snapshot!("sm_volumes", serde_yaml::to_string(volumes).unwrap());
    let config = fixture.child(ChildKind::ConfigMap, "node-0-config");
    let names: Vec<_> = config.body["data"].as_object().unwrap().keys().collect();
    assert!(
        names.iter().all(|name| !name.contains('/')),
        "no key of a ConfigMap has a folder: {names:?}"
    );
}

#[test]
fn sm_clients_use_client_authority_instead_of_chain() {
    let fixture = Fixture::in_edition(Cryptography::Sm);
    let authority = Identity::ClientAuthority(AgencyName::new("agency-a").unwrap());
    let authority = fixture.observed.keys.identities[&authority]
        .certificate
        .clone()
        .unwrap();
    for (secret, file) in [
        ("agency-a-clients", "tls.crt"),
        ("agency-a-sdk", "tls.crt"),
        ("agency-a-admin", "tls.crt"),
        ("node-0-tls", "node.crt"),
    ] {
        assert_eq!(text_of(&fixture, secret, "ca.crt").trim(), authority.trim(), "{secret}");
        let shown = text_of(&fixture, secret, file);
        assert_eq!(shown.matches("BEGIN CERTIFICATE-").count(), 1, "{secret}");
    }
    let chain = text_of(&fixture, "trade-chain", "tls.crt");
    assert_eq!(text_of(&fixture, "node-0-certificate", "ca.crt"), chain);
}

#[test]
fn certificate_secret_starts_with_leaf_and_trusts_chain() {
    let fixture = Fixture::four_agencies();
    let file = |secret: &str, file: &str| text_of(&fixture, secret, file);
    let found = |identity: Identity| fixture.observed.keys.identities[&identity].certificate.clone().unwrap();
    let agency = || althing_planner::name::AgencyName::new("agency-a").unwrap();
    let chain = found(Identity::first_chain_ca(
        althing_planner::name::ConsortiumName::new("trade").unwrap(),
    ));
    let sdk = file("agency-a-sdk", "tls.crt");
    assert_eq!(leaf(&sdk), found(Identity::Sdk(agency())).trim());
    assert!(file("node-0-certificate", "node.crt").contains(found(Identity::AgencyCa(agency())).trim()));
    let authority = found(Identity::ClientAuthority(agency()));
    assert_eq!(file("agency-a-sdk", "ca.crt").trim(), authority.trim());
    assert_eq!(leaf(&file("node-0-certificate", "ca.crt")), chain.trim());
    assert_eq!(leaf("no certificate"), "no certificate");
}

#[test]
fn clients_keep_chain_certificate_when_consortium_is_held() {
    let mut fixture = Fixture::four_agencies();
    let before = fixture.child(ChildKind::Secret, "agency-a-sdk");
    let trusted = STANDARD
        .decode(before.body["data"]["ca.crt"].as_str().unwrap())
        .unwrap();
    let sdk = Identity::Sdk(althing_planner::name::AgencyName::new("agency-a").unwrap());
    fixture.observed.keys.identities.get_mut(&sdk).unwrap().trusted = Some(String::from_utf8(trusted).unwrap());
    fixture.plan.as_mut().unwrap().desired.trust.clear();
    assert_eq!(fixture.child(ChildKind::Secret, "agency-a-sdk"), before);
}

#[test]
fn a_chain_key_bought_elsewhere_has_no_secret_of_ours() {
    let mut fixture = Fixture::four_agencies();
    let consortium = fixture.manifests.consortiums.values_mut().next().unwrap();
    let registrar = consortium.spec.registrar.as_mut().unwrap();
    registrar.secret_name = Some("bought".to_owned());
    let name = althing_planner::name::ConsortiumName::new("trade").unwrap();
    let managed = Identity::first_chain_ca(name.clone());
    let provided = Identity::provided_chain_ca(name);
    let locations = crate::secrets::key_locations(&fixture.manifests);
    assert_eq!(locations[&managed].secret, "trade-chain-key");
    assert_eq!(locations[&provided].secret, "bought");
    let pair = fixture.observed.keys.identities.remove(&managed).unwrap();
    fixture.observed.keys.identities.insert(provided, pair);
    assert!(
        fixture
            .children()
            .iter()
            .all(|child| !child.name.starts_with("trade-chain"))
    );
}

#[test]
fn a_node_that_is_held_keeps_what_it_has() {
    let mut fixture = Fixture::four_agencies();
    let mut plan = fixture.plan.take().unwrap();
    plan.desired.processes.retain(|process| process.node != node("node-0"));
    fixture.plan = Some(plan);
    assert!(fixture.children().iter().all(|child| child.name != "node-0"));
    fixture.live_values.budgets.insert(node("node-0"));
    let children = fixture.children();
    let kept: Vec<_> = children.iter().filter(|child| child.name == "node-0").collect();
    assert_eq!(kept.len(), 1, "nobody may drain it");
    assert_eq!(kept[0].kind, ChildKind::PodDisruptionBudget);
    assert_eq!(kept[0].body["spec"]["maxUnavailable"], 0);
}

#[test]
fn held_node_receives_new_files_and_keeps_the_rest_of_its_config_map() {
    let mut fixture = Fixture::four_agencies();
    let held = node("node-0");
    let image = "localhost/althing/node:proven";
    fixture.live_values.images.insert(held.clone(), image.to_owned());
    let live = fixture.child(ChildKind::ConfigMap, "node-0-config");

    let desired = &mut fixture.plan.as_mut().unwrap().desired;
    desired.processes.retain(|process| process.node != held);
    desired.files.retain(|file| file.at.node != held);
    desired.files.push(File {
        at: FileRef {
            node: held,
            path: "nodes.json".to_owned(),
        },
        content: FileContent::Text("amended".to_owned()),
    });
    let is_created = fixture.children().iter().any(|child| child.at() == live.at());
    assert!(!is_created, "a ConfigMap with a single file would be useless");

    let item = Item::Child(live.kind, live.body.to_string().into(), None);
    let entry = Entry::of(&ObjectMeta::default(), item);
    let cached = NamespaceObjects::from([((live.kind.into(), live.name.clone()), entry.into())]);
    let children = lower(&fixture.lowering(), &cached);
    let amended = children.iter().find(|child| child.at() == live.at()).unwrap();
    let mut expected = live.body["data"].clone();
    expected["nodes.json"] = json!("amended");
    assert_eq!(amended.body["data"], expected);
    assert_eq!(amended.body["metadata"]["annotations"][annotation::IMAGE], image);
}

#[test]
fn a_node_that_waits_for_its_restart_is_reached_at_both_ports() {
    let mut fixture = Fixture::four_agencies();
    let ports = |fixture: &Fixture| {
        let policy = fixture.child(ChildKind::NetworkPolicy, "node-0");
        let ports = policy.body["spec"]["ingress"][1]["ports"].as_array().unwrap().clone();
        ports
            .iter()
            .filter_map(|port| port["port"].as_u64())
            .collect::<Vec<_>>()
    };
    let usual = ports(&fixture);
    let running = Ports {
        rpc: 9000,
        ..fixture.plan.as_ref().unwrap().desired.processes[0].ports
    };
    fixture.live_values.ports.insert(node("node-0"), running);
    assert_eq!(ports(&fixture), [usual, vec![9000]].concat());
}

#[test]
fn object_has_no_children_when_external_or_without_uid() {
    let mut fixture = Fixture::four_agencies();
    fixture.manifests.nodes.get_mut(&node("node-1")).unwrap().metadata.uid = None;
    let mut lowering = fixture.lowering();
    let mut desired = lowering.desired.clone();
    let stranger = Process {
        node: node("stranger"),
        ..desired.processes[0].clone()
    };
    desired.processes.push(stranger);
    lowering.desired = &desired;
    let children = lower(&lowering, &NamespaceObjects::new());
    assert!(
        children
            .iter()
            .all(|child| child.name != "stranger" && child.name != "node-1")
    );
}

fn storage(size: &str, class: Option<&str>) -> Option<NodeStorage> {
    Some(NodeStorage {
        size: Some(size.to_owned()),
        storage_class_name: class.map(str::to_owned),
        ..NodeStorage::default()
    })
}

#[test]
fn volume_only_grows_but_unfulfilled_size_can_be_reverted() {
    let mut fixture = Fixture::four_agencies();
    let size = |fixture: &Fixture| {
        let claim = fixture.child(ChildKind::PersistentVolumeClaim, "node-0-data");
        let size = claim.body["spec"]["resources"]["requests"]["storage"].clone();
        let differences = fixture.lowering().volume_differences(&node("node-0"));
        (size.as_str().unwrap().to_owned(), differences.concat())
    };
    let request = |fixture: &mut Fixture, size: &str| {
        fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec.storage = storage(size, None);
    };
    let has = |fixture: &mut Fixture, request: &str, capacity: &str| {
        let volume = Volume {
            class: Some("standard".to_owned()),
            request: request.to_owned(),
            capacity: Some(capacity.to_owned()),
            grown_at: None,
        };
        fixture.live_values.volumes.insert(node("node-0"), volume);
    };
    assert_eq!(size(&fixture), ("10Gi".to_owned(), String::new()));
    has(&mut fixture, "20Gi", "20Gi");
    assert_eq!(size(&fixture).0, "20Gi");
    request(&mut fixture, "5Gi");
    let (kept, said) = size(&fixture);
    assert!(kept == "20Gi" && said.contains("never shrinks"), "{kept} {said}");
    request(&mut fixture, "20Ti");
    let (asked, said) = size(&fixture);
    assert!(asked == "20Ti" && said.contains("expanded to 20Ti"), "{asked} {said}");
    has(&mut fixture, "20Ti", "20Gi");
    request(&mut fixture, "30Gi");
    assert_eq!(size(&fixture).0, "30Gi");
    request(&mut fixture, "20Gi");
    assert_eq!(size(&fixture), ("20Ti".to_owned(), String::new()), "as good as it gets");
    has(&mut fixture, "1Gi", "1Gi");
    fixture.live_values.volumes.get_mut(&node("node-0")).unwrap().capacity = None;
    assert_eq!(size(&fixture).0, "1Gi", "not bound yet");
}

#[test]
fn grown_volume_keeps_its_size_and_passes_it_to_its_replacement() {
    let mut fixture = Fixture::four_agencies();
    let requested = |fixture: &mut Fixture, size: &str, limit: Option<&str>| {
        fixture.manifests.nodes.get_mut("node-0").unwrap().spec.storage = Some(NodeStorage {
            size: Some(size.to_owned()),
            max_size: limit.map(str::to_owned),
            ..NodeStorage::default()
        });
        let claim = fixture.child(ChildKind::PersistentVolumeClaim, "node-0-data");
        claim.body["spec"]["resources"]["requests"]["storage"].clone()
    };
    let set = fixture.child(ChildKind::StatefulSet, "node-0").body;
    let volume = Volume {
        request: "35Gi".to_owned(),
        capacity: Some("23Gi".to_owned()),
        ..Volume::default()
    };
    fixture.live_values.volumes.insert(node("node-0"), volume);
    assert_eq!(requested(&mut fixture, "10Gi", Some("50Gi")), "35Gi");
    assert!(fixture.lowering().volume_differences(&node("node-0")).is_empty());
    assert_eq!(fixture.child(ChildKind::StatefulSet, "node-0").body, set);
    // The record also survives a write while there is no volume.
    for _ in 0..2 {
        fixture.live_values = LiveValues::of(&applied(&fixture.children()));
        fixture.live_values.volumes.clear();
        assert_eq!(requested(&mut fixture, "10Gi", Some("50Gi")), "23Gi");
    }
    assert_eq!(requested(&mut fixture, "60Gi", Some("50Gi")), "60Gi");
    assert_eq!(requested(&mut fixture, "10Gi", Some("20Gi")), "20Gi");
    assert_eq!(requested(&mut fixture, "10Gi", None), "10Gi");
}

#[test]
fn a_volume_keeps_its_class_whatever_the_manifest_says_by_now() {
    let mut fixture = Fixture::four_agencies();
    let claim = |fixture: &Fixture| {
        let claim = fixture.child(ChildKind::PersistentVolumeClaim, "node-0-data").body;
        assert_eq!(claim["spec"]["accessModes"], json!(["ReadWriteOncePod"]));
        claim["spec"]["storageClassName"].clone()
    };
    fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec.storage = storage("10Gi", Some("fast"));
    assert_eq!(claim(&fixture), "fast");
    let volume = Volume {
        class: Some("standard".to_owned()),
        request: "10Gi".to_owned(),
        capacity: Some("10Gi".to_owned()),
        grown_at: None,
    };
    fixture.live_values.volumes.insert(node("node-0"), volume);
    assert_eq!(claim(&fixture), "standard");
    let said = fixture.lowering().volume_differences(&node("node-0")).concat();
    assert!(
        said.contains("is fast, but its volume has the class standard"),
        "{said}"
    );
}

#[test]
fn a_budget_is_open_for_the_nodes_the_plan_names_and_no_other() {
    let mut fixture = Fixture::four_agencies();
    fixture.open_budgets.insert(node("node-1"));
    let budget = |name: &str| fixture.child(ChildKind::PodDisruptionBudget, name).body["spec"].clone();
    assert_eq!(budget("node-1")["maxUnavailable"], 1);
    assert_eq!(budget("node-1")["unhealthyPodEvictionPolicy"], "AlwaysAllow");
    assert_eq!(budget("node-0")["maxUnavailable"], 0);
    assert_eq!(budget("node-0")["unhealthyPodEvictionPolicy"], "IfHealthyBudget");
}

#[test]
fn a_node_for_other_clusters_has_a_service_more() {
    let mut fixture = Fixture::four_agencies();
    for (service, kind, traffic) in [
        (ServiceType::NodePort, "NodePort", "Cluster"),
        (ServiceType::LoadBalancer, "LoadBalancer", "Local"),
    ] {
        let spec = &mut fixture.manifests.nodes.get_mut(&node("node-0")).unwrap().spec;
        spec.p2p = Some(NodeP2p {
            service: Some(PeerService {
                type_: Some(service),
                ..PeerService::default()
            }),
            ..NodeP2p::default()
        });
        let external = fixture.child(ChildKind::Service, "node-0-external");
        assert_eq!(external.body["spec"]["type"], kind);
        assert_eq!(external.body["spec"]["externalTrafficPolicy"], traffic);
        assert_eq!(external.body["spec"]["publishNotReadyAddresses"], true);
    }
}

#[test]
fn node_port_is_reported_when_another_one_is_advertised() {
    let mut fixture = Fixture::four_agencies();
    let name = node("node-0");
    fixture.manifests.nodes.get_mut(&name).unwrap().spec.p2p = Some(NodeP2p {
        service: Some(PeerService {
            type_: Some(ServiceType::NodePort),
            ..PeerService::default()
        }),
        advertise: Some("a.example:30300".to_owned()),
        ..NodeP2p::default()
    });
    let mut service = fixture.child(ChildKind::Service, "node-0-external");
    for (port, differs) in [(31_234, true), (30_300, false)] {
        service.body["spec"]["ports"][0]["nodePort"] = port.into();
        let live = crate::diff::LiveChild::new(service.kind, &service.name, service.body.clone());
        fixture.live_values = crate::lower::LiveValues::of(&[((service.kind, service.name.clone()), live)].into());
        assert_eq!(fixture.lowering().node_port_difference(&name).is_some(), differs);
    }
}

#[test]
fn an_external_node_is_not_lowered_and_its_peers_are_told_of_it() {
    let mut fixture = Fixture::four_agencies();
    let object = althing_planner::health::status::ObjectRef::Node(node("node-5"));
    let details = fixture.observed.records.statuses.iter().find(|it| it.object == object);
    let details = &details.unwrap().details;
    let mut external = ExternalNode {
        node_id: details.node_id.map(|it| it.to_string()),
        address: Some("d.example:30300".to_owned()),
        key_proof: details.key_proof.clone(),
        ..ExternalNode::default()
    };
    let agency = fixture.manifests.nodes[&node("node-5")].spec.agency.clone();
    external.attestation = Some(fixture.attestation(&agency, &Statement::node("node-5", &agency, &external)));
    let object = fixture.manifests.nodes.get_mut(&node("node-5")).unwrap();
    object.spec.external = Some(external);
    let agency = fixture.manifests.agencies.values_mut().last().unwrap();
    agency.spec.approval = None;
    fixture.observed.nodes.processes.remove(&node("node-5"));
    fixture.observed.keys.identities.remove(&Identity::Node(node("node-5")));
    fixture.observed.records.statuses.clear();
    fixture.converge();
    let children = fixture.children();
    let names = children.iter().map(|child| child.name.as_str());
    assert_eq!(Vec::from_iter(names.filter(|name| name.starts_with("node-5"))), [""; 0]);
    let config = fixture.child(ChildKind::ConfigMap, "node-0-config");
    assert!(
        config.body["data"]["nodes.json"]
            .as_str()
            .unwrap()
            .contains("d.example:30300")
    );
}

#[test]
fn children_carry_the_files_of_the_plan_and_no_others() {
    let fixture = Fixture::four_agencies();
    let mut files: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for file in &fixture.plan.as_ref().unwrap().desired.files {
        files
            .entry(file.at.node.to_string())
            .or_default()
            .insert(file.at.path.clone());
    }
    for (name, mut wanted) in files {
        let config = fixture.child(ChildKind::ConfigMap, &format!("{name}-config"));
        let certificate = fixture.child(ChildKind::Secret, &format!("{name}-certificate"));
        let keys = |child: &Child| {
            child.body["data"]
                .as_object()
                .unwrap()
                .keys()
                .cloned()
                .collect::<Vec<_>>()
        };
        let of_listener = ["origin_cert/ca.crt", "origin_cert/node.crt", "origin_cert/node.key"];
        for file in ["node.key", "channel.crt", "channel.key"]
            .into_iter()
            .chain(of_listener)
        {
            assert!(wanted.remove(file), "{file} has a Secret of its own");
        }
        let rendered: BTreeSet<String> = keys(&config).into_iter().chain(keys(&certificate)).collect();
        assert_eq!(rendered, wanted);
    }
}
