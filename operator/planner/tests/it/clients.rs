//! Clients' TLS in both editions: whose certificates, where they lie, and that no key of them is made twice.

use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::manifest::{Manifests, SourceFile};
use althing_planner::name::AgencyName;
use althing_planner::pki::{CertificateInfo, inspect};
use althing_planner::plan::{FileContent, Identity, KeyState, NamespacePlan, PublicKey, Step};
use althing_types::NodeId;
use althing_types::config::{RpcTls, parse_node_config};
use althing_types::genesis::Cryptography;
use jiff::{SignedDuration, Timestamp};

use crate::support::{MemoryEdge, manifests, namespace_of, node, now};

const EDITIONS: [Cryptography; 2] = [Cryptography::Standard, Cryptography::Sm];

fn objects(consortium: &str) -> Manifests {
    let text = format!(
        "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {{name: trade, namespace: trade}}\n\
         spec:\n  chainId: 20260\n{consortium}---\n\
         apiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: agency-a, namespace: trade}}\nspec: {{consortium: trade}}\n---\n\
         apiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {{name: node-0, namespace: trade}}\nspec: {{agency: agency-a}}\n"
    );
    manifests(&[SourceFile {
        name: "clients.yaml".to_owned(),
        text,
    }])
}

/// One agency with one node, running.
struct Fixture {
    all: Manifests,
    edge: MemoryEdge,
    plan: NamespacePlan,
}

impl Fixture {
    fn running(edition: Cryptography, in_cluster: bool) -> Self {
        let registrar = format!("  cryptography: {edition}\n  registrar: {{managed: {{validity: 87600h}}}}\n");
        let all = objects(&registrar);
        let mut edge = MemoryEdge {
            in_cluster,
            ..MemoryEdge::default()
        };
        let (_, plan) = edge.converge(&all, "trade", now());
        Self { all, edge, plan }
    }

    fn plan(&mut self) -> NamespacePlan {
        self.edge.plan(&self.all, "trade", now())
    }

    fn certificate(&self, identity: &Identity) -> String {
        let found = self.edge.observed.identities.get(identity);
        let found = found.and_then(|found| found.certificate.clone());
        found.unwrap_or_else(|| panic!("{identity} has no certificate"))
    }

    fn certificate_info(&self, identity: &Identity) -> CertificateInfo {
        inspect::first(&self.certificate(identity)).unwrap()
    }

    /// A file of the node, the private key in words.
    fn file(&self, path: &str) -> String {
        let mut files = self.plan.desired.files.iter();
        let file = files.find(|file| file.at.path == path);
        match &file.unwrap_or_else(|| panic!("there is no {path}")).content {
            FileContent::Text(text) => text.clone(),
            FileContent::PrivateKey(identity) => format!("the key of {identity}"),
        }
    }

    fn tls(&self) -> Option<RpcTls> {
        let config = parse_node_config("config.ini", &self.file("config.ini")).unwrap();
        config.rpc.tls
    }
}

fn agency() -> AgencyName {
    AgencyName::new("agency-a").unwrap()
}

fn authority() -> Identity {
    Identity::ClientAuthority(agency())
}

fn listener() -> Identity {
    Identity::Listener(node("node-0"))
}

fn channel() -> Identity {
    Identity::Channel(node("node-0"))
}

fn status(plan: &NamespacePlan, object: &ObjectRef) -> ObjectStatus {
    plan.statuses
        .iter()
        .find(|status| status.object == *object)
        .unwrap()
        .clone()
}

fn of_agency(plan: &NamespacePlan) -> ObjectStatus {
    status(plan, &ObjectRef::Agency(agency()))
}

/// Why an object is stalled.
fn stalled(plan: &NamespacePlan, object: &ObjectRef) -> (Reason, String) {
    let status = status(plan, object);
    assert!(status.is(ConditionType::Stalled), "{:#?}", status.conditions);
    let condition = status.condition(ConditionType::Stalled).unwrap();
    (condition.reason, condition.message.clone())
}

fn makes_key(plan: &NamespacePlan, identity: &Identity) -> bool {
    let mut steps = plan.steps.iter();
    steps.any(|step| matches!(step, Step::CreateKey(order) if order.identity == *identity))
}

