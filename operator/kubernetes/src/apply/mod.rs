//! The writes of children, keys and statuses to the API server.
//!
//! ```text
//! keys, records ──POST──▶ made once, "already exists" is read back
//! children ──────server-side apply, forced──▶ closed disruption budgets, then in the order of ChildKind
//! statuses ──────server-side apply of the status subresource──▶
//! deletions ─────with uid and resourceVersion──▶
//! ```
//!
//! Invariant: nothing is written that is there already, so that an operator at rest is silent.

mod error;
mod rate_limit;
mod signer;
mod steps;
mod writer;

pub use error::WriteError;
pub(crate) use rate_limit::CONCURRENCY;
pub(crate) use steps::adopt_key;
pub use steps::{StepExecutor, StepFailure, object_of};
pub use writer::{CreateOutcome, Target, Writer};
