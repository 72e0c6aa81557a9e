//! Nodes assign a partner's CA key to a governance account only if that account has signed the key (ADR 0100).

use althing_crds::v1alpha1::Agency;
use althing_planner::exchange::attestation::Statement;
use althing_planner::manifest::Manifests;
use althing_planner::name::AgencyName;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, governance_proof, inspect, issue, signature};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyKind, KeyPurpose};
use althing_types::{Address, AgencyKeyHash};
use serde_json::json;

use crate::support::{MemoryEdge, changed, edition, encoded_attestation, now, running};

fn key(purpose: KeyPurpose, seed: u8) -> PrivateKey {
    PrivateKey::generate(KeyKind::new(purpose, edition()), &mut |bytes| bytes.fill(seed)).unwrap()
}

/// The account that all partners in these tests claim. Its key has the seed 1.
fn account() -> Address {
    key(KeyPurpose::Account, 1).public().account().unwrap()
}

/// Returns the signature of one governance key over one CA key, both given by their seeds.
fn proof(governance: u8, ca: u8) -> Option<String> {
    governance_proof::sign(
        &key(KeyPurpose::Account, governance),
        &key(KeyPurpose::Identity, ca).public(),
    )
    .ok()
}

/// Adds a partner that claims the account in a valid attestation, and in a certificate from the registrar.
fn add_partner(all: &mut Manifests, edge: &MemoryEdge, name: &str, ca: u8, proof: Option<&str>) -> AgencyKeyHash {
    let ca = key(KeyPurpose::Identity, ca);
    let agency = AgencyName::new(name).unwrap();
    let chain = Identity::first_chain_ca("trade".to_owned().try_into().unwrap());
    let issuer = IssuerMaterial {
        key: &edge.keys[&chain],
        certificate: edge.observed.keys.identities[&chain].certificate.as_deref(),
    };
    let order = CertificateOrder {
        subject: Identity::AgencyCa(agency.clone()),
        issuer: chain,
        profile: Profile {
            role: Role::Agency,
            organization: "trade".to_owned(),
            governance_account: Some(account()),
        },
        common_name: name.to_owned(),
        not_before: now(),
        not_after: now() + Role::Sdk.validity(),
        dns_names: vec![],
        request: None,
        reason: IssueReason::First,
    };
    let certificate = issue(&order, &ca.public(), &issuer, &mut |bytes| bytes.fill(7)).unwrap();
    let mut external =
        json!({"certificate": certificate, "governanceAccount": account().to_string(), "governanceProof": proof});
    let typed = serde_json::from_value(external.clone()).unwrap();
    let signed = signature::sign(&ca, &Statement::agency(name, "trade", &typed).unsigned(1).message).unwrap();
    external["attestation"] = encoded_attestation(1, signed);
    let spec = serde_json::from_value(json!({"consortium": "trade", "external": external})).unwrap();
    *all = changed(all, "trade", |namespace| {
        namespace.agencies.insert(agency, Agency::new(name, spec));
    });
    inspect::first(&certificate).unwrap().key_hash
}

fn configured_key(all: &Manifests, edge: &mut MemoryEdge) -> Option<AgencyKeyHash> {
    edge.converge(all, "trade", now());
    let mut keys = edge.agency_keys("node-0").into_iter();
    keys.find_map(|(key, owner)| (owner == account()).then_some(key))
}

#[test]
fn nodes_know_the_key_that_certifies_the_nodes_of_each_local_agency() {
    let (_, edge) = running();
    let keys = edge.agency_keys("node-0");
    assert_ne!(keys[&edge.key_hash("agency-a")], keys[&edge.key_hash("agency-b")]);
}

#[test]
fn claim_to_the_account_of_an_unknown_agency_gains_nothing() {
    let (mut all, mut edge) = running();
    // The liar has no proof, one by its own governance key, or a copy of the victim's.
    for forged in [None, proof(2, 20), proof(1, 10)] {
        add_partner(&mut all, &edge, "liar", 20, forged.as_deref());
        assert_eq!(configured_key(&all, &mut edge), None);
    }
    let victim = add_partner(&mut all, &edge, "victim", 10, proof(1, 10).as_deref());
    assert_eq!(configured_key(&all, &mut edge), Some(victim));
}

#[test]
fn partner_keeps_its_account_through_a_wrong_edit_and_a_new_key() {
    let (without, mut edge) = running();
    let mut all = without.clone();
    let old = add_partner(&mut all, &edge, "bank", 10, proof(1, 10).as_deref());
    assert_eq!(configured_key(&all, &mut edge), Some(old));
    add_partner(&mut all, &edge, "bank", 10, None);
    assert_eq!(configured_key(&all, &mut edge), Some(old));
    assert_eq!(configured_key(&without, &mut edge), None);
    let new = add_partner(&mut all, &edge, "bank", 11, proof(1, 11).as_deref());
    assert_eq!(configured_key(&all, &mut edge), Some(new));
}
