//! Fetches headers backwards from the trusted checkpoint. Their parent hashes prove which blocks lead to the
//! checkpoint, so a node whose ledger ends below it can verify each block before importing it.

use std::sync::Arc;

use althing_replication::snapshot::Item;
use althing_types::B256;
use tracing::error;

use super::fetch::{Break, Delivery, Fetch};
use crate::sync::Status;

/// The timeout of a request for headers, in milliseconds. The request is repeated afterwards.
const PATIENCE_MS: u64 = 15_000;

/// Fetches the headers that link the next blocks to the trusted checkpoint, so that sync can import those blocks, and
/// checks the ledger against them. If the peers do not deliver, the reason is only recorded for the status.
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

/// Returns the hash of the trusted checkpoint's ancestor at `height`, fetching headers as needed. Returns `None` above
/// the checkpoint.
pub(super) async fn ancestor(fetch: &mut Fetch, height: u64) -> Result<Option<B256>, Break> {
    let context = Arc::clone(&fetch.context);
    loop {
        let wanted = context.trusted.lock().ancestors.wanted(height);
        let Some(item @ Item::Headers { last, block, .. }) = wanted else {
            return Ok(context.trusted.lock().ancestors.hash(height));
        };
        let suits = |status: &Status| (status.available.oldest.header..=status.height).contains(&last);
        if fetch.peers(suits).is_empty() {
            return Err(Break::Stalled(format!(
                "no connected member has block {last} for this node. That is normal until the node is connected and has been voted into \
                 the group. Otherwise the members that have the block are down, or the checkpoint is wrong \
                 (docs/guides/history.md)"
            )));
        }
        fetch.downloads.want(item);
        let deadline_ms = context.clock.monotonic_ms() + PATIENCE_MS;
        let Delivery { peer, item, bytes } = match fetch.next(suits, deadline_ms).await {
            Ok(Some(delivery)) => delivery,
            Ok(None) | Err(Break::Stalled(_)) => {
                let why = format!(
                    "none of its peers ({}) sends block {last} {block}, which the checkpoint requires; either they do not list this node \
                     as a member, or they have another chain (docs/guides/history.md)",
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
