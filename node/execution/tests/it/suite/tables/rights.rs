//! The lists of 0x1005 that decide on writes to tables.

use althing_execution::PERMISSION;
use althing_governance::fisco_abi::Permission;

use super::super::permission::{grant_write, insert as grant};
use super::*;

/// Leaves a table to the account `sender(7)`.
fn closed(table: &str) -> Tables {
    let mut tables = Tables::new();
    tables.fill("k", &[1]);
    tables.chain.agree(PERMISSION, &grant(table, &sender(7).to_string()));
    tables
}

#[test]
fn user_table_takes_writes_only_from_its_list() {
    let mut tables = closed("t");
    for steps in [
        vec![insert("k", "{}")],
        vec![update("k", "{}", "{}")],
        vec![remove("k", "{}")],
        with_handles([insert_entry("k")]),
        with_handles([update_rows("k")]),
        with_handles([remove_rows("k")]),
    ] {
        assert_eq!(tables.code(&steps), -50_000);
    }
    tables.raises(&with_kv_handles([kv_set("k")]), "-50000");
    assert_eq!(tables.column("k", "{}"), ["1"]);
    let listed = tables.text(&[step(PERMISSION, Permission::queryByNameCall::new(("t".into(),)))]);
    assert!(listed.ends_with(r#""table_name":"u_t"}]"#), "{listed}");
    tables.signer = sender(7);
    assert_eq!(tables.code(&with_handles([insert_entry("k")])), 1);
    let revoke = Permission::removeCall::new(("t".into(), sender(7).to_string()));
    tables.chain.agree(PERMISSION, &revoke.abi_encode());
    tables.signer = sender(9);
    assert_eq!(tables.code(&[remove("k", "{}")]), 2);
}

#[test]
fn seat_may_be_listed_and_counts_from_the_next_block() {
    let mut tables = Tables::new();
    let (to, input) = insert("k", "{}");
    let closing = (sender(1), Some(PERMISSION), grant("t", &sender(2).to_string()));
    for seat in [2, 3] {
        assert_eq!(tables.chain.code(seat, PERMISSION, closing.2.clone()), 0);
    }
    let executed = tables.chain.block(&[closing, (sender(9), Some(to), input)]);
    assert!(executed.receipts.iter().all(|receipt| receipt.output[..] == word(1)));
    assert_eq!(tables.code(&[insert("k", "{}")]), -50_000);
}

#[test]
fn creating_a_table_needs_the_right_to_deploy() {
    let mut tables = closed("_sys_tables_");
    assert_eq!(tables.code(&[create(TABLE_FACTORY, "u", "id", "a")]), -50_000);
    tables.raises(&[create(KV_TABLE_FACTORY, "u", "id", "a")], "-50000");
    assert_eq!(tables.code(&[insert("k", "{}")]), 1);
    tables.signer = sender(7);
    assert_eq!(tables.code(&[create(TABLE_FACTORY, "u", "id", "a")]), 0);
}

#[test]
fn registering_a_name_needs_its_right() {
    let mut tables = closed("_sys_cns_");
    let steps = [register("Shop", "1", &place(1).to_string(), "")];
    assert_eq!(tables.code(&steps), -50_000);
    tables.signer = sender(7);
    assert_eq!(tables.code(&steps), 1);
}

#[test]
fn contract_s_write_rule_covers_the_tables_that_it_writes() {
    let mut tables = Tables::new();
    assert_eq!(
        tables.chain.code(9, PERMISSION, grant_write(tables.script, sender(7))),
        1
    );
    let creation = create(TABLE_FACTORY, "u", "id", "a");
    let name = register("Shop", "1", &place(1).to_string(), "");
    tables.fill("k", &[1]);
    for write in [
        insert_entry("k"),
        update_rows("k"),
        remove_rows("k"),
        creation,
        insert("k", "{}"),
        name,
    ] {
        tables.raises(&with_handles([write]), "may not write to contract");
    }
    tables.raises(&with_kv_handles([kv_set("k")]), "may not write to contract");
    tables.signer = sender(7);
    assert_eq!(tables.code(&with_handles([insert_entry("k")])), 1);
}

#[test]
fn contract_that_the_signer_did_not_address_must_be_listed() {
    let mut tables = closed("t");
    tables.signer = sender(7);
    let inner = tables.chain.deploy(sender(6), SCRIPT);
    let write = script(&[insert("k", "{}")]);
    let detour = script(&[(tables.script, write.clone())]);
    for input in [write.clone(), detour] {
        assert_eq!(tables.code(&with_handles([(inner, input)])), -50_000);
    }
    tables.chain.agree(PERMISSION, &grant("t", &inner.to_string()));
    assert_eq!(tables.code(&with_handles([(inner, write)])), 1);
}

#[test]
fn contract_that_did_not_create_the_table_must_be_listed() {
    let mut tables = closed("t");
    tables.signer = sender(7);
    // It gains nothing from having the writer as its manager, from another table, or from creating this one again.
    let foreign = tables.chain.deploy(sender(7), SCRIPT);
    for (table, expected) in [("u", 0), ("t", -50_001)] {
        let creation = script(&[create(TABLE_FACTORY, table, "id", "a")]);
        assert_eq!(tables.code(&[(foreign, creation)]), expected);
    }
    let write = script(&[insert("k", "{}")]);
    let detour = script(&[(tables.script, write.clone())]);
    for input in [write.clone(), detour] {
        assert_eq!(tables.code(&[(foreign, input)]), -50_000);
    }
    tables.chain.agree(PERMISSION, &grant("t", &foreign.to_string()));
    assert_eq!(tables.code(&[(foreign, write)]), 1);
}

#[test]
fn constructor_writes_to_the_tables_of_its_deployer() {
    let mut tables = closed("t");
    // Passes the code after these 20 bytes to 0x1002.
    let code = hex!("60143803 8060145f39 5f5f825f5f6110025af1 00");
    let init = [&code[..], &insert("k", r#"{"a":"2"}"#).1[..]].concat();
    assert_eq!(tables.chain.transact(sender(7), None, init).0, status::OK);
    assert_eq!(tables.column("k", "{}"), ["1", "2"]);
}

#[test]
fn payee_of_a_writer_cannot_write_even_to_a_table_that_it_created() {
    let mut tables = closed("u");
    // Passes its input to 0x1001. Then passes the code after these 37 bytes to 0x1002, and returns the result.
    let code = hex!("365f5f37 5f5f365f5f6110015af1 60253803 8060255f39 60205f825f5f6110025af1 595ff3");
    let row = Crud::insertCall::new(("u".into(), "k".into(), "{}".into(), String::new()));
    let payee = tables
        .chain
        .deploy(sender(6), &[&code[..], &step(CRUD, row).1[..]].concat());
    let (_, creation) = create(TABLE_FACTORY, "u", "id", "a");
    for (input, expected) in [(creation, 1), (vec![], -50_000)] {
        let (_, output, _) = tables.chain.call(sender(7), payee, input);
        assert_eq!(output[..32], int(expected).to_be_bytes::<32>());
    }
}
