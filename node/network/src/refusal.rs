//! The reasons for refusing a peer: a closed set, shared by metrics, logs and `doctor`.

use std::fmt;
use std::net::IpAddr;

use althing_types::NodeId;
use prometheus_client::encoding::{EncodeLabelValue, LabelValueEncoder};

/// The reason why a connection with a peer was refused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RefusalReason {
    /// The peer's certificate does not lead to any root certificate that this node trusts.
    ForeignChain,
    /// The peer's certificate, or that of one of its issuers, has expired.
    Expired,
    /// The peer's certificate, or that of one of its issuers, is not valid yet.
    NotYetValid,
    /// The certificate is unsuitable for a node. For example, it is a CA certificate, lacks `digitalSignature`, has the
    /// wrong extended key usage or has an unsupported key type.
    WrongUsage,
    /// The peer's certificate is self-signed and is not a trusted root.
    SelfSigned,
    /// The peer's nodeID, its agency or a key in its certificate chain is on the blacklist.
    Blacklisted,
    /// A whitelist is configured, and the peer's nodeID is not on it.
    NotWhitelisted,
    /// The peer's key does not match the nodeID that it claims or that is configured for its address, or is this node's
    /// own key.
    IdentityMismatch,
    /// The two nodes have no version of TLS or of the peer protocol in common.
    ProtocolVersion,
    /// Another process with the same nodeID already has a responsive connection of the same kind (consensus or bulk
    /// data).
    Duplicate,
    /// The peer's data violates the protocol.
    Malformed,
    /// The limit on connected peers or on concurrent handshakes is reached.
    Limit,
    /// The two nodes have no TLS cipher suite, key exchange group or signature scheme in common, as when one uses
    /// standard cryptography and the other the Chinese SM algorithms.
    OtherEdition,
    /// The peer's certificate chain is valid, but its own key is on the curve of the other cryptographic edition (P-256
    /// instead of SM2, or the reverse).
    OtherCurve,
    /// The peer's public key or TLS key share is not a valid point on the curve.
    KeyOffCurve,
    /// A signature in the peer's certificate or handshake is not valid DER, for example because it is truncated or too
    /// long.
    MalformedSignature,
    /// The peer signed the handshake with the SM2 signer identifier for certificates, instead of the one that RFC 8998
    /// requires for TLS.
    WrongIdentifier,
    /// A certificate in the peer's chain is signed with an algorithm that this node's cryptographic edition (standard
    /// or SM) does not support.
    UnsupportedAlgorithm,
    /// The peer presented no certificate.
    NoCertificate,
    /// The peer is temporarily banned because it sent malformed or invalid messages.
    Penalty,
}

impl RefusalReason {
    /// All refusal reasons, so that their metrics can be initialised to zero. A reason's index is also its code on the
    /// wire, so the order must not change.
    pub const ALL: [Self; 20] = [
        Self::ForeignChain,
        Self::Expired,
        Self::NotYetValid,
        Self::WrongUsage,
        Self::SelfSigned,
        Self::Blacklisted,
        Self::NotWhitelisted,
        Self::IdentityMismatch,
        Self::ProtocolVersion,
        Self::Duplicate,
        Self::Malformed,
        Self::Limit,
        Self::OtherEdition,
        Self::OtherCurve,
        Self::KeyOffCurve,
        Self::MalformedSignature,
        Self::WrongIdentifier,
        Self::UnsupportedAlgorithm,
        Self::NoCertificate,
        Self::Penalty,
    ];

    /// Returns the name of this reason in metrics and logs, such as `foreign_chain`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ForeignChain => "foreign_chain",
            Self::Expired => "expired",
            Self::NotYetValid => "not_yet_valid",
            Self::WrongUsage => "wrong_usage",
            Self::SelfSigned => "self_signed",
            Self::Blacklisted => "blacklisted",
            Self::NotWhitelisted => "not_whitelisted",
            Self::IdentityMismatch => "identity_mismatch",
            Self::ProtocolVersion => "protocol_version",
            Self::Duplicate => "duplicate",
            Self::Malformed => "malformed",
            Self::Limit => "limit",
            Self::OtherEdition => "other_edition",
            Self::OtherCurve => "other_curve",
            Self::KeyOffCurve => "key_off_curve",
            Self::MalformedSignature => "malformed_signature",
            Self::WrongIdentifier => "wrong_identifier",
            Self::UnsupportedAlgorithm => "unsupported_algorithm",
            Self::NoCertificate => "no_certificate",
            Self::Penalty => "penalty",
        }
    }

    /// Returns the code that represents this reason on the wire, which is its index in [`RefusalReason::ALL`].
    pub(crate) fn code(self) -> u8 {
        Self::ALL
            .iter()
            .position(|reason| *reason == self)
            .and_then(|at| u8::try_from(at).ok())
            .unwrap_or(u8::MAX)
    }

    /// Returns the reason for a code received from a peer. An unknown code, as from a newer peer, becomes
    /// [`RefusalReason::Malformed`].
    pub(crate) fn from_code(code: u8) -> Self {
        Self::ALL.get(usize::from(code)).copied().unwrap_or(Self::Malformed)
    }
}

impl fmt::Display for RefusalReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl EncodeLabelValue for RefusalReason {
    fn encode(&self, encoder: &mut LabelValueEncoder<'_>) -> Result<(), fmt::Error> {
        EncodeLabelValue::encode(&self.as_str(), encoder)
    }
}

/// The error with which a peer's connection or certificate is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}: {detail}")]
pub struct Refusal {
    /// The reason, as counted by `althing_network_refused_total`.
    pub reason: RefusalReason,
    /// A one-line explanation of the refusal, with the value that was found and the values that are accepted.
    pub detail: String,
    /// The nodeID in the certificate, if its key could be parsed.
    pub node_id: Option<NodeId>,
}

impl Refusal {
    /// Creates a refusal of a peer whose nodeID is not known.
    pub fn new(reason: RefusalReason, detail: impl Into<String>) -> Self {
        Self {
            reason,
            detail: detail.into(),
            node_id: None,
        }
    }

    /// Returns this refusal with the refused peer's nodeID attached.
    #[must_use]
    pub fn of(self, node_id: NodeId) -> Self {
        Self {
            node_id: Some(node_id),
            ..self
        }
    }
}

/// The side that initiated a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Direction {
    /// The peer dialled us: it is the TLS client.
    Inbound,
    /// We dialled the peer: it is the TLS server.
    Outbound,
}

/// An entry in the list of recent connection refusals. Repetitions are counted in the same entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusalRecord {
    /// The most recent occurrence of the refusal.
    pub refusal: Refusal,
    /// The IP address of the peer.
    pub address: IpAddr,
    /// The side that initiated the refused connection.
    pub direction: Direction,
    /// `true` if the peer refused this node, and `false` if this node refused the peer.
    pub by_peer: bool,
    /// The number of times that the refusal has occurred since this record was created.
    pub count: u64,
    /// The time of the most recent refusal, in milliseconds since the Unix epoch.
    pub last_unix_ms: u64,
}
