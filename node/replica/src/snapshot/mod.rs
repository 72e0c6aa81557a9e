//! Joining from a snapshot, and serving the nodes that do (spec/ledger.md 10, ADR 0093).
//!
//! ```text
//! join task:  survey ─▶ chunks ─▶ code ─▶ last blocks ─▶ trie ─▶ block.joined/ ─▶ the group is opened again ─▶ older blocks
//!                  ▲ module 13                                                       (sync fetches the newer ones)
//! snapshot task of each member ◀─ module 12
//! ```
//!
//! The group runs at block 0 meanwhile, so its peers and its status need nothing special.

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

/// The pause of the join task while it waits for peers or for sync.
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

/// Fetches what the ledger lacks, apart from the blocks above its head. It ends only with a snapshot or with the group, because a new
/// checkpoint can be above the head at any time.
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
