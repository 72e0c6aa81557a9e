//! What a node answers about blocks and states that it lacks because it is joining, or has joined from a snapshot. `pruning` covers old blocks.

use alloy_primitives::{Address, B256};
use alloy_sol_types::SolCall;
use serde_json::{Value, json};

use crate::pruning::{CONSENSUS, addObserverCall, assert_refers_to, is_syncing, start, status, transaction_queries};
use crate::suite::account::Account;
use crate::suite::client::Client;
use crate::suite::folder::{Folder, genesis};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt};

const CHECKPOINT: &str = "conf/group.1.checkpoint";

/// A running sealer with thirty blocks and a snapshot, and an admitted observer that has never run.
struct Group {
    sealer: Running,
    founder: Folder,
    newcomer: Folder,
    /// The receipt of the first transaction.
    first: Value,
}

impl Group {
    fn new() -> Self {
        let founder = Folder::new();
        let newcomer = founder.beside();
        let text =
            genesis(&[founder.node_id.as_str()], 1).replace("type=storage", "type=storage\nsnapshot_interval=10");
        for folder in [&founder, &newcomer] {
            folder.write("conf/group.1.genesis", &text);
            folder.write("conf/group.1.ini", "[consensus]\nmin_block_generation_time=0\n");
        }
        newcomer.write(
            "nodes.json",
            json!({"nodes": [format!("127.0.0.1:{}", founder.ports.p2p)]}).to_string(),
        );
        let sealer = start(&founder);
        sealer.until("ready", |it| it.page("/readyz") == "ready\n");
        let mut account = Account::new(&sealer, 1);
        let admission = addObserverCall {
            node: newcomer.node_id.clone(),
        };
        let first = receipt(
            &sealer,
            &account.send(CONSENSUS, admission.abi_encode(), 5_000_000).unwrap(),
        );
        for _ in 0..30 {
            receipt(&sealer, &account.send(Address::ZERO, vec![], 21_000).unwrap());
        }
        Self {
            sealer,
            founder,
            newcomer,
            first,
        }
    }
}

#[test]
fn joining_node_says_that_it_syncs_and_names_a_node_to_ask() {
    let group = Group::new();
    // No peer has this block, so the node stays below its checkpoint.
    let checkpoint =
        json!({"height": 500, "hash": B256::repeat_byte(5), "unixMs": 1, "sealers": [group.founder.node_id]});
    let file = json!({"genesis": status(&group.sealer)["genesisHash"], "checkpoint": checkpoint});
    group.newcomer.write(CHECKPOINT, file.to_string());
    let joiner = start(&group.newcomer);
    let names_founder = |answer: Value| answer["error"].to_string().contains(&group.founder.node_id[..8]);
    joiner.until("it hears the sealer", |it| {
        names_founder(it.ask("eth_getHeaderByNumber", json!(["0x1"])))
    });

    let block = &group.first["blockHash"];
    let block_queries = [
        ("eth_getBlockByNumber", json!(["0x1", false])),
        ("eth_getBlockByHash", json!([block, false])),
        ("eth_getBlockReceipts", json!(["0x1"])),
        ("eth_getBalance", json!([CONSENSUS, "0x1"])),
        ("eth_getLogs", json!([{"fromBlock": "0x0"}])),
        ("eth_getLogs", json!([{"fromBlock": "0x1", "toBlock": "0x2"}])),
        ("eth_getLogs", json!([{"blockHash": block}])),
        ("althing_getTransactions", json!([{}])),
        ("getBlockByNumber", json!([1, "0x1", false])),
        ("getBlockByHash", json!([1, block, false])),
    ];
    // The joiner's ledger does not list it yet, so it refuses a client that is no administrator for that reason.
    let mut public = Client::plain(group.newcomer.ports.rpc);
    for (method, params) in transaction_queries(&group.first["transactionHash"])
        .into_iter()
        .chain(block_queries)
    {
        assert!(
            !group.sealer.ask(method, params.clone())["result"].is_null(),
            "{method}"
        );
        let code = if method.starts_with("get") { -40_010 } else { -32_002 };
        assert_refers_to(&joiner.ask(method, params.clone()), code, "Syncing", &group.founder);
        assert!(names_founder(public.ask(method, params).unwrap()), "{method}");
    }
    let progress = json!({"startingBlock": "0x0", "currentBlock": "0x0", "highestBlock": "0x1f4"});
    assert_eq!(public.ask("eth_syncing", json!([])).unwrap()["result"], progress);
    assert_eq!(
        public.ask("getSyncStatus", json!([1])).unwrap()["result"]["isSyncing"],
        true
    );
}

#[test]
fn node_from_a_snapshot_reports_its_oldest_state_and_denies_what_does_not_exist() {
    let group = Group::new();
    let joiner = start(&group.newcomer);
    joiner.until("it has joined", |it| {
        status(it)["height"].as_u64() > Some(30) && is_syncing(it) == [false; 2]
    });
    let offered = &joiner.ask("eth_capabilities", json!([]))["result"];
    assert_eq!(offered["blocks"]["oldestBlock"], "0x0");
    let oldest = number(&offered["state"]["oldestBlock"]);
    assert!(oldest > 1, "{offered}");
    let balance = |height: u64| joiner.ask("eth_getBalance", json!([CONSENSUS, format!("{height:#x}")]));
    assert_eq!(balance(oldest)["result"], "0x0");
    assert_refers_to(&balance(oldest - 1), -32_000, "NoState", &group.founder);
    let trace = joiner.ask("debug_traceTransaction", json!([group.first["transactionHash"]]));
    assert_refers_to(&trace, -32_000, "NoState", &group.founder);

    for (method, params) in [
        ("eth_getTransactionReceipt", json!([B256::ZERO])),
        ("getTransactionByHash", json!([1, B256::ZERO])),
        ("eth_getBlockByHash", json!([B256::ZERO, false])),
        ("eth_getBlockByNumber", json!(["0x100", false])),
    ] {
        assert_eq!(joiner.ask(method, params).get("result"), Some(&Value::Null), "{method}");
    }
}
