//! The status that a node reports.

use std::fs;

use alloy_primitives::{Address, address, keccak256};
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::Consensus::{addObserverCall, addSealerCall, removeCall};
use althing_types::genesis::{genesis_hash, parse_genesis};
use serde_json::{Value, json};

use super::account::Account;
use super::edition;
use super::folder::{Folder, genesis};
use super::running::Running;
use super::voted::receipt;

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");

/// The status of group 1.
pub(super) fn group(node: &Running) -> Value {
    node.ask("althing_status", json!([]))["result"]["groups"]["1"].take()
}

/// A node with the genesis of the group that `sealer` has alone.
pub(super) fn newcomer(sealer: &Folder) -> Folder {
    let other = sealer.beside();
    other.write("conf/group.1.genesis", genesis(&[&sealer.node_id], 1));
    let address = format!("127.0.0.1:{}", sealer.ports.p2p);
    other.write("nodes.json", json!({"nodes": [address]}).to_string());
    other
}

pub(super) fn observer_call(node: &Folder) -> Vec<u8> {
    let node = node.node_id.clone();
    addObserverCall { node }.abi_encode()
}

/// Changes the members of a group without a committee.
pub(super) fn call(account: &mut Account<'_>, input: Vec<u8>) {
    receipt(account.running, &account.send(CONSENSUS, input, 5_000_000).unwrap());
}

#[test]
fn node_says_that_it_is_joining_then_a_member_then_removed() {
    let one = Folder::new();
    let other = newcomer(&one);
    let sealer = super::voted::start(&one);
    let start = || Running::start(&other.file("config.ini"), other.ports);
    let says = |node: &Running, role: &str, readiness: &str| {
        node.until(role, |node| {
            let pages = ["/readyz", "/readyz?group=1"].map(|path| node.page(path));
            group(node)["role"] == role && pages.iter().all(|page| page.starts_with(readiness))
        });
        let removed = format!("althing_removed{{group=\"1\"}} {}\n", u8::from(role == "removed"));
        assert!(node.page("/metrics").contains(&removed));
        let status: Value = serde_json::from_str(&node.page("/status")).unwrap();
        assert_eq!(status["groups"]["1"]["role"], role);
    };
    let node = start();
    let mut account = Account::new(&sealer, 1);
    says(&node, "joining", "this node is joining group 1");
    call(&mut account, observer_call(&other));
    says(&node, "observer", "ready");
    let id = other.node_id.clone();
    call(&mut account, removeCall { node: id }.abi_encode());
    says(&node, "removed", "this node was removed from group 1");
    drop(node);
    says(&start(), "removed", "this node was removed from group 1");
}

#[test]
fn node_joins_through_a_sealer_that_its_genesis_does_not_list() {
    let founder = Folder::new();
    let successor = newcomer(&founder);
    let first = super::voted::start(&founder);
    call(&mut Account::new(&first, 1), observer_call(&successor));
    let mut second = super::voted::start(&successor);
    second.until_barrier_is_committed();
    let node = successor.node_id.clone();
    call(&mut Account::new(&first, 2), addSealerCall { node }.abi_encode());
    second.until("it seals", |second| group(second)["role"] == "sealer");
    let node = founder.node_id.clone();
    call(&mut Account::new(&second, 3), removeCall { node }.abi_encode());
    first.until("it learns of its removal", |first| group(first)["role"] == "removed");
    drop(first);

    // The joining node and the sealer are connected before either has a reason to tell the other of the group.
    let late = newcomer(&founder);
    let address = format!("127.0.0.1:{}", successor.ports.p2p);
    late.write("nodes.json", json!({"nodes": [address]}).to_string());
    let third = Running::start(&late.file("config.ini"), late.ports);
    third.until("it is connected", |third| {
        third.ask("getPeers", json!([1]))["result"][0].is_object()
    });
    assert_eq!(third.ask("net_peerCount", json!([]))["result"], "0x0");
    call(&mut Account::new(&second, 4), observer_call(&late));
    third.until("it has joined", |third| group(third)["role"] == "observer");
}

#[test]
fn status_reports_the_disk_without_a_request_for_metrics() {
    let folder = Folder::new();
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    running.until("ready", |running| running.page("/readyz") == "ready\n");
    running.until("the disk is measured", |running| {
        let disk = running.ask("althing_status", json!([]))["result"]["disk"].take();
        let bytes = |field: &str| disk[field].as_u64().unwrap_or(0);
        (1..=bytes("sizeBytes")).contains(&bytes("freeBytes")) && disk["growthBytesPerDay"] == 0
    });
}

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
