//! The factories, and tables and entries as handles.

use alloy_primitives::B256;

use super::*;

fn desc(tables: &mut Tables, table: &str) -> (String, String) {
    let output = tables.output(&[step(CRUD, Crud::descCall::new((table.into(),)))]);
    <(String, String)>::abi_decode_params(&output).unwrap()
}

fn get_string(entry: u64, field: &str) -> Step {
    step(handle(entry), Entry::getStringCall::new((field.into(),)))
}

#[test]
fn creation_trims_names_and_returns_a_code_for_a_second() {
    let mut tables = Tables::new();
    for (factory, name) in [(TABLE_FACTORY, "one$_@1"), (KV_TABLE_FACTORY, "two")] {
        assert_eq!(tables.code(&[create(factory, name, " id ", "a ,\tb_ ")]), 0);
        assert_eq!(desc(&mut tables, name), ("id".into(), "a,b_".into()));
        assert_eq!(tables.code(&[create(factory, "t", "other", "c")]), -50_001);
    }
    assert_eq!(desc(&mut tables, "t"), ("id".into(), "a,b".into()));
    assert_eq!(desc(&mut tables, "missing"), Default::default());
}

#[test]
fn creation_raises_an_exception_for_a_bad_name() {
    let mut tables = Tables::new();
    let long = |length| "n".repeat(length);
    // 1,024 bytes.
    let list = (0..25).map(|n| format!("f{n:039}")).collect::<Vec<_>>().join(",");
    assert_eq!(tables.code(&[create(TABLE_FACTORY, &long(48), &long(64), &list)]), 0);
    for factory in [TABLE_FACTORY, KV_TABLE_FACTORY] {
        for (table, key_field, value_fields, code) in [
            (&*long(49), "id", "a", "-50002"),
            ("u", &long(65), "a", "-50003"),
            ("u", "id", &long(65), "-50003"),
            ("u", "id", &format!("{list}x"), "-50004"),
            ("u", "id", "a, a", "-50007"),
            ("u", "id", "a,id", "-50007"),
            ("u/v", "id", "a", "-50008"),
            ("u", "_id", "a", "-50008"),
            ("u", "id", "a,", "-50008"),
            ("u", "id", "a b", "-50008"),
        ] {
            tables.raises(&[create(factory, table, key_field, value_fields)], code);
        }
    }
}

#[test]
fn missing_table_is_address_zero_or_an_exception() {
    let mut tables = Tables::new();
    assert_eq!(tables.code(&[open(TABLE_FACTORY, "missing")]), 0);
    tables.raises(&[open(KV_TABLE_FACTORY, "missing")], "-50100");
}

#[test]
fn handles_count_from_1_in_each_transaction() {
    let mut tables = Tables::new();
    let opens = (tables.signer, Some(tables.script), script(&with_handles([])));
    for receipt in tables.chain.block(&[opens.clone(), opens]).receipts {
        assert_eq!(
            receipt.output,
            Address::from(hex!("1001000000000000000000000000000000000003")).abi_encode()
        );
    }
}

#[test]
fn only_a_live_handle_has_a_code_size() {
    let mut tables = Tables::new();
    let code_size = tables.chain.deploy(sender(8), &hex!("5f353b5f5260205ff3"));
    let size_of = |n| (code_size, handle(n).abi_encode());
    assert_eq!(tables.code(&with_handles([size_of(3)])), 1);
    assert_eq!(tables.code(&with_handles([size_of(4)])), 0);
    assert_eq!(tables.code(&[size_of(1)]), 0);
}

#[test]
fn static_call_changes_handles_but_no_rows() {
    let mut tables = Tables::new();
    let code = [
        &hex!("365f5f37 5f5f365f73")[..],
        &tables.script[..],
        &hex!("5afa 3d5f5f3e 602957 3d5ffd 5b3d5ff3"),
    ];
    let viewer = tables.chain.deploy(sender(8), &code.concat());
    let view = |steps| [(viewer, script(&with_handles(steps)))];
    assert_eq!(tables.text(&view([set("a", "x"), get_string(2, "a")])), "x");
    assert_eq!(tables.run(&view([set("a", "x"), insert_entry("k")])).0, status::REVERT);
    assert!(tables.column("k", "{}").is_empty());
}

#[test]
fn unknown_function_returns_nothing_and_succeeds() {
    let mut tables = Tables::new();
    for input in [vec![], vec![1, 2, 3, 4]] {
        for to in [
            TABLE_FACTORY,
            KV_TABLE_FACTORY,
            CNS,
            handle(1),
            handle(2),
            handle(3),
            handle(4),
            handle(5),
        ] {
            let steps = with_handles([select_rows("k"), open(KV_TABLE_FACTORY, "t"), (to, input.clone())]);
            assert_eq!(tables.output(&steps), Bytes::new());
        }
        assert_eq!(tables.code(&[(CRUD, input)]), -50_101);
    }
}

