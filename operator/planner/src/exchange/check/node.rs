//! Parses and verifies the public data of an external node: the contents of a Node's `spec.external`.

use althing_crds::v1alpha1::ExternalNode;
use althing_types::NodeId;
use althing_types::config::PeerAddress;

use super::{AgencyData, Checker, Source, encoding};
use crate::exchange::attestation::{self, Baseline, FIELD, Statement};
use crate::exchange::claims::Claims;
use crate::exchange::confirmed_keys::{ConfirmedKeys, under_key};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::certificate::Certificate;
use crate::kinds::{Outcome, PlanError};
use crate::name::{AgencyName, NodeName};
use crate::pki::{inspect, key_proof};
use crate::plan::{Identity, PublicKey, console};

const ID: &str = "spec.external.nodeId";
const PROOF: &str = "spec.external.keyProof";
const CERTIFICATE: &str = "spec.external.certificate";

/// The parsed public data of an external node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeData {
    /// The node's public key, from `nodeId` or else from its certificate.
    pub node_id: NodeId,
    /// The host and port at which peers connect to the node.
    pub address: Option<PeerAddress>,
    certificate: Option<Certificate>,
}

impl NodeData {
    /// Parses `external`, and fails if a field is not in its canonical encoding, or if it names no key or two.
    fn parse(external: &ExternalNode) -> Outcome<Self> {
        let stated = external.node_id.as_deref();
        let stated = stated.map(|text| encoding::value::<NodeId>(ID, text, "128 hex digits"));
        let stated = stated.transpose()?;
        let address = external.address.as_deref();
        let address = address.map(|text| encoding::value("spec.external.address", text, "host:port"));
        let certificate = external.certificate.as_deref();
        let certificate = certificate
            .map(|pem| encoding::certificate(CERTIFICATE, pem))
            .transpose()?;
        let certified = certificate.as_ref().map(|it| it.info.public_key);
        let node_id = stated.or_else(|| certified.flatten());
        let node_id = node_id.ok_or_else(|| PlanError::field(ID, "nothing", "128 hex digits, or a certificate"))?;
        if certified.is_some_and(|it| it != Some(node_id)) {
            let found = format!("{}…, but the certificate is for another key", node_id.short());
            return Err(PlanError::field(ID, found, "the public key of the certificate"));
        }
        Ok(Self {
            node_id,
            address: address.transpose()?,
            certificate,
        })
    }
}

/// Returns an external node's nodeID from `spec.external.nodeId`, or else from its certificate.
pub fn external_id(external: &ExternalNode) -> Option<NodeId> {
    let stated = external.node_id.as_ref().and_then(|id| id.parse().ok());
    stated.or_else(|| inspect::first(external.certificate.as_deref()?).ok()?.public_key)
}

/// Checks that a Node does not have the name that the shared web console's objects use.
pub(crate) fn check_node_name(name: &NodeName) -> Outcome<()> {
    if name.as_str() == console::NAME {
        let found = "the name of the shared web console";
        return Err(PlanError::field("metadata.name", found, "another name"));
    }
    Ok(())
}

/// Checks that the node's key has signed the governance account of its agency.
fn check_key_proof(external: &ExternalNode, id: NodeId, agency: &AgencyData) -> Outcome<()> {
    let key = PublicKey::Identity(agency.key.kind().cryptography(), id);
    let (reason, found) = match &external.key_proof {
        Some(proof) if key_proof::holds(proof, &key, agency.account) => return encoding::signature(PROOF, proof),
        Some(_) => (
            Reason::AttestationInvalid,
            "a signature of another key or for another agency",
        ),
        None => (Reason::AttestationMissing, "none"),
    };
    let text = format!(
        "{PROOF}: found {found}; accepted: the signature of the node's key over its agency's governance account. The key may belong to \
         another agency; import a new bundle from the agency that this manifest names"
    );
    Err(PlanError::stalled(reason, text))
}

