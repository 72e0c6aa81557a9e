//! The wire format of bundles and of lists of bundles: one kind byte, followed by RLP.

use alloy_primitives::{B512, keccak256};
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::{B256, Bytes};

use super::Refusal;

const LIST: u8 = 1;
const BUNDLE: u8 = 2;
/// The domain separator that distinguishes a bundle (an agency's signed certificates and addresses) from everything
/// else that an agency's key signs.
const DOMAIN: &[u8] = b"althing/bundle/v1";
/// The maximum combined size of an agency bundle's certificate and body.
pub const BUNDLE_BYTES_MAX: usize = 128 << 10;
/// The maximum number of agencies whose bundles (signed certificates and addresses) a node stores, and of entries in a
/// list of bundles.
pub const AGENCIES_MAX: usize = 128;

/// A document with an agency's public data, such as its certificates and node addresses, signed by its operator.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Bundle {
    /// The agency certificate in PEM.
    pub certificate: String,
    pub sequence: u64,
    pub body: String,
    /// The agency's signature (`r` followed by `s`) over the hash of [`Self::signed`].
    pub signature: B512,
}

impl Bundle {
    /// Returns the bytes that the agency signs: a domain separator, the sequence number, the certificate and the body.
    pub fn signed(&self) -> Vec<u8> {
        let length = self.certificate.len() as u64;
        let certificate = self.certificate.as_bytes();
        let body = self.body.as_bytes();
        [
            DOMAIN,
            &self.sequence.to_be_bytes(),
            &length.to_be_bytes(),
            certificate,
            body,
        ]
        .concat()
    }

    /// Returns the agency bundle's identifier: the Keccak-256 hash of the signed bytes, in both cryptographic editions
    /// (standard and SM). It leaves out the signature, because anybody can derive a second valid form of that.
    pub fn digest(&self) -> B256 {
        keccak256(self.signed())
    }

    /// Returns the combined size of the certificate and the body, in bytes.
    pub const fn bytes(&self) -> usize {
        self.certificate.len() + self.body.len()
    }
}

/// An entry in the list by which a node announces the bundles (agencies' signed certificates and addresses) that it
/// holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Listed {
    /// The agency's public key.
    pub key: B512,
    pub sequence: u64,
    pub digest: B256,
}

impl Listed {
    /// Returns the key by which the newer of two bundles (agencies' signed certificates and addresses) is chosen. The
    /// digest breaks a tie, so that all nodes keep the same one of two bundles with equal sequence numbers.
    pub(super) const fn version(&self) -> (u64, B256) {
        (self.sequence, self.digest)
    }
}

/// A message by which nodes exchange agencies' bundles (signed certificates and addresses).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// Announces all bundles (agencies' signed certificates and addresses) that the sender holds.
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

    /// Decodes a peer's message, and fails if it is malformed or lists too many agencies. It allocates no more than the
    /// length of `bytes`, which the network bounds.
    pub fn decode(bytes: &[u8]) -> Result<Self, Refusal> {
        let decoded = match bytes.split_first() {
            Some((&LIST, body)) => alloy_rlp::decode_exact(body).map(Self::List),
            Some((&BUNDLE, body)) => alloy_rlp::decode_exact(body).map(Self::Bundle),
            _ => Err(alloy_rlp::Error::Custom("unknown kind")),
        };
        match decoded.map_err(|error| Refusal::Malformed(error.to_string()))? {
            Self::List(list) if list.len() > AGENCIES_MAX => {
                Err(Refusal::Malformed(format!("a list of {} agencies", list.len())))
            }
            message => Ok(message),
        }
    }
}
