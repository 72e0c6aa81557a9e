//! Joining from a snapshot, and serving the nodes that do (spec/ledger.md 10, ADR 0093).
//!
//! ```text
//! join task:  survey ─▶ chunks ─▶ code ─▶ last blocks ─▶ trie ─▶ block.joined/ ─▶ the group is opened again ─▶ older blocks
//!                  ▲ module 13                                                       (sync fetches the newer ones)
//! snapshot task of each member ◀─ module 12
//! ```
//!
//! The group runs at block 0 meanwhile, so its peers and its status need nothing special.

mod blocks;
mod fetch;
mod join;
mod older;
mod progress;
mod serve;
mod sources;
mod survey;

pub(crate) use progress::Joining;

use std::io;
use std::sync::Arc;

use crate::bootstrap::folder::Folders;
use crate::context::Context;
use crate::task::{AsyncTask, TaskKind};

/// Starts the task that serves snapshots, and the one that fetches if there is anything to fetch.
pub(crate) fn start(context: &Arc<Context>, folders: Folders, wants_older_blocks: bool) -> io::Result<()> {
    let server = serve::Server::new(Arc::clone(context));
    context.spawn(TaskKind::SnapshotService, || server)?;

    let is_joining = context.joining.may_join();
    if !(is_joining || wants_older_blocks && context.ledger.oldest().receipt > 1) {
        return Ok(());
    }
    let shared = Arc::clone(context);
    let run = move |timer| async move {
        let mut fetch = fetch::Fetch::new(shared, timer);
        if is_joining {
            join::run(&mut fetch, &folders).await;
        } else {
            older::run(&mut fetch).await;
        }
    };
    context.spawn(TaskKind::Join, || AsyncTask::new(run))
}
