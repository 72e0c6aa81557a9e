//! Manual approval: the changes that can be voted on, and the effect of each.

use althing_governance::{Ballot, ChangeId, ChangeRequest, Governance, Role};

use super::{ChainView, Entry};

/// A change that can be voted on now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenChange {
    /// Its identity.
    pub id: ChangeId,
    /// The vote for it.
    pub ballot: Ballot,
    /// A description of the effect on voting power and fault tolerance.
    pub effect: String,
}

/// The changes that have votes on the chain, and those that manifests declare and that come next; ascending by identity.
pub fn open(chain: &ChainView, entries: &[Entry]) -> Vec<OpenChange> {
    let state = &chain.governance;
    let voted = state.votes().iter().flat_map(|(subject, votes)| {
        let wishes = votes
            .values()
            .map(|vote| (ChangeRequest::of(subject, &vote.to), vote.force));
        wishes.filter_map(|(request, force)| Some((request?, force)))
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
                effect: effect(state, &request),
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

/// Describes the side effects of a change.
fn effect(state: &Governance, request: &ChangeRequest) -> String {
    match request {
        ChangeRequest::Role(node, to) => {
            let now = state.sealers().len();
            let then = match (state.role(node), to) {
                (Role::Sealer, Role::Observer | Role::Free) => now.saturating_sub(1),
                (Role::Observer | Role::Free, Role::Sealer) => now + 1,
                _ => now,
            };
            let of = |count: usize| {
                format!(
                    "{count} sealers, faults tolerated: {}",
                    state.fault_model().faults_tolerated(count)
                )
            };
            if now == then {
                format!("{} as before", of(now))
            } else {
                format!("{} instead of {}", of(then), of(now))
            }
        }
        ChangeRequest::Weight(account, weight) => {
            let sum = |seats: &mut dyn Iterator<Item = u32>| seats.map(u64::from).sum::<u64>();
            let all = sum(&mut state.seats().values().copied());
            let others = sum(&mut state
                .seats()
                .iter()
                .filter(|(seat, _)| *seat != account)
                .map(|(_, weight)| *weight));
            let then = others + u64::from(*weight);
            let needed = |all: u64| all * u64::from(state.threshold()) / 100 + 1;
            format!(
                "a change needs {} of {then} votes instead of {} of {all}; every open vote is void",
                needed(then),
                needed(all)
            )
        }
        ChangeRequest::Threshold(percent) => {
            format!(
                "a change needs more than {percent}% of the votes instead of more than {}%; every open vote is void",
                state.threshold()
            )
        }
        ChangeRequest::Operator(account, true) => {
            format!("{account} may deploy contracts; accounts without this right then may not")
        }
        ChangeRequest::Operator(account, false) => format!("{account} may not deploy contracts, unless everybody may"),
        ChangeRequest::Frozen(account, true) => {
            format!("transactions of {account} have no effect until a vote unfreezes it")
        }
        ChangeRequest::Frozen(account, false) => format!("transactions of {account} take effect again"),
        ChangeRequest::Permission(permission, grantees) => {
            let (before, after) = (state.permissions().get(*permission).entries(), grantees.entries());
            let added = after.difference(before).map(|entry| format!("adds {entry}"));
            let removed = before.difference(after).map(|entry| format!("removes {entry}"));
            added.chain(removed).collect::<Vec<_>>().join("; ")
        }
        ChangeRequest::Config(key, _) => match state.config(key) {
            Some(value) => format!("{key} was set to {value}"),
            None => format!("{key} has the value of the genesis"),
        },
    }
}
