//! Input that is meant to harm: it fails at its sender's cost.

use alloy_primitives::keccak256;
use althing_types::ChangeSet;
use althing_types::call::{AccountOverride, StorageOverride};
use proptest::prelude::*;

use super::*;

/// Opens table `t`, and then calls it with the rest of its input for ever.
fn endless(tables: &mut Tables, call: impl SolCall) -> Step {
    let looper = [
        &hex!("365f5f37 5b 5f5f365f5f73")[..],
        &handle(1)[..],
        &hex!("5af150 600456"),
    ]
    .concat();
    let looper = tables.chain.deploy(sender(8), &looper);
    (tables.script, script(&with_handles([step(looper, call)])))
}

/// The message of a transaction with all gas that fails as a whole.
fn excess(tables: &Tables, (to, input): Step) -> String {
    let (status, output) = run_one(&tables.chain.state, &Tx::call(sender(7), 0, to, input).gas(GAS));
    assert_eq!(status, status::OUT_OF_GAS);
    decode_revert_reason(&output).unwrap()
}

#[test]
fn system_tables_cannot_be_opened_or_written() {
    let mut tables = Tables::new();
    assert_eq!(tables.code(&[register("Shop", "1", &place(1).to_string(), "")]), 1);
    for name in ["_sys_tables_", "_sys_cns_", "_sys_config_", "u_t"] {
        assert_eq!(tables.code(&[open(TABLE_FACTORY, name)]), 0);
        let removal = Crud::removeCall::new((name.into(), "u_t".into(), "{}".into(), String::new()));
        assert_eq!(tables.code(&[step(CRUD, removal)]), -50_100);
    }
    assert_eq!(tables.code(&[create(TABLE_FACTORY, "_sys_cns_", "name", "abi")]), 0);
    assert_eq!(
        tables.text(&[select_from("_sys_cns_", "Shop", "{}")]),
        "[]",
        "a user's table of that name"
    );
    let description = r#"[{"key_field":"id","table_name":"u_t","value_field":"a,b"}]"#;
    assert_eq!(tables.text(&[select_from("_sys_tables_", "u_t", "{}")]), description);
}

#[test]
fn invented_handle_or_one_of_another_kind_is_an_exception() {
    let mut tables = Tables::new();
    for address in [
        Address::ZERO,
        handle(1),
        handle(4),
        handle(1 << 40),
        Address::repeat_byte(0xff),
    ] {
        let insert = step(handle(1), Table::insertCall::new(("k".into(), address)));
        let select = step(handle(1), Table::selectCall::new(("k".into(), address)));
        tables.raises(&with_handles([insert]), "no Entry of this transaction");
        tables.raises(&with_handles([select]), "no Condition of this transaction");
    }
}

#[test]
fn endless_handles_end_by_work_or_by_memory() {
    let mut tables = Tables::new();
    let handles = endless(&mut tables, Table::newEntryCall {});
    assert!(excess(&tables, handles.clone()).starts_with("work limit exceeded"));
    let outcome = tables.call(handles, &StateOverrides::new()).unwrap();
    assert!(
        matches!(&outcome, CallOutcome::Halt(halt) if halt.reason.contains("memory limit exceeded")),
        "{outcome:?}"
    );
}

