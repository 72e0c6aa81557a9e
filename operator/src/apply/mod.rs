//! Writes generated objects (children), keys and statuses to the API server.
//!
//! `Writer` sends the requests. `StepExecutor` runs the steps of a plan that create keys, certificates and records.
//! Each sort of object is written in its own way:
//!
//! ```text
//! keys, genesis records   POST; an existing object is read back and never overwritten
//! children                forced server-side apply; disruption budgets that forbid eviction come first,
//!                         and the rest follows in the order of ChildKind
//! statuses                server-side apply of the status subresource
//! deletions               DELETE, with the UID and resourceVersion as preconditions
//! ```
//!
//! Invariant: an object that is already up to date is not written again, so an idle operator makes no such writes.

mod error;
mod signer;
mod steps;
mod writer;

pub use error::WriteError;
pub(crate) use signer::Signer;
pub(crate) use steps::adopt_key;
pub use steps::{StepExecutor, StepFailure, object_of};
pub use writer::{CreateOutcome, Target, Writer};

/// The maximum number of concurrent API server requests for one namespace.
pub(crate) const CONCURRENCY: usize = 8;
