//! Joining from a snapshot, and serving the nodes that do (spec/ledger.md 10, ADR 0093).
//!
//! ```text
//! join thread:  survey ─▶ chunks ─▶ code ─▶ last blocks ─▶ trie ─▶ block.joined/ ─▶ the group is opened again ─▶ older blocks
//!                  ▲ module 13                                                       (sync fetches the newer ones)
//! snapshot thread of each member ◀─ module 12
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

pub(super) use progress::Joining;

use std::io;
use std::sync::Arc;

use althing_network::NetworkHandle;

use super::context::Context;
use super::folder::Folders;
use super::outlet::module;
use super::threads::Threads;

/// Starts the thread that serves, and the one that fetches if there is anything to fetch.
pub(super) fn start(
    context: &Arc<Context>,
    threads: &Threads,
    network: &NetworkHandle,
    folders: Folders,
    wants_older_blocks: bool,
) -> io::Result<()> {
    let (id, joining) = (context.ledger.genesis().group_id, &context.joining);
    let (wake, woken) = joining.waker();
    let members = context.outlet.members_only(&context.metrics, wake);
    let inbox = network.register(id, module::SNAPSHOT_ASKS, members);
    let server = serve::Server::new(Arc::clone(context));
    threads.spawn("snapshot", move || server.run(&woken, &inbox))?;

    let is_joining = joining.may_join();
    if !(is_joining || wants_older_blocks && context.ledger.oldest().receipt > 1) {
        return Ok(());
    }
    let (wake, woken) = joining.waker();
    let inbox = network.register(id, module::SNAPSHOT_PAGES, wake);
    let mut fetch = fetch::Fetch::new(Arc::clone(context), inbox, woken);
    threads.spawn("join", move || {
        if is_joining {
            join::run(&mut fetch, &folders);
        } else {
            older::run(&mut fetch);
        }
    })
}
