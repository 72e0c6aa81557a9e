//! Types for keys and certificates. An `Identity` names a private key without containing it. The `…Order` types
//! instruct the edge to generate a key, create a signing request or issue a certificate.

use std::fmt;

use althing_signer_types::KeyUri;
use althing_types::genesis::Cryptography;
use althing_types::{Address, NodeId};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::name::{AgencyName, AgentName, ChainKeyName, ConsortiumName, NodeName, ReplacementKeyName, SignerName};
use crate::pki::profile::Profile;

/// Names a private key within one namespace by its role and its owner. An identity has one key at a time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Identity {
    /// A consortium's root CA key, which signs agency certificates. It exists only in the namespace of the organisation
    /// that runs that CA.
    ChainCa(ChainKeyName),
    /// An agency's main key. It signs the agency's attestations, and the certificates that its nodes show to peers.
    AgencyCa(AgencyName),
    /// A later main key of an agency, generated for a raised `spec.caKey`. [`crate::kinds::agency::ca_keys`] selects the
    /// key that signs.
    ReplacementCa(ReplacementKeyName),
    /// The key of the account with which an agency votes. It has no certificate.
    Governance(AgencyName),
    /// A later governance key of an agency, generated for a raised `spec.governanceKey`. It has the number of the CA key
    /// that was generated with it.
    ReplacementGovernance(ReplacementKeyName),
    /// The TLS client key of the agency's applications.
    Sdk(AgencyName),
    /// The TLS client key for administering the agency's nodes.
    Admin(AgencyName),
    /// A node's main key, whose public key is the nodeID.
    Node(NodeName),
    /// An agency's self-signed certificate authority for clients ([`crate::clients`]). It
    /// issues the sdk and admin certificates, and those of the nodes' RPC listeners.
    ClientAuthority(AgencyName),
    /// The TLS server key of a node's ports for clients.
    Listener(NodeName),
    /// The TLS server key of a node's channel port, for FISCO SDKs that support only secp256k1 (ADR 0072).
    Channel(NodeName),
    /// The key of the account with which a bridge agent signs on both chains. It has no certificate.
    Agent(AgentName),
    /// The key with which the signer of an HSM authenticates itself and its callers. It has no certificate.
    Signer(SignerName),
    /// The key of the account with which an agency's relayers send in groups with standard cryptography. It has no certificate.
    Relayer(AgencyName),
    /// The same for groups with SM cryptography.
    SmRelayer(AgencyName),
}

/// The role of a key, without its owner. It is the first part of an identity's text form, `kind/owner`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum IdentityKind {
    /// A consortium's root key ([`Identity::ChainCa`]).
    ChainCa,
    /// The key of an agency's certificate authority ([`Identity::AgencyCa`] or [`Identity::ReplacementCa`]).
    AgencyCa,
    /// The key of an agency's voting account ([`Identity::Governance`] or [`Identity::ReplacementGovernance`]).
    Governance,
    /// The TLS client key of an agency's applications ([`Identity::Sdk`]).
    Sdk,
    /// The TLS client key of an agency's administrators ([`Identity::Admin`]).
    Admin,
    /// A node's main key ([`Identity::Node`]).
    Node,
    /// The key of an agency's certificate authority for clients ([`Identity::ClientAuthority`]).
    ClientAuthority,
    /// The TLS key of a node's ports for clients ([`Identity::Listener`]).
    Listener,
    /// The secp256k1 TLS key of a node's port for FISCO SDKs ([`Identity::Channel`]).
    Channel,
    /// The account key of a bridge agent ([`Identity::Agent`]).
    Agent,
    /// The key of an HSM's signer ([`Identity::Signer`]).
    Signer,
    /// The account key of relayers in the standard edition ([`Identity::Relayer`]).
    Relayer,
    /// The account key of relayers in the SM edition ([`Identity::SmRelayer`]).
    SmRelayer,
}

impl IdentityKind {
    /// All kinds of identity, in the order of their declaration.
    pub const ALL: [Self; 13] = [
        Self::ChainCa,
        Self::AgencyCa,
        Self::Governance,
        Self::Sdk,
        Self::Admin,
        Self::Node,
        Self::ClientAuthority,
        Self::Listener,
        Self::Channel,
        Self::Agent,
        Self::Signer,
        Self::Relayer,
        Self::SmRelayer,
    ];

