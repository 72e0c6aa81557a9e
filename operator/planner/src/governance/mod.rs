//! Decides how local agencies vote, by comparing a Group's `spec.agreed` with the governance state on its chain
//! (spec/governance.md 1).
//!
//! The result is a list of transactions to send (`GovernanceTransaction`), and an explanation for each change that is
//! still waiting. The module performs no I/O.
//!
//! ```text
//! Group.spec.agreed ─▶ Entry (node, agency or key; its number) ─┐
//! own nodes' answers ─▶ ChainView ──────────────────────────────┼─▶ plan_votes ─▶ VotePlan { transactions, … }
//! own agencies with a seat ─▶ Voter ────────────────────────────┘
//! GovernanceTransaction ─▶ crate::transaction, signed with the agency's governance key
//! ```
//!
//! # Invariants
//!
//! - An entry causes a vote only if it has the next change number, or the number of an approved change that has
//!   expired. Missing and older entries have no effect (spec/safety.md 11).
//! - Only entries cause votes, so the operator never votes for a key that no manifest names.
//! - Committee changes and forced changes need manual approval.
//! - A transaction is planned again until the chain reflects it. This is safe: at the same block it is the identical
//!   transaction, and at a later block the chain refuses the duplicate.

mod approval;
mod change;
mod effect;
mod entry;
mod names;
mod owners;
pub mod rpc;
pub mod tolerance;
mod transaction;
mod version;
mod view;
mod votes;
mod witnesses;

pub use approval::{OpenChange, open};
pub use change::{Change, Stage};
pub use effect::{Deployment, Effect, Majority, SealerTolerance};
pub use entry::{Entry, Unresolved, entries, requested_entries};
pub use names::{Names, UnverifiedKey, role_text, short};
pub use transaction::{Call, GovernanceTransaction, RETURNING, by_account, sign_transactions};
pub use version::{AwaitedSealer, awaited_sealers};
pub use view::{ChainView, ResponseError, keep_newest, sources};
pub use votes::{AgencyRequest, VotePlan, Voter, VotingContext, plan_votes};
pub use witnesses::Witnesses;
