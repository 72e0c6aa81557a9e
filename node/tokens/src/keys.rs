//! The public keys of one issuer.

use althing_types::NodeId;
use anyhow::{Context, ensure};
use jsonwebtoken::jwk::{Jwk, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey};
use serde::Deserialize;

use crate::refusal::Reason;

/// The keys with which an issuer signs tokens.
#[derive(Debug)]
pub(crate) struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with, if the issuer has named one.
    algorithm: Option<KeyAlgorithm>,
    key: DecodingKey,
}

impl KeySet {
    /// Parses a JSON Web Key Set (RFC 7517). It skips secret keys, keys for encryption, and keys of unknown types.
    ///
    /// # Errors
    ///
    /// Fails if the text is no key set, or has no usable key.
    pub(crate) fn parse(text: &[u8]) -> anyhow::Result<Self> {
        #[derive(Deserialize)]
        struct Document {
            keys: Vec<serde_json::Value>,
        }
        let document: Document = serde_json::from_slice(text).context("it is not a JSON Web Key Set")?;
        let keys: Vec<Key> = document.keys.into_iter().filter_map(signing_key).collect();
        ensure!(!keys.is_empty(), "it has no public key for signatures");
        Ok(Self(keys))
    }

    /// Returns the set that consists of one P-256 key.
    pub(crate) fn of_p256(key: &NodeId) -> Self {
        // SEC 1 marks an uncompressed point with the byte 4.
        let point = [&[4], key.as_bytes().as_slice()].concat();
        Self(vec![Key {
            id: None,
            algorithm: Some(KeyAlgorithm::ES256),
            key: DecodingKey::from_ec_der(&point),
        }])
    }

    /// Selects the key for a token whose header has this key id and algorithm. Only one key is ever tried, so that a
    /// token costs one verification at most.
    pub(crate) fn select(&self, id: Option<&str>, algorithm: Algorithm) -> Result<&DecodingKey, Reason> {
        let is_named = |key: &&Key| id.is_none() || key.id.is_none() || key.id.as_deref() == id;
        let mut named = self.0.iter().filter(is_named).peekable();
        named.peek().ok_or(Reason::UnknownKey)?;
        let fitting = named.filter(|key| {
            key.key.family() == algorithm.family() && key.algorithm.is_none_or(|only| only == algorithm.into())
        });
        // A key with exactly this id is preferred to one without an id.
        let best = fitting.min_by_key(|key| key.id.as_deref() != id);
        best.map(|key| &key.key).ok_or(Reason::Algorithm)
    }
}

fn signing_key(entry: serde_json::Value) -> Option<Key> {
    let jwk: Jwk = serde_json::from_value(entry).ok()?;
    let key = DecodingKey::from_jwk(&jwk).ok()?;
    let signs = jwk.common.public_key_use.is_none_or(|it| it == PublicKeyUse::Signature);
    (signs && key.family() != AlgorithmFamily::Hmac).then_some(Key {
        id: jwk.common.key_id,
        algorithm: jwk.common.key_algorithm,
        key,
    })
}
