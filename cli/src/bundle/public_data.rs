//! Extracts the public data of the namespace's own Agencies and Nodes from their statuses, and verifies the agency's
//! signature (attestation) over it before it is exported.

use althing_crds::v1alpha1::{Agency, Attestation, ExternalAgency, ExternalNode, Node, ServiceType};
use althing_planner::exchange::attestation::{self, Baseline, Statement};
use althing_planner::exchange::check::known_account;
use althing_planner::exchange::confirmed_keys::announced_key;
use althing_planner::kinds::PlanError;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use althing_planner::pki::inspect;

/// The reason why the public manifest of an Agency or a Node cannot be exported yet.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotExportable {
    #[error("it has neither certificate nor request yet")]
    NoCertificate,
    #[error("it has no nodeID yet")]
    NoNodeId,
    #[error("its key has not signed status.keyProof yet")]
    NoKeyProof,
    /// The agency's signature over the object's public data (`status.attestation`) is missing or invalid, for the given
    /// reason.
    #[error("{0}")]
    Attestation(String),
}

/// Verifies that `attestation` is a signature over `statement` by the key in an agency's `certificate`.
fn verify_attestation(
    certificate: Option<&str>,
    attestation: Option<&Attestation>,
    statement: &Statement<'_>,
) -> Result<(), NotExportable> {
    let key = certificate.and_then(|pem| inspect::first(pem).ok()?.key());
    let before = Baseline { key, newest: None };
    let checked = attestation::check("status.attestation", attestation, statement, before);
    checked.map_err(|(PlanError::Pending(cause) | PlanError::Stalled(cause))| NotExportable::Attestation(cause.message))
}

/// Returns an agency's signed public data for export, such as its certificate and governance account. An agency without
/// a certificate exports its certificate signing request instead, with no signature over the data. Fails if it has
/// neither, or if the signature is invalid.
pub(super) fn external_agency(name: &str, agency: &Agency) -> Result<ExternalAgency, NotExportable> {
    let status = agency.status.as_ref().ok_or(NotExportable::NoCertificate)?;
    let certificate = status.certificate.clone();
    // While a governance key is being replaced, the status has the new account, and the certificate the old one.
    let certified = known_account(&status.into());
    let external = ExternalAgency {
        attestation: if certificate.is_some() {
            status.attestation.clone()
        } else {
            None
        },
        certificate,
        certificate_signing_request: status.certificate_signing_request.clone(),
        governance_account: certified
            .map(|it| it.to_string())
            .or_else(|| status.governance_account.clone()),
        governance_proof: status.governance_proof.clone(),
        trust: status.trust.clone(),
        genesis: vec![],
        requests: vec![],
    };
    if external.certificate.is_none() {
        return match external.certificate_signing_request {
            Some(_) => Ok(external),
            None => Err(NotExportable::NoCertificate),
        };
    }
    let statement = Statement::agency(name, &agency.spec.consortium, &external);
    let certificate = external.certificate.as_deref();
    let verified = verify_attestation(certificate, external.attestation.as_ref(), &statement);
    // An old key that is lost or overwritten cannot sign the request for the new one, and partners do not need it to.
    if verified.is_err() && announced_key(certificate, external.certificate_signing_request.as_deref()).is_some() {
        return Ok(ExternalAgency {
            certificate: None,
            attestation: None,
            governance_account: status.governance_account.clone(),
            ..external
        });
    }
    verified.map(|()| external)
}

/// Returns a node's public data for export, such as its nodeID and address, as signed by its agency. Fails if the node
/// has no nodeID yet, or if the signature is invalid.
pub(super) fn external_node(
    manifests: &NamespaceManifests,
    name: &NodeName,
    node: &Node,
) -> Result<ExternalNode, NotExportable> {
    let status = node.status.as_ref().filter(|status| status.node_id.is_some());
    let status = status.ok_or(NotExportable::NoNodeId)?;
    let external = ExternalNode {
        node_id: status.node_id.clone(),
        address: status.address.clone(),
        certificate: status.certificate.clone(),
        key_proof: status.key_proof.clone(),
        attestation: status.attestation.clone(),
    };
    let agency = manifests.agencies.get(node.spec.agency.as_str());
    let agency = agency.and_then(|agency| agency.status.as_ref()?.certificate.as_deref());
    let statement = Statement::node(name.as_str(), &node.spec.agency, &external);
    verify_attestation(agency, external.attestation.as_ref(), &statement)?;
    external.key_proof.as_ref().ok_or(NotExportable::NoKeyProof)?;
    Ok(external)
}

/// Formats the height and hash of the trusted block that a checkpoint file names, for people to compare. Returns `None`
/// if `text` is malformed or names no block.
pub(super) fn describe_checkpoint(text: &str) -> Option<String> {
    let checkpoint = althing_types::CheckpointFile::parse(text).ok()?.checkpoint?;
    Some(format!("block {} {}", checkpoint.height, checkpoint.hash))
}

/// Returns a message that explains why a node has no peer-to-peer address to export.
pub(super) fn unknown_address(node: &Node) -> &'static str {
    match node.spec.p2p.as_ref().and_then(|p2p| p2p.service_type()) {
        Some(ServiceType::NodePort) => "a NodePort has an address on every machine; say which in spec.p2p.advertise",
        Some(ServiceType::LoadBalancer) => {
            "the load balancer's address is not exported automatically, because the agency has to sign it; put it into spec.p2p.advertise"
        }
        None | Some(ServiceType::ClusterIP) => "it has no listening address yet",
    }
}
