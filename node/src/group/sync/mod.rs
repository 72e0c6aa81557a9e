//! The sync thread of a group. Its rules are those of [`althing_replication::sync`].

mod host;
mod task;

pub(crate) use althing_replication::sync::{LAG_BLOCKS_MAX, STATUS_AGE_MS_MAX, SyncEvent, live};
pub use althing_replication::sync::{Status, SyncMessage, SyncView, SyncedBlock};
pub(crate) use task::SyncTask;