    /// Returns the kind's name in kebab case, such as `chain-ca` or `node`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ChainCa => "chain-ca",
            Self::AgencyCa => "agency-ca",
            Self::Governance => "governance",
            Self::Sdk => "sdk",
            Self::Admin => "admin",
            Self::Node => "node",
            Self::ClientAuthority => "client-authority",
            Self::Listener => "listener",
            Self::Channel => "channel",
            Self::Agent => "agent",
            Self::Signer => "signer",
            Self::Relayer => "relayer",
            Self::SmRelayer => "sm-relayer",
        }
    }

    /// Returns whether a lost key of this kind is generated again. This holds for the keys between an agency's nodes and
    /// its clients, which no other agency knows, and for those of relayers, which need only the right to send.
    pub const fn is_replaceable(self) -> bool {
        matches!(
            self,
            Self::Sdk
                | Self::Admin
                | Self::ClientAuthority
                | Self::Listener
                | Self::Channel
                | Self::Relayer
                | Self::SmRelayer
        )
    }

    /// Returns whether a new key of this kind must be backed up before it is used. A signer's key need not be, because
    /// another one reaches the same keys in the HSM, and replacing it must not wait for a backup.
    pub const fn needs_backup(self) -> bool {
        !self.is_replaceable() && !matches!(self, Self::Signer)
    }

    /// Returns what keys of this kind are used for.
    pub const fn purpose(self) -> KeyPurpose {
        match self {
            Self::Governance | Self::Agent | Self::Relayer | Self::SmRelayer => KeyPurpose::Account,
            Self::Channel => KeyPurpose::Channel,
            _ => KeyPurpose::Identity,
        }
    }

    /// Returns the purpose and curve that such a key has in a consortium of the given cryptographic edition. Keys for
    /// TLS with clients use standard curves in both editions.
    pub const fn key(self, consortium: Cryptography) -> KeyKind {
        let edition = match self {
            Self::Sdk
            | Self::Admin
            | Self::ClientAuthority
            | Self::Listener
            | Self::Channel
            | Self::Signer
            | Self::Relayer => Cryptography::Standard,
            Self::ChainCa | Self::AgencyCa | Self::Governance | Self::Node | Self::Agent => consortium,
            Self::SmRelayer => Cryptography::Sm,
        };
        KeyKind::new(self.purpose(), edition)
    }
}

impl Identity {
    /// Returns the identity of this kind and owner, or `None` if `owner` is not a valid name.
    pub fn of(kind: IdentityKind, owner: &str) -> Option<Self> {
        let agency = || AgencyName::new(owner).ok();
        let node = || NodeName::new(owner).ok();
        match kind {
            IdentityKind::ChainCa => owner.to_owned().try_into().ok().map(Self::ChainCa),
            IdentityKind::AgencyCa => agency()
                .map(Self::AgencyCa)
                .or_else(|| owner.to_owned().try_into().ok().map(Self::ReplacementCa)),
            IdentityKind::Governance => agency()
                .map(Self::Governance)
                .or_else(|| owner.to_owned().try_into().ok().map(Self::ReplacementGovernance)),
            IdentityKind::Sdk => agency().map(Self::Sdk),
            IdentityKind::Admin => agency().map(Self::Admin),
            IdentityKind::Node => node().map(Self::Node),
            IdentityKind::ClientAuthority => agency().map(Self::ClientAuthority),
            IdentityKind::Listener => node().map(Self::Listener),
            IdentityKind::Channel => node().map(Self::Channel),
            IdentityKind::Agent => owner.to_owned().try_into().ok().map(Self::Agent),
            IdentityKind::Signer => owner.to_owned().try_into().ok().map(Self::Signer),
            IdentityKind::Relayer => agency().map(Self::Relayer),
            IdentityKind::SmRelayer => agency().map(Self::SmRelayer),
        }
    }

    /// Parses the form `kind/owner`, such as `node/node-0`.
    pub fn parse(text: &str) -> Option<Self> {
        let (kind, owner) = text.split_once('/')?;
        Self::of(IdentityKind::ALL.into_iter().find(|it| it.as_str() == kind)?, owner)
    }

