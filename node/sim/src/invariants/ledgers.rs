//! The rules for what a node's ledger holds, however it has got there.

use std::hash::{DefaultHasher, Hash, Hasher};

use alloy_primitives::{U512, keccak256};
use althing_execution::genesis_snapshot::Progress;
use althing_ledger::Ledger;
use althing_ledger::storage::{Column, Storage};
use althing_types::{Address, BLOCK_LIMIT_BLOCKS, StateReader};

use super::blocks::check_certificate;
use super::history::History;
use super::{Verdict, Violation, require, stored};
use crate::genesis_snapshot;
use crate::plan::Plan;

/// Hashes the rows of the latest state, and requires that the code of each account is there. The state root would not do, because without
/// a trie it covers only the changes.
pub(crate) fn state_digest(ledger: &Ledger, storage: &dyn Storage) -> Result<u64, Violation> {
    let mut hasher = DefaultHasher::new();
    let state = ledger.state_latest();
    if ledger.genesis().snapshot.is_some() {
        let is_incomplete = stored(genesis_snapshot::is_incomplete(&state).map(Some), "the state")?;
        require(!is_incomplete, "equal state", "it lacks a part of the genesis snapshot")?;
    }
    for column in [Column::Accounts, Column::Slots] {
        for row in storage.iterate(column, &[]) {
            let (key, value) = stored(row.map(Some), "the state")?;
            (&key, value).hash(&mut hasher);
            if column == Column::Accounts {
                let account = stored(state.account(&Address::from_slice(&key)), "an account")?;
                let code = stored(state.code(&account.code_hash).map(Some), "a contract")?;
                require(
                    keccak256(code) == account.code_hash,
                    "equal state",
                    "a contract has the wrong code",
                )?;
            }
        }
    }
    Ok(hasher.finish())
}

/// Requires that the latest state has no more coins than the genesis and its snapshot. Returns their total, or `None` while the
/// snapshot's chunks may still raise it.
pub(crate) fn total_balance(ledger: &Ledger, storage: &dyn Storage) -> Result<Option<U512>, Violation> {
    let state = ledger.state_latest();
    let mut total = U512::ZERO;
    for row in storage.iterate(Column::Accounts, &[]) {
        let (key, _) = stored(row.map(Some), "the state")?;
        total += U512::from(stored(state.account(&Address::from_slice(&key)), "an account")?.balance);
    }
    let genesis = ledger.genesis();
    let mut supply: U512 = genesis.accounts.iter().map(|(_, it)| U512::from(it.balance)).sum();
    let mut is_loading = false;
    if genesis.snapshot.is_some() {
        supply += U512::from(genesis_snapshot::COINS);
        is_loading = !stored(Progress::of(&state).map(Some), "the state")?.is_complete();
    }
    require(
        total <= supply,
        "no new coins",
        format_args!("it has {total} wei, and began with {supply}"),
    )?;
    Ok((!is_loading).then_some(total))
}

/// Requires that the ledger has each block, certificate and receipt that it claims, as they were first acknowledged (spec/safety.md 6).
pub(crate) fn check_contents(plan: &Plan, history: &History, ledger: &Ledger) -> Verdict {
    let head = ledger.head().hash;
    let with_parents = history.branch(&head).zip(history.branch(&head).skip(1));
    for (block, parent) in with_parents.take_while(|(block, _)| block.height() >= ledger.oldest().receipt) {
        let height = block.height();
        let own = stored(ledger.block(height), "a block")?;
        let is_equal = own.block.encode() == block.block.encode()
            && own.senders == block.senders
            && stored(ledger.receipts(height), "a receipt")? == block.receipts;
        require(
            is_equal,
            "durability",
            format_args!("block {height} or its receipts have changed"),
        )?;
        for transaction in &block.block.transactions {
            let (found, _) = stored(
                ledger.transaction_position(&transaction.hash()),
                "an acknowledged transaction",
            )?;
            require(
                found == height,
                "durability",
                format_args!("a transaction of block {height} has moved"),
            )?;
        }
        check_certificate(
            plan,
            block,
            parent,
            &stored(ledger.certificate(height), "a certificate")?,
        )?;
    }
    Ok(())
}

/// Requires that a ledger that has just pruned can still serve its newest snapshot, with the blocks that belong to it (spec/ledger.md 9).
pub(crate) fn check_snapshot_is_kept(ledger: &Ledger) -> Verdict {
    let snapshot = ledger.newest_snapshot().unwrap_or(0);
    let first_needed = snapshot
        .saturating_sub(BLOCK_LIMIT_BLOCKS)
        .max(ledger.genesis().height())
        + 1;
    require(
        ledger.oldest().body <= first_needed,
        "retention",
        format_args!("block {first_needed} is pruned, and the snapshot of block {snapshot} needs it"),
    )
}
