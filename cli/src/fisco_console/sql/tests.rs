use alloy_sol_types::SolValue;

use super::*;

/// The strings that a statement passes to its contract, or the error.
fn planned(text: &str) -> String {
    let schema = Schema {
        key: "k".to_owned(),
        fields: vec!["a".to_owned(), "b".to_owned()],
    };
    let call = parse(text)
        .map_err(|error| error.to_string())
        .and_then(|statement| statement.call(&schema).map_err(|error| error.to_string()));
    call.map_or_else(
        |error| error,
        |call| {
            let strings = <(String, String, String)>::abi_decode_params(&call.input[4..]).unwrap();
            <[String; 3]>::from(strings).join(" ")
        },
    )
}

#[test]
fn statements_become_calls_of_fiscos_contracts() {
    for (text, wanted) in [
        (
            "create table t(a varchar(9), k varchar, b int, primary key(k))",
            "t k a,b",
        ),
        ("CREATE TABLE t (k text PRIMARY KEY, `key` text);", "t k key"),
        (
            "insert into t values (fruit, -007, 0xAb)",
            r#"t fruit {"a":"-007","b":"0xAb"}"#,
        ),
        (
            r#"insert into t (a, k) values ('it''s  #"', "x y")"#,
            r##"t x y {"a":"it's  #\""}"##,
        ),
        ("select * from t where k = '/*!1*/ -- #'", "t /*!1*/ -- # {}"),
        (
            "select a from t where a<9 and k=x and a>=1 and b<>'' limit 2 offset 5",
            r#"t x {"a":{"ge":"1","lt":"9"},"b":{"ne":""},"limit":{"limit":"5,2"}}"#,
        ),
        ("update t set a = 1, b = 2b where k = x", r#"t x {"a":"1","b":"2b"}"#),
        (
            "delete from t where k = x limit 5, 2",
            r#"t x {"limit":{"limit":"5,2"}}"#,
        ),
    ] {
        assert_eq!(planned(text), wanted, "{text}");
    }
}

#[test]
fn statements_outside_fiscos_subset_are_refused() {
    let deep = format!("select * from t where {}", "(".repeat(100_000));
    let long = format!("delete from t where k = 1{}", " and a = 1".repeat(50_000));
    for (text, wanted) in [
        ("create table t (a text, b text)", "primary key"),
        ("create table t (a text, b text, primary key(a, b))", "primary key"),
        ("insert into t values (1, 2)", "2 values do not fit the fields k, a, b"),
        ("insert into t (a) values (1)", "the key k needs a value"),
        ("insert into t (k, k) values (1, 2)", "named twice"),
        ("insert into t (k) values (1), (2)", "second row"),
        ("insert into t (k) values (null)", "no null"),
        ("select * from t", "WHERE with the primary key"),
        ("select c from t where k = 1", "no field c"),
        ("select * from t where k = 1 order by a", "found: order"),
        ("select * from t where k = 'a", "Unterminated"),
        ("update t set a = a + 1 where k = 1", "found: +"),
        ("delete from t where k = 1 or a = 2", "found: or"),
        ("delete from t where k = 1; desc t", "found: desc"),
        ("delete from t where k > 1", "compare the key once"),
        ("delete from t where k = 1 and k = 2", "compare the key once"),
        ("delete from t where k = 1 and a like 'x'", "one of ="),
        ("delete from t where k = 1 and a != 1 and a != 2", "one comparison"),
        ("delete from t where k = 1 and a > 1 and a < 1", "no value of a"),
        ("delete from t where k = 1 and a > x", "no integer"),
        ("delete from t where k = box#1 and a = one", "put the value in quotes"),
        ("delete from t where k = box-- and a = one", "put the value in quotes"),
        ("delete from t where k = box/* and a = */", "put the value in quotes"),
        ("delete from t where k = box/*!1*/", "put the value in quotes"),
        (&deep, "the name of"),
        (&long, "one comparison"),
    ] {
        let said = planned(text);
        assert!(said.contains(wanted), "{said}");
    }
}