    /// Returns the identity of the key with which an agency's relayers send in groups of this edition.
    pub fn relayer(agency: &AgencyName, edition: Cryptography) -> Self {
        match edition {
            Cryptography::Standard => Self::Relayer(agency.clone()),
            Cryptography::Sm => Self::SmRelayer(agency.clone()),
        }
    }

    /// Returns the identity of the root CA key in a consortium's `spec.registrar.secretName`.
    pub fn provided_chain_ca(consortium: ConsortiumName) -> Self {
        Self::ChainCa(ChainKeyName::provided(consortium))
    }

    /// Returns the identity of a consortium's first managed root CA key.
    pub fn first_chain_ca(consortium: ConsortiumName) -> Self {
        Self::ChainCa(ChainKeyName::first(consortium))
    }

    /// Returns the identity of an agency's CA key with this number. The first key has the number 1.
    pub fn agency_ca(agency: &AgencyName, number: u16) -> Self {
        ReplacementKeyName::new(agency, number).map_or_else(|| Self::AgencyCa(agency.clone()), Self::ReplacementCa)
    }

    /// Returns the agency and the key's number if this is an agency's CA key.
    pub const fn as_agency_ca(&self) -> Option<(&AgencyName, u16)> {
        match self {
            Self::AgencyCa(agency) => Some((agency, 1)),
            Self::ReplacementCa(name) => Some((name.agency(), name.number())),
            _ => None,
        }
    }

    /// Returns the identity of an agency's governance key with this number. The first key has the number 1.
    pub fn governance(agency: &AgencyName, number: u16) -> Self {
        let later = ReplacementKeyName::new(agency, number);
        later.map_or_else(|| Self::Governance(agency.clone()), Self::ReplacementGovernance)
    }

    /// Returns the identity of the key with which an agency votes, given `governanceKey` of its status.
    pub fn voting_key(agency: &AgencyName, recorded: Option<i64>) -> Self {
        Self::governance(agency, recorded.and_then(|it| it.try_into().ok()).unwrap_or(1))
    }

    /// Returns the agency and the key's number if this is an agency's governance key.
    pub const fn as_governance(&self) -> Option<(&AgencyName, u16)> {
        match self {
            Self::Governance(agency) => Some((agency, 1)),
            Self::ReplacementGovernance(name) => Some((name.agency(), name.number())),
            _ => None,
        }
    }

    /// Returns the identity's role, without its owner.
    pub const fn kind(&self) -> IdentityKind {
        match self {
            Self::ChainCa(_) => IdentityKind::ChainCa,
            Self::AgencyCa(_) | Self::ReplacementCa(_) => IdentityKind::AgencyCa,
            Self::Governance(_) | Self::ReplacementGovernance(_) => IdentityKind::Governance,
            Self::Sdk(_) => IdentityKind::Sdk,
            Self::Admin(_) => IdentityKind::Admin,
            Self::Node(_) => IdentityKind::Node,
            Self::ClientAuthority(_) => IdentityKind::ClientAuthority,
            Self::Listener(_) => IdentityKind::Listener,
            Self::Channel(_) => IdentityKind::Channel,
            Self::Agent(_) => IdentityKind::Agent,
            Self::Signer(_) => IdentityKind::Signer,
            Self::Relayer(_) => IdentityKind::Relayer,
            Self::SmRelayer(_) => IdentityKind::SmRelayer,
        }
    }

    /// Returns the name of the key's owner, such as a Node or an Agency.
    pub fn owner(&self) -> &str {
        match self {
            Self::ChainCa(name) => name.as_str(),
            Self::ReplacementCa(name) | Self::ReplacementGovernance(name) => name.as_str(),
            Self::Agent(name) => name.as_str(),
            Self::Signer(name) => name.as_str(),
            Self::AgencyCa(name)
            | Self::Governance(name)
            | Self::Sdk(name)
            | Self::Admin(name)
            | Self::Relayer(name)
            | Self::SmRelayer(name)
            | Self::ClientAuthority(name) => name.as_str(),
            Self::Node(name) | Self::Listener(name) | Self::Channel(name) => name.as_str(),
        }
    }

