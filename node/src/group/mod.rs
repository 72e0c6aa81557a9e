//! One group of the node: its ledger, pool and consensus, on threads of its own, so that a stuck group slows no other.
//!
//! ```text
//! consensus thread (driver) ◀───events─────▶ executor thread (the only writer of the ledger)
//!        ▲    └─ vote log                        ▲ blocks to import
//!   network frames                          sync thread ◀── statuses, requests ── network
//!                                           gossip thread ◀─── transactions ──── network, pool
//! ```

mod active_config;
mod assemble;
#[cfg(test)]
mod assemble_tests;
mod audience;
mod blocks;
mod clients;
mod close;
mod conflicts;
mod context;
mod driver;
mod event;
mod executor;
pub(crate) mod folder;
pub(crate) mod fork;
mod gossip;
mod halt;
mod handle;
mod job;
mod latest;
mod liveness;
mod open;
mod outlet;
mod own_account;
mod parallel;
mod pruning;
mod pulse;
mod queue;
mod recovery;
mod replay;
mod roots;
mod schedule;
mod snapshot;
mod start;
mod status;
mod store;
#[cfg(test)]
mod submit_tests;
mod subscribers;
pub mod sync;
#[cfg(test)]
mod testing;
mod threads;
mod ticket;
mod time_budget;
pub mod txpool;
mod used_ids;

pub use active_config::ActiveConfig;
pub use assemble::{Assembler, StageTimes};
pub(crate) use close::wait_closed;
pub use halt::Halt;
pub use handle::Group;
pub use open::{GroupSpec, OpenGroup, OpenGroupError};
pub use recovery::RecoveryFile;
pub use store::StoreSpec;
pub use used_ids::UsedIds;

pub(crate) use audience::Audience;
pub(crate) use event::DriverEvent;
pub(crate) use job::Job;
pub(crate) use open::report_genesis_edits;
pub(crate) use replay::Replay;
pub(crate) use store::{check_certificate, engine_name};
