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
