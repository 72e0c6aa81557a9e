//! The wire format of bundles and of lists of bundles (one kind byte, followed by RLP), their limits, and the reasons
//! for rejecting them.

use alloy_primitives::{B512, keccak256};
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::{B256, Bytes};

const LIST: u8 = 1;
const BUNDLE: u8 = 2;
/// The domain separators that distinguish the two kinds of bundle from each other, and from everything else that an
/// agency's key signs.
const PUBLIC_DOMAIN: &[u8] = b"althing/bundle/v1";
const GROUP_DOMAIN: &[u8] = b"althing/group-bundle/v1";

/// The value of [`Bundle::group`] in an agency's public bundle.
pub const PUBLIC: u32 = 0;
/// The maximum size of one bundle, as [`Bundle::bytes`] counts it.
pub const BUNDLE_BYTES_MAX: usize = 128 << 10;
/// The maximum number of agency keys whose bundles a node stores.
pub const AGENCIES_MAX: usize = 128;
/// The maximum number of agency keys in the audience of a group bundle.
pub const AUDIENCE_MAX: usize = 256;
/// The maximum number of group bundles that a node stores for one agency key.
pub const GROUP_BUNDLES_MAX: usize = 64;
/// The maximum combined size of the group bundles that a node stores for one agency key.
pub const GROUP_BYTES_MAX: usize = 256 << 10;
/// The maximum number of entries in a list, which is the number of bundles that a node can store.
pub const LISTED_MAX: usize = AGENCIES_MAX * (1 + GROUP_BUNDLES_MAX);

/// The reason why a bundle, or a message about bundles, is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("the message is neither a bundle nor a list of bundles: {0}")]
    Malformed(String),
    #[error("the bundle has {0} bytes; at most {BUNDLE_BYTES_MAX} are accepted")]
    Huge(usize),
    #[error("the bundle names group {0}, which is not a valid group number")]
    Group(u32),
    #[error(
        "the bundle's audience is invalid: a group bundle names 1 to {AUDIENCE_MAX} keys in strictly ascending order, \
         and a public bundle names none"
    )]
    Audience,
    #[error("the bundle's certificate is not that of an agency of this consortium: {0}")]
    Stranger(String),
    #[error("the bundle is not signed by the key of its certificate")]
    Forged,
    #[error("the bundle has number {found}, and this node holds a newer one with number {held}")]
    Old { found: u64, held: u64 },
    #[error("this node holds the bundles of {AGENCIES_MAX} agencies already")]
    Full,
    #[error(
        "the bundle of group {0} does not fit beside its agency's group bundles with higher numbers; a node holds at \
         most {GROUP_BUNDLES_MAX} of them, with {GROUP_BYTES_MAX} bytes in total"
    )]
    Crowded(u32),
}

/// A document that an agency's operator has signed: either the agency's public data, such as its certificates and node
/// addresses, or its data about one group.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Bundle {
    /// The agency certificate in PEM.
    pub certificate: String,
    pub sequence: u64,
    /// The number of the group that the bundle is about, or [`PUBLIC`].
    pub group: u32,
    /// The [hashes of the agency keys](althing_types::AgencyKeyHash) whose nodes may read a group bundle, in strictly
    /// ascending order. It is empty in a public bundle.
    pub audience: Vec<B256>,
    pub body: String,
    /// The agency's signature (`r` followed by `s`) over the hash of [`Self::signed`].
    pub signature: B512,
}

impl Bundle {
    /// Returns the bytes that the agency signs: a domain separator, the sequence number, the group and the audience of
    /// a group bundle, the certificate and the body.
    pub fn signed(&self) -> Vec<u8> {
        let is_public = self.group == PUBLIC;
        let mut signed = if is_public { PUBLIC_DOMAIN } else { GROUP_DOMAIN }.to_vec();
        signed.extend(self.sequence.to_be_bytes());
        if !is_public {
            signed.extend(self.group.to_be_bytes());
            signed.extend((self.audience.len() as u64).to_be_bytes());
            signed.extend(self.audience.iter().flat_map(|key| key.0));
        }
        signed.extend((self.certificate.len() as u64).to_be_bytes());
        signed.extend(self.certificate.as_bytes());
        signed.extend(self.body.as_bytes());
        signed
    }

    /// Returns the bundle's identifier: the Keccak-256 hash of the signed bytes, in both cryptographic editions
    /// (standard and SM). It leaves out the signature, because anybody can derive a second valid form of that.
    pub fn digest(&self) -> B256 {
        keccak256(self.signed())
    }

    /// Returns the combined size of the certificate, the audience and the body, in bytes.
    pub const fn bytes(&self) -> usize {
        self.certificate.len() + self.audience.len() * size_of::<B256>() + self.body.len()
    }
}

/// An agency's public key and a group number. A node holds at most one bundle for each such pair.
pub(super) type Slot = (B512, u32);

/// An entry in the list by which a node announces the bundles that it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Listed {
    /// The agency's public key.
    pub key: B512,
    /// The number of the group that the bundle is about, or [`PUBLIC`].
    pub group: u32,
    pub sequence: u64,
    pub digest: B256,
}

impl Listed {
    pub(super) const fn slot(&self) -> Slot {
        (self.key, self.group)
    }

    /// Returns the key by which the newer of two bundles is chosen. The digest breaks a tie, so that all nodes keep the
    /// same one of two bundles with equal sequence numbers.
    pub(super) const fn version(&self) -> (u64, B256) {
        (self.sequence, self.digest)
    }
}

/// A message by which nodes exchange agencies' bundles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// Announces the bundles that the sender does not need, as far as the recipient may know of them.
    List(Vec<Listed>),
    Bundle(Bundle),
}

impl Message {
    /// Encodes the message as a kind byte followed by RLP.
    pub fn encode(&self) -> Bytes {
        let (kind, body) = match self {
            Self::List(list) => (LIST, alloy_rlp::encode(list)),
            Self::Bundle(bundle) => (BUNDLE, alloy_rlp::encode(bundle)),
        };
        [&[kind], &body[..]].concat().into()
    }

    /// Decodes a peer's message, and fails if it is malformed or lists too many bundles. What it allocates is
    /// proportional to the length of `bytes`, which the network bounds.
    pub fn decode(bytes: &[u8]) -> Result<Self, Refusal> {
        let decoded = match bytes.split_first() {
            Some((&LIST, body)) => alloy_rlp::decode_exact(body).map(Self::List),
            Some((&BUNDLE, body)) => alloy_rlp::decode_exact(body).map(Self::Bundle),
            _ => Err(alloy_rlp::Error::Custom("unknown kind")),
        };
        match decoded.map_err(|error| Refusal::Malformed(error.to_string()))? {
            Self::List(list) if list.len() > LISTED_MAX => {
                Err(Refusal::Malformed(format!("a list of {} bundles", list.len())))
            }
            message => Ok(message),
        }
    }
}
