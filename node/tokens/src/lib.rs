//! Bearer tokens for JSON-RPC: JSON Web Tokens (RFC 7519) that give a client a role in some groups (docs/tokens.md).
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
//! fetches an issuer's keys in the background, `keys` parses them, and `signatures` checks a signature.
//!
//! Nothing in a token selects a server to contact or supplies a key: the headers `jku`, `x5u`, `jwk` and `x5c` are ignored.

mod agency_token;
mod authenticator;
mod discovery;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod keys;
mod refusal;
mod signatures;
mod verify;

pub use agency_token::AgencyToken;
pub use authenticator::Authenticator;
pub use refusal::{Reason, Refusal};
pub use verify::{Bearer, looks_like_token};
