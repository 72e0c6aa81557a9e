//! The ledger's hashes, signatures and ciphers, behind the trait [`Suite`].
//!
//! A consortium uses one of two *editions*, or sets of algorithms: the standard one, or the Chinese national standards
//! (SM).
//!
//! ```text
//! callers ──▶ dyn Suite ──▶ StandardSuite: Keccak-256, secp256k1 accounts, P-256 node identities, AES-256
//!                      └──▶ SmSuite:       SM3, SM2 accounts and node identities, SM4
//! ```
//!
//! A caller holds a `dyn Suite` and never branches on the edition. The differences are contained in the values that a
//! suite produces and accepts ([`AccountSignature`], [`SigningKey`]).
//!
//! Invariant: nothing here uses the ledger's types, a clock, a socket or a disk. Keys are passed in as text, and are
//! never printed.
//!
//! # Modules
//!
//! - `suite`, `key` and `signature` define the interface.
//! - `standard` and `sm` implement the editions, with the constants in `curve`.
//! - `batch` verifies many account signatures at once, on the curves in `arithmetic`.
//! - `key_file` parses private keys in PEM, and `certificate` verifies X.509 signatures.
//! - `aead` encrypts data at rest.
//! - `trie` computes the Merkle root of a list.

mod aead;
mod arithmetic;
mod batch;
pub mod certificate;
mod curve;
mod key;
mod key_file;
mod signature;
mod sm;
mod standard;
mod suite;
mod trie;

pub use aead::Aead;
pub use batch::HintedSignature;
pub use certificate::{CertifiedKey, Curve, SM2_ID, VerifyError, is_signature_in_der, verify_signed};
pub use key::{AccountKey, KeyError, NodeKey, SignError, SigningKey};
pub use signature::{AccountSignature, SignatureError, Signer};
pub use sm::SmSuite;
pub use standard::StandardSuite;
pub use suite::{HashFn, Suite};
