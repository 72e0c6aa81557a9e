//! Tables, names and managers in a genesis snapshot.

use althing_execution::genesis_snapshot::{self as snapshot, KeyRows, TableSchema};
use althing_execution::{LIFE_CYCLE, PERMISSION};

use super::super::genesis_snapshot::{Loading, export};
use super::super::lifecycle::{freeze, unfreeze};
use super::super::permission::{grant_write, insert as grant};
use super::*;

/// Returns the entries of the table `t` with these values of `a` under the key `k`.
fn table_with(creator: Option<Address>, values: impl IntoIterator<Item = String>) -> Vec<snapshot::Entry> {
    let (schema, mut entries) = TableSchema::new("t", "id", "a,b", creator).unwrap();
    let mut rows = schema.rows(b"k");
    for value in values {
        let fields = [(Bytes::from_static(b"a"), value.into_bytes().into())].into();
        entries.extend(rows.push(&schema.row(b"k", fields).unwrap()));
    }
    entries.extend(rows.finish());
    entries
}

#[test]
fn exported_state_continues_with_its_rows_names_and_rights() {
    let mut tables = Tables::new();
    let values: Vec<_> = (0..400).map(|n| format!("{n:020}")).collect();
    tables.fill("k", &values);
    assert_eq!(tables.code(&[remove("k", r#"{"limit":{"limit":"50,200"}}"#)]), 200);
    let address = format!("{:#x}", place(1));
    assert_eq!(tables.code(&[register("Shop", "1", &address, "[]")]), 1);
    tables.chain.agree(PERMISSION, &grant("t", &sender(7).to_string()));
    let [frozen, restricted] = [STORE; 2].map(|code| tables.chain.deploy(sender(7), code));
    tables.chain.code(7, LIFE_CYCLE, freeze(frozen));
    tables.chain.code(7, PERMISSION, grant_write(restricted, sender(7)));

    let entries = export(&tables.chain.state);
    tables.chain.state = Loading::with_committee(&entries).finish();
    assert_eq!(export(&tables.chain.state), entries);
    assert_eq!(tables.column("k", "{}"), [&values[..50], &values[250..]].concat());
    assert_eq!(tables.code(&[register("Shop", "1", &address, "[]")]), -51_200);
    assert_eq!(tables.code(&[insert("k", "{}")]), -50_000);
    assert_eq!(tables.run(&[(frozen, words(&[1, 2]))]).0, status::CONTRACT_FROZEN);
    assert_eq!(tables.run(&[(restricted, words(&[1, 2]))]).0, status::PERMISSION_DENIED);
    tables.signer = sender(7);
    assert_eq!(tables.code(&[insert("k", "{}")]), 1);
    assert_eq!(tables.run(&[(restricted, words(&[1, 2]))]).0, status::OK);
    assert_eq!(tables.code(&[(LIFE_CYCLE, freeze(restricted))]), 1);
}

#[test]
fn imported_records_are_what_the_system_contracts_store() {
    let values: Vec<_> = (0..300)
        .map(|n| "v".repeat(n * n % 97 + n % 100 / 99 * 3_000))
        .collect();
    let mut tables = Tables::new();
    tables.fill("k", &values);
    let mut imported = table_with(Some(tables.script), values);
    let mut versions = KeyRows::of_name("Shop");
    for version in ["2", "1"] {
        tables.code(&[register("Shop", version, &format!("{:#x}", place(1)), "[]")]);
        imported.extend(versions.push_version(&snapshot::name_version("Shop", version, place(1), "[]").unwrap()));
    }
    imported.extend(versions.finish());
    imported.extend(snapshot::managers(tables.script, &[tables.signer], false).unwrap());
    imported.sort_by_key(snapshot::Entry::key);
    let mut stored = export(&tables.chain.state);
    stored.retain(|entry| !matches!(entry, snapshot::Entry::Account { .. }));
    assert_eq!(imported, stored);
}

#[test]
fn imported_contract_stays_frozen_until_its_manager_lifts_that() {
    let mut entries = snapshot::managers(place(1), &[sender(9)], true).unwrap();
    entries.push(snapshot::frozen_count(1));
    entries.push(snapshot::Entry::Account {
        address: place(1),
        nonce: 1,
        balance: U256::ZERO,
        code: STORE.into(),
    });
    let mut tables = Tables::new();
    tables.chain.state = Loading::of(&entries).finish();
    tables.chain.nonces.clear();
    assert_eq!(tables.run(&[(place(1), words(&[1, 2]))]).0, status::CONTRACT_FROZEN);
    assert_eq!(tables.code(&[(LIFE_CYCLE, unfreeze(place(1)))]), 1);
    assert_eq!(tables.run(&[(place(1), words(&[1, 2]))]).0, status::OK);
}

/// Otherwise one user could make a row that keeps the whole state from being moved.
#[test]
fn largest_row_can_be_loaded_and_no_update_makes_it_larger() {
    let mut tables = Tables::new();
    tables.chain.state = Loading::of(&table_with(None, ["v".repeat((480 << 10) - 20)])).finish();
    let grow = update("k", &format!(r#"{{"b":"{}"}}"#, "w".repeat(20)), "{}");
    let Ok(CallOutcome::Revert { output, .. }) = tables.call(grow, &StateOverrides::default()) else {
        panic!("the row has grown")
    };
    assert!(
        decode_revert_reason(&output)
            .unwrap()
            .starts_with("-50006: a row may have")
    );
    let (schema, _) = TableSchema::new("t", "id", "a", None).unwrap();
    let too_large = [(Bytes::from_static(b"a"), vec![0; 480 << 10].into())];
    assert!(schema.row(b"k", too_large.into()).is_err());
}

#[test]
fn update_by_condition_works_among_50_000_rows_of_one_key() {
    let mut tables = Tables::new();
    tables.chain.state = Loading::of(&table_with(None, (0..50_000).map(|n| format!("item {n}")))).finish();
    let (to, input) = update("k", r#"{"b":"sold"}"#, r#"{"a":{"eq":"item 49998"}}"#);
    let transaction = Tx::call(sender(7), 0, to, input).gas(GAS).make();
    let executed = execute(&tables.chain.state, &[transaction]).unwrap();
    assert_eq!(executed.receipts[0].output[..], word(1));
    tables.chain.state.apply(&executed.changes);
    let sold = tables.call(select("k", r#"{"b":{"eq":"sold"}}"#), &StateOverrides::default());
    let Ok(CallOutcome::Success { output, .. }) = sold else {
        panic!("{sold:?}")
    };
    assert_eq!(
        String::abi_decode(&output).unwrap(),
        r#"[{"a":"item 49998","b":"sold","id":"k"}]"#
    );
}

#[test]
fn damaged_index_of_a_key_fails_only_the_transaction() {
    let slot = U256::from_be_bytes(alloy_primitives::keccak256("u_t/k").0);
    // The last page is missing, and then it ends at the highest place.
    for (end, start) in [(9, 5), (u64::MAX, 0)] {
        let mut tables = Tables::new();
        tables.fill("k", &[1]);
        let mut entries = export(&tables.chain.state);
        entries.push(snapshot::Entry::Slot {
            address: TABLE_FACTORY,
            slot,
            value: U256::from_limbs([end, start, 0, 0]),
        });
        tables.chain.state = Loading::of(&entries).finish();
        tables.raises(&[insert("k", "{}")], "imported with a damaged index");
        assert_eq!(tables.code(&[insert("other", "{}")]), 1);
    }
}

#[test]
fn page_with_an_incomplete_row_is_no_entry() {
    let page = |rows: &[u8]| {
        let payload = [&hex!("83755f74 6b 880000000000000000")[..], rows].concat();
        snapshot::Entry::Page([&[0xc0 + payload.len() as u8][..], &payload].concat().into())
    };
    assert_eq!(page(&hex!("c26180")).check(), Ok(()));
    assert_eq!(page(&hex!("c26180 c5")).check(), Err(snapshot::EntryError::Malformed));
}
