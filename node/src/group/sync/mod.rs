//! Block sync of one group. Nodes announce their heads, a lagging node requests blocks with their certificates, and the executor verifies
//! each before writing it.

mod event;
mod message;
mod peers;
mod requests;
mod task;
mod view;

pub(crate) use event::SyncEvent;
pub use message::{BLOCKS_PER_REQUEST, Request, Status, SyncMessage, SyncedBlock};
pub use peers::SyncPeers;
pub(crate) use task::SyncTask;
pub use view::SyncView;
pub(crate) use view::{LAG_BLOCKS_MAX, STATUS_AGE_MS_MAX, live};