fn years(count: i64) -> Timestamp {
    now() + SignedDuration::from_hours(count * 365 * 24)
}

#[test]
fn listener_and_client_certificates_share_an_issuer() {
    for (edition, issuer, shown, files) in [
        (
            Cryptography::Standard,
            Identity::AgencyCa(agency()),
            Identity::Node(node("node-0")),
            ["node.crt", "node.key", "ca.crt"],
        ),
        (
            Cryptography::Sm,
            authority(),
            listener(),
            ["origin_cert/node.crt", "origin_cert/node.key", "origin_cert/ca.crt"],
        ),
    ] {
        let fixture = Fixture::running(edition, true);
        assert!(of_agency(&fixture.plan).is(ConditionType::Ready));
        let tls = fixture.tls().unwrap();
        assert_eq!([&*tls.certificate, &*tls.key, tls.client_ca.as_deref().unwrap()], files);
        let namespace = namespace_of(&fixture.all, "trade");
        assert_eq!(namespace.rpc_identity(&node("node-0")), shown, "who asks it is told so");
        let [certificate, key, trust] = files.map(|file| fixture.file(file));
        assert_eq!(key, format!("the key of {shown}"));
        assert!(certificate.starts_with(fixture.certificate(&shown).trim()));
        for leaf in [Identity::Sdk(agency()), Identity::Admin(agency()), shown] {
            inspect::verify_issued_by(&fixture.certificate(&leaf), &fixture.certificate(&issuer)).unwrap();
            assert_eq!(
                fixture.certificate_info(&leaf).cryptography,
                Some(Cryptography::Standard),
                "{leaf}"
            );
        }
        // Clients trust a root; their issuer is that root or is certified by it.
        let root = inspect::first(&trust).unwrap();
        assert!(root.is_ca && root.issuer_common_name == root.common_name);
        inspect::verify_issued_by(&fixture.certificate(&issuer), &trust).unwrap();
        let names = fixture.certificate_info(&Identity::Node(node("node-0"))).dns_names;
        let served = inspect::first(&certificate).unwrap();
        assert_eq!((served.dns_names, &*served.common_name), (names, "node-0"));
    }
}

#[test]
fn second_set_exists_in_the_sm_edition_on_both_edges() {
    for (edition, in_cluster, expected) in [
        (Cryptography::Standard, true, vec![]),
        (Cryptography::Standard, false, vec![]),
        (Cryptography::Sm, false, vec![authority(), listener()]),
        (Cryptography::Sm, true, vec![authority(), listener()]),
    ] {
        let fixture = Fixture::running(edition, in_cluster);
        assert_eq!(fixture.tls().is_some(), in_cluster);
        let is_second = |it: &&Identity| matches!(it, Identity::ClientAuthority(_) | Identity::Listener(_));
        let found: Vec<_> = fixture
            .edge
            .observed
            .identities
            .keys()
            .filter(is_second)
            .cloned()
            .collect();
        let desired: Vec<_> = fixture
            .plan
            .desired
            .identities
            .iter()
            .filter(is_second)
            .cloned()
            .collect();
        assert_eq!(
            (&found, &desired),
            (&expected, &expected),
            "{edition}, in a cluster: {in_cluster}"
        );
        let files = fixture.plan.desired.files.iter();
        let second = files.filter(|file| file.at.path.contains("origin_cert")).count();
        assert_eq!(second, if expected.contains(&listener()) { 3 } else { 0 });
        let reported = of_agency(&fixture.plan).details.client_authority;
        assert_eq!(reported.is_some(), !expected.is_empty());
    }
}

