//! The sync task of a group. Its rules are those of [`althing_replication::sync`].

mod host;
mod task;

pub(crate) use althing_replication::sync::{
    STATUS_AGE_MS_MAX, Status, SyncEvent, SyncMessage, SyncView, SyncedBlock, live,
};
pub(crate) use task::SyncTask;
