//! Groups the transactions that will be executed speculatively into batches. A batch runs in order on one thread and
//! sees its own writes, so transactions that are expected to conflict go into the same batch.

use alloy_primitives::map::HashMap;
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{DAG_TRANSFER, DagTransfer};
use althing_types::{Address, RecoveredTransaction, StateReader};

use crate::system::{Declaration, canonical};

/// A cache of the functions' declared conflict keys (the arguments that show whether two calls use the same state), by
/// contract and selector. They are read from the parent block's state.
pub(super) type Declarations = HashMap<(Address, [u8; 4]), Option<Declaration>>;

/// Divides `window` into batches of about `size` transactions, each given as ascending indexes. Transactions that share
/// a conflict key (a value that suggests that they use the same state) go into the same batch.
///
/// The keys are those that the called function has declared, or else the sender of an Ethereum transaction. A FISCO
/// transaction's sender is not a key, because one account often signs for a whole application.
pub(super) fn batches(
    window: &[&RecoveredTransaction],
    size: usize,
    declarations: &mut Declarations,
    parent: &dyn StateReader,
) -> Vec<Vec<usize>> {
    // A union-find forest: each transaction points to an earlier one in its set, or to itself.
    let mut links: Vec<usize> = (0..window.len()).collect();
    let mut owners: HashMap<(Address, &[u8]), usize> = HashMap::default();
    owners.reserve(2 * window.len());
    let mut candidates = Vec::with_capacity(window.len());
    for (index, recovered) in window.iter().enumerate() {
        let transaction = &recovered.transaction;
        // Skip creations and delegations, which are rare, and which the transactions after them often depend on.
        if !transaction.authorizations().is_empty() {
            continue;
        }
        let Some(to) = transaction.to() else {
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

/// Returns the declaration of which arguments of a function are conflict keys, which show whether two calls use the
/// same state. For the built-in DagTransfer contract, they are the user names.
fn declaration_of(parent: &dyn StateReader, contract: Address, selector: [u8; 4]) -> Option<Declaration> {
    if contract != DAG_TRANSFER {
        return Declaration::find(parent, contract, selector);
    }
    let is_transfer = *canonical(&selector) == DagTransfer::userTransferCall::SELECTOR;
    Some(Declaration::of_texts(1 + u64::from(is_transfer)))
}

/// Returns the earliest transaction in the same conflict set as `index`. This is the find operation of union-find.
fn first_of(links: &mut [usize], mut index: usize) -> usize {
    while links[index] != index {
        links[index] = links[links[index]];
        index = links[index];
    }
    index
}
