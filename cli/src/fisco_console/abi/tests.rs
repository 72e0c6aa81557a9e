use std::fs;

use alloy_primitives::{Address, B256, U256, hex, keccak256};
use alloy_sol_types::{Panic, Revert, SolError, SolValue};
use serde_json::json;

use super::*;

fn abi(items: &[&str]) -> JsonAbi {
    JsonAbi::parse(items.iter().copied()).unwrap()
}

fn outputs(types: &str) -> Vec<alloy_json_abi::Param> {
    Function::parse(&format!("function f() returns ({types})"))
        .unwrap()
        .outputs
}

#[test]
fn arguments_of_every_type_come_back_as_results() {
    let address = format!("0x{}", "ab".repeat(20));
    let function = format!("{address}01020304");
    for (of, word, text) in [
        ("bool", "true", "true"),
        ("int8", "-128", "-128"),
        ("uint256", "0xff", "255"),
        ("address", &address, &address),
        ("function", &function, &function),
        ("bytes2", "0x0102", "0x0102"),
        ("bytes", "0x", "0x"),
        ("bytes", "2021", "0x32303231"),
        ("bytes3", "é", "0xc3a900"),
        ("uint16", "0x1e3", "483"),
        (
            "string[]",
            r#"["a\\b", "{\"a\":1}", it's ]"#,
            r#"["a\\b", "{\"a\":1}", "it's"]"#,
        ),
        ("string", " 'a'\n\u{1b}", r#"" 'a'\u000a\u001b""#),
        ("uint8[2][]", "[[1,2], [3,4]]", "[[1, 2], [3, 4]]"),
        (
            "(string,int16[])[2]",
            r#"[("a, b",[-1]),("",[])]"#,
            r#"[("a, b", [-1]), ("", [])]"#,
        ),
    ] {
        let abi = abi(&[&format!("function f({of} x)")]);
        let (function, input) = invocation(&abi, "f", &[word], hashes()[0]).unwrap();
        assert_eq!(
            returned(&function.inputs, &input[4..]).unwrap().text,
            format!("({text})")
        );
    }
}

#[test]
fn arguments_in_undocumented_forms_are_refused() {
    for (of, word, wanted) in [
        ("uint256", "1ether", "decimal digits"),
        ("uint256", "1e3", "decimal digits"),
        ("uint256", "1_0", "decimal digits"),
        ("uint256", "", "decimal digits"),
        ("uint8", "256", "range of uint8"),
        ("int8", "128", "range of int8"),
        ("int8", "-129", "range of int8"),
        ("address", &"ab".repeat(20), "40 hex digits"),
        ("bytes", "0x0x12", "pairs of hex digits"),
        ("bytes32", "0x12", "64 hex digits"),
        ("bytes2", "abc", "at most 2 bytes"),
        ("uint256[]", "[1ether]", "arrays as"),
        ("uint8[2]", "[1]", "arrays as"),
        ("uint8[]", "[1]2", "arrays as"),
        ("string[]", "[a,]", "arrays as"),
        ("string[]", r#"[{"a":1,"b":2}]"#, "text in quotes"),
        ("(bool,bool)", "(true)", "tuples as"),
    ] {
        let abi = abi(&[&format!("function f({of} x)")]);
        let said = invocation(&abi, "f", &[word], hashes()[0]).unwrap_err().to_string();
        assert!(said.contains(wanted), "{said}");
    }
}

#[test]
fn overloads_are_chosen_by_arguments_or_by_signature() {
    let abi = abi(&["function f(uint8)", "function f(string)", "function f(bool,bool)"]);
    let chosen = |name, words: &[&str]| match invocation(&abi, name, words, hashes()[0]) {
        Ok((function, _)) => function.signature(),
        Err(error) => error.to_string(),
    };
    assert_eq!(chosen("f", &["256"]), "f(string)");
    assert_eq!(chosen("f", &["true", "false"]), "f(bool,bool)");
    assert_eq!(chosen("f(uint8)", &["1"]), "f(uint8)");
    assert!(chosen("f", &["1"]).starts_with("the arguments fit f(uint8) and f(string)"));
    assert!(chosen("f(uint8)", &["-1"]).contains("argument 1 is \"-1\"; accepted: a whole number"));
    assert_eq!(chosen("g", &[]), "the ABI has no function \"g\"; it has: f");
}

#[test]
fn selectors_and_code_follow_the_groups_hash() {
    let abi = abi(&["function unregisterParallelFunctionInternal(address,string)"]);
    let words = [&*Address::ZERO.to_string(), ""];
    let [keccak, sm3] = hashes();
    for (hash, other, wanted) in [(keccak, sm3, hex!("11e3f2af")), (sm3, keccak, hex!("714c65bd"))] {
        let (_, input) = invocation(&abi, "unregisterParallelFunctionInternal", &words, hash).unwrap();
        assert_eq!(input[..4], wanted);
        assert!(creation(&abi, &wanted, &[], hash).is_ok());
        assert!(creation(&abi, &wanted, &[], other).is_err());
    }
}

#[test]
fn events_are_decoded_in_the_order_of_their_parameters() {
    let abi = abi(&["event E(string text, int8 indexed small, string indexed key)"]);
    let [keccak, sm3] = hashes();
    let log = Log {
        address: Address::ZERO,
        topics: vec![sm3(b"E(string,int8,string)"), B256::repeat_byte(0xff), B256::ZERO],
        data: ("a\n",).abi_encode_params().into(),
    };
    let shown = event(&abi, &log, Address::ZERO, sm3);
    assert_eq!(
        shown.text,
        format!(r#"E(text: "a\u000a", small: -1, key: {})"#, B256::ZERO)
    );
    assert_eq!(shown.json["values"], json!(["a\n", "-1", B256::ZERO]));
    let raw = event(&abi, &log, Address::repeat_byte(1), keccak).text;
    assert!(raw.starts_with("topics") && raw.ends_with(&format!(" from {}", Address::ZERO)));
}

#[test]
fn reasons_of_reverts_are_decoded_and_escaped() {
    let abi = abi(&["error Low(uint256 has, string name)"]);
    let mut revert = Revert::from("no\n").abi_encode();
    assert_eq!(reason(&abi, &revert).unwrap(), "no\\u000a");
    revert[..4].copy_from_slice(&hex!("c703cb12"));
    assert_eq!(reason(&abi, &revert).unwrap(), "no\\u000a");
    assert!(
        reason(&abi, &Panic::from(0x11).abi_encode())
            .unwrap()
            .contains("overflow")
    );
    let arguments = (U256::from(3), "a").abi_encode_params();
    let custom = [&keccak256("Low(uint256,string)")[..4], &arguments].concat();
    assert_eq!(reason(&abi, &custom).unwrap(), "Low(3, \"a\")");
    assert_eq!(reason(&abi, &custom[..5]).unwrap(), hex::encode_prefixed(&custom[..5]));
    assert_eq!(reason(&abi, &[]), None);
}

#[test]
fn small_outputs_do_not_unfold_into_huge_values() {
    let words = |words: &[usize]| -> Vec<u8> { words.iter().flat_map(|word| U256::from(*word).abi_encode()).collect() };
    assert_eq!(returned(&outputs("uint8[4000000000][]"), &words(&[32, 0])), None);
    assert_eq!(returned(&outputs("uint8[]"), &words(&[32, usize::MAX])), None);
    assert_eq!(returned(&outputs("bytes"), &words(&[32, usize::MAX])), None);
    // Both inner arrays are the same words.
    assert_eq!(returned(&outputs("uint8[][]"), &words(&[32, 2, 64, 64, 1, 7])), None);
    assert!(returned(&outputs("uint8[][]"), &words(&[32, 2, 64, 128, 1, 7, 1, 7])).is_some());
}

#[test]
fn an_empty_array_costs_as_much_as_one_of_its_items() {
    let empty = |count| vec![Vec::<U256>::new(); count].abi_encode();
    assert!(returned(&outputs("uint256[30000][][]"), &empty(1)).is_some());
    assert_eq!(returned(&outputs("uint256[30000][][]"), &empty(2)), None);
    assert!(returned(&outputs("uint256[3][][]"), &empty(1_000)).is_some());
}

#[test]
fn files_of_solc_foundry_and_hardhat_are_read() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let old =
        json!([{"type": "function", "name": "f", "inputs": [], "outputs": [], "constant": true, "payable": false}]);
    fs::create_dir(folder.join("Forged.sol")).unwrap();
    for (file, text) in [
        ("Old.abi", old.to_string()),
        ("Old.bin", "6001\n".to_owned()),
        (
            "Forged.sol/Forged.json",
            json!({"abi": old, "bytecode": {"object": "0x6001"}}).to_string(),
        ),
        ("Hat.json", json!({"abi": old, "bytecode": "0x6001"}).to_string()),
        (
            "Linked.json",
            json!({"abi": [], "bytecode": "0x73__$ab$__"}).to_string(),
        ),
        ("package.json", "{}".to_owned()),
    ] {
        fs::write(folder.join(file), text).unwrap();
    }
    for word in ["Old", "Forged", "Hat", folder.join("Old.bin").to_str().unwrap()] {
        let artifact = Artifact::find(folder, word).unwrap();
        assert_eq!(artifact.code().unwrap(), [0x60, 1], "{word}");
        assert!(is_view(&artifact.abi.functions["f"][0]));
    }
    let linked = Artifact::find(folder, "Linked").unwrap().code();
    assert!(linked.unwrap_err().to_string().contains("libraries"));
    assert!(
        Artifact::find(folder, "New")
            .unwrap_err()
            .to_string()
            .contains("--contracts")
    );
    let names: Vec<_> = functions_by_contract(folder).into_keys().collect();
    assert_eq!(names, ["Forged", "Hat", "Linked", "Old"]);
}
