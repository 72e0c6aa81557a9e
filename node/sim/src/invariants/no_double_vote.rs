//! No double vote: an honest node signs one message per height, view and phase, even across crashes. It never votes below a view that it
//! has announced, and its round changes never conceal a COMMIT that it sent (spec/safety.md 5, spec/ledger.md 3).

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;
use althing_consensus::Slot;
use althing_consensus::pbft::{Message, Phase, PreparedClaim};

use super::{Verdict, Violation};

#[derive(Debug, Default)]
struct SignedVotes {
    signed: BTreeMap<(Slot, Phase), Option<(u64, B256)>>,
    /// By height: the view last announced.
    announced: BTreeMap<u64, u64>,
    /// By height: the views with a COMMIT.
    committed: BTreeMap<u64, BTreeSet<u64>>,
}

/// The messages signed by each node.
#[derive(Debug, Default)]
pub(crate) struct NoDoubleVote(BTreeMap<usize, SignedVotes>);

impl NoDoubleVote {
    /// Checks a message that an honest node sent.
    pub(crate) fn sent(&mut self, node: usize, message: &Message) -> Verdict {
        let history = self.0.entry(node).or_default();
        let broken = |what: String| {
            Err(Violation {
                invariant: "no double vote",
                what,
            })
        };
        let slot = message.slot();
        let (phase, subject) = match message {
            Message::Proposal(proposal) => (Phase::Propose, Some((0, proposal.candidate.hash))),
            Message::Vote(vote) => (vote.phase, Some((0, vote.block))),
            Message::RoundChange(change) => (
                Phase::RoundChange,
                change.change.claim.map(|PreparedClaim { view, block }| (view, block)),
            ),
            Message::Committed(_) => return Ok(()),
        };
        match history.signed.get(&(slot, phase)) {
            Some(first) if *first != subject => {
                let [first, second] = [*first, subject]
                    .map(|it| it.map_or_else(|| "no block".to_owned(), |(_, block)| format!("{block:#}")));
                let phase = phase.name();
                let Slot { height, view } = slot;
                return broken(format!(
                    "it signs {phase} twice at height {height} in view {view}: for {first} and for {second}"
                ));
            }
            // Resending verbatim is always allowed.
            Some(_) => return Ok(()),
            None => history.signed.insert((slot, phase), subject),
        };
        let announced = history.announced.get(&slot.height).copied().unwrap_or_default();
        if slot.view < announced {
            return broken(format!("{phase:?} of {slot:?} after it had announced view {announced}"));
        }
        match phase {
            Phase::RoundChange => {
                history.announced.insert(slot.height, slot.view);
                let views = history.committed.get(&slot.height);
                let committed = views.and_then(|views| views.range(..slot.view).next_back().copied());
                let claimed = subject.map(|(view, _)| view);
                if claimed < committed {
                    return broken(format!(
                        "round change to {slot:?} claims {claimed:?}, it committed in {committed:?}"
                    ));
                }
            }
            Phase::Commit => {
                history.committed.entry(slot.height).or_default().insert(slot.view);
            }
            Phase::Propose | Phase::Prepare => {}
        }
        Ok(())
    }
}
