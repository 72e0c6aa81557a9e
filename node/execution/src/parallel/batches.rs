//! Divides a window into batches. Each transaction of a batch sees the writes of those before it, so expected conflicts belong into one.

use alloy_primitives::map::HashMap;
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{DAG_TRANSFER, DagTransfer};
use althing_types::{Address, RecoveredTransaction, StateReader};

use crate::system::{Declaration, canonical};

/// Those of the parent's state, by contract and selector.
pub(super) type Declarations = HashMap<(Address, [u8; 4]), Option<Declaration>>;

/// Ascending indexes of `window`, about `size` in each batch. Transactions that share a key are in the same. The keys are the declared
/// ones, or else the sender in Ethereum's format: with FISCO's, one account often signs for a whole application.
pub(super) fn batches(
    window: &[&RecoveredTransaction],
    size: usize,
    declarations: &mut Declarations,
    parent: &dyn StateReader,
) -> Vec<Vec<usize>> {
    // Each points to an earlier transaction that it is joined with, or to itself.
    let mut links: Vec<usize> = (0..window.len()).collect();
    let mut owners: HashMap<(Address, &[u8]), usize> = HashMap::default();
    owners.reserve(2 * window.len());
    let mut candidates = Vec::with_capacity(window.len());
    for (index, recovered) in window.iter().enumerate() {
        let transaction = &recovered.transaction;
        // A change of code is never adopted.
        let Some(to) = transaction.to().filter(|_| transaction.authorizations().is_empty()) else {
            continue;
        };
        candidates.push(index);
        let mut join = |key| {
            let owner = *owners.entry(key).or_insert(index);
            let a = first_of(&mut links, owner);
            let b = first_of(&mut links, index);
            links[a.max(b)] = a.min(b);
        };
        let input = &transaction.input()[..];
        let declared = input.first_chunk().and_then(|selector| {
            let known = declarations.entry((to, *selector));
            *known.or_insert_with(|| declaration_of(parent, to, *selector))
        });
        match declared {
            Some(declaration) => declaration.keys(input).for_each(|key| join((to, key))),
            None if transaction.nonce().is_some() => join((recovered.sender, &[])),
            None => {}
        }
    }
    let mut sets = vec![Vec::new(); window.len()];
    for index in candidates {
        sets[first_of(&mut links, index)].push(index);
    }
    let mut batches: Vec<Vec<usize>> = Vec::new();
    for set in sets.into_iter().filter(|set| !set.is_empty()) {
        match batches.last_mut() {
            Some(last) if last.len() + set.len() <= size => last.extend(set),
            _ => batches.push(set),
        }
    }
    batches.iter_mut().for_each(|batch| batch.sort_unstable());
    batches
}

/// The keys of DagTransfer are its names.
fn declaration_of(parent: &dyn StateReader, contract: Address, selector: [u8; 4]) -> Option<Declaration> {
    if contract != DAG_TRANSFER {
        return Declaration::find(parent, contract, selector);
    }
    let is_transfer = *canonical(&selector) == DagTransfer::userTransferCall::SELECTOR;
    Some(Declaration::of_texts(1 + u64::from(is_transfer)))
}

/// The first transaction of the set that this one is in.
fn first_of(links: &mut [usize], mut index: usize) -> usize {
    while links[index] != index {
        links[index] = links[links[index]];
        index = links[index];
    }
    index
}
