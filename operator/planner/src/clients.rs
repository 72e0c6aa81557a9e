//! Names the keys of agencies, nodes and bridge agents, and the files with which a node serves its clients.
//!
//! Each agency has a self-signed certificate authority on P-256, its *client authority*. It issues the certificates of
//! the agency's applications and administrators, and those that the agency's nodes show to clients. Neither the registrar
//! nor another agency can therefore pose as one of these nodes (ADR 0028).

use althing_crds::v1alpha1::GroupRelayer;

use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, AgentName, BridgeName, GroupName, NodeName, SignerName, SignerOwner};
use crate::plan::Identity;
use crate::plan::relayer::EDITIONS;

/// The names of the TLS files of a node's client ports, relative to its configuration folder.
pub mod files {
    /// The certificate of the agency's client authority. FISCO's SM nodes have a folder of the same name.
    pub const AUTHORITY: &str = "origin_cert/ca.crt";
    /// The certificate that the node shows to clients.
    pub const CERTIFICATE: &str = "origin_cert/node.crt";
    /// The private key for [`CERTIFICATE`].
    pub const KEY: &str = "origin_cert/node.key";
    /// The certificate for clients that support only secp256k1 (ADR 0072).
    pub const CHANNEL_CERTIFICATE: &str = "channel.crt";
    /// The private key for [`CHANNEL_CERTIFICATE`].
    pub const CHANNEL_KEY: &str = "channel.key";
}

impl NamespaceManifests {
    /// Lists the identities for which a local agency needs a private key.
    pub fn keys_of_agency(&self, agency: &AgencyName) -> impl Iterator<Item = Identity> {
        let always = [Identity::AgencyCa, Identity::Governance, Identity::Sdk, Identity::Admin];
        let always = always.map(|kind| kind(agency.clone()));
        let has_relayer = self.relayers().any(|(_, it)| it.agency == agency.as_str());
        let of_relayers = has_relayer.then(|| EDITIONS.map(|edition| Identity::relayer(agency, edition)));
        let always = always.into_iter().chain([Identity::ClientAuthority(agency.clone())]);
        always.chain(of_relayers.into_iter().flatten())
    }

    /// Lists the declared relayers, each with the name of its Group.
    pub fn relayers(&self) -> impl Iterator<Item = (&GroupName, &GroupRelayer)> {
        self.groups.iter().flat_map(|(name, group)| {
            let declared = group.spec.local.iter().flat_map(|it| &it.relayers);
            declared.map(move |relayer| (name, relayer))
        })
    }

    /// Lists the signers whose keys a local agency can revoke: its own, and that of a chain key in the same namespace.
    /// Whoever has read the agency's Secrets has read that key too.
    pub fn signers_beside(&self, agency: &AgencyName) -> impl Iterator<Item = SignerName> {
        let consortium = self.agencies.get(agency).map(|it| it.spec.consortium.as_str());
        self.signers()
            .map(|(signer, _)| signer)
            .filter(move |signer| match signer.owner() {
                SignerOwner::Agency(owner) => *owner == *agency,
                SignerOwner::Consortium(owner) => Some(owner.as_str()) == consortium,
            })
    }

    /// Lists the identities for which a local node needs a private key.
    pub fn keys_of_node(&self, node: &NodeName) -> impl Iterator<Item = Identity> {
        let kinds = [Identity::Node, Identity::Channel, Identity::Listener];
        kinds.map(|kind| kind(node.clone())).into_iter()
    }

    /// Returns the names of the deployed Bridges whose wrapped token is in the Group `group`.
    pub fn bridges_on(&self, group: &str) -> Vec<String> {
        let deployed = self.bridges.iter().filter(|(_, it)| it.spec.contracts.is_some());
        let using = deployed.filter(|(_, it)| it.spec.group == group);
        using.map(|(name, _)| name.to_string()).collect()
    }

    /// Lists the names of a bridge's agents: one for each local agency in its `spec.signers`.
    pub fn agents_of(&self, bridge: &BridgeName) -> impl Iterator<Item = AgentName> {
        let signers = self.bridges.get(bridge).into_iter().flat_map(|it| &it.spec.signers);
        let agencies = signers.filter_map(|it| self.agencies.get_key_value(it.agency.as_str()));
        let own = agencies.filter(|(_, agency)| agency.spec.external.is_none());
        own.map(|(agency, _)| AgentName::new(bridge.clone(), agency.clone()))
    }
}
