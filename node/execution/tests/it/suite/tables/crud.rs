//! 0x1002: its JSON and its codes.

use super::*;

#[test]
fn entry_takes_any_scalar_and_select_escapes_it() {
    let mut tables = Tables::new();
    assert_eq!(tables.code(&[insert("k", r#" {"a": 1.50, "b": "\"\n\u00e9"} "#)]), 1);
    assert_eq!(tables.code(&[insert("k", r#"{"a": null, "b": true}"#)]), 1);
    let expected = r#"[{"a":"1.50","b":"\"\né","id":"k"},{"a":"","b":"true","id":"k"}]"#;
    assert_eq!(tables.text(&[select("k", "{}")]), expected);
    assert_eq!(tables.text(&[select("other", "{}")]), "[]");
}

#[test]
fn failures_return_fisco_s_codes() {
    let mut tables = Tables::new();
    let four = || {
        (
            String::from("missing"),
            String::from("k"),
            String::from("{}"),
            String::new(),
        )
    };
    let five = ("missing".into(), "k".into(), "{}".into(), "{}".into(), String::new());
    for (step, code) in [
        (step(CRUD, Crud::insertCall::new(four())), -50_100),
        (step(CRUD, Crud::updateCall::new(five)), -50_100),
        (step(CRUD, Crud::removeCall::new(four())), -50_100),
        (step(CRUD, Crud::selectCall::new(four())), -50_100),
        (insert("k", ""), -51_500),
        (insert("k", "[]"), -51_500),
        (insert("k", r#"{"a":{}}"#), -51_500),
        (insert("k", "{} x"), -51_500),
        (update("k", "{", "{}"), -51_500),
        (update("k", "{}", "{"), -51_501),
        (remove("k", r#"{"a":"1"}"#), -51_501),
        (select("k", r#"{"limit":{"limit":"1"}}"#), -51_501),
        (select("k", r#"{"a":{"like":"1"}}"#), -51_502),
        (update("k", r#"{"id":"other"}"#, "{}"), -51_503),
    ] {
        assert_eq!(tables.code(&[step]), code);
    }
    tables.raises(&[insert("k", r#"{"c":"1"}"#)], r#"no field "c""#);
}

#[test]
fn both_selector_sets_work_in_every_group() {
    let mut tables = Tables::new();
    let mut steps = with_handles([set("a", "1"), insert_entry("k"), select("k", "{}")]);
    let keccak = hex!("f23f63c9 13db9346 7857d7c9 e942b516 31afac36 983c6c4f");
    let sm3 = hex!("59a48b65 5887ab24 c74f8caf 1a391cb4 4c6f30c0 7388111f");
    for (selectors, rows) in [(keccak, 1), (sm3, 2)] {
        for ((_, input), selector) in steps.iter_mut().zip(selectors.chunks(4)) {
            input[..4].copy_from_slice(selector);
        }
        assert_eq!(tables.text(&steps).matches("id").count(), rows);
    }
}
