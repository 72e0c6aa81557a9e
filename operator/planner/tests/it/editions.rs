//! The orders of each edition, and the refusal of material from the other edition. The tests call the rules in `kinds` directly.

use std::collections::BTreeMap;

use althing_planner::health::status::Reason;
use althing_planner::kinds::agency::{self, Orders, PlannedAgency};
use althing_planner::kinds::consortium::{self, PlannedConsortium, ValidatedConsortium};
use althing_planner::kinds::node::{self, PlannedNode};
use althing_planner::kinds::{Context, Outcome, PlanError};
use althing_planner::manifest::{NamespaceManifests, SourceFile, read};
use althing_planner::name::{AgencyName, ConsortiumName, Namespace};
use althing_planner::node_files::node_files;
use althing_planner::pki::{IssuerMaterial, PrivateKey, inspect, issue};
use althing_planner::plan::{
    Endpoint, FileContent, Identity, IdentityKind, KeyKind, KeyState, Observed, Placement, Ports,
};
use althing_types::config::parse_node_config;
use althing_types::genesis::Cryptography;

use crate::support::{node as node_named, now};

const EDITIONS: [Cryptography; 2] = [Cryptography::Standard, Cryptography::Sm];

fn manifests(edition: Cryptography) -> NamespaceManifests {
    let text = format!(
        "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {{name: trade}}\n\
         spec: {{chainId: 20260, cryptography: {edition}, registrar: {{managed: {{validity: 87600h}}}}}}\n---\n\
         apiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: agency-a}}\nspec: {{consortium: trade}}\n---\n\
         apiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {{name: node-0}}\nspec: {{agency: agency-a}}\n"
    );
    let file = SourceFile {
        name: "editions.yaml".into(),
        text,
    };
    let all = read(&[file], &Namespace::new("trade").unwrap()).unwrap();
    all.namespaces.into_values().next().unwrap()
}

/// One agency and one node, and the keys that were made for them.
struct Fixture {
    manifests: NamespaceManifests,
    observed: Observed,
    placement: Placement,
    keys: BTreeMap<Identity, PrivateKey>,
}

/// The results of planning each object, for one round.
struct Round {
    chain: Outcome<PlannedConsortium>,
    agency: Outcome<PlannedAgency>,
    node: Outcome<PlannedNode>,
    policy: Option<althing_types::access::AccessPolicy>,
    orders: Orders,
}

impl Fixture {
    fn new(edition: Cryptography) -> Self {
        let endpoint = Endpoint::on_machine("127.0.0.1", Ports::FIRST);
        Self {
            manifests: manifests(edition),
            observed: Observed::default(),
            placement: Placement::from([(node_named("node-0"), endpoint)]),
            keys: BTreeMap::new(),
        }
    }

    fn valid(&self) -> ValidatedConsortium {
        let (name, object) = self.manifests.consortiums.iter().next().unwrap();
        consortium::validate(name, object).unwrap()
    }

    fn round(&self) -> Round {
        let ctx = Context {
            manifests: &self.manifests,
            observed: &self.observed,
            placement: &self.placement,
            now: now(),
        };
        let mut orders = Orders::default();
        let chain = consortium::plan(&ctx, self.valid(), &mut orders.keys, &mut orders.certificates);
        let chains = BTreeMap::from([(ConsortiumName::new("trade").unwrap(), chain.clone())]);
        let (name, object) = self.manifests.agencies.iter().next().unwrap();
        let valid = agency::validate(name, object).unwrap();
        let agency = agency::plan(&ctx, &valid, &chains, &mut BTreeMap::new(), &mut orders);
        let agencies = BTreeMap::from([(name.clone(), agency.clone())]);
        let account = agency.as_ref().ok().map(|it| it.governance_account);
        let access = agency::clients::plan(&ctx, (name, &object.spec), account, true, &mut orders);
        let (name, object) = self.manifests.nodes.iter().next().unwrap();
        let valid = node::validate(name, object).unwrap();
        let node = node::identity(&ctx, &valid, &mut orders).and_then(|id| {
            let listener = node::listener::plan(&ctx, name, &valid.agency, &access, &mut orders);
            node::plan(&ctx, &valid, id, &agencies, Some(&listener), &mut orders)
        });
        Round {
            chain,
            agency,
            node,
            policy: access.policy,
            orders,
        }
    }

    fn carry_out(&mut self, orders: &Orders) {
        for order in &orders.keys {
            let mut seed = u8::try_from(self.keys.len()).unwrap() + 1;
            let key = PrivateKey::generate(order.kind, &mut |bytes| {
                bytes.fill(seed);
                seed += 100;
            });
            let key = key.unwrap();
            let found = self.observed.keys.identities.entry(order.identity.clone()).or_default();
            found.key = KeyState::Present(key.public());
            assert!(
                self.keys.insert(order.identity.clone(), key).is_none(),
                "a key is made once"
            );
        }
        for order in &orders.certificates {
            let above = self.observed.keys.identities.get(&order.issuer);
            let above = above.and_then(|found| found.certificate.clone());
            let issuer = IssuerMaterial {
                key: &self.keys[&order.issuer],
                certificate: if order.issuer == order.subject {
                    None
                } else {
                    above.as_deref()
                },
            };
            let subject = self.keys[&order.subject].public();
            let made = issue(order, &subject, &issuer, &mut |bytes| bytes.fill(0x55)).unwrap();
            self.observed
                .keys
                .identities
                .get_mut(&order.subject)
                .unwrap()
                .certificate = Some(made);
        }
    }

