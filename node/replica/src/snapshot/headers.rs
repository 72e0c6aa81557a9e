//! Fetches the headers that lead from the checkpoint down to the blocks that this node needs.

use std::sync::Arc;

use althing_replication::snapshot::Item;
use althing_types::B256;
use tracing::error;

use super::fetch::{Break, Delivery, Fetch};
use crate::sync::Status;

/// The time without an answer after which the peers count as unable to give one. The request is then repeated.
const PATIENCE_MS: u64 = 15_000;

/// Proves the hashes of the blocks that sync imports next, as far as the peers help, and compares the ledger with them.
pub(super) async fn prove_next_blocks(fetch: &mut Fetch) -> Result<(), Break> {
    let context = Arc::clone(&fetch.context);
    let obstacle = match ancestor(fetch, context.ledger.head().height).await {
        Ok(_) => None,
        Err(Break::Stalled(why)) => Some(why),
        Err(other) => return Err(other),
    };
    context.joining.set_obstacle(obstacle);
    Ok(context.trusted.lock().check_ledger(&context.ledger)?)
}

/// Returns the hash of the checkpoint's ancestor at this height, or `None` above the checkpoint.
pub(super) async fn ancestor(fetch: &mut Fetch, height: u64) -> Result<Option<B256>, Break> {
    let context = Arc::clone(&fetch.context);
    loop {
        let wanted = context.trusted.lock().ancestors.wanted(height);
        let Some(item @ Item::Headers { last, block, .. }) = wanted else {
            return Ok(context.trusted.lock().ancestors.hash(height));
        };
        let suits = |status: &Status| (status.holdings.oldest.header..=status.height).contains(&last);
        if fetch.peers(suits).is_empty() {
            return Err(Break::Stalled(format!(
                "no connected member has block {last}; either its holders are down, or the checkpoint is wrong, or the block is lost \
                 (docs/operations/checkpoints.md)"
            )));
        }
        fetch.downloads.want(item);
        let deadline_ms = context.clock.monotonic_ms() + PATIENCE_MS;
        let Delivery { peer, item, bytes } = match fetch.next(suits, deadline_ms).await {
            Ok(Some(delivery)) => delivery,
            Ok(None) | Err(Break::Stalled(_)) => {
                let why = format!(
                    "none of its peers ({}) sends block {last} {block}, which the checkpoint requires; either they do not list this node \
                     as a member, or they have another chain (docs/operations/checkpoints.md)",
                    fetch.describe_peers(suits)
                );
                if context.joining.failure().as_ref() != Some(&why) {
                    error!(alarm = "checkpoint_missed", "the ledger cannot be fetched: {why}");
                }
                return Err(Break::Stalled(why));
            }
            Err(other) => return Err(other),
        };
        let taken = context
            .trusted
            .lock()
            .ancestors
            .take(height, &item, &bytes, context.suite.hash_fn());
        if let Err(why) = taken {
            fetch.refuse(peer, why);
        }
    }
}
