//! Asks every peer that has a block for its snapshot and for its changes of sealers.

use std::collections::BTreeMap;

use althing_replication::snapshot::{CHANGES_MAX, Candidate, Change, Choice, Item, Lineage, Unproven, choose, list};
use althing_types::NodeId;
use tracing::warn;

use super::fetch::{Break, Delivery, Fetch};
use crate::sync::Status;

/// A peer that is slower than this is left out.
const SURVEY_MS: u64 = 30_000;

/// The newest snapshot that the peers prove.
pub(super) async fn survey(fetch: &mut Fetch) -> Result<Choice, Break> {
    let (candidates, mut failed) = collect(fetch).await?;
    let (choice, more) = choose(&candidates).map_err(|peers| {
        let [one, other] = peers.map(|peer| fetch.context.outlet.network().describe(&peer));
        Break::Stalled(format!(
            "{one} and {other} prove different chains; ask the other agencies which is a member, and blacklist the other"
        ))
    })?;
    failed.extend(more);
    let mut why = None;
    for (peer, unproven) in failed {
        match unproven {
            Unproven::False(lie) => fetch.refuse(peer, lie),
            other => {
                why = Some(format!(
                    "{} is not followed: {other}",
                    fetch.context.outlet.network().describe(&peer)
                ))
            }
        }
    }
    // Any peer can claim a recovery, so that stops no join. If it is true, the choice may be of the lost sealers' branch.
    if let (Some(_), Some(why)) = (&choice, &why) {
        warn!("the snapshot of another peer is taken, and {why}");
    }
    choice.ok_or_else(|| Break::Stalled(why.unwrap_or_else(|| "no connected member offers one".to_owned())))
}

type Answers = (Vec<Candidate>, Vec<(NodeId, Unproven)>);

async fn collect(fetch: &mut Fetch) -> Result<Answers, Break> {
    // A chain that is too short for a snapshot may still prove that the sealers of a longer one were removed.
    let suits = |status: &Status| status.height > 0;
    let (context, installed) = (&fetch.context, fetch.context.joining.installed());
    let (ledger, suite) = (&context.ledger, context.suite.clone());
    let document = installed.document(ledger).ok().flatten().map(|it| &**it);
    let initial = ledger.genesis().sealers.clone();
    let start = Lineage::new(context.protocol, suite, ledger.genesis_hash(), initial, document);
    let deadline_ms = context.clock.monotonic_ms() + SURVEY_MS;
    for peer in fetch.peers(suits) {
        // The offer comes first, so that the changes reach at least to its height.
        fetch.downloads.want_from(peer, Item::Offer);
        fetch.downloads.want_from(peer, Item::Changes { after: 0 });
    }
    let (mut offers, mut candidates, mut failed) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    loop {
        let Delivery { peer, item, bytes } = match fetch.next(suits, deadline_ms).await {
            Ok(Some(delivery)) => delivery,
            Ok(None) | Err(Break::Stalled(_)) => return Ok((candidates.into_values().collect(), failed)),
            Err(other) => return Err(other),
        };
        if item == Item::Offer {
            match alloy_rlp::decode_exact(&bytes) {
                Ok(offer) => drop(offers.insert(peer, offer)),
                Err(error) => fetch.refuse(peer, format_args!("its offer is malformed: {error}")),
            }
            continue;
        }
        // The changes that a peer has proved count, however it goes on. Its offer counts only after the last.
        let candidate = candidates.entry(peer).or_insert_with(|| Candidate {
            peer,
            lineage: start.clone(),
            offer: None,
        });
        match follow(&mut candidate.lineage, &bytes) {
            Ok(true) => candidate.offer = offers.remove(&peer),
            Ok(false) => {
                let after = candidate.lineage.last_change();
                fetch.downloads.want_from(peer, Item::Changes { after });
            }
            Err(unproven) => failed.push((peer, unproven)),
        }
    }
}

/// Returns whether the peer has no more changes.
fn follow(lineage: &mut Lineage, bytes: &[u8]) -> Result<bool, Unproven> {
    let changes: Vec<Change> = list(bytes, CHANGES_MAX).map_err(|error| Unproven::False(error.to_string()))?;
    changes.iter().try_for_each(|change| lineage.follow(change))?;
    Ok(changes.is_empty())
}