#[test]
fn rule_1_agency_stalls_when_client_authority_key_is_lost() {
    type Keep = fn(&MemoryEdge, &mut MemoryEdge);
    fn keep(from: &MemoryEdge, to: &mut MemoryEdge, identity: Identity) {
        let mut found = from.observed.identities[&identity].clone();
        if identity == authority() {
            found.key = KeyState::Missing;
        }
        to.observed.identities.insert(identity, found);
    }
    let traces: [(&str, Keep); 5] = [
        ("its certificate", |from, to| keep(from, to, authority())),
        ("the sdk's", |from, to| keep(from, to, Identity::Sdk(agency()))),
        ("the administrator's", |from, to| {
            keep(from, to, Identity::Admin(agency()))
        }),
        ("a listener's", |from, to| keep(from, to, listener())),
        ("the status", |from, to| {
            to.observed.statuses = from.observed.statuses.clone()
        }),
    ];
    let mut full = Fixture::running(Cryptography::Sm, true);
    let mut fresh = MemoryEdge::default();
    assert!(
        makes_key(&fresh.plan(&full.all, "trade", now()), &authority()),
        "without a trace it is made"
    );
    for (name, keep) in traces {
        let mut edge = MemoryEdge::default();
        keep(&full.edge, &mut edge);
        let plan = edge.plan(&full.all, "trade", now());
        assert!(!makes_key(&plan, &authority()), "{name}: {:#?}", plan.steps);
    }
    full.edge.keys.remove(&authority());
    full.edge.observed.identities.get_mut(&authority()).unwrap().key = KeyState::Missing;
    let plan = full.plan();
    assert!(plan.is_at_rest(), "what runs goes on: {:#?}", plan.steps);
    let (reason, message) = stalled(&plan, &ObjectRef::Agency(agency()));
    assert_eq!(reason, Reason::KeyMissing);
    for part in [
        "client-authority/agency-a",
        "never made again",
        "put it back from a backup",
    ] {
        assert!(message.contains(part), "{message}");
    }
}

#[test]
fn rule_1_client_authority_key_is_refused_when_replaced() {
    for (edition, reason, words) in [
        (Cryptography::Standard, Reason::KeyMismatch, "put the first key back"),
        (
            Cryptography::Sm,
            Reason::KeyUnreadable,
            "found an SM2 key; accepted: a P-256 key, because TLS for clients uses the standard algorithms",
        ),
    ] {
        let mut fixture = Fixture::running(Cryptography::Sm, true);
        let other = PublicKey::Identity(edition, NodeId::new([7; 64]));
        fixture.edge.observed.identities.get_mut(&authority()).unwrap().key = KeyState::Present(other);
        let plan = fixture.plan();
        assert!(plan.is_at_rest(), "{:#?}", plan.steps);
        let (found, message) = stalled(&plan, &ObjectRef::Agency(agency()));
        assert_eq!(found, reason);
        assert!(message.contains(words), "{message}");
    }
}

#[test]
fn rule_1_lost_listener_key_stalls_node_and_is_not_remade() {
    let mut fixture = Fixture::running(Cryptography::Sm, true);
    fixture.edge.observed.identities.get_mut(&listener()).unwrap().key = KeyState::Missing;
    let plan = fixture.plan();
    assert!(plan.is_at_rest(), "{:#?}", plan.steps);
    let (reason, message) = stalled(&plan, &ObjectRef::Node(node("node-0")));
    assert_eq!(reason, Reason::KeyMissing);
    assert!(message.contains("listener/node-0"), "{message}");
    assert!(of_agency(&plan).is(ConditionType::Ready), "the agency has lost nothing");
}

#[test]
fn channel_has_a_secp256k1_certificate_under_the_clients_roots() {
    for (edition, in_cluster) in EDITIONS.into_iter().flat_map(|it| [(it, true), (it, false)]) {
        let fixture = Fixture::running(edition, in_cluster);
        let config = parse_node_config("config.ini", &fixture.file("config.ini")).unwrap();
        let names = config.rpc.channel_tls;
        let [shown, key, trust] = [names.secp256k1_certificate, names.secp256k1_key, names.client_ca]
            .map(|name| fixture.file(&name.unwrap()));
        assert_eq!(key, "the key of channel/node-0");
        let info = inspect::first(&shown).unwrap();
        assert!(
            info.secp256k1_key.is_some() && info.public_key.is_none(),
            "it is no nodeID"
        );
        let path: Vec<_> = shown
            .split_inclusive("-----END CERTIFICATE-----\n")
            .chain([&*trust])
            .collect();
        for pair in path.windows(2) {
            inspect::verify_issued_by(pair[0], pair[1]).unwrap();
        }
    }
}

