//! Fetches the blocks from before a snapshot, or those that were pruned, newest first, while the group runs. Their states are never fetched.

use std::sync::Arc;

use althing_replication::snapshot::{BLOCKS_MAX, Item, list};
use althing_types::CommitCertificate;
use tracing::{info, warn};

use super::fetch::{Break, Fetch};
use crate::halt_reason::HaltReason;
use crate::join::JoinError;
use crate::join::blocks::Descent;
use crate::recovery::recovery_in_force;
use crate::sync::Status;

/// How long the backfill of old blocks pauses, in milliseconds, while this node is catching up or no member has the
/// blocks.
const IDLE_MS: u64 = 1_000;

/// Fetches one batch of missing old blocks, or pauses if that is not possible now. Returns whether the caller should
/// call it again.
pub(super) async fn fetch_some(fetch: &mut Fetch) -> Result<bool, Break> {
    match descend(fetch).await {
        Err(Break::Stalled(_)) => fetch.pause(IDLE_MS).await.map(|()| true),
        // The group does not need these blocks in order to run, so the error does not halt it.
        Err(Break::Fatal(why)) => {
            warn!("older blocks are not fetched until the group starts again: {why}");
            Ok(false)
        }
        other => other,
    }
}

async fn descend(fetch: &mut Fetch) -> Result<bool, Break> {
    let context = Arc::clone(&fetch.context);
    let ledger = &context.ledger;
    let Some((last, hash)) = ledger.missing_block()? else {
        info!("the blocks from before the snapshot are fetched");
        return Ok(false);
    };
    let has_it = |status: &Status| status.has_block(last) && status.available.oldest.receipt <= last;
    if context.view.load().syncing || fetch.peers(has_it).is_empty() {
        return fetch.pause(IDLE_MS).await.map(|()| true);
    }
    let trust = context.trust();
    let certified = |certificate: &CommitCertificate| {
        let height = certificate.height;
        let sealers = ledger
            .sealers(height)?
            .ok_or_else(|| HaltReason::internal("a block below the head has no sealers"))?;
        Ok(trust.check_certificate(certificate, &sealers, recovery_in_force(ledger, height)?)?)
    };
    let first = ledger.genesis().first_sealed();
    let mut descent = Descent {
        height: last,
        hash,
        first,
        uses_all_cores: false,
    };
    let mut worked_ms = 0;
    fetch.downloads.want(Item::Blocks {
        first,
        last,
        block: hash,
    });
    fetch
        .all(has_it, |_, _, bytes| {
            let began = context.clock.monotonic();
            let sent = list(bytes, BLOCKS_MAX).map_err(JoinError::refused)?;
            ledger.prepend(descent.take(ledger, sent, certified)?)?;
            worked_ms = context.clock.elapsed(began).as_millis() as u64;
            Ok(())
        })
        .await?;
    // Pause for as long as the work took, so that the backfill uses at most half a core.
    fetch.pause(worked_ms).await.map(|()| true)
}