    /// Returns what the identity's key is used for.
    pub const fn purpose(&self) -> KeyPurpose {
        self.kind().purpose()
    }
}

impl fmt::Display for Identity {
    /// Formats the identity as `kind/owner`, such as `node/node-0`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind().as_str(), self.owner())
    }
}

/// The use of a key. Together with the consortium's cryptographic edition it determines the curve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyPurpose {
    /// The key has an X.509 certificate, and identifies an authority, a node or a client.
    Identity,
    /// The key controls an account and signs transactions.
    Account,
    /// The key has a certificate, and signs only TLS handshakes on the channel port for FISCO SDKs.
    Channel,
}

/// A key's purpose and curve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyKind {
    /// A NIST P-256 key, used with certificates in the standard edition.
    P256,
    /// A secp256k1 key, used for accounts in the standard edition.
    Secp256k1,
    /// An SM2 key, used with certificates in the SM edition.
    Sm2,
    /// An SM2 key, used for accounts in the SM edition.
    Sm2Account,
    /// A secp256k1 key, used for TLS with FISCO SDKs in both cryptographic editions.
    Secp256k1Channel,
}

impl KeyKind {
    /// Returns the kind of key that the given cryptographic edition uses for `purpose`.
    pub const fn new(purpose: KeyPurpose, cryptography: Cryptography) -> Self {
        match (purpose, cryptography) {
            (KeyPurpose::Identity, Cryptography::Standard) => Self::P256,
            (KeyPurpose::Account, Cryptography::Standard) => Self::Secp256k1,
            (KeyPurpose::Identity, Cryptography::Sm) => Self::Sm2,
            (KeyPurpose::Account, Cryptography::Sm) => Self::Sm2Account,
            (KeyPurpose::Channel, _) => Self::Secp256k1Channel,
        }
    }

    /// Returns what keys of this kind are used for.
    pub const fn purpose(self) -> KeyPurpose {
        match self {
            Self::P256 | Self::Sm2 => KeyPurpose::Identity,
            Self::Secp256k1 | Self::Sm2Account => KeyPurpose::Account,
            Self::Secp256k1Channel => KeyPurpose::Channel,
        }
    }

    /// Returns the cryptographic edition (standard or SM) that the key's curve belongs to.
    pub const fn cryptography(self) -> Cryptography {
        match self {
            Self::P256 | Self::Secp256k1 | Self::Secp256k1Channel => Cryptography::Standard,
            Self::Sm2 | Self::Sm2Account => Cryptography::Sm,
        }
    }
}

impl fmt::Display for KeyKind {
    /// Formats the kind as a phrase for use within a sentence, such as `a P-256 key`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::P256 => "a P-256 key",
            Self::Secp256k1 | Self::Secp256k1Channel => "a secp256k1 key",
            Self::Sm2 | Self::Sm2Account => "an SM2 key",
        })
    }
}

/// A public key or account address, with the cryptographic edition that its curve belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PublicKey {
    /// The public key in a certificate, as the curve point X‖Y. For a node, this is the nodeID.
    Identity(Cryptography, NodeId),
    /// The address of an account.
    Account(Cryptography, Address),
    /// The public key for TLS with FISCO SDKs, as the point X‖Y on secp256k1.
    Channel(NodeId),
}

impl PublicKey {
    /// Returns the key's purpose and curve.
    pub const fn kind(&self) -> KeyKind {
        match self {
            Self::Identity(cryptography, _) => KeyKind::new(KeyPurpose::Identity, *cryptography),
            Self::Account(cryptography, _) => KeyKind::new(KeyPurpose::Account, *cryptography),
            Self::Channel(_) => KeyKind::Secp256k1Channel,
        }
    }

    /// Returns the public key as the curve point X‖Y, or `None` for an account or a channel key.
    pub const fn node_id(&self) -> Option<NodeId> {
        match self {
            Self::Identity(_, id) => Some(*id),
            Self::Account(..) | Self::Channel(_) => None,
        }
    }

