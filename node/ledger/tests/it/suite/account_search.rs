//! The transactions of an account, with the index, without it, and with gaps in it.

use std::sync::Arc;

use alloy_consensus::{SignableTransaction, TxEnvelope, TxLegacy};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Signature, TxKind, address};
use althing_ledger::Ledger;
use althing_types::genesis::StateKind;
use althing_types::query::{Position, TransactionPage, TransactionQuery};
use althing_types::transaction::Transaction;
use althing_types::{Address, Receipt};

use super::support::{Content, address, commit, open, receipt, suite};

const SHOP: Address = Address::repeat_byte(0x51);
const OTHER: Address = Address::repeat_byte(0x52);
const CNS: Address = address!("0000000000000000000000000000000000001004");
const NEWEST: Position = (u64::MAX, 0);

/// Commits one transaction to each recipient; that at index `i` is from `address(i)`. `None` creates [`SHOP`].
fn send(ledger: &Ledger, recipients: &[Option<Address>]) {
    let transaction = |(nonce, to): (u64, &Option<Address>)| {
        let unsigned = TxLegacy {
            nonce,
            to: to.map_or(TxKind::Create, TxKind::Call),
            chain_id: Some(1),
            ..TxLegacy::default()
        };
        let raw = TxEnvelope::from(unsigned.into_signed(Signature::test_signature())).encoded_2718();
        let contract = to.map_or_else(|| SHOP.to_vec(), |_| Vec::new()).into();
        let transaction = Transaction::decode(raw.into(), suite().hash_fn()).unwrap();
        (
            Arc::new(transaction),
            Receipt {
                contract,
                ..receipt(Vec::new())
            },
        )
    };
    let transactions = (ledger.head().transactions_total..)
        .zip(recipients)
        .map(transaction)
        .collect();
    commit(
        ledger,
        Content {
            transactions,
            ..Content::default()
        },
    );
}

fn page(ledger: &Ledger, account: Option<Address>, before: Position, limit: usize, work: u64) -> TransactionPage {
    let query = TransactionQuery {
        account,
        before,
        limit,
        work,
    };
    ledger.transactions(&query, || false).unwrap()
}

/// The positions on all pages, and the number of pages.
fn walk(ledger: &Ledger, account: Option<Address>, limit: usize, work: u64) -> (Vec<Position>, usize) {
    let mut found = Vec::new();
    let mut pages = 0;
    let mut next = Some(NEWEST);
    while let Some(before) = next {
        let page = page(ledger, account, before, limit, work);
        assert!(page.entries.len() <= limit && page.next < Some(before), "{page:?}");
        found.extend(page.entries.iter().map(|entry| entry.position));
        (pages, next) = (pages + 1, page.next);
    }
    (found, pages)
}

#[test]
fn pages_are_complete_however_the_index_was_switched() {
    let blocks: [&[Option<Address>]; 4] = [
        &[Some(OTHER), None],
        &[Some(SHOP), Some(OTHER), Some(SHOP)],
        &[Some(address(0))],
        &[Some(address(1)), Some(SHOP)],
    ];
    for (switches, indexed_from) in [
        ([false; 4], None),
        ([true; 4], Some(1)),
        ([true, false, true, true], Some(3)),
        ([false, true, true, false], None),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let ledger = open(folder.path(), StateKind::Storage);
        for (is_on, block) in switches.into_iter().zip(blocks) {
            ledger.set_account_index(is_on);
            send(&ledger, block);
        }
        assert_eq!(page(&ledger, Some(SHOP), NEWEST, 1, 0).indexed_from, indexed_from);
        for (limit, work) in [(100, 1_000), (1, 1_000), (2, 0)] {
            let of = |account| walk(&ledger, account, limit, work).0;
            assert_eq!(of(Some(SHOP)), [(4, 1), (2, 2), (2, 0), (1, 1)], "{switches:?}");
            assert_eq!(of(Some(address(0))), [(4, 0), (3, 0), (2, 0), (1, 0)]);
            assert_eq!(of(Some(address(1))), [(4, 1), (4, 0), (2, 1), (1, 1)]);
            assert_eq!(of(None).len(), 8);
        }
        drop(ledger);
        let ledger = open(folder.path(), StateKind::Storage);
        ledger.set_account_index(true);
        assert_eq!(
            page(&ledger, Some(SHOP), NEWEST, 1, 0).indexed_from,
            indexed_from.or(Some(5))
        );
    }
}

#[test]
fn the_index_skips_blocks_and_always_has_the_name_service() {
    for is_on in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let ledger = open(folder.path(), StateKind::Storage);
        ledger.set_account_index(is_on);
        send(&ledger, &[Some(SHOP), Some(CNS)]);
        (0..30).for_each(|_| send(&ledger, &[Some(OTHER)]));
        let (found, pages) = walk(&ledger, Some(SHOP), 10, 20);
        assert_eq!((found, pages == 1), (vec![(1, 0)], is_on));
        assert_eq!(walk(&ledger, Some(CNS), 10, 20), (vec![(1, 1)], 1));
    }
}
