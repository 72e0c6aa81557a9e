//! Decides how local agencies vote, by comparing a Group's `spec.agreed` with the governance state on its chain
//! (spec/governance.md 1).
//!
//! The result is a list of transactions to send (`GovernanceTransaction`), and an explanation for each change that is
//! still waiting. The module performs no I/O.
//!
//! ```text
//! Group.spec.agreed ─▶ Entry ─▶ Declared (one whole proposal) ──┐
//! own nodes' answers ─▶ ChainView ──────────────────────────────┼─▶ plan_votes ─▶ VotePlan { transactions, … }
//! own agencies with a seat ─▶ Voter ────────────────────────────┘
//! GovernanceTransaction ─▶ crate::transaction, signed with the agency's governance key
//! ```
//!
//! The command lines use the same rules: `approval` lists what can be voted on, `adopt` writes a proposal into
//! `spec.agreed`, and `standing` finds agencies that are half in and half out.
//!
//! # Invariants
//!
//! - The operator votes only for a whole proposal, and only if its title matches its changes (`decision`).
//! - An entry causes a vote only if it has the next change number, or the number of an approved change that has
//!   expired. Missing and older entries have no effect (spec/safety.md 11).
//! - Only entries cause votes, so the operator never votes for a key that no manifest names.
//! - Committee changes, forced changes and rules for contracts and tables need manual approval.
//! - A transaction is planned again until the chain reflects it. This is safe: at the same block it is the identical
//!   transaction, and at a later block the chain refuses the duplicate.

pub mod adopt;
mod approval;
mod awaited;
mod change;
mod decision;
mod declared;
mod effect;
mod entry;
mod names;
mod owners;
pub mod replacement;
pub mod rpc;
mod standing;
pub mod tolerance;
mod transaction;
mod view;
mod votes;
mod witnesses;
mod wording;

pub use approval::{AgencyRequest, Votable, votable};
pub use awaited::{AwaitedReason, AwaitedSealer, awaited_sealers};
pub use change::{Change, Stage};
pub use decision::{AgencyRole, Decision, DecisionError, Directory, TitleError, check_title};
pub use effect::{Deployment, Effect, Majority, SealerTolerance, describe_sole_power};
pub use entry::{Entry, Unresolved, entries, requested_entries};
pub use names::{Names, UnverifiedKey, account_of, role_text};
pub use standing::{PartialMember, partial_members};
pub use transaction::{Call, GovernanceTransaction, RETURNING, by_account, sign_transactions};
pub use view::{ChainView, ResponseError, cannot_vote_from_outside, is_outside, keep_newest, sources};
pub use votes::{REFUSED, VotePlan, Voter, VotingContext, needs_manual_vote, plan_votes, unsafe_steps};
pub use witnesses::Witnesses;
pub use wording::obstacle;
