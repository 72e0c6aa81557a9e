//! Test manifests with valid attestations.

use althing_crds::v1alpha1::{Attestation, ExternalAgency, ExternalNode, GenesisAttestation};
use althing_planner::exchange::attestation::Statement;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::pki::{PrivateKey, governance_proof, inspect, key_proof, signature};
use althing_planner::plan::{KeyKind, KeyPurpose};

use crate::testing::manifests;

/// The exporting agency's manifests and signing key.
pub(crate) struct SignedManifests {
    pub(crate) manifests: NamespaceManifests,
    pub(crate) certificate: String,
    key: rcgen::KeyPair,
}

/// The agency has signed itself, its nodes and its group.
pub(crate) fn certified() -> SignedManifests {
    let mut params = rcgen::CertificateParams::new(vec![]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let certificate = params.self_signed(&key).unwrap().pem().replace("\r\n", "\n");
    let governance = PrivateKey::generate(KeyKind::Secp256k1, &mut |bytes| bytes.fill(7)).unwrap();
    let ca_key = inspect::first(&certificate).unwrap().key().unwrap();
    let mut manifests = manifests();
    for agency in manifests.agencies.values_mut() {
        let status = agency.status.as_mut().unwrap();
        status.certificate = Some(certificate.clone());
        status.governance_account = governance.public().account().map(|it| it.to_string());
        status.governance_proof = governance_proof::sign(&governance, &ca_key).ok();
    }
    for (seed, (name, node)) in (1..).zip(&mut manifests.nodes) {
        let key = PrivateKey::generate(KeyKind::P256, &mut |bytes| bytes.fill(seed)).unwrap();
        let status = node.status.as_mut().unwrap();
        status.node_id = key.public().node_id().map(|it| it.to_string());
        status.key_proof = key_proof::sign(&key, governance.public().account().unwrap()).ok();
        status.address = Some(format!("{name}-p2p.trade.svc:30300"));
    }
    let sealers = manifests
        .nodes
        .values()
        .filter_map(|it| it.status.as_ref()?.node_id.clone());
    let sealers: Vec<_> = sealers.collect();
    for group in manifests.groups.values_mut() {
        group.status.as_mut().unwrap().sealers.clone_from(&sealers);
    }
    let mut signed = SignedManifests {
        manifests,
        certificate,
        key,
    };
    signed.sign(1);
    signed
}

impl SignedManifests {
    /// Signs everything as it is, with this sequence.
    pub(crate) fn sign(&mut self, sequence: i64) {
        let signer = PrivateKey::from_pem(KeyPurpose::Identity, &self.key.serialize_pem()).unwrap();
        let sign = |statement: &Statement<'_>| {
            let message = statement.unsigned(sequence).message;
            let signature = signature::sign(&signer, &message).unwrap();
            Attestation {
                sequence,
                signature: alloy_primitives::hex::encode(signature),
                undecoded: None,
            }
        };
        for (name, agency) in &mut self.manifests.agencies {
            let status = agency.status.as_mut().unwrap();
            let external = ExternalAgency {
                certificate: status.certificate.clone(),
                certificate_signing_request: None,
                governance_account: status.governance_account.clone(),
                attestation: None,
                governance_proof: None,
                trust: None,
                genesis: vec![],
                requests: vec![],
            };
            let statement = Statement::agency(name.as_str(), &agency.spec.consortium, &external);
            status.attestation = Some(sign(&statement));
        }
        for (name, node) in &mut self.manifests.nodes {
            let status = node.status.as_mut().unwrap();
            let external = ExternalNode {
                node_id: status.node_id.clone(),
                address: status.address.clone(),
                ..ExternalNode::default()
            };
            status.attestation = Some(sign(&Statement::node(name.as_str(), &node.spec.agency, &external)));
        }
        for (name, group) in &mut self.manifests.groups {
            let status = group.status.as_mut().unwrap();
            let statement = Statement::genesis(name.as_str(), status.genesis_hash.as_deref().unwrap());
            status.attestations = vec![GenesisAttestation {
                agency: "agency-a".to_owned(),
                checkpoint: None,
                attestation: sign(&statement),
            }];
        }
    }
}
