//! 0x1004: names of contracts.

use super::*;

const ADDRESS: &str = "0x00000000000000000000000000000000000000aB";

fn by_version(name: &str, version: &str) -> Step {
    step(CNS, Cns::selectByNameAndVersionCall::new((name.into(), version.into())))
}

fn address_of(name: &str, version: &str) -> Step {
    step(CNS, Cns::getContractAddressCall::new((name.into(), version.into())))
}

#[test]
fn versions_are_found_by_name_in_their_order() {
    let mut tables = Tables::new();
    for version in ["2", "1"] {
        assert_eq!(tables.code(&[register("Shop", version, ADDRESS, r#"["x"]"#)]), 1);
    }
    let row = |version| format!(r#"{{"abi":"[\"x\"]","address":"{ADDRESS}","name":"Shop","version":"{version}"}}"#);
    let all = step(CNS, Cns::selectByNameCall::new(("Shop".into(),)));
    assert_eq!(tables.text(&[all]), format!("[{},{}]", row(2), row(1)));
    assert_eq!(tables.text(&[by_version("Shop", "1")]), format!("[{}]", row(1)));
    assert_eq!(tables.code(&[address_of("Shop", "1")]), 0xab);
    assert_eq!(tables.text(&[by_version("Sho", "p1")]), "[]");
    tables.raises(&[address_of("Shop", "3")], "no contract is registered");
}

#[test]
fn refusals_have_fisco_s_code_or_exception() {
    let mut tables = Tables::new();
    let longest = "n".repeat(128);
    let long = "n".repeat(129);
    assert_eq!(tables.code(&[register(&longest, &longest, &ADDRESS[2..], "")]), 1);
    assert_eq!(tables.code(&[register(&longest, &longest, ADDRESS, "")]), -51_200);
    assert_eq!(tables.code(&[register("Shop", &long, ADDRESS, "")]), -51_201);
    assert_eq!(tables.code(&[register("Shop", "1", "0x12", "")]), -50_102);
    tables.raises(&[register(&long, "1", ADDRESS, "")], "-50005");
}

#[test]
fn abi_of_40_kb_is_stored_and_slows_no_other_version() {
    let mut tables = Tables::new();
    let abi = "a".repeat(40_000);
    let work: Vec<_> = ["1", "2", "3"]
        .map(|version| tables.work(register("Shop", version, ADDRESS, &abi)))
        .into();
    assert_eq!(work[1], work[2]);
    assert!(tables.text(&[by_version("Shop", "2")]).contains(&abi));
}
