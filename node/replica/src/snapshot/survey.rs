//! Selects the snapshot from which to join. Every peer that has blocks is asked for its newest snapshot, and for the
//! history of sealer changes against which the snapshot's certificate is verified.

use std::collections::BTreeMap;

use althing_replication::snapshot::{CHANGES_MAX, Candidate, Change, Choice, Item, SealerHistory, choose, list};
use althing_replication::trust::Unproven;
use althing_types::NodeId;
use tracing::warn;

use super::fetch::{Break, Delivery, Fetch};
use super::headers::ancestor;
use crate::sync::Status;

/// The time that peers have to offer a snapshot and prove it, in milliseconds. Slower peers are left out.
const SURVEY_MS: u64 = 30_000;

/// Asks the peers for their snapshots, and returns the newest one that is validly certified and consistent with the
/// trusted checkpoint.
pub(super) async fn survey(fetch: &mut Fetch) -> Result<Choice, Break> {
    let (candidates, mut failed) = collect(fetch).await?;
    let (choices, more) = choose(&candidates, fetch.context.ledger.genesis().snapshots()).map_err(|peers| {
        let [one, other] = peers.map(|peer| fetch.context.group_sender.network().describe(&peer));
        Break::Stalled(format!(
            "{one} and {other} prove different chains; ask the other agencies which of the two is a genuine member, and blacklist the other"
        ))
    })?;
    failed.extend(more);
    let mut choice = None;
    for offered in choices {
        if ancestor(fetch, offered.commitment_height)
            .await?
            .is_none_or(|hash| hash == offered.commitment_block)
        {
            choice = Some(offered);
            break;
        }
        failed.push((offered.peer, Unproven::MissesCheckpoint(fetch.context.trust().height())));
    }
    let mut why = None;
    for (peer, unproven) in failed {
        match unproven {
            Unproven::False(lie) => fetch.refuse(peer, lie),
            other => {
                why = Some(format!(
                    "the chain of {} is not used: {other}",
                    fetch.context.group_sender.network().describe(&peer)
                ))
            }
        }
    }
    // Any peer can claim a recovery, so such a claim does not stop the join. If it is true, however, the chosen
    // snapshot may be on the abandoned branch.
    if let (Some(_), Some(why)) = (&choice, &why) {
        warn!("this node uses the snapshot of another peer, because {why}");
    }
    let nobody = || {
        let genesis_height = fetch.context.ledger.genesis().height();
        let peers = fetch.describe_peers(|status| status.height > genesis_height);
        format!(
            "no connected member offers a snapshot of a chain that contains this node's checkpoint (asked: {peers})"
        )
    };
    choice.ok_or_else(|| Break::Stalled(why.unwrap_or_else(nobody)))
}

type Answers = (Vec<Candidate>, Vec<(NodeId, Unproven)>);

async fn collect(fetch: &mut Fetch) -> Result<Answers, Break> {
    let genesis_height = fetch.context.ledger.genesis().height();
    // A chain that is too short for a snapshot may still prove that the sealers of a longer one were removed.
    let suits = |status: &Status| status.height > genesis_height;
    let context = &fetch.context;
    let trust = context.trust();
    let genesis_block = context
        .ledger
        .header(genesis_height)?
        .map(|header| header.hash)
        .unwrap_or_default();
    let offer = Item::Offer {
        height: trust.height(),
        block: trust.anchor().map_or(genesis_block, |anchor| anchor.hash),
    };
    let start = SealerHistory::new(trust, context.ledger.genesis().sealers.clone());
    let deadline_ms = context.clock.monotonic_ms() + SURVEY_MS;
    for peer in fetch.peers(suits) {
        // The offer comes first, so that the changes reach at least to its height.
        fetch.downloads.want_from(peer, offer.clone());
        fetch.downloads.want_from(peer, Item::Changes { after: 0 });
    }
    let mut offers = BTreeMap::new();
    let mut candidates = BTreeMap::new();
    let mut failed = Vec::new();
    loop {
        let Delivery { peer, item, bytes } = match fetch.next(suits, deadline_ms).await {
            Ok(Some(delivery)) => delivery,
            Ok(None) | Err(Break::Stalled(_)) => return Ok((candidates.into_values().collect(), failed)),
            Err(other) => return Err(other),
        };
        if item == offer {
            match alloy_rlp::decode_exact(&bytes) {
                Ok(offer) => drop(offers.insert(peer, offer)),
                Err(error) => fetch.refuse(peer, format_args!("its offer is malformed: {error}")),
            }
            continue;
        }
        // The sealer changes that a peer has proved count, whatever it sends later. Its offer counts only once it has
        // sent all its changes.
        let candidate = candidates.entry(peer).or_insert_with(|| Candidate {
            peer,
            sealer_history: start.clone(),
            offer: None,
        });
        match follow(&mut candidate.sealer_history, &bytes) {
            Ok(true) => candidate.offer = offers.remove(&peer),
            Ok(false) => {
                let after = candidate.sealer_history.last_change();
                fetch.downloads.want_from(peer, Item::Changes { after });
            }
            Err(unproven) => failed.push((peer, unproven)),
        }
    }
}

/// Verifies a peer's encoded list of sealer changes and appends them to `sealer_history`. Returns `true` if the list is
/// empty, which means that the peer has no more.
fn follow(sealer_history: &mut SealerHistory, bytes: &[u8]) -> Result<bool, Unproven> {
    let changes: Vec<Change> = list(bytes, CHANGES_MAX).map_err(|error| Unproven::False(error.to_string()))?;
    changes.iter().try_for_each(|change| sealer_history.follow(change))?;
    Ok(changes.is_empty())
}
