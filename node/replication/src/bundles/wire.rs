//! The two messages about bundles: one byte, and RLP.

use alloy_primitives::{B512, keccak256};
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::{B256, Bytes};

use super::Refusal;

const LIST: u8 = 1;
const BUNDLE: u8 = 2;
/// Keeps a bundle apart from everything else that an agency's key signs.
const DOMAIN: &[u8] = b"althing/bundle/v1";
/// The certificate and the body of a bundle together.
pub const BUNDLE_BYTES_MAX: usize = 128 << 10;
/// The bundles that a node holds, and the entries of a list.
pub const AGENCIES_MAX: usize = 128;

/// An agency's public facts, as its operator signed them.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Bundle {
    /// The agency certificate in PEM.
    pub certificate: String,
    pub sequence: u64,
    pub body: String,
    /// r and s, over the edition's hash of [`Self::signed`].
    pub signature: B512,
}

impl Bundle {
    /// The bytes that the agency signs.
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

    /// Names the bundle in both editions. It leaves out the signature, of which anybody can make a second valid form.
    pub fn digest(&self) -> B256 {
        keccak256(self.signed())
    }

    pub const fn bytes(&self) -> usize {
        self.certificate.len() + self.body.len()
    }
}

/// A bundle that the sender holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Listed {
    /// The agency's public key.
    pub key: B512,
    pub sequence: u64,
    pub digest: B256,
}

impl Listed {
    /// The digest breaks a tie, so that all nodes end with the same one of two bundles under one number.
    pub(super) const fn version(&self) -> (u64, B256) {
        (self.sequence, self.digest)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// All that the sender holds.
    List(Vec<Listed>),
    Bundle(Bundle),
}

impl Message {
    pub fn encode(&self) -> Bytes {
        let (kind, body) = match self {
            Self::List(list) => (LIST, alloy_rlp::encode(list)),
            Self::Bundle(bundle) => (BUNDLE, alloy_rlp::encode(bundle)),
        };
        [&[kind], &body[..]].concat().into()
    }

    /// Allocates no more than the length of `bytes`, which the network bounds.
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
