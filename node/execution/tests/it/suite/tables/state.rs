//! Rows as state: reverts, the changes of a block, and prices.

use std::collections::BTreeSet;

use althing_execution::execute_block;
use althing_types::genesis::StateKind;
use proptest::prelude::*;

use super::*;

#[test]
fn revert_takes_rows_back_and_stores_no_value() {
    let mut tables = Tables::new();
    let steps = [
        insert("k", r#"{"a":"1"}"#),
        create(TABLE_FACTORY, "u", "id", "a"),
        (place(2), vec![]),
    ];
    let (status, _, executed) = tables.chain.call(sender(9), tables.script, script(&steps));
    assert_eq!(status, status::REVERT);
    assert!(executed.changes.storage.is_empty() && executed.changes.code.is_empty());
    // The proxy ignores the failure of the script.
    let catcher = tables.chain.deploy(
        sender(8),
        &[&hex!("365f5f375f5f365f5f73")[..], &tables.script[..], &hex!("5af1")].concat(),
    );
    assert_eq!(
        tables.code(&[(catcher, script(&steps)), insert("k", r#"{"a":"2"}"#)]),
        1
    );
    assert_eq!(tables.column("k", "{}"), ["2"]);
}

#[test]
fn block_stores_only_the_values_that_its_words_name() {
    let mut tables = Tables::new();
    let steps = [
        insert("k", r#"{"a":"1"}"#),
        update("k", r#"{"a":"2"}"#, "{}"),
        insert("gone", "{}"),
        remove("gone", "{}"),
    ];
    let block = steps.map(|(to, input)| (sender(9), Some(to), input));
    let executed = tables.chain.block(&block);
    assert!(executed.receipts.iter().all(|receipt| receipt.output[..] == word(1)));
    let changes = &executed.changes;
    let values: Vec<_> = changes.code.iter().collect();
    let [(hash, value)] = values[..] else {
        panic!("{values:?}")
    };
    assert_eq!(*hash, evm_hash(value));
    let words = changes.storage.iter().filter(|((address, _), _)| *address == CRUD);
    assert_eq!(
        words.map(|(_, word)| *word).collect::<Vec<_>>(),
        [U256::from_be_bytes(hash.0)]
    );
    assert_eq!(
        each(&executed, |usage| usage.code_bytes),
        [1, 0, 0, 0],
        "only the stub is loaded code"
    );
}

#[test]
fn inserts_under_different_keys_write_no_common_word() {
    let mut tables = Tables::new();
    let [one, other]: [BTreeSet<_>; 2] = ["one", "other"].map(|key| {
        let (to, input) = insert(key, "{}");
        tables
            .chain
            .call(sender(9), to, input)
            .2
            .changes
            .storage
            .into_keys()
            .collect()
    });
    assert!(one.len() == 2 && one.is_disjoint(&other));
}

#[test]
fn value_of_100_kib_is_stored_with_either_form_of_state() {
    let value = "v".repeat(100 << 10);
    for state in [StateKind::Storage, StateKind::Mpt] {
        let mut tables = Tables::new();
        let input = script(&with_handles([set("a", &value), insert_entry("k")]));
        let block = [Tx::call(sender(8), 0, tables.script, input).gas(GAS).make()];
        let rules = rules().with_state(state);
        let executed = execute_block(&rules, &tables.chain.state, &NONE_USED, &context(2_000), &block, &NEVER).unwrap();
        assert_eq!(executed.changes.storage.len(), 2);
        tables.chain.state.apply(&executed.changes);
        assert_eq!(tables.column("k", "{}"), [&*value]);
    }
}

#[test]
fn select_pays_for_its_rows_and_bytes_and_for_no_others() {
    let mut tables = Tables::new();
    tables.fill("k", &[1]);
    let unmatched = r#"{"a":{"eq":"x"}}"#;
    let alone = tables.work(select("k", unmatched));
    tables.fill("m", &[1; 101]);
    tables.fill("l", &["1".repeat(10_001)]);
    tables.fill("p", &vec!["1".repeat(2_100); 20]);
    assert_eq!(tables.work(select("k", unmatched)), alone);
    // All rows are in one page. Each has 7 bytes, and is examined.
    assert_eq!(tables.work(select("m", unmatched)) - alone, 100 * (7 * 4 + 16) + 2 * 4);
    assert!(tables.work(select("l", unmatched)) >= alone + 40_000);
    let first_row = r#"{"limit":{"limit":"0,1"}}"#;
    assert!(tables.work(select("p", first_row)) < tables.work(select("p", unmatched)) / 3);
    assert_eq!(tables.code(&[remove("p", r#"{"limit":{"limit":"0,19"}}"#)]), 19);
    assert!(
        tables.work(select("p", unmatched)) < alone + 2_200 * 4 + 2 * 2_100,
        "removed pages are skipped at once"
    );
}

#[test]
fn gas_of_an_insertion_hardly_depends_on_how_full_the_last_page_is() {
    let mut tables = Tables::new();
    tables.fill("k", &[1]);
    let gas: BTreeSet<_> = (0..30)
        .map(|_| {
            let (to, input) = insert("k", &format!(r#"{{"a":"{}"}}"#, "v".repeat(300)));
            tables.chain.call(sender(9), to, input).2.receipts[0].gas_used
        })
        .collect();
    assert!(gas.last().unwrap() - gas.first().unwrap() < 3_500, "{gas:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The sizes of the rows make pages of one row, of a few and of many. An update can split a page.
    #[test]
    fn rows_of_a_key_behave_as_a_list(
        rounds in prop::collection::vec((0..8_usize, 0..10_usize, 0..6_usize, 0..4_usize, any::<bool>()), 1..16),
    ) {
        let mut tables = Tables::new();
        let empty = tables.chain.state.clone();
        let mut model = vec![];
        for (round, (added, offset, count, size, is_removal)) in rounds.into_iter().enumerate() {
            let padding = "v".repeat([0, 500, 900, 2_500][size]);
            let rows: Vec<_> = (0..added).map(|row| format!("{round}.{row}{padding}")).collect();
            tables.fill("k", &rows);
            model.extend(rows);
            let selected = offset.min(model.len())..(offset + count).min(model.len());
            let limit = format!(r#"{{"limit":{{"limit":"{offset},{count}"}}}}"#);
            let change = if is_removal {
                model.drain(selected.clone());
                remove("k", &limit)
            } else {
                let value = format!("{round}{padding}{padding}");
                model[selected.clone()].fill(value.clone());
                update("k", &format!(r#"{{"a":"{value}"}}"#), &limit)
            };
            prop_assert_eq!(tables.code(&[change]), selected.len() as i64);
            prop_assert_eq!(&tables.column("k", "{}"), &model);
        }
        tables.code(&[remove("k", "{}")]);
        for account in [TABLE_FACTORY, CRUD] {
            prop_assert_eq!(tables.chain.state.slots(&account), empty.slots(&account), "no word is left behind");
        }
    }
}