    /// Rounds until the node can run.
    fn settled(edition: Cryptography) -> (Self, Round) {
        let mut fixture = Self::new(edition);
        for _ in 0..8 {
            let round = fixture.round();
            if round.node.is_ok() {
                assert_eq!(round.orders, Orders::default(), "nothing is left to do");
                return (fixture, round);
            }
            fixture.carry_out(&round.orders);
        }
        panic!("the node never runs: {:?}", fixture.round().node);
    }
}

fn refusal<T: std::fmt::Debug>(outcome: Outcome<T>) -> (Reason, String) {
    match outcome.unwrap_err() {
        PlanError::Stalled(cause) => (cause.reason, cause.message),
        PlanError::Pending(cause) => panic!("it waits: {cause:?}"),
    }
}

#[test]
fn keys_use_edition_curve_and_client_keys_use_p_256() {
    for (edition, identity, account) in [
        (Cryptography::Standard, KeyKind::P256, KeyKind::Secp256k1),
        (Cryptography::Sm, KeyKind::Sm2, KeyKind::Sm2Account),
    ] {
        let orders = Fixture::new(edition).round().orders;
        assert_eq!(orders.keys.len(), 7);
        for order in orders.keys {
            let expected = match order.identity {
                Identity::Governance(_) => account,
                Identity::Sdk(_) | Identity::Admin(_) | Identity::ClientAuthority(_) => KeyKind::P256,
                Identity::Channel(_) => KeyKind::Secp256k1Channel,
                _ => identity,
            };
            assert_eq!(order.kind, expected, "{}", order.identity);
        }
    }
}

#[test]
fn node_is_certified_and_plan_converges_in_both_editions() {
    for edition in EDITIONS {
        let (fixture, round) = Fixture::settled(edition);
        for kind in [IdentityKind::ChainCa, IdentityKind::AgencyCa, IdentityKind::Node] {
            let mut found = fixture
                .observed
                .keys
                .identities
                .iter()
                .filter(|(identity, _)| identity.kind() == kind);
            let (_, found) = found.next().unwrap();
            let certificate = inspect::first(found.certificate.as_ref().unwrap()).unwrap();
            assert_eq!(certificate.cryptography, Some(edition), "{kind:?}");
        }
        let own = round.node.unwrap().own.unwrap();
        inspect::verify_issued_by(&own.certificate.pem, &own.agency_certificate.pem).unwrap();
        inspect::verify_issued_by(&own.agency_certificate.pem, &round.chain.unwrap().issuing.pem).unwrap();
    }
}

#[test]
fn node_folder_and_config_ini_use_edition_file_names() {
    for (edition, names) in [
        (
            Cryptography::Standard,
            ["ca.crt", "node.crt", "node.key", "node.nodeid"],
        ),
        (
            Cryptography::Sm,
            ["gmca.crt", "gmnode.crt", "gmnode.key", "gmnode.nodeid"],
        ),
    ] {
        let (_, round) = Fixture::settled(edition);
        let node = round.node.unwrap();
        let chain = round.chain.unwrap();
        let own = node.own.clone().unwrap();
        let policy = round.policy.unwrap();
        let made = node_files(
            &node,
            &own,
            (&chain, &Default::default()),
            Default::default(),
            &[],
            &[],
            &policy,
        )
        .unwrap();
        let mut paths: Vec<_> = made.files.iter().map(|file| file.at.path.as_str()).collect();
        // Those for clients are the subject of clients.rs.
        let is_for_clients = |path: &str| {
            ["channel.", "origin_cert/", "access."]
                .iter()
                .any(|it| path.contains(it))
        };
        paths.retain(|path| path.starts_with("conf/") && !is_for_clients(path));
        assert_eq!(paths, names.map(|name| format!("conf/{name}")));
        let config = made.files.iter().find(|file| file.at.path == "config.ini").unwrap();
        let FileContent::Text(text) = &config.content else {
            panic!("config.ini is a text")
        };
        let config = parse_node_config("config.ini", text).unwrap();
        assert_eq!(config.chain.cryptography, edition);
        let security = config.security;
        assert_eq!(
            [&*security.chain_certificates, &*security.certificate, &*security.key],
            names[..3]
        );
        let key = made.files.iter().find(|file| file.at.path.ends_with(names[2])).unwrap();
        assert_eq!(
            key.content,
            FileContent::PrivateKey(Identity::Node(node_named("node-0")))
        );
    }
}

