//! The on-chain governance of a group: its members, its committee, and the votes that change them (spec/governance.md 1
//! and 2, spec/ledger.md 4).
//!
//! The *committee* is a set of accounts, each with a weighted *seat*. It votes on *proposals*: lists of changes that
//! pass as a whole when the weight of their votes exceeds a threshold. Changing the sealers, or granting a *lease* to
//! take one down, also needs *liveness attestations* that show that a quorum will remain.
//!
//! ```text
//! vote ─▶ enough weight ─┬─▶ committee, config, permissions: applied at once
//!                        └─▶ membership: queued ─▶ a quorum is live ─▶ sealers of the next block
//! proof (liveness attestations) ─────────────────────┤
//! lease: queued ─▶ requested ────────────────────▶ a quorum is live ─▶ granted ─▶ released or expired
//! ```
//!
//! [`Governance`] is a plain value: a system contract call either updates it, or is refused and leaves it unchanged. It
//! accesses no storage, signature or clock; time is the [`BlockTime`] of the executing block. All sealers therefore
//! compute the same result.
//!
//! # Modules
//!
//! - `state` defines the state, with its parts in `records`, `role` and `time`, and its bounds in `limits`.
//!   `encode` serialises it, and `size` bounds a copy from an untrusted node.
//! - `change` defines what can be voted on, `proposal` the lists of changes, and `notation` their text form.
//! - `validate` checks a proposal, `vote` counts its votes, and `open` stores it meanwhile. `seen` binds each call of a
//!   seat to a recent block.
//! - `membership`, `config`, `permissions`, `version` and `extension` have the rules for roles, settings, permissions,
//!   the protocol version and the users' own system contracts.
//! - `access` defines the rules about single contracts and tables that votes can change.
//! - `link` defines the settings of links to other groups.
//! - `proof` records liveness attestations, and `lease` grants leases.
//! - `recovery` restarts a group that has permanently lost its quorum.
//! - `event` and `refusal` are the results of calls.
//! - `abi`, `fisco_abi` and `logs` are the Solidity interfaces and events of the system contracts.

pub mod abi;
mod access;
mod change;
mod config;
mod encode;
mod event;
mod extension;
pub mod fisco_abi;
mod lease;
mod limits;
mod link;
pub mod logs;
mod membership;
mod notation;
mod open;
mod permissions;
mod proof;
mod proposal;
mod records;
mod recovery;
mod refusal;
mod role;
mod seen;
mod size;
mod state;
mod time;
mod validate;
mod version;
mod vote;

pub use access::{AccessRule, AccessRuleError, TableName};
pub use change::{Change, ChangeRequest, PROTOCOL_VERSION, Subject, Value};
pub use config::{SNAPSHOT_INTERVAL, SystemConfig, check_setting, setting_names};
pub use encode::DecodeError;
pub use event::{Event, GovernanceOutcome, LapseReason};
pub use extension::AwaitedExtension;
pub use lease::{LEASE_MS_MAX, LeaseRequest, TURN_MS};
pub use limits::GovernanceLimits;
pub use link::{LinkError, LinkPeer, LinkSetting, SolePower, TRUST_DAYS_MAX};
pub use membership::PendingChange;
pub use notation::ChangeSyntaxError;
pub use open::{OpenProposal, PassedProposal};
pub use proof::{PROOF_AGE_MS_MAX, PROOF_BLOCKS, Proof};
pub use proposal::{Proposal, ProposalError, ProposalId};
pub use records::{BlockedReason, Lease, Setting};
pub use refusal::{GovernanceRefusal, RecoveryRefusal};
pub use role::Role;
pub use seen::{SEEN_BLOCKS, SEEN_MS, SeenBlock};
pub use state::Governance;
pub use time::{BlockTime, VOTE_MS, WAIT_MS_MAX};
pub use version::AwaitedVersion;
