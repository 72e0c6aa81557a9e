//! The rows that a condition selects.

use super::*;

fn on(call: impl SolCall) -> Step {
    step(handle(3), call)
}

#[test]
fn each_function_of_a_condition_selects_its_rows() {
    let mut tables = Tables::new();
    tables.fill("k", &["1", "2", "2", "3", "3", "3", "3", &"ab".repeat(20)]);
    let with = |number| (String::from("a"), int(number));
    let text = |text: &str| (String::from("a"), text.to_owned());
    for (steps, rows) in [
        (vec![], 8),
        (vec![on(Condition::EQ_0Call::new(with(2)))], 2),
        (vec![on(Condition::EQ_1Call::new(text("3")))], 4),
        (
            vec![on(Condition::EQ_2Call::new(("a".into(), Address::repeat_byte(0xab))))],
            1,
        ),
        (vec![on(Condition::NE_0Call::new(with(2)))], 6),
        (vec![on(Condition::NE_1Call::new(text("1")))], 7),
        (vec![on(Condition::GTCall::new(with(2)))], 4),
        (vec![on(Condition::GECall::new(with(2)))], 6),
        (vec![on(Condition::LTCall::new(with(2)))], 1),
        (vec![on(Condition::LECall::new(with(2)))], 3),
        (vec![on(Condition::limit_0Call::new((int(3),)))], 3),
        (vec![on(Condition::limit_0Call::new((int(0),)))], 0),
        (vec![on(Condition::limit_0Call::new((int(-1),)))], 8),
        (vec![on(Condition::limit_1Call::new((int(6), I256::MAX)))], 2),
        // A second EQ replaces the first, and GT with LT combine.
        (
            vec![
                on(Condition::EQ_0Call::new(with(1))),
                on(Condition::EQ_0Call::new(with(3))),
            ],
            4,
        ),
        (
            vec![on(Condition::GTCall::new(with(1))), on(Condition::LTCall::new(with(3)))],
            2,
        ),
    ] {
        let size = [select_rows("k"), step(handle(4), Entries::sizeCall {})];
        assert_eq!(
            tables.code(&with_handles(steps.iter().cloned().chain(size))),
            rows,
            "{steps:?}"
        );
    }
}

#[test]
fn order_is_that_of_64_bit_integers_and_equality_of_text() {
    let mut tables = Tables::new();
    let largest = "9223372036854775807";
    let beyond = "9223372036854775808";
    tables.fill("k", &["10", "", "9", "x", "-3", largest, beyond, "09"]);
    assert_eq!(tables.column("k", r#"{"a":{"ge":"9"}}"#), ["10", "9", largest, "09"]);
    assert_eq!(tables.column("k", r#"{"a":{"lt":"1"}}"#), ["", "-3"]);
    assert_eq!(tables.column("k", r#"{"a":{"eq":"9"}}"#), ["9"]);
    assert!(
        tables
            .column("k", &format!(r#"{{"a":{{"lt":"{beyond}"}}}}"#))
            .is_empty()
    );
}

#[test]
fn row_without_the_field_matches_nothing() {
    let mut tables = Tables::new();
    tables.fill("k", &[1]);
    for operation in [r#""ne":"5""#, r#""eq":"""#, r#""le":"0""#] {
        assert!(tables.column("k", &format!(r#"{{"b":{{{operation}}}}}"#)).is_empty());
    }
    assert_eq!(
        tables.column("k", r#"{"id":{"eq":"other"}}"#),
        ["1"],
        "the key of the call counts"
    );
}

#[test]
fn limit_applies_last_also_to_updates_and_removals() {
    let mut tables = Tables::new();
    tables.fill("k", &[5, 1, 7, 2, 6, 8]);
    let condition = r#"{"limit":{"limit":"1,2"},"a":{"gt":"4"}}"#;
    assert_eq!(tables.column("k", condition), ["7", "6"]);
    assert_eq!(tables.code(&[update("k", r#"{"a":"9"}"#, condition)]), 2);
    assert_eq!(tables.column("k", "{}"), ["5", "1", "9", "2", "9", "8"]);
    assert_eq!(tables.code(&[remove("k", condition)]), 2);
    assert_eq!(tables.column("k", "{}"), ["5", "1", "2", "8"]);
}
