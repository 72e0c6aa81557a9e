//! Clients' TLS: which certificates a node's listener and an agency's clients show each other.
//!
//! Browsers, Prometheus, SDKs and this operator do not support the TLS of the SM edition (spec/ledger.md 6). An agency on an SM2 chain
//! therefore has a second set of certificates on P-256, under its own client authority. That set is in no bundle, and no registrar signs
//! it. A P-256 chain has only the chain's set.
//!
//! Only this module chooses between the two.

use althing_types::config::IdentityFiles;
use althing_types::genesis::Cryptography;

use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, AgentName, BridgeName, NodeName};
use crate::plan::Identity;

/// Which set of certificates serves clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientSet {
    /// The chain's: an agency issues its clients' certificates, and a node's certificate serves them as it serves peers.
    Chain,
    /// A second one: the agency's client authority issues its clients' certificates and one for each of its nodes' listeners.
    Second,
}

impl ClientSet {
    /// The set of a consortium of this edition.
    pub const fn of(edition: Cryptography) -> Self {
        match edition {
            Cryptography::Standard => Self::Chain,
            Cryptography::Sm => Self::Second,
        }
    }

    /// The client authority of an agency; none where the agency's own key issues.
    pub fn authority(self, agency: &AgencyName) -> Option<Identity> {
        (self == Self::Second).then(|| Identity::ClientAuthority(agency.clone()))
    }

    /// The identity of a node's listener; none where the node's own serves.
    pub fn listener(self, node: &NodeName) -> Option<Identity> {
        (self == Self::Second).then(|| Identity::Listener(node.clone()))
    }
}

/// The file names of a TLS listener, relative to the node's configuration folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerFiles {
    /// The authority that must have issued client certificates.
    pub authority: &'static str,
    /// The listener's certificate.
    pub certificate: &'static str,
    pub key: &'static str,
}

impl ListenerFiles {
    /// The folder of the second set. FISCO's SM nodes keep theirs in a folder of this name.
    pub const FOLDER: &'static str = "origin_cert";
    /// The second set.
    pub const SECOND: Self = Self {
        authority: "origin_cert/ca.crt",
        certificate: "origin_cert/node.crt",
        key: "origin_cert/node.key",
    };

    /// The certificate for clients that know only secp256k1, in both editions (ADR 0072).
    pub const CHANNEL_CERTIFICATE: &'static str = "channel.crt";
    /// On secp256k1, and made again when it is lost.
    pub const CHANNEL_KEY: &'static str = "channel.key";

    /// Those of a node in a consortium of this edition.
    pub const fn in_consortium(edition: Cryptography) -> Self {
        match ClientSet::of(edition) {
            ClientSet::Second => Self::SECOND,
            ClientSet::Chain => {
                let own = IdentityFiles::of(edition);
                Self {
                    authority: own.chain_certificates,
                    certificate: own.certificate,
                    key: own.key,
                }
            }
        }
    }
}

impl NamespaceManifests {
    /// The set that serves the clients of an agency, as soon as its edition is known.
    pub fn client_set(&self, agency: &str) -> Option<ClientSet> {
        self.edition_of_agency(agency).map(ClientSet::of)
    }

    /// The client authority of an agency; none where it has none, or its edition is not known yet.
    pub fn client_authority(&self, agency: &AgencyName) -> Option<Identity> {
        self.client_set(agency.as_str())?.authority(agency)
    }

    /// The identities of an own agency.
    pub fn keys_of_agency(&self, agency: &AgencyName) -> impl Iterator<Item = Identity> {
        let always = [Identity::AgencyCa, Identity::Governance, Identity::Sdk, Identity::Admin];
        let always = always.map(|kind| kind(agency.clone()));
        always.into_iter().chain(self.client_authority(agency))
    }

    /// The identities of an own node.
    pub fn keys_of_node(&self, node: &NodeName) -> impl Iterator<Item = Identity> {
        let always = [Identity::Node, Identity::Channel].map(|kind| kind(node.clone()));
        always.into_iter().chain(self.listener(node))
    }

    /// The agents of a bridge's declared own signers.
    pub fn agents_of(&self, bridge: &BridgeName) -> impl Iterator<Item = AgentName> {
        let signers = self.bridges.get(bridge).into_iter().flat_map(|it| &it.spec.signers);
        let agencies = signers.filter_map(|it| self.agencies.get_key_value(it.agency.as_str()));
        let own = agencies.filter(|(_, agency)| agency.spec.external.is_none());
        own.map(|(agency, _)| AgentName::new(bridge.clone(), agency.clone()))
    }

    /// The identity that a node presents to RPC clients over TLS: its listener's, else its own.
    pub fn rpc_identity(&self, node: &NodeName) -> Identity {
        self.listener(node).unwrap_or_else(|| Identity::Node(node.clone()))
    }

    /// The identity of a node's listener; none where the node's own serves, or its edition is not known yet.
    pub fn listener(&self, node: &NodeName) -> Option<Identity> {
        let agency = &self.nodes.get(node)?.spec.agency;
        self.client_set(agency)?.listener(node)
    }
}
