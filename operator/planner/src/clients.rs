//! Selects the certificates that RPC clients and a node's RPC listener use for TLS.
//!
//! Browsers, Prometheus, SDKs and this operator do not support the TLS of the SM edition (spec/ledger.md 6). In that
//! edition, each agency therefore has a second set of certificates on P-256, issued by a separate certificate
//! authority, its *client authority*. That set is not shared with other agencies, and the registrar does not sign it.
//! In the standard edition, clients use the certificates that descend from the chain certificate.
//!
//! In an agency with an HSM, the listener has a key of its own under the agency's certificate. Otherwise any client could
//! make the HSM sign, and a node could not report that its HSM is down.
//!
//! Only this module chooses between the two sets.

use althing_types::config::IdentityFiles;
use althing_types::genesis::Cryptography;

use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, AgentName, BridgeName, NodeName};
use crate::plan::Identity;

/// The set of certificates that is used for TLS between RPC clients and nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientSet {
    /// The certificates that descend from the root CA certificate. The agency's key issues the client certificates, and
    /// a node presents the same certificate to clients and peers.
    Chain,
    /// A separate set on P-256, for the SM (Chinese cryptography) edition. The agency's client authority issues the
    /// client certificates, and a certificate for the RPC listener of each node.
    Second,
}

impl ClientSet {
    /// Returns the set of certificates that RPC clients use in the given cryptographic edition.
    pub const fn of(edition: Cryptography) -> Self {
        match edition {
            Cryptography::Standard => Self::Chain,
            Cryptography::Sm => Self::Second,
        }
    }

    /// Returns the identity of the agency's separate certificate authority for clients, or `None` if the agency's main
    /// key issues the client certificates.
    pub fn authority(self, agency: &AgencyName) -> Option<Identity> {
        (self == Self::Second).then(|| Identity::ClientAuthority(agency.clone()))
    }
}

/// The file names of a TLS listener, relative to the node's configuration folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerFiles {
    /// The file with the certificate authority that must have issued the clients' certificates.
    pub authority: &'static str,
    /// The file with the certificate that the listener presents.
    pub certificate: &'static str,
    pub key: &'static str,
}

impl ListenerFiles {
    /// The folder of the P-256 certificates that a node of the SM (Chinese cryptography) edition uses with clients.
    /// FISCO's SM nodes use the same name.
    pub const FOLDER: &'static str = "origin_cert";
    /// The file names of the certificates and key of a listener that has a key of its own.
    pub const SECOND: Self = Self {
        authority: "origin_cert/ca.crt",
        certificate: "origin_cert/node.crt",
        key: "origin_cert/node.key",
    };

    /// The file with the certificate for clients that support only secp256k1. Both cryptographic editions have it (ADR
    /// 0072).
    pub const CHANNEL_CERTIFICATE: &'static str = "channel.crt";
    /// The file with the secp256k1 private key of the channel certificate. The key is generated again if it is lost.
    pub const CHANNEL_KEY: &'static str = "channel.key";

    /// Returns the names of a node's main key and certificates, for a listener that uses them.
    pub const fn of_node(edition: Cryptography) -> Self {
        let own = IdentityFiles::of(edition);
        Self {
            authority: own.chain_certificates,
            certificate: own.certificate,
            key: own.key,
        }
    }
}

impl NamespaceManifests {
    /// Returns the set of certificates that the agency's RPC clients use, or `None` if the Agency or its Consortium is
    /// missing.
    pub fn client_set(&self, agency: &str) -> Option<ClientSet> {
        self.edition_of_agency(agency).map(ClientSet::of)
    }

    /// Returns the identity of the agency's separate certificate authority for clients. Returns `None` in the standard
    /// (non-SM) cryptographic edition, and while the edition is unknown.
    pub fn client_authority(&self, agency: &AgencyName) -> Option<Identity> {
        self.client_set(agency.as_str())?.authority(agency)
    }

    /// Lists the identities for which a local agency needs a private key.
    pub fn keys_of_agency(&self, agency: &AgencyName) -> impl Iterator<Item = Identity> {
        let always = [Identity::AgencyCa, Identity::Governance, Identity::Sdk, Identity::Admin];
        let always = always.map(|kind| kind(agency.clone()));
        always.into_iter().chain(self.client_authority(agency))
    }

    /// Lists the identities for which a local node needs a private key.
    pub fn keys_of_node(&self, node: &NodeName) -> impl Iterator<Item = Identity> {
        let always = [Identity::Node, Identity::Channel].map(|kind| kind(node.clone()));
        always.into_iter().chain(self.listener(node))
    }

    /// Returns the names of the deployed Bridges that use the Group `group` on either side.
    pub fn bridges_on(&self, group: &str) -> Vec<String> {
        let deployed = self.bridges.iter().filter(|(_, it)| it.spec.contracts.is_some());
        let using =
            deployed.filter(|(_, it)| it.spec.group == group || it.spec.foreign.group.as_deref() == Some(group));
        using.map(|(name, _)| name.to_string()).collect()
    }

    /// Lists the names of a bridge's agents (relayers): one for each local agency in its `spec.signers`.
    pub fn agents_of(&self, bridge: &BridgeName) -> impl Iterator<Item = AgentName> {
        let signers = self.bridges.get(bridge).into_iter().flat_map(|it| &it.spec.signers);
        let agencies = signers.filter_map(|it| self.agencies.get_key_value(it.agency.as_str()));
        let own = agencies.filter(|(_, agency)| agency.spec.external.is_none());
        own.map(|(agency, _)| AgentName::new(bridge.clone(), agency.clone()))
    }

    /// Returns the identity that a node presents to RPC clients over TLS. This is the separate listener identity if
    /// there is one, and otherwise the node's main identity.
    pub fn rpc_identity(&self, node: &NodeName) -> Identity {
        self.listener(node).unwrap_or_else(|| Identity::Node(node.clone()))
    }

    /// Returns the separate identity of the node's RPC listener. Returns `None` if the listener uses the node's main
    /// certificate, and while the edition is unknown.
    pub fn listener(&self, node: &NodeName) -> Option<Identity> {
        let agency = &self.nodes.get(node)?.spec.agency;
        let is_separate = self.client_set(agency)? == ClientSet::Second || self.agency_hsm(agency).is_some();
        is_separate.then(|| Identity::Listener(node.clone()))
    }
}
