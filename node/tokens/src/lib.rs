//! Bearer tokens for JSON-RPC: JSON Web Tokens (RFC 7519) that give a client a role in some groups (docs/guides/tokens.md).
//!
//! A token comes from the node's own agency ([`AgencyToken`]), or from an issuer that the agency trusts. The
//! [`Authenticator`] checks it against the node's [`TokenPolicy`](althing_types::tokens::TokenPolicy), and returns a
//! [`Bearer`] or a [`Refusal`].
//!
//! ```text
//! token ─▶ authenticator ─▶ verify ─▶ Bearer
//!           │ policy          ▲
//!           └─▶ discovery ─▶ keys
//! ```
//!
//! `verify` makes all decisions, and is pure. `authenticator` caches its results and replaces the policy. `discovery`
//! fetches an issuer's keys from its `provider` in the background, `keys` parses them, and `signatures` checks a
//! signature. `id_token` adds what the shared web console needs to sign a person in.
//!
//! Nothing in a token selects a server to contact or supplies a key: the headers `jku`, `x5u`, `jwk` and `x5c` are ignored.

mod agency_token;
mod authenticator;
mod discovery;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod id_token;
mod keys;
mod provider;
mod refusal;
mod signatures;
mod verify;

pub use agency_token::AgencyToken;
pub use authenticator::Authenticator;
pub use id_token::Person;
pub use provider::Provider;
pub use refusal::{Reason, Refusal};
pub use verify::{Bearer, looks_like_token, revocation_of};