#[test]
fn values_are_text() {
    let mut tables = Tables::new();
    let a = || String::from("a");
    let address = Address::repeat_byte(0xab);
    let [get_int, get_uint, get_address] = [
        step(handle(2), Entry::getIntCall::new((a(),))),
        step(handle(2), Entry::getUIntCall::new((a(),))),
        step(handle(2), Entry::getAddressCall::new((a(),))),
    ];
    for (set, text, get, value) in [
        (
            step(handle(2), Entry::set_0Call::new((a(), int(-12)))),
            "-12".into(),
            &get_int,
            int(-12).abi_encode(),
        ),
        (
            step(handle(2), Entry::set_0Call::new((a(), I256::MIN))),
            I256::MIN.to_string(),
            &get_int,
            I256::MIN.abi_encode(),
        ),
        (
            step(handle(2), Entry::set_1Call::new((a(), U256::MAX))),
            U256::MAX.to_string(),
            &get_uint,
            U256::MAX.abi_encode(),
        ),
        (
            step(handle(2), Entry::set_3Call::new((a(), address))),
            "ab".repeat(20),
            &get_address,
            address.abi_encode(),
        ),
        (
            set("a", &address.to_string()),
            address.to_string(),
            &get_address,
            address.abi_encode(),
        ),
    ] {
        assert_eq!(tables.text(&with_handles([set.clone(), get_string(2, "a")])), text);
        assert_eq!(tables.output(&with_handles([set, get.clone()])), value);
    }
    let value = set("a", &"x".repeat(40));
    let first = tables.output(&with_handles([
        value.clone(),
        step(handle(2), Entry::getBytes32Call::new((a(),))),
    ]));
    let both = tables.output(&with_handles([
        value.clone(),
        step(handle(2), Entry::getBytes64Call::new((a(),))),
    ]));
    assert_eq!(first[..], [b'x'; 32]);
    assert_eq!(both, [&[b'x'; 40][..], &[0; 24]].concat());
    tables.raises(&with_handles([value, get_address]), "no address");
    for text in ["1.5", "-", "1_0", &"9".repeat(78)] {
        tables.raises(&with_handles([set("a", text), get_int.clone()]), "no decimal integer");
    }
}

#[test]
fn missing_field_is_empty_and_no_integer() {
    let mut tables = Tables::new();
    let a = || (String::from("a"),);
    assert_eq!(tables.text(&with_handles([get_string(2, "a")])), "");
    assert_eq!(
        tables.code(&with_handles([step(handle(2), Entry::getAddressCall::new(a()))])),
        0
    );
    assert_eq!(
        tables.code(&with_handles([step(handle(2), Entry::getBytes32Call::new(a()))])),
        0
    );
    tables.raises(
        &with_handles([step(handle(2), Entry::getIntCall::new(a()))]),
        "is missing",
    );
}

#[test]
fn bytes_that_are_no_utf8_are_stored_as_they_are() {
    let mut tables = Tables::new();
    let raw = |(to, input): Step| {
        let (selector, rest) = input.split_at(4);
        let rest = rest.iter().map(|byte| if *byte == b'#' { 0xff } else { *byte });
        (to, selector.iter().copied().chain(rest).collect())
    };
    assert_eq!(
        tables.code(&with_handles([raw(set("a", "##")), raw(insert_entry("#"))])),
        1
    );
    let first = step(handle(4), Entries::getCall::new((int(0),)));
    let output = tables.output(&with_handles([raw(select_rows("#")), first, get_string(5, "a")]));
    assert_eq!(Bytes::abi_decode(&output).unwrap()[..], [0xff; 2]);
    assert!(tables.column("\u{fffd}", "{}").is_empty());
}

#[test]
fn insert_fills_in_the_key_and_update_leaves_it() {
    let mut tables = Tables::new();
    let steps = [
        set("id", "other"),
        set("a", "1"),
        insert_entry("k"),
        set("a", "2"),
        insert_entry("k"),
    ];
    assert_eq!(tables.code(&with_handles(steps)), 1);
    assert_eq!(
        tables.code(&with_handles([set("id", "other"), set("b", "3"), update_rows("k")])),
        2
    );
    let expected = r#"[{"a":"1","b":"3","id":"k"},{"a":"2","b":"3","id":"k"}]"#;
    assert_eq!(tables.text(&[select("k", "{}")]), expected);
    assert_eq!(tables.code(&with_handles([remove_rows("other")])), 0);
    assert_eq!(tables.code(&with_handles([remove_rows("k")])), 2);
}

#[test]
fn unknown_field_long_key_and_bad_index_are_exceptions() {
    let mut tables = Tables::new();
    tables.raises(&with_handles([set("c", ""), insert_entry("k")]), r#"no field "c""#);
    tables.raises(&with_handles([set("c", ""), update_rows("k")]), r#"no field "c""#);
    tables.raises(&with_kv_handles([set("c", ""), kv_set("k")]), r#"no field "c""#);
    assert_eq!(tables.code(&with_handles([insert_entry(&"k".repeat(255))])), 1);
    let key = "k".repeat(256);
    tables.raises(&with_handles([insert_entry(&key)]), "-50005");
    tables.raises(&with_kv_handles([kv_set(&key)]), "-50005");
    tables.raises(&[insert(&key, "{}")], "-50005");
    tables.fill("k", &[1]);
    for index in [1, -1] {
        let get = step(handle(4), Entries::getCall::new((int(index),)));
        tables.raises(&with_handles([select_rows("k"), get]), "there are 1 entries");
    }
}

#[test]
fn kv_table_keeps_one_row_and_merges_fields() {
    let mut tables = Tables::new();
    let get = step(handle(1), KvTable::getCall::new(("k".into(),)));
    assert_eq!(
        tables.output(&with_kv_handles([get.clone()])),
        [B256::ZERO; 2].abi_encode()
    );
    assert_eq!(
        tables.code(&with_kv_handles([set("a", "1"), set("b", "2"), kv_set("k")])),
        1
    );
    assert_eq!(tables.code(&with_kv_handles([set("b", "3"), kv_set("k")])), 1);
    assert_eq!(tables.text(&[select("k", "{}")]), r#"[{"a":"1","b":"3","id":"k"}]"#);
    assert_eq!(
        tables.output(&with_kv_handles([get.clone()])),
        (true, handle(3)).abi_encode()
    );
    assert_eq!(tables.text(&with_kv_handles([get, get_string(3, "b")])), "3");
}
