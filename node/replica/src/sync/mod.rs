//! Block sync, which lets a node that is behind fetch committed blocks from its peers. The state machine in
//! [`althing_replication::sync`] makes the decisions; `task` runs it, and `host` gives it access to the ledger and the
//! network.

mod host;
mod task;

pub(crate) use althing_replication::sync::{
    STATUS_AGE_MS_MAX, Status, SyncEvent, SyncMessage, SyncView, SyncedBlock, live,
};
pub(crate) use task::SyncTask;
