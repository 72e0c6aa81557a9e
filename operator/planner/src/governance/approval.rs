//! Lists the governance changes that a person can currently vote for by hand, with their effects.

use althing_governance::{Ballot, ChangeId, ChangeRequest};

use super::{ChainView, Effect, Entry};

/// A change that can be voted on now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenChange {
    /// The id by which the chain identifies the change.
    pub id: ChangeId,
    /// The ballot to submit in order to vote for the change.
    pub ballot: Ballot,
    pub effect: Effect,
}

/// Returns the changes that can be voted on now, sorted by id: those that have votes on the chain, and those in the
/// manifest's `entries` that have the next change number and a new value.
pub fn open(chain: &ChainView, entries: &[Entry]) -> Vec<OpenChange> {
    let state = &chain.governance;
    let voted = state.votes().iter().flat_map(|(subject, votes)| {
        let requests = votes
            .values()
            .map(|vote| (ChangeRequest::of(subject, &vote.to), vote.force));
        requests.filter_map(|(request, force)| Some((request?, force)))
    });
    let is_next = |entry: &&Entry| {
        let subject = entry.request.subject();
        entry.number_on(state) == state.next_number(&subject) && state.target_value(&subject) != entry.request.to()
    };
    let declared = entries.iter().filter(is_next);
    let declared = declared.map(|entry| (entry.request.clone(), entry.force));
    let mut open: Vec<OpenChange> = voted
        .chain(declared)
        .map(|(request, force)| {
            let change = state.change(&request, force);
            OpenChange {
                id: state.id_of(&change),
                effect: Effect::of(state, &request),
                ballot: Ballot {
                    request,
                    number: change.number,
                    force,
                },
            }
        })
        .collect();
    open.sort_by_key(|open| open.id);
    open.dedup_by_key(|open| open.id);
    open
}
