//! The reasons for which a token is refused.

/// A refused token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Refusal {
    pub reason: Reason,
    /// The token's subject, if the token has a valid signature. Anybody could have written the subject of another token.
    pub subject: Option<String>,
}

impl From<Reason> for Refusal {
    fn from(reason: Reason) -> Self {
        Self { reason, subject: None }
    }
}

/// Why a token is refused. The messages are for the client, and never quote the token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    #[error("this node accepts no tokens, because it has no file access.json")]
    NoPolicy,
    /// The token is too long. Holds the limit in bytes.
    #[error("the token has more than {0} bytes; have its issuer leave out claims")]
    TooLong(usize),
    #[error("the token is not a signed JSON Web Token; check that it was copied completely")]
    Malformed,
    #[error(
        "the token's algorithm (alg) is not accepted for its key; accepted are RS256 to RS512, PS256 to PS512, ES256, ES384 and EdDSA"
    )]
    Algorithm,
    /// The node's agency does not trust the issuer. Holds the name that the token gives for it.
    #[error(
        "this node does not trust the token's issuer {0:?}; ask a node of the agency that trusts it, or add it to spec.tokens of this node's Agency"
    )]
    Issuer(String),
    /// The token is meant for another service. Holds the audience that the node expects.
    #[error("the token is meant for another service; request one with the audience (aud) {0:?}")]
    Audience(String),
    #[error(
        "the token's issuer has published no key with its key id (kid); request a new token, or try again in ten seconds"
    )]
    UnknownKey,
    #[error("this node could not get the keys of the token's issuer; try again later. The node's log has the cause")]
    KeysUnavailable,
    #[error("the token's signature is wrong, or its issuer has replaced the key; request a new token")]
    Signature,
    /// A necessary claim is missing or unusable. Holds its name.
    #[error("the token's claim {0} is missing or malformed; its issuer must set it")]
    Claim(&'static str),
    #[error("the token has expired; request a new one")]
    Expired,
    #[error("the token is not valid yet; compare the clocks of its issuer and the node")]
    NotYetValid,
    #[error(
        "the token is bound to a key (claim cnf), and this node cannot check a proof of that key; request a plain bearer token, without DPoP or certificate binding"
    )]
    BoundToKey,
    #[error("the token is revoked; request a new one")]
    Revoked,
    /// No grant matches. If the token has none of the claims that the grants name, `absent` is one of them.
    #[error("no grant in spec.tokens of this node's Agency matches the token's claims{}",
        absent.as_ref().map(|claim| format!("; it lacks the claim {claim}, so request the scope that adds it")).unwrap_or_default())]
    NoGrant { absent: Option<String> },
    /// The token is still valid, but with other rights than when its connection was opened.
    #[error("the token's rights have changed; connect again")]
    Changed,
}

impl Reason {
    /// Returns the reason as one word, for logs and the labels of metrics.
    pub const fn label(&self) -> &'static str {
        match self {
            Self::NoPolicy => "no_policy",
            Self::TooLong(_) => "too_long",
            Self::Malformed => "malformed",
            Self::Algorithm => "algorithm",
            Self::Issuer(_) => "issuer",
            Self::Audience(_) => "audience",
            Self::UnknownKey => "unknown_key",
            Self::KeysUnavailable => "keys_unavailable",
            Self::Signature => "signature",
            Self::Claim(_) => "claim",
            Self::Expired => "expired",
            Self::NotYetValid => "not_yet_valid",
            Self::BoundToKey => "bound_to_key",
            Self::Revoked => "revoked",
            Self::NoGrant { .. } => "no_grant",
            Self::Changed => "changed",
        }
    }
}
