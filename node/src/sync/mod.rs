//! Block sync of one group: nodes announce where they are; who is behind asks for blocks with their certificates, and the
//! executor verifies each before it is written.

mod event;
mod message;
mod peers;
mod requests;
mod task;
mod view;

pub(crate) use event::SyncEvent;
pub use message::{BLOCKS_PER_REQUEST, Request, Status, SyncMessage, SyncedBlock};
pub use peers::SyncPeers;
pub(crate) use task::{SyncContext, SyncTask};
pub use view::SyncView;
pub(crate) use view::{LAG_BLOCKS_MAX, STATUS_AGE_MS_MAX, live};
