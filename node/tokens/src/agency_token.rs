//! The tokens that an agency issues itself, without a provider (ADR 0106).

use althing_types::tokens::Rights;
use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use p256::pkcs8::DecodePrivateKey;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The audience of every token that an agency issues.
pub(crate) const AUDIENCE: &str = "althing";
/// The claim in which such a token carries its [`Rights`].
pub(crate) const RIGHTS_CLAIM: &str = "rights";

/// Returns the value of the claim `iss` in the tokens of `agency`.
pub(crate) fn issuer_of(agency: &str) -> String {
    format!("agency/{agency}")
}

/// The content of a token that an agency issues for its own nodes. It is no secret, because it lacks the signature.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AgencyToken {
    /// The name of the issuing agency.
    pub agency: String,
    /// The name of the application or person that gets the token.
    pub subject: String,
    pub rights: Rights,
    /// The time at which the token expires.
    pub expires: Timestamp,
    /// A random number that distinguishes the token from all others.
    pub nonce: u64,
}

impl AgencyToken {
    /// Returns the token's id, such as `2027-04-01-00c0ffee00c0ffee`. It begins with the day on which the token expires,
    /// in UTC, so that a list of revoked ids shows which entries are no longer needed.
    pub fn id(&self) -> String {
        format!("{}-{:016x}", self.expires.to_zoned(TimeZone::UTC).date(), self.nonce)
    }

    /// Signs the token with ES256, and returns it in compact form.
    ///
    /// # Errors
    ///
    /// Fails unless `key_pem` is a private key on P-256, in PKCS#8.
    pub fn sign(&self, key_pem: &str) -> anyhow::Result<String> {
        let key = SigningKey::from_pkcs8_pem(key_pem).context("the key that signs tokens is not on P-256")?;
        let header = json!({"alg": "ES256", "typ": "JWT"});
        let claims = json!({
            "iss": issuer_of(&self.agency),
            "aud": AUDIENCE,
            "sub": self.subject,
            "jti": self.id(),
            "exp": self.expires.as_second(),
            RIGHTS_CLAIM: self.rights,
        });
        let message = [header, claims]
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let signature: Signature = key.sign(message.as_bytes());
        Ok(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature.to_bytes())))
    }
}