impl Checker<'_> {
    /// Parses and verifies the public data of the node `name`, which belongs to `agency` with the accepted data `issuer`.
    ///
    /// The dates of the node's certificate are left to the peers that it connects to. Otherwise an agency could publish
    /// data that is accepted today and refused tomorrow.
    ///
    /// # Errors
    ///
    /// Fails if the data is malformed, claims the name or nodeID of another Node, changes the nodeID, has a certificate
    /// of another agency, lacks the proof of its key, or has an attestation that is invalid or older than the accepted one.
    pub fn node(
        &self,
        name: &NodeName,
        agency: &AgencyName,
        external: &ExternalNode,
        issuer: &AgencyData,
    ) -> Outcome<NodeData> {
        check_node_name(name)?;
        Claims::of_node(agency.as_str(), name.as_str()).check(self.manifests)?;
        let data = NodeData::parse(external)?;
        self.check_id(name, data.node_id)?;
        if let Some(certificate) = &data.certificate {
            let issuer = issuer.certificate.as_ref().map_or("", |it| &it.pem);
            inspect::verify_issued_by(&certificate.pem, issuer).map_err(|error| {
                let text = format!("{CERTIFICATE}: not by Agency {agency}: {}", encoding::quoted(error));
                PlanError::stalled(Reason::CertificateInvalid, text)
            })?;
        }
        self.check_attestation(name, agency, external, issuer)?;
        check_key_proof(external, data.node_id, issuer)?;
        Ok(data)
    }

    /// Checks that the Node keeps the nodeID that is known for it, and that no other Node has that nodeID.
    fn check_id(&self, name: &NodeName, id: NodeId) -> Outcome<()> {
        let known = self.known_ids(name);
        if let Some(other) = known.into_iter().flatten().find(|it| *it != id) {
            let accepted =
                format!("{other}, the nodeID that this Node already has here; a node with a new key needs a new name");
            return Err(PlanError::field(ID, id, &accepted));
        }
        let mut arriving = self.arriving.iter();
        let arriving = arriving.find(|(other, (_, it))| **other != name.as_str() && *it == Some(id));
        // Of two manifests with one nodeID, the plan keeps the first.
        let mut declared = self.manifests.nodes.keys();
        let declared = || declared.find(|other| self.known_ids(other).contains(&Some(id)));
        let declared = (known == [None, None]).then(declared).flatten();
        match arriving
            .map(|(other, _)| *other)
            .or_else(|| declared.map(NodeName::as_str))
        {
            Some(other) => {
                let found = format!("that of Node/{other}");
                Err(PlanError::field(ID, found, "a nodeID that no other Node has"))
            }
            None => Ok(()),
        }
    }

    /// Returns the nodeID in a Node's manifest or local key, and the one in its status.
    fn known_ids(&self, name: &NodeName) -> [Option<NodeId>; 2] {
        let external = self.manifests.nodes.get(name).and_then(|it| it.spec.external.as_ref());
        let declared = match (external, self.source) {
            (Some(external), _) => external_id(external),
            (None, Source::Plan(ctx)) => {
                let key = ctx.identity(&Identity::Node(name.clone()));
                key.and_then(|it| it.key.public()?.node_id())
            }
            (None, Source::Import(_)) => None,
        };
        let status = self.status(&ObjectRef::Node(name.clone()));
        [declared, status.and_then(|it| it.node_id)]
    }

    fn check_attestation(
        &self,
        name: &NodeName,
        agency: &AgencyName,
        external: &ExternalNode,
        issuer: &AgencyData,
    ) -> Outcome<()> {
        let found = external.attestation.as_ref();
        let point = issuer.key.node_id();
        let of_node = self.status(&ObjectRef::Node(name.clone()));
        let of_agency = self.status(&ObjectRef::Agency(agency.clone()));
        let confirmed = ConfirmedKeys::of(self.manifests, agency.as_str());
        let accepted = of_node.as_ref().and_then(|it| it.attestation.as_ref());
        let accepted = confirmed.node_baseline(of_agency.as_deref(), point, name.as_str(), accepted);
        let written = self.manifests.nodes.get(name).and_then(|it| it.spec.external.as_ref());
        confirmed.check_signer(
            point,
            found,
            self.kept(accepted, written.and_then(|it| it.attestation.as_ref())),
        )?;
        let stored = self.stored.and_then(|it| it.nodes.get(name)?.attestation.as_ref());
        let before = Baseline {
            key: Some(issuer.key),
            newest: accepted.into_iter().chain(stored).max_by_key(|it| it.sequence),
        };
        let statement = Statement::node(name.as_str(), agency.as_str(), external);
        attestation::check(FIELD, found, &statement, before)?;
        // A Node's status is deleted with it, so the Agency's status keeps the sequence number to prevent the replay of
        // an old manifest.
        let newest = under_key(of_agency.as_deref(), point).and_then(|it| it.node_sequences.get(name.as_str()));
        match found.zip(newest) {
            Some((found, newest)) if found.sequence < *newest => {
                let text = format!(
                    "{FIELD}.sequence: found {}, and a deleted Node of this name had {newest}; import a newer bundle of {agency}",
                    found.sequence
                );
                Err(PlanError::stalled(Reason::AttestationInvalid, text))
            }
            _ => Ok(()),
        }
    }
}
