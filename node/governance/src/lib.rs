//! Group membership and its governance: votes, changes, liveness proofs, leases (spec/governance.md 1 and 2, spec/ledger.md 4).
//!
//! ```text
//! vote ─▶ tally ─▶ Change approved ─▶ its next Step ─┬─ quorum lives without and with it ─▶ members, config, committee
//! alive ─▶ Proofs ───────────────────────────────────┘                                  └─▶ sealers of the next block
//! lease ─▶ in line ─▶ asked ─▶ granted to one node at a time ─▶ returned, or expired
//! ```
//!
//! [`Governance`] is a value: a system contract call either updates it or is refused and leaves it unchanged. It accesses no storage,
//! signature or clock; time is the [`BlockTime`] of the executing block. All sealers compute the same result.

pub mod abi;
mod change;
mod config;
mod encode;
mod event;
pub mod fisco_abi;
mod lease;
pub mod logs;
mod membership;
mod permissions;
mod proof;
mod records;
mod recovery;
mod refusal;
mod role;
mod size;
mod state;
mod time;
mod version;
mod vote;

pub use change::{Change, ChangeId, ChangeRequest, Subject, Value};
pub use config::{PROTOCOL_VERSION, SystemConfig, check_setting, setting_names};
pub use encode::DecodeError;
pub use event::{Event, GovernanceOutcome, LapseReason};
pub use lease::{LEASE_MS_MAX, LeaseRequest, TURN_MS};
pub use membership::PendingChange;
pub use proof::{PROOF_AGE_MS_MAX, PROOF_BLOCKS, Proof};
pub use records::{Ballot, BlockedReason, Lease, Setting, Vote};
pub use refusal::{GovernanceRefusal, RecoveryRefusal};
pub use role::Role;
pub use state::{Governance, GovernanceLimits};
pub use time::{BlockTime, VOTE_MS, WAIT_MS_MAX};
pub use version::AwaitedVersion;
