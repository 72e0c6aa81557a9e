use althing_crds::examples;
use althing_crds::v1alpha1::Group;
use serde_json::{Value, json};

use crate::{refused, with};

/// The example, its genesis recorded.
fn recorded() -> Group {
    let hash = json!(format!("0x{}", "5".repeat(64)));
    with(&examples::group(), &[("/status/genesisHash", hash)])
}

#[test]
fn the_example_is_accepted_and_may_be_applied_again() {
    recorded().validate_cel().unwrap();
    recorded().validate_cel_update(&recorded()).unwrap();
}

#[test]
fn a_name_longer_than_its_children_allow_is_refused() {
    with(&recorded(), &[("/metadata/name", json!("n".repeat(40)))])
        .validate_cel()
        .unwrap();
    refused(
        with(&recorded(), &[("/metadata/name", json!("n".repeat(41)))]).validate_cel(),
        "metadata.name",
    );
}

#[test]
fn consortium_and_number_are_immutable() {
    let changed = with(&recorded(), &[("/spec/consortium", json!("other"))]);
    refused(changed.validate_cel_update(&recorded()), "spec.consortium is immutable");
    let changed = with(&recorded(), &[("/spec/groupId", json!(2))]);
    refused(changed.validate_cel_update(&recorded()), "spec.groupId is immutable");
}

/// A change of every field of the genesis but its hash.
fn changes() -> Vec<(&'static str, Value)> {
    vec![
        ("/spec/genesis/timestamp", json!("2026-01-02T00:00:00Z")),
        ("/spec/genesis/sealers", json!(["node-0"])),
        ("/spec/genesis/consensus/timeout", json!("4s")),
        ("/spec/genesis/consensus/heartbeat", json!("10s")),
        ("/spec/genesis/protocolVersion", json!(2)),
        ("/spec/genesis/state", json!("MPT")),
        ("/spec/genesis/snapshotInterval", json!(100)),
        ("/spec/genesis/evmChainId", json!(7)),
        ("/spec/genesis/gasLimit", json!(20_000_000)),
        ("/spec/genesis/blockBytes", json!(65_536)),
        ("/spec/genesis/evmHash", json!("SM3")),
        ("/spec/genesis/fiscoSemantics", json!(true)),
        ("/spec/genesis/privacyContracts", json!(true)),
        (
            "/spec/genesis/extensions",
            json!([{"name": "counter", "version": 1, "address": "0x5001"}]),
        ),
        ("/spec/genesis/snapshot", json!({"hash": format!("0x{:064}", 1)})),
        (
            "/spec/genesis/accounts",
            json!([{"address": format!("0x{:040}", 1), "balance": "1"}]),
        ),
        (
            "/spec/genesis/permissions",
            json!({"read": ["everybody"], "send": [], "deploy": []}),
        ),
        ("/spec/genesis/committee/threshold", json!(66)),
        ("/spec/genesis/committee", Value::Null),
        ("/spec/genesis/predeploys", json!(["Multicall3"])),
        ("/spec/genesis/predeploys", Value::Null),
    ]
}

fn pin(digit: &str) -> (&'static str, Value) {
    ("/spec/genesis/hash", json!(format!("0x{}", digit.repeat(64))))
}

#[test]
fn the_genesis_is_immutable_as_a_whole_optional_fields_included() {
    for change in changes() {
        let changed = with(&recorded(), std::slice::from_ref(&change));
        refused(
            changed.validate_cel_update(&recorded()),
            "spec.genesis is immutable as a whole",
        );
    }
    let settings = with(
        &recorded(),
        &[("/spec/local", Value::Null), ("/spec/agreed", Value::Null)],
    );
    settings.validate_cel_update(&recorded()).unwrap();
}

#[test]
fn a_genesis_can_be_corrected_while_no_record_holds_it() {
    for change in changes() {
        let changed = with(&examples::group(), std::slice::from_ref(&change));
        changed.validate_cel_update(&examples::group()).unwrap();
        let condition = json!([{"type": "InSync", "status": "False", "reason": "GenesisRecordDiffers", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
        let differs = with(&recorded(), &[change, ("/status/conditions", condition)]);
        recorded().validate_cel_update(&differs).unwrap();
    }
}

#[test]
fn a_genesis_hash_is_added_once_and_nothing_slips_in_with_it() {
    let pinned = with(&recorded(), &[pin("5")]);
    pinned.validate_cel_update(&recorded()).unwrap();
    // Another one could never be taken back.
    refused(
        with(&recorded(), &[pin("0")]).validate_cel_update(&recorded()),
        "only its own hash",
    );
    refused(
        recorded().validate_cel_update(&pinned),
        "spec.genesis is immutable as a whole",
    );
    refused(
        with(&pinned, &[pin("1")]).validate_cel_update(&pinned),
        "spec.genesis is immutable as a whole",
    );
    for change in changes() {
        let changed = with(&pinned, std::slice::from_ref(&change));
        refused(
            changed.validate_cel_update(&recorded()),
            "spec.genesis is immutable as a whole",
        );
    }
}

#[test]
fn rule_and_tests_cover_every_genesis_field() {
    let schema = serde_json::to_value(&althing_crds::definitions()[2].spec.versions[0].schema).unwrap();
    let pointer = "/openAPIV3Schema/properties/spec/properties/genesis/properties";
    for field in schema
        .pointer(pointer)
        .unwrap()
        .as_object()
        .unwrap()
        .keys()
        .filter(|field| *field != "hash")
    {
        let prefix = format!("/spec/genesis/{field}");
        assert!(
            changes().iter().any(|(path, _)| path.starts_with(&prefix)),
            "{field} is not among the changes"
        );
    }
}

#[test]
fn only_aura_has_steps_and_it_has_no_heartbeat() {
    let step = [("/spec/genesis/consensus/stepDuration", json!("2s"))];
    refused(with(&recorded(), &step).validate_cel(), "only Aura has a stepDuration");
    let aura = with(&recorded(), &[("/spec/genesis/consensus/type", json!("Aura"))]);
    refused(aura.validate_cel(), "Aura needs stepDuration");
    let aura = with(&aura, &step);
    aura.validate_cel().unwrap();
    let beating = with(&aura, &[("/spec/genesis/consensus/heartbeat", json!("1s"))]);
    refused(beating.validate_cel(), "remove heartbeat");
    with(&recorded(), &[("/spec/genesis/consensus/type", json!("Raft"))])
        .validate_cel()
        .unwrap();
}

#[test]
fn unknown_key_of_the_system_configuration_is_refused() {
    let checked = |key| {
        let settings = json!([{"key": key, "value": "2", "change": 1}]);
        with(&examples::group(), &[("/spec/agreed/systemConfig", settings)]).validate_cel()
    };
    checked("heartbeat").unwrap();
    refused(checked("moons"), "must be one of tx_count_limit");
}
