//! The consortium's public key infrastructure: keys, certificates, signing requests and revocation lists.
//!
//! The chain certificate is the root and signs agency certificates. An agency signs its node, sdk and admin
//! certificates. An agency's separate client authority, where it has one, signs certificates for RPC listeners,
//! applications and administrators.
//!
//! Both cryptographic editions (standard and SM) are supported, and the keys determine which is used. The caller
//! supplies entropy and the time; nothing here reads a clock or a disk.
//!
//! ```text
//! entropy ─▶ key ─▶ PrivateKey ──┐            ┌─▶ inspect ─▶ CertificateInfo ─▶ renewal
//! plan::CertificateOrder ────────┴─▶ issue ───┘
//! plan::RequestOrder ─▶ request::make ─▶ (another namespace) request::verify ─▶ issue
//! what is revoked ─▶ crl ─▶ a list in PEM, for those who read no Consortium
//! ```

pub(crate) mod claimed_keys;
pub mod crl;
pub mod governance_proof;
pub mod hsm;
pub mod inspect;
pub mod issue;
pub mod key;
pub mod key_proof;
pub mod profile;
pub mod renewal;
pub mod request;
pub mod signature;
mod signer;
mod x509;

pub use crl::{RevocationOrder, Revoked, revoke};
pub use inspect::{CertificateInfo, InspectError, trust_hash};
pub use issue::{IssueError, IssuerMaterial, issue};
pub use key::{KeyError, PrivateKey, SignError};
pub use profile::{Profile, Role};
pub use request::{Request, RequestError};

#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
