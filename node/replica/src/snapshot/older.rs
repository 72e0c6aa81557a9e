//! Fetches the blocks from before a snapshot, or those that were pruned, newest first, while the group runs. Their states are never fetched.

use std::sync::Arc;

use althing_consensus::Domains;
use althing_replication::snapshot::Item;
use althing_types::{Block, CommitCertificate};
use tracing::{info, warn};

use super::blocks::Descent;
use super::fetch::{Break, Fetch};
use crate::context::Context;
use crate::recovery::recovery_in_force;
use crate::sync::Status;

/// The pause while this node catches up, or no member has the blocks.
const IDLE_MS: u64 = 1_000;

pub(super) async fn run(fetch: &mut Fetch) {
    match descend(fetch).await {
        Ok(()) => info!("the blocks from before the snapshot are fetched"),
        // The blocks that the group needs are all there, so it goes on.
        Err(Break::Fatal(why)) => warn!("older blocks are not fetched until the group starts again: {why}"),
        Err(Break::Stopped | Break::Stalled(_)) => {}
    }
}

async fn descend(fetch: &mut Fetch) -> Result<(), Break> {
    let context = Arc::clone(&fetch.context);
    while let Some((last, hash)) = context.ledger.missing_block()? {
        let has_it = |status: &Status| status.has_block(last) && status.holdings.oldest.receipt <= last;
        if context.view.load().syncing || fetch.peers(has_it).is_empty() {
            fetch.pause(IDLE_MS).await?;
            continue;
        }
        let mut descent = Descent {
            context: &context,
            next: (last, hash),
            first: 1,
            certified: &|block, certificate| certified(&context, block, certificate),
            is_urgent: false,
        };
        let mut worked_ms = 0;
        fetch.downloads.want(Item::Blocks {
            first: 1,
            last,
            block: hash,
        });
        let fetched = fetch
            .all(has_it, |_, _, bytes| {
                let began = context.clock.monotonic();
                match descent.take(bytes) {
                    Ok(blocks) => context.ledger.prepend(blocks)?,
                    Err(why) => return Ok(Err(why)),
                }
                worked_ms = context.clock.elapsed(began).as_millis() as u64;
                Ok(Ok(()))
            })
            .await;
        match fetched {
            // So this takes half a core at most.
            Ok(()) | Err(Break::Stalled(_)) => fetch.pause(worked_ms).await?,
            Err(other) => return Err(other),
        }
    }
    Ok(())
}

fn certified(context: &Context, block: &Block, certificate: &CommitCertificate) -> Result<(), String> {
    let (ledger, height) = (&context.ledger, block.height());
    let sealers = ledger.sealers(height).map_err(|error| error.to_string())?;
    let sealers = sealers.ok_or("it has no sealers")?;
    let recovered = recovery_in_force(ledger, height).map_err(|error| error.to_string())?;
    let domains = Domains::new(ledger.genesis_hash(), recovered);
    let verified = context
        .protocol
        .verify_certificate(certificate, &*context.suite, domains, &sealers);
    verified.map_err(|error| error.to_string())
}