#[test]
fn a_key_of_the_other_edition_stops_its_object_with_a_sentence() {
    let (mut fixture, _) = Fixture::settled(Cryptography::Sm);
    let (standard, _) = Fixture::settled(Cryptography::Standard);
    let identity = Identity::Node(node_named("node-0"));
    let other = standard.observed.keys.identities[&identity].key.clone();
    fixture.observed.keys.identities.get_mut(&identity).unwrap().key = other;
    let (reason, text) = refusal(fixture.round().node);
    assert_eq!(reason, Reason::KeyUnreadable);
    assert_eq!(
        text,
        "the key of node/node-0: found a P-256 key; accepted: an SM2 key, because the consortium's cryptography is SM; \
         replace it with a key of this edition"
    );
    let agency = AgencyName::new("agency-a").unwrap();
    let governance = Identity::Governance(agency);
    let other = standard.observed.keys.identities[&governance].key.clone();
    fixture.observed.keys.identities.get_mut(&governance).unwrap().key = other;
    let (_, text) = refusal(fixture.round().agency);
    assert!(text.contains("found a secp256k1 key; accepted: an SM2 key"), "{text}");
}

#[test]
fn node_certificate_is_not_accepted_when_of_other_edition() {
    let (mut fixture, _) = Fixture::settled(Cryptography::Sm);
    let (standard, _) = Fixture::settled(Cryptography::Standard);
    let identity = Identity::Node(node_named("node-0"));
    let other = standard.observed.keys.identities[&identity].certificate.clone();
    fixture.observed.keys.identities.get_mut(&identity).unwrap().certificate = other;
    let (reason, _) = refusal(fixture.round().node);
    assert_eq!(reason, Reason::KeyMismatch);
}

#[test]
fn a_chain_key_bought_in_the_other_edition_is_refused_by_file() {
    let (standard, _) = Fixture::settled(Cryptography::Standard);
    let mut fixture = Fixture::new(Cryptography::Sm);
    let chain = Identity::first_chain_ca(ConsortiumName::new("trade").unwrap());
    let found = standard.observed.keys.identities[&chain].clone();
    let provided = Identity::provided_chain_ca(ConsortiumName::new("trade").unwrap());
    fixture.observed.keys.identities.insert(provided, found);
    let ctx = Context {
        manifests: &fixture.manifests,
        observed: &fixture.observed,
        placement: &fixture.placement,
        now: now(),
    };
    let bought = ValidatedConsortium {
        registrar: Some(consortium::KeySources {
            managed: None,
            secret_name: Some("bought".into()),
        }),
        ..fixture.valid()
    };
    let (_, text) = refusal(consortium::plan(&ctx, bought, &mut vec![], &mut vec![]));
    assert!(
        text.starts_with("Secret bought, tls.key: found a P-256 key; accepted: an SM2 key, because"),
        "{text}"
    );
}

#[test]
fn key_creation_waits_for_edition_but_existing_key_counts() {
    for edition in EDITIONS {
        let (mut fixture, round) = Fixture::settled(edition);
        let id = round.node.unwrap().node_id;
        fixture.manifests.agencies.clear();
        let valid = fixture.manifests.nodes.iter().next().unwrap();
        let valid = node::validate(valid.0, valid.1).unwrap();
        let ask = |fixture: &Fixture, orders: &mut Orders| {
            let ctx = Context {
                manifests: &fixture.manifests,
                observed: &fixture.observed,
                placement: &fixture.placement,
                now: now(),
            };
            node::identity(&ctx, &valid, orders)
        };
        let mut orders = Orders::default();
        assert_eq!(ask(&fixture, &mut orders), Ok(id));
        fixture.observed.keys.identities.clear();
        assert!(matches!(ask(&fixture, &mut orders), Err(PlanError::Pending(_))));
        assert_eq!(orders, Orders::default());
    }
}

#[test]
fn bundle_of_other_edition_is_refused_at_certificate_field() {
    let (home, _) = Fixture::settled(Cryptography::Sm);
    let (other, _) = Fixture::settled(Cryptography::Standard);
    let agency = AgencyName::new("agency-a").unwrap();
    let foreign = &other.observed.keys.identities[&Identity::AgencyCa(agency)];
    let external = serde_json::json!({"certificate": foreign.certificate});
    let mut fixture = Fixture::new(Cryptography::Sm);
    fixture.observed = home.observed;
    let spec = serde_json::json!({"consortium": "trade", "external": external});
    let object = fixture.manifests.agencies.values_mut().next().unwrap();
    object.spec = serde_json::from_value(spec).unwrap();
    let (reason, text) = refusal(fixture.round().agency);
    assert_eq!(reason, Reason::CertificateInvalid);
    assert_eq!(
        text,
        "spec.external.certificate: found a certificate for a P-256 key; accepted: one for an SM2 key, because the consortium's \
         cryptography is SM; have a certificate issued for such a key"
    );
}
