//! Clients' TLS in both editions: whose certificates, where they lie, and how they are renewed.

use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::manifest::{Manifests, SourceFile};
use althing_planner::name::AgencyName;
use althing_planner::pki::{CertificateInfo, inspect};
use althing_planner::plan::{FileContent, Identity, KeyState, NamespacePlan, PublicKey};
use althing_types::NodeId;
use althing_types::config::{RpcTls, parse_node_config};
use althing_types::genesis::Cryptography;
use jiff::{SignedDuration, Timestamp};

use crate::support::{MemoryEdge, manifests, node, now};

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
        let found = self.edge.observed.keys.identities.get(identity);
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

fn years(count: i64) -> Timestamp {
    now() + SignedDuration::from_hours(count * 365 * 24)
}

#[test]
fn listener_and_client_certificates_share_an_issuer() {
    for edition in EDITIONS {
        let files = ["origin_cert/node.crt", "origin_cert/node.key", "origin_cert/ca.crt"];
        let issuer = authority();
        let shown = listener();
        let fixture = Fixture::running(edition, true);
        assert!(of_agency(&fixture.plan).is(ConditionType::Ready));
        let tls = fixture.tls().unwrap();
        assert_eq!([&*tls.certificate, &*tls.key, tls.client_ca.as_deref().unwrap()], files);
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
        // Clients trust only their agency's own root.
        let root = inspect::first(&trust).unwrap();
        assert!(root.is_ca && root.issuer_common_name == root.common_name);
        assert_eq!(trust.trim(), fixture.certificate(&issuer).trim());
        assert_eq!(
            fixture.certificate_info(&listener()).role,
            Some(althing_planner::pki::Role::Listener)
        );
        let names = fixture.certificate_info(&Identity::Node(node("node-0"))).dns_names;
        let served = inspect::first(&certificate).unwrap();
        assert_eq!((served.dns_names, &*served.common_name), (names, "node-0"));
    }
}

#[test]
fn client_authority_needs_a_standard_key_in_the_sm_edition() {
    let mut fixture = Fixture::running(Cryptography::Sm, true);
    let other = PublicKey::Identity(Cryptography::Sm, NodeId::new([7; 64]));
    fixture.edge.observed.keys.identities.get_mut(&authority()).unwrap().key = KeyState::Present(other);
    let (reason, message) = stalled(&fixture.plan(), &ObjectRef::Agency(agency()));
    assert_eq!(reason, Reason::KeyUnreadable);
    assert!(message.contains("found an SM2 key; accepted: a P-256 key"), "{message}");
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
    fixture.edge.observed.keys.identities.get_mut(&channel()).unwrap().key = KeyState::Missing;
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
        let before: Vec<_> = [
            Identity::Sdk(agency()),
            Identity::Admin(agency()),
            channel(),
            listener(),
        ]
        .into_iter()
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
    fixture.edge.observed.keys.identities.get_mut(&own).unwrap().certificate = None;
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
    let found = &edge.observed.keys.identities[&authority()];
    let info = inspect::first(found.certificate.as_deref().unwrap()).unwrap();
    assert_eq!(info.key().as_ref(), found.key.public());
}
