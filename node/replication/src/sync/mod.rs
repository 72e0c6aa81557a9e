//! Block sync of one group. Nodes announce their heads, and a lagging node requests blocks with their certificates. The announcements also
//! determine when a new group begins, and through which member an observer reaches the sealers. `rejoin` determines how long a node
//! without its vote log abstains.

mod beginning;
mod event;
mod host;
mod machine;
mod message;
mod new_group;
mod peers;
mod rejoin;
mod requests;
mod serve;
mod uplink;
mod view;

pub use event::{SyncEvent, SyncOutput};
pub use host::{Local, SyncHost, TransactionStatus};
pub use machine::{BlockSync, TICK_MS};
pub use message::{Request, Status, SyncMessage, SyncedBlock};
pub use requests::Requests;
pub use view::{LAG_BLOCKS_MAX, STATUS_AGE_MS_MAX, SyncView, live, silent};
