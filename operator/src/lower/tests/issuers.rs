//! Nobody trusts the authorities above a chain certificate, and clients do not trust the chain certificate either.

use althing_planner::name::ConsortiumName;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, inspect, issue};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyKind};
use serde_json::json;

use super::text_of;
use crate::testing::Fixture;

/// Returns the key and the certificate of a new authority.
fn authority(name: &str, seed: u8, parent: Option<&(PrivateKey, String)>) -> (PrivateKey, String) {
    let key = PrivateKey::generate(KeyKind::P256, &mut |bytes| bytes.fill(seed)).unwrap();
    let identity = Identity::first_chain_ca(ConsortiumName::new("trade").unwrap());
    let order = CertificateOrder {
        subject: identity.clone(),
        issuer: identity,
        profile: Profile {
            role: Role::Chain,
            organization: "company".into(),
            governance_account: None,
        },
        common_name: name.into(),
        not_before: "2020-01-01T00:00:00Z".parse().unwrap(),
        not_after: "2040-01-01T00:00:00Z".parse().unwrap(),
        dns_names: vec![],
        request: None,
        reason: IssueReason::First,
    };
    let issuer = IssuerMaterial {
        key: parent.map_or(&key, |it| &it.0),
        certificate: parent.map(|it| it.1.as_str()),
    };
    let pem = issue(&order, &key.public(), &issuer, &mut |bytes| bytes.fill(seed)).unwrap();
    (key, pem)
}

fn names(pem: &str) -> Vec<String> {
    inspect::all(pem)
        .unwrap()
        .into_iter()
        .map(|it| it.common_name)
        .collect()
}

#[test]
fn nodes_trust_the_chain_certificates_and_clients_their_agency() {
    let root = authority("root", 1, None);
    let intermediate = authority("intermediate", 2, Some(&root));
    let chain = authority("chain", 3, Some(&intermediate));
    let sibling = authority("sibling", 4, Some(&intermediate));
    let listed = [chain.1, root.1, sibling.1, intermediate.1].join("\n");
    let mut fixture = Fixture::four_agencies();
    let consortium = fixture.manifests.consortiums.values_mut().next().unwrap();
    consortium.spec.trust = serde_json::from_value(json!({"certificates": [listed]})).unwrap();
    fixture.converge();

    let trusted = |secret: &str| names(&text_of(&fixture, secret, "ca.crt"));
    for secret in ["agency-a-sdk", "agency-a-admin", "node-0-tls"] {
        assert_eq!(trusted(secret), ["agency-a"], "{secret}");
    }
    for secret in ["node-0-certificate", "agency-a-ca"] {
        assert_eq!(trusted(secret), ["trade", "chain"], "{secret}");
    }
    let statuses = fixture.plan.as_ref().unwrap().statuses.iter();
    let published: Vec<_> = statuses.flat_map(|it| &it.details.trusted).collect();
    assert_eq!(names(published[1]), ["chain"]);
}
