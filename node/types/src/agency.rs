//! Identifies agencies by their keys (ADR 0100).
//!
//! An agency's lasting identity is its governance account. A certificate belongs to the key of the certificate
//! authority (CA) that issued it, and a node's configuration says which CA keys belong to which account. The names in
//! certificates identify no agency, because the holder of the root key can sign any name.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::Address;

/// The SHA-256 hash of one of an agency's public keys, such as that of its CA or of a client, written as 64 hex digits.
///
/// The hashed bytes are a certificate's `subjectPublicKey`, which for an elliptic curve is the uncompressed point. The
/// algorithm identifier is left out, because an SM2 key has two, and must not have two hashes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AgencyKeyHash(pub [u8; 32]);

impl fmt::Display for AgencyKeyHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl FromStr for AgencyKeyHash {
    type Err = hex::FromHexError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        hex::FromHex::from_hex(text).map(Self)
    }
}

impl Serialize for AgencyKeyHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for AgencyKeyHash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// The prefix of the URI that states an agency's governance account in its certificate and signing request. The `0x…`
/// address follows it.
pub const GOVERNANCE_URI: &str = "urn:althing:governance:";

/// An entry of a node's configuration that assigns a CA key to an agency. It is written as `ACCOUNT:HASH`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AgencyKey {
    /// The agency's governance account.
    pub account: Address,
    pub key: AgencyKeyHash,
}

impl AgencyKey {
    /// Parses `ACCOUNT:HASH`, or returns `None` if the text has another form.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (account, key) = text.split_once(':')?;
        Some(Self {
            account: account.parse().ok()?,
            key: key.parse().ok()?,
        })
    }
}

impl fmt::Display for AgencyKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}:{}", self.account, self.key)
    }
}