#[test]
fn lost_channel_key_is_replaced_without_a_restart() {
    let mut fixture = Fixture::running(Cryptography::Standard, true);
    let old = fixture.certificate_info(&channel()).secp256k1_key;
    fixture.edge.keys.remove(&channel());
    fixture.edge.observed.identities.get_mut(&channel()).unwrap().key = KeyState::Missing;
    let (steps, plan) = fixture.edge.converge(&fixture.all, "trade", now());
    assert!(
        !steps.iter().any(|step| step.contains("start") || step.contains("stop")),
        "{steps:#?}"
    );
    assert_ne!(fixture.certificate_info(&channel()).secp256k1_key, old);
    assert!(status(&plan, &ObjectRef::Node(node("node-0"))).is(ConditionType::Ready));
}

#[test]
fn client_facing_certificates_renew_without_new_key_or_restart() {
    for edition in EDITIONS {
        let mut fixture = Fixture::running(edition, true);
        let before: Vec<_> = [Identity::Sdk(agency()), Identity::Admin(agency()), channel()]
            .into_iter()
            .chain((edition == Cryptography::Sm).then(listener))
            .map(|identity| (identity.clone(), fixture.certificate_info(&identity)))
            .collect();
        let (steps, _) = fixture
            .edge
            .converge(&fixture.all, "trade", now() + SignedDuration::from_hours(300 * 24));
        assert!(
            !steps
                .iter()
                .any(|step| step.starts_with("restart") || step.starts_with("make key")),
            "{steps:#?}"
        );
        for (identity, old) in before {
            let new = fixture.certificate_info(&identity);
            assert!(new.not_after > old.not_after && new.serial != old.serial, "{identity}");
            assert_eq!(new.point(), old.point(), "{identity}");
        }
    }
}

#[test]
fn client_authority_renewal_reissues_nothing_and_keeps_trust() {
    let mut fixture = Fixture::running(Cryptography::Sm, true);
    let old = fixture.certificate(&authority());
    let (steps, plan) = fixture.edge.converge(&fixture.all, "trade", years(3));
    assert!(steps.contains(&"issue certificate of client-authority/agency-a by client-authority/agency-a".to_owned()));
    assert!(!steps.iter().any(|step| step.starts_with("restart")), "{steps:#?}");
    let new = fixture.certificate(&authority());
    assert_ne!(old, new);
    for trust in [&old, &new] {
        inspect::verify_issued_by(&fixture.certificate(&listener()), trust).unwrap();
    }
    assert_eq!(of_agency(&plan).details.client_authority, Some(new));
}

#[test]
fn node_status_reports_the_earliest_expiry() {
    let mut fixture = Fixture::running(Cryptography::Sm, true);
    let own = Identity::Node(node("node-0"));
    fixture.edge.observed.identities.get_mut(&own).unwrap().certificate = None;
    let later = now() + SignedDuration::from_hours(24);
    let (_, plan) = fixture.edge.converge(&fixture.all, "trade", later);
    let first = fixture.certificate_info(&listener()).not_after;
    let second = fixture.certificate_info(&own).not_after;
    assert!(first < second, "the node's was issued a day later");
    let reported = status(&plan, &ObjectRef::Node(node("node-0")));
    assert_eq!(reported.details.certificate_not_after, Some(first));
    let valid = reported.condition(ConditionType::CertificatesValid).unwrap();
    assert!(valid.message.contains(&first.to_string()), "{}", valid.message);
}

#[test]
fn client_authority_exists_before_remote_registrar_answers() {
    let registrar = Fixture::running(Cryptography::Sm, true);
    let chain = Identity::first_chain_ca("trade".to_owned().try_into().unwrap());
    let chain = registrar.certificate(&chain);
    let lines: String = chain.lines().map(|line| format!("      {line}\n")).collect();
    let trust = format!("  cryptography: SM\n  trust:\n    certificates:\n    - |\n{lines}");
    let all = objects(&trust);
    let mut edge = MemoryEdge {
        draws: 1000,
        ..MemoryEdge::default()
    };
    let (_, plan) = edge.converge(&all, "trade", now());
    let ready = of_agency(&plan).condition(ConditionType::Ready).unwrap().reason;
    assert_eq!(ready, Reason::AwaitingCertificate);
    let found = &edge.observed.identities[&authority()];
    let info = inspect::first(found.certificate.as_deref().unwrap()).unwrap();
    assert_eq!(info.key().as_ref(), found.key.public());
}
