use althing_crds::examples;
use serde_json::json;

use crate::{refused, with};

#[test]
fn rules_between_fields_refuse_with_their_names() {
    examples::bridge().validate_cel().unwrap();
    for (field, value, words) in [
        ("/spec/threshold", json!(3), "at most the number"),
        (
            "/spec/signers",
            json!([{"agency": "a"}, {"agency": "b"}, {"agency": "c"}, {"agency": "d"}]),
            "more than half",
        ),
        (
            "/spec/foreign/finality",
            json!({"tag": "Safe", "depth": 1}),
            "exactly one of tag",
        ),
    ] {
        refused(with(&examples::bridge(), &[(field, value)]).validate_cel(), words);
    }
}

#[test]
fn chains_and_token_are_fixed_once_deployed() {
    let address = |digit: &str| format!("0x{}", digit.repeat(40));
    let new = examples::bridge();
    let deployed = with(
        &new,
        &[(
            "/spec/contracts",
            json!({"foreign": address("1"), "home": address("2")}),
        )],
    );
    deployed.validate_cel_update(&new).unwrap();
    let corrected = with(&deployed, &[("/spec/contracts/home", json!(address("3")))]);
    corrected.validate_cel_update(&deployed).unwrap();
    for change in [
        [("/spec/group", json!("group-2"))],
        [("/spec/token/address", json!(address("3")))],
        [("/spec/foreign/chainId", json!(5))],
    ] {
        with(&new, &change).validate_cel_update(&new).unwrap();
        refused(with(&deployed, &change).validate_cel_update(&deployed), "immutable");
    }
}
