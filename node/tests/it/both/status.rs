//! The status that a node reports.

use std::fs;

use alloy_primitives::keccak256;
use althing_types::genesis::{genesis_hash, parse_genesis};
use serde_json::{Value, json};

use super::edition;
use super::folder::Folder;
use super::running::Running;

#[test]
fn loopback_status_reports_groups_and_live_members() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    running.until("ready", |running| running.page("/readyz") == "ready\n");
    let status = running.ask("althing_status", json!([]))["result"].clone();
    let read = |file: &str| fs::read_to_string(folder.file(file)).unwrap();
    let genesis = parse_genesis("group.1.genesis", &read("conf/group.1.genesis")).unwrap();
    let group = &status["groups"]["1"];
    let hex = |hash: alloy_primitives::B256| json!(format!("{hash:#x}"));
    assert_eq!(
        group["genesisHash"],
        hex(genesis_hash(&genesis, edition().suite().hash_fn())),
        "{status}"
    );
    assert_eq!(group["settingsDigest"], hex(keccak256(read("conf/group.1.ini"))));
    assert_eq!(
        (&group["height"], &group["view"], &group["peers"]),
        (&json!(0), &json!(0), &json!(0))
    );
    let block = running.ask("getBlockHashByNumber", json!([1, "0x0"]));
    assert_eq!(group["blockHash"], block["result"]);
    for field in ["sealers", "live"] {
        assert_eq!(group[field], json!([folder.node_id]), "{field}");
    }
    assert_eq!(
        (&group["leader"], &group["role"]),
        (&json!(folder.node_id), &json!("sealer"))
    );
    assert_eq!(
        (&group["inSync"], &group["halted"], &group["notReady"]),
        (&json!(true), &Value::Null, &Value::Null)
    );
    assert_eq!(
        (&status["version"], &status["nodeId"]),
        (&json!("0.1.0"), &json!(folder.node_id))
    );
    assert_eq!(status["protocolVersion"], althing_execution::PROTOCOL_VERSION_MAX);
    assert!(status["startedAt"].as_u64().unwrap() > 1_700_000_000);
}

#[test]
fn node_tells_its_edition_and_its_peers_without_a_group() {
    let folder = Folder::new();
    folder.replace("config.ini", "[rpc]", "\u{feff}[rpc]");
    let running = super::voted::start(&folder);
    let version = running.ask("getClientVersion", json!([]))["result"]["FISCO-BCOS Version"].clone();
    let is_sm = super::edition().cryptography().sm_crypto();
    assert_eq!(version, if is_sm { "2.11.0 gm" } else { "2.11.0" });
    assert_eq!(running.ask("getPeers", json!([99]))["result"], json!([]));
    assert_eq!(
        running.ask("getNodeIDList", json!([99]))["result"],
        json!([folder.node_id])
    );
}

#[test]
fn cache_has_the_size_that_max_capacity_names() {
    let folder = Folder::new();
    folder.write("conf/group.1.ini", "[storage]\nmax_capacity=256\n");
    Running::start(&folder.file("config.ini"), folder.ports).until_said("cache of 256 MiB");
}
