//! Asks every peer that is high enough for its snapshot and for its changes of sealers.

use std::collections::BTreeMap;

use althing_replication::snapshot::{CHANGES_MAX, Candidate, Change, Choice, Item, Lineage, Unproven, choose, list};
use althing_types::NodeId;

use super::fetch::{Break, Delivery, Fetch};
use crate::group::sync::Status;

/// A peer that is slower than this is left out.
const SURVEY_MS: u64 = 30_000;

/// The newest snapshot that the peers prove.
pub(super) fn survey(fetch: &mut Fetch, suits: impl Fn(&Status) -> bool) -> Result<Choice, Break> {
    let (candidates, mut failed) = collect(fetch, suits)?;
    let (choice, more) = choose(&candidates).map_err(|peers| {
        let [one, other] = peers.map(|peer| fetch.context.outlet.describe(&peer));
        Break::Stalled(format!(
            "{one} and {other} prove different chains; ask the other agencies which is a member, and blacklist the other"
        ))
    })?;
    failed.extend(more);
    let mut why = "no connected member offers one".to_owned();
    for (peer, unproven) in failed {
        match unproven {
            Unproven::False(lie) => fetch.refuse(peer, lie),
            other => why = format!("{} is not followed: {other}", fetch.context.outlet.describe(&peer)),
        }
    }
    choice.ok_or(Break::Stalled(why))
}

type Answers = (Vec<Candidate>, Vec<(NodeId, Unproven)>);

fn collect(fetch: &mut Fetch, suits: impl Fn(&Status) -> bool) -> Result<Answers, Break> {
    let (context, installed) = (&fetch.context, fetch.context.joining.installed());
    let (ledger, suite) = (&context.ledger, context.suite.clone());
    let document = installed.document(ledger).ok().flatten().map(|it| &**it);
    let initial = ledger.genesis().sealers.clone();
    let start = Lineage::new(context.protocol, suite, ledger.genesis_hash(), initial, document);
    let deadline_ms = context.clock.monotonic_ms() + SURVEY_MS;
    for peer in fetch.peers(&suits) {
        fetch.downloads.want_from(peer, Item::Offer);
    }
    let (mut open, mut whole, mut failed) = (BTreeMap::new(), Vec::new(), Vec::new());
    loop {
        let Delivery { peer, bytes, .. } = match fetch.next(&suits, deadline_ms) {
            Ok(Some(delivery)) => delivery,
            Ok(None) | Err(Break::Stalled(_)) => return Ok((whole, failed)),
            Err(other) => return Err(other),
        };
        // The offer comes first, so that the changes reach at least to its height.
        let answered = match open.remove(&peer) {
            Some(candidate) => follow(candidate, &bytes),
            None => alloy_rlp::decode_exact(&bytes)
                .map(|offer| {
                    let lineage = start.clone();
                    (Candidate { peer, lineage, offer }, false)
                })
                .map_err(|error| Unproven::False(format!("its offer is malformed: {error}"))),
        };
        match answered {
            Ok((candidate, true)) => whole.push(candidate),
            Ok((candidate, false)) => {
                let after = candidate.lineage.last_change();
                fetch.downloads.want_from(peer, Item::Changes { after });
                open.insert(peer, candidate);
            }
            Err(unproven) => failed.push((peer, unproven)),
        }
    }
}

/// Also returns whether the peer has no more changes.
fn follow(mut candidate: Candidate, bytes: &[u8]) -> Result<(Candidate, bool), Unproven> {
    let changes: Vec<Change> = list(bytes, CHANGES_MAX).map_err(|error| Unproven::False(error.to_string()))?;
    changes.iter().try_for_each(|change| candidate.lineage.follow(change))?;
    Ok((candidate, changes.is_empty()))
}