    /// Returns the public key as the curve point X‖Y, or `None` for an account, of which only the address is known.
    pub const fn point(&self) -> Option<NodeId> {
        match self {
            Self::Identity(_, point) | Self::Channel(point) => Some(*point),
            Self::Account(..) => None,
        }
    }

    /// Returns the address if this is an account's key, and `None` otherwise.
    pub const fn account(&self) -> Option<Address> {
        match self {
            Self::Account(_, address) => Some(*address),
            Self::Identity(..) | Self::Channel(_) => None,
        }
    }
}

/// An instruction to generate a private key from the operating system's randomness, and to store it where only this
/// namespace can read it. If the key already exists, it is read back and never overwritten (spec/safety.md 1).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct KeyOrder {
    pub identity: Identity,
    /// The purpose and curve of the key to generate.
    pub kind: KeyKind,
    /// If the key belongs in an HSM, how to obtain it there. A reference to it is then stored in place of the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hsm: Option<HsmKeyOrder>,
}

/// An instruction to generate a private key in place of a revoked one. Nothing happens unless `old` is the stored key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct KeyReplacement {
    pub identity: Identity,
    /// The key to replace. The new key is of the same kind.
    pub old: PublicKey,
}

/// The part of a [`KeyOrder`] for a key in an HSM. The reference replaces a stored key or reference only if that has the
/// same public key, and only after the HSM has signed with it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HsmKeyOrder {
    pub signer: SignerName,
    pub uri: KeyUri,
    /// For a key that is to be generated, a text that tells its manifest from earlier ones with the same name. It is
    /// `None` if the key must be in the token already.
    pub new_for: Option<String>,
    /// The public key that the token's key must have, if that is known.
    pub expected: Option<PublicKey>,
    /// A key that the signer's token is known to have. No key is generated in a token without it.
    pub known_key: Option<(KeyUri, PublicKey)>,
    /// The keys of other identities, which an existing key must differ from.
    #[serde(skip)]
    pub taken: Vec<(Identity, PublicKey)>,
}

/// An instruction to create a certificate signing request, for an agency whose registrar (the consortium's root CA) is
/// in another namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RequestOrder {
    /// The agency's key, which exists and signs the request.
    pub identity: Identity,
    /// The subject's common name.
    pub common_name: String,
    /// The subject's organisation: the consortium's name.
    pub organization: String,
    pub content: RequestContent,
}

/// Where the content of a signing request comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum RequestContent {
    /// A new request, which names the account of this governance key and has its signature.
    SignedBy(Identity),
    /// The request in PEM that the Agency's status already shows for this key and account. The registrar has admitted its
    /// fingerprint, and an HSM would sign a new one differently.
    Published(String),
}

impl RequestOrder {
    /// Returns the governance key that must sign the request too, unless a published request is used again.
    pub const fn governance_signer(&self) -> Option<&Identity> {
        match &self.content {
            RequestContent::SignedBy(key) => Some(key),
            RequestContent::Published(_) => None,
        }
    }
}

/// An instruction to issue a certificate for an existing key. A renewal keeps the key, and changes only the dates and
/// the serial number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CertificateOrder {
    pub subject: Identity,
    /// The identity whose key signs the certificate. It equals `subject` for a self-signed certificate.
    pub issuer: Identity,
    /// The certificate's role, organisation and governance account, which determine its X.509 extensions.
    pub profile: Profile,
    /// The subject's common name.
    pub common_name: String,
    /// The start of the certificate's validity period.
    pub not_before: Timestamp,
    /// The end of the certificate's validity period.
    pub not_after: Timestamp,
    /// The DNS names for which the certificate is valid.
    pub dns_names: Vec<String>,
    /// The subject's verified signing request in PEM, if its private key is not in this namespace.
    pub request: Option<String>,
    /// The reason why a new certificate is needed.
    pub reason: IssueReason,
}

/// Why a certificate is issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum IssueReason {
    /// The key has no certificate yet.
    First,
    /// The current certificate is due for renewal.
    Renewal,
    /// The current certificate's validity starts in the future, because the clock was ahead when it was issued.
    NotYetValid,
    /// The current certificate does not verify under the issuer's current certificate.
    IssuerChanged,
    /// The current certificate has the wrong role, subject, governance account or DNS names.
    ProfileChanged,
}
