//! Lets a new node start from a snapshot of the state instead of executing every block, and serves snapshots to such
//! nodes (spec/ledger.md 10, ADR 0093).
//!
//! The join task asks its peers for a certified snapshot (`survey`), and downloads it into a separate folder (`join`).
//! After the group has been reopened with the new ledger, the task backfills the earlier blocks (`older`). Each member
//! answers the requests in its snapshot task (`serve`). Requests travel as network module 12, and responses as module
//! 13.
//!
//! ```text
//! join task:  survey ─▶ chunks ─▶ code ─▶ last blocks ─▶ trie ─▶ block.joined/ ─▶ the group is opened again ─▶ older blocks
//!                  ▲ module 13                                                       (sync fetches the newer ones)
//! snapshot task of each member ◀─ module 12
//! ```
//!
//! During the download the group runs at block 0, so peer connections and status reports work as usual.

mod fetch;
mod headers;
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
use crate::event::DriverEvent;
use crate::snapshot::fetch::{Break, Fetch};
use crate::task::{AsyncTask, TaskKind};

/// The polling interval of the snapshot download (join) task while it waits for peers or for sync, in milliseconds.
const IDLE_MS: u64 = 250;

/// Starts the task that serves snapshots, and the join task.
pub(crate) fn start(context: &Arc<Context>, folders: Folders) -> io::Result<()> {
    let server = serve::Server::new(Arc::clone(context));
    context.spawn(TaskKind::SnapshotService, || server)?;
    let shared = Arc::clone(context);
    let run = move |timer| async move {
        let mut fetch = Fetch::new(Arc::clone(&shared), timer);
        if let Err(Break::Fatal(reason)) = run(&mut fetch, &folders).await {
            shared.halt.halt(reason);
            shared.driver.try_send(DriverEvent::Halted);
        }
    };
    context.spawn(TaskKind::Join, || AsyncTask::new(run))
}

/// Runs the join task, which fetches a snapshot, the headers below the trusted checkpoint, and old blocks as needed. It
/// ends only when a snapshot is complete or the group stops, because a checkpoint above the ledger's head can be
/// installed at any time.
async fn run(fetch: &mut Fetch, folders: &Folders) -> Result<(), Break> {
    let context = Arc::clone(&fetch.context);
    if context.joining.may_join() && join::run(fetch, folders).await? {
        return Ok(());
    }
    let mut wants_old_blocks = !context.pruning.is_on() && context.ledger.oldest().receipt > 1;
    let mut was_below_checkpoint = false;
    loop {
        if context.awaited_checkpoint().is_some() {
            was_below_checkpoint = true;
            headers::prove_next_blocks(fetch).await?;
            fetch.pause(IDLE_MS).await?;
        } else if std::mem::take(&mut was_below_checkpoint) {
            context.joining.set_obstacle(None);
            // The consensus may have decided a block just before the checkpoint came.
            context.trusted.lock().check_ledger(&context.ledger)?;
        } else if wants_old_blocks {
            wants_old_blocks = older::fetch_some(fetch).await?;
        } else {
            fetch.sleep().await?;
        }
    }
}
