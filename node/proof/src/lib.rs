//! Verifies, without a node, that a group has committed a block or a transaction (spec/proofs.md).
//!
//! ```text
//! genesis or checkpoint ─▶ TrustAnchor ─▶ LightClient ─ follows each Change ─▶ a Certified block ─ Merkle paths ─▶ ProvenReceipt
//! ```
//!
//! A block is final once a quorum of its sealers has signed it, and each block names the sealers of the next. A verifier that
//! knows the sealers at one height therefore needs only the blocks in which they have changed since. This crate performs no
//! I/O, and treats a proof as hostile.

mod anchor;
mod block;
mod certified;
mod error;
mod light_client;
mod path;
mod receipt;

pub use anchor::{AnchorError, TrustAnchor};
pub use block::{BlockProof, PROOF_CHANGES_MAX, ProvenBlock};
pub use certified::{Certified, Change, NewSealers, sealers_with_hash};
pub use error::ProofError;
pub use light_client::LightClient;
pub use path::MerklePath;
pub use receipt::{PROOF_BYTES_MAX, ProvenReceipt, ReceiptFields, ReceiptProof};
