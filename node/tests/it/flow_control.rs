//! `[flow_control]` of a node and of a group.

use alloy_primitives::{Address, TxKind};
use serde_json::{Value, json};

use crate::suite::account::Account;
use crate::suite::client::Client;
use crate::suite::folder::{Folder, genesis};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt, start, two_sealers_with};

/// Far more than a limit of one a second lets through before a request times out.
const CALLS: usize = 100;

fn batch(method: &str, params: &Value) -> Value {
    let call = |id| json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params});
    (0..CALLS).map(call).collect()
}

/// The messages of the answers that have the code -40011.
fn refusals(answers: &Value) -> Vec<String> {
    let refused = answers
        .as_array()
        .unwrap()
        .iter()
        .filter(|answer| answer["error"]["code"] == -40011);
    refused.map(|answer| answer["error"]["message"].to_string()).collect()
}

#[test]
fn limit_req_of_a_node_refuses_all_but_the_administrator() {
    let folder = Folder::new();
    folder.replace("config.ini", "[log]", "[flow_control]\nlimit_req=1\n[log]");
    let running = start(&folder);
    let mut client = Client::plain(folder.ports.rpc);
    assert!(client.ask("getBlockNumber", json!([1])).unwrap()["result"].is_string());
    let raw = Account::new(&running, 1).sign(TxKind::Call(Address::ZERO), vec![], 21_000);
    for calls in [
        batch("eth_sendRawTransaction", &json!([raw])),
        batch("getClientVersion", &json!([])),
    ] {
        let refused = refusals(&client.post(&calls).unwrap());
        assert!(
            refused.len() > CALLS / 2 && refused[0].contains("this node serves 1 "),
            "{refused:?}"
        );
        assert!(refusals(&running.ask_together(&calls)).is_empty());
    }
    running.until("the allowance returns", |_| {
        client.ask("getBlockNumber", json!([1])).unwrap()["result"].is_string()
    });
}

#[test]
fn limit_req_of_a_group_leaves_the_other_groups_alone() {
    let folder = Folder::new();
    folder.replace("config.ini", "[log]", "[flow_control]\nlimit_req=80\n[log]");
    folder.write("conf/group.1.ini", "[flow_control]\nlimit_req=1\n");
    folder.write("conf/group.2.genesis", genesis(&[&folder.node_id], 2));
    let _running = start(&folder);
    let mut client = Client::plain(folder.ports.rpc);
    let mut refused = |method, params| refusals(&client.post(&batch(method, &params)).unwrap());
    for refused in [
        refused("getBlockNumber", json!(["0x1"])),
        refused("eth_blockNumber", json!([])),
    ] {
        assert!(
            refused.len() > CALLS / 2 && refused[0].contains("group 1"),
            "{refused:?}"
        );
    }
    // Charged to the node, those refusals would have left it nothing.
    assert!(refused("getBlockNumber", json!([2])).is_empty());
}

fn height(node: &Running) -> u64 {
    number(&node.ask("getBlockNumber", json!([1]))["result"])
}

#[test]
fn bandwidth_limit_never_holds_back_consensus() {
    let (_folders, [node, _other]) = two_sealers_with(|folders| {
        for folder in folders {
            let limit = "[flow_control]\noutgoing_bandwidth_limit=0.01\n";
            folder.replace("config.ini", "[log]", &format!("{limit}[log]"));
            folder.write("conf/group.1.ini", limit);
        }
    });
    let mut account = Account::new(&node, 1);
    for _ in 0..3 {
        // More than two minutes' worth each.
        receipt(
            &node,
            &account.send(Address::ZERO, vec![0; 200_000], 5_000_000).unwrap(),
        );
    }
}

#[test]
fn bandwidth_limit_of_a_node_withholds_blocks() {
    withholds_blocks_until_raised("config.ini");
}

#[test]
fn bandwidth_limit_of_a_group_withholds_blocks() {
    withholds_blocks_until_raised("conf/group.1.ini");
}

fn withholds_blocks_until_raised(file: &str) {
    let source = Folder::new();
    let late = source.beside();
    late.write("conf/group.1.genesis", genesis(&[&source.node_id], 1));
    late.write(
        "nodes.json",
        format!("{{\"nodes\": [\"127.0.0.1:{}\"]}}", source.ports.p2p),
    );
    late.replace("config.ini", "level=info", "level=debug");
    for folder in [&source, &late] {
        folder.write("conf/group.1.ini", "[sync]\nallow_free_node=true\n");
    }
    let text = std::fs::read_to_string(source.file(file)).unwrap();
    source.write(file, text + "[flow_control]\noutgoing_bandwidth_limit=0.01\n");
    let sealer = start(&source);
    let mut account = Account::new(&sealer, 1);
    // An answer holds 1 MiB, so the third block needs a second one. The first takes ten minutes' worth.
    for _ in 0..3 {
        receipt(
            &sealer,
            &account.send(Address::ZERO, vec![0; 400_000], 9_000_000).unwrap(),
        );
    }
    let mut follower = Running::start(&late.file("config.ini"), late.ports);
    follower.until("the first answer is imported", |node| height(node) >= 2);
    // It asks again only after a request has timed out.
    follower.until_said("from=3");
    follower.until_said("from=3");
    assert_eq!(height(&follower), 2);
    sealer.stop();
    source.replace(file, "=0.01", "=50");
    let _sealer = start(&source);
    // The follower's barrier transaction adds a block.
    follower.until("the rest is imported", |node| height(node) >= 3);
}
