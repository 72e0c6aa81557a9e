//! The salt of the state: a word that changes with every transaction, and that only the group's readers know.
//!
//! Proofs and links show state roots to outsiders. Without the salt, somebody who knows all but one of the values
//! that a root covers could find the last one, such as a price, by trying each candidate (spec/ledger.md 2).

use althing_types::{ChangeSet, HashFn, RecoveredTransaction, StateError, StateReader, U256};

use crate::CRYPTO;

/// The slot of [`CRYPTO`] that holds the salt. That contract has no other storage.
const SLOT: U256 = U256::ZERO;

/// Adds the next salt to the `changes` of a block with these `transactions`. A block without any keeps its parent's salt.
///
/// # Errors
///
/// Fails if the state of the `parent` is unreadable.
pub fn add_salt(
    changes: &mut ChangeSet,
    parent: &dyn StateReader,
    transactions: &[RecoveredTransaction],
    hash: HashFn,
) -> Result<(), StateError> {
    if transactions.is_empty() {
        return Ok(());
    }
    let mut input = parent.storage(&CRYPTO, &SLOT)?.to_be_bytes_vec();
    // Their hashes would not do, because a proof reveals those. The signatures cannot be guessed.
    for recovered in transactions {
        input.extend_from_slice(recovered.transaction.raw());
    }
    changes.storage.insert((CRYPTO, SLOT), hash(&input).into());
    Ok(())
}