#[test]
fn select_over_a_million_rows_ends_by_work() {
    let mut tables = Tables::new();
    let (to, input) = insert("k", "{}");
    let changes = tables.chain.call(sender(9), to, input).2.changes;
    let base = U256::from_be_bytes(keccak256("u_t/k").0);
    // No transaction gets beyond these.
    let rows = (1..10_000_u64).map(|place| ((CRUD, base + U256::from(place)), changes.storage[&(CRUD, base)]));
    tables.chain.state.apply(&ChangeSet {
        storage: rows.chain([((TABLE_FACTORY, base), U256::from(1_000_000))]).collect(),
        ..ChangeSet::default()
    });
    assert!(excess(&tables, select("k", "{}")).starts_with("work limit exceeded"));
    assert_eq!(tables.column("k", r#"{"limit":{"limit":"5,2"}}"#).len(), 2);
}

#[test]
fn reading_a_large_row_counts_even_when_gas_runs_out() {
    let mut tables = Tables::new();
    tables.fill("k", &["v".repeat(100_000)]);
    let (to, input) = select("k", "{}");
    let executed = execute(
        &tables.chain.state,
        &[Tx::call(sender(7), 0, to, input).gas(60_000).make()],
    )
    .unwrap();
    assert_eq!(executed.receipts[0].status, status::OUT_OF_GAS);
    assert!(executed.usage[0].work > 400_000);
}

#[test]
fn reading_a_slot_counts_even_when_gas_runs_out() {
    let mut tables = Tables::new();
    tables.fill("k", &["v".to_owned()]);
    let (to, input) = select("k", "{}");
    let call = || Tx::call(sender(7), 0, to, input.clone());
    let intrinsic = althing_execution::intrinsic_gas(&rules(), &call().make().transaction);
    let run = |gas| {
        let state = CountingState::new(&tables.chain.state, &[TABLE_FACTORY, CRUD]);
        let block = [call().gas(intrinsic + gas).make()];
        let executed = althing_execution::execute_block(&rules(), &state, &NONE_USED, &context(1), &block, &NEVER);
        (state.reads.into_inner(), executed.unwrap().usage[0].work)
    };
    let runs: Vec<_> = (0..100).map(|step| run(100 * step)).collect();
    // This is the least gas with which the table's description is read.
    let first = runs.windows(2).find(|pair| pair[0].0 < pair[1].0).unwrap();
    assert_eq!(first[1].1 - first[0].1, 2_100 + 5_900);
}

#[test]
fn value_of_16_mib_is_an_exception() {
    let step = register("Shop", "1", &place(1).to_string(), &"\0".repeat(16 << 20));
    let Ok(CallOutcome::Revert { output, status, .. }) = Tables::new().call(step, &StateOverrides::new()) else {
        panic!("it did not revert");
    };
    assert_eq!(status, status::PRECOMPILED_ERROR);
    assert!(decode_revert_reason(&output).unwrap().starts_with("-50006"));
}

#[test]
fn deep_and_wide_json_is_a_code() {
    let mut tables = Tables::new();
    let deep = format!(r#"{{"a":{}{}}}"#, "[".repeat(50_000), "]".repeat(50_000));
    let wide = format!(
        "{{{}\"a\":{{}}}}",
        (0..1_024)
            .map(|n| format!(r#""{n}":{{}},"#))
            .collect::<Vec<_>>()
            .concat()
    );
    for json in [deep, wide] {
        assert_eq!(tables.code(&[insert("k", &json)]), -51_500);
        assert_eq!(tables.code(&[select("k", &json)]), -51_501);
    }
}

#[test]
fn offsets_and_lengths_beyond_the_input_are_an_exception() {
    let mut tables = Tables::new();
    let (to, input) = open(TABLE_FACTORY, "t");
    for at in [4, 36] {
        for number in [U256::from(1_000), U256::from(u64::MAX), U256::MAX] {
            let mut input = input.clone();
            input[at..at + 32].copy_from_slice(&number.to_be_bytes::<32>());
            tables.raises(&[(to, input)], "do not fit");
        }
    }
    tables.raises(&[(to, input[..20].to_vec())], "do not fit");
}

#[test]
fn override_that_invents_a_row_fails_only_its_call() {
    let tables = Tables::new();
    let slot = U256::from_be_bytes(keccak256("_sys_tables_/u_t").0);
    for hash in [evm_hash(SCRIPT), evm_hash(b"unknown")] {
        let account = AccountOverride {
            storage: StorageOverride::Patch([(slot, hash.into())].into()),
            ..AccountOverride::default()
        };
        assert!(
            tables
                .call(open(TABLE_FACTORY, "t"), &[(CRUD, account)].into())
                .is_err()
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn changed_input_never_fails_a_block(changes: [(prop::sample::Index, u8); 3]) {
        let mut tables = Tables::new();
        for (to, mut input) in [
            create(TABLE_FACTORY, "u", "id", "a,b"),
            insert("k", r#"{"a":"\u00e9","b":-1e3}"#),
            update("k", r#"{"a":"2"}"#, r#"{"b":{"ge":"1","lt":7},"limit":{"limit":"0,1"}}"#),
            register("Shop", "1", &place(1).to_string(), "[]"),
            set("a", "1"),
            update_rows("k"),
            step(handle(3), Condition::limit_1Call::new((int(1), int(1)))),
        ] {
            for (at, byte) in &changes {
                *at.get_mut(&mut input) = *byte;
            }
            tables.run(&with_handles([(to, input), select_rows("k")]));
        }
    }
}
