//! Compares a namespace's declared state with the chain to derive votes and their unmet requirements (spec/governance.md 1).
//!
//! ```text
//! Group.spec.agreed ─▶ Entry (node, agency or key; its number) ─┐
//! an own node's answer ─▶ ChainView ────────────────────────────┼─▶ plan_votes ─▶ VotePlan { acts, changes, differences }
//! own agencies with a seat ─▶ Voter ────────────────────────────┘
//! Act ─▶ crate::transaction, signed with the agency's governance key
//! ```
//!
//! Invariants: an entry causes a vote only if it has the next number or that of a lapsed change; missing and older entries have no effect
//! (spec/safety.md 11). Committee changes and forced changes need manual approval. Acts repeat until the chain reflects them: planned on the
//! same block they are the same transaction, and on a later one the chain refuses the duplicate.

mod act;
mod approval;
mod change;
mod effect;
mod entry;
mod names;
pub mod rpc;
mod version;
mod view;
mod votes;

pub use act::{Act, Call, RETURNING, by_account, sign_acts};
pub use approval::{OpenChange, open};
pub use change::{Change, Stage, value_text, wish_text};
pub use effect::{Deployment, Effect, Majority, Tolerance};
pub use entry::{Entry, entries, requested_entries};
pub use names::{Names, short};
pub use version::{AwaitedSealer, awaited_sealers};
pub use view::{ChainView, ResponseError, best_source, keep_newest};
pub use votes::{AgencyRequest, VotePlan, Voter, VotingContext, plan_votes};
