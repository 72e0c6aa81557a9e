//! Verifies the ID token with which a person signs in (OpenID Connect Core 1.0, section 3.1.3.7).

use std::sync::Arc;

use althing_types::tokens::is_name;
use jiff::Timestamp;
use serde_json::Value;

use crate::refusal::{Reason, Refusal};
use crate::verify::decode_part;
use crate::{Authenticator, Bearer};

/// The claims that can hold a person's name, the most suitable first.
const NAME_CLAIMS: [&str; 3] = ["name", "preferred_username", "email"];

/// A person who has presented a valid ID token.
#[derive(Clone, Debug)]
pub struct Person {
    /// The name to show to the person. Unlike the bearer's subject, it need not be unique.
    pub name: String,
    pub bearer: Arc<Bearer>,
}

impl Authenticator {
    /// Verifies an ID token like any other token, and also that it answers the request of `client_id` which had `nonce`.
    ///
    /// # Errors
    ///
    /// Fails if the token gives no rights, is an access token, or has another nonce or authorised party.
    pub async fn identify(
        &self,
        id_token: &str,
        client_id: &str,
        nonce: &str,
        now: Timestamp,
    ) -> Result<Person, Refusal> {
        let bearer = self.authenticate(id_token, now).await?;
        let claims: Value = decode_part(id_token.split('.').nth(1))?;
        let checks = [
            // Only an access token can have been accepted without this claim.
            ("aud", claims.get("aud").is_some()),
            ("azp", claims.get("azp").is_none_or(|party| party == client_id)),
            ("nonce", claims["nonce"] == nonce),
        ];
        if let Some((claim, _)) = checks.into_iter().find(|(_, is_right)| !is_right) {
            return Err(Refusal {
                reason: Reason::Claim(claim),
                subject: Some(bearer.subject.to_string()),
            });
        }
        let mut names = NAME_CLAIMS.iter().filter_map(|claim| claims[claim].as_str());
        Ok(Person {
            name: names.find(|name| is_name(name)).unwrap_or(&bearer.subject).to_owned(),
            bearer,
        })
    }
}
