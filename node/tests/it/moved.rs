//! A group that continues the block numbers of another chain: what contracts and clients see, and how its ledger is backed
//! up and joined. The simulator covers such groups under faults.

use alloy_primitives::{Address, B256, U256, hex};
use althing_execution::genesis_snapshot::{Entry, Reader, Writer};
use serde_json::{Value, json};

use crate::backups::{backed_up, backup};
use crate::snapshots::{admit, call, height, is_ready, reaches, start, status};
use crate::suite::account::Account;
use crate::suite::folder::Folder;
use crate::suite::running::Running;
use crate::suite::voted::number;

/// The source chain's last block.
const LAST: u64 = 5_000_000;
const LAST_HASH: B256 = B256::repeat_byte(0x50);
const GENESIS: u64 = LAST + 1;
const CONTRACT: Address = Address::repeat_byte(0xc0);
/// Emits an event, and returns `BLOCKHASH` of its input and `NUMBER`.
const CODE: &[u8] = &hex!("5f5fa0 5f35405f52 43602052 60405ff3");

fn quantity(number: u64) -> String {
    format!("{number:#x}")
}

/// Returns the file of the snapshot, and its hash.
fn snapshot() -> (Vec<u8>, B256) {
    let mut file = Vec::new();
    let mut writer = Writer::new(&mut file).unwrap();
    let block = Entry::SourceBlock {
        number: LAST,
        hash: LAST_HASH,
    };
    let contract = Entry::Account {
        address: CONTRACT,
        nonce: 1,
        balance: U256::ZERO,
        code: CODE.into(),
    };
    writer.push(&block).unwrap();
    writer.push(&contract).unwrap();
    let hash = writer.finish().unwrap();
    (file, hash)
}

/// Gives a node a backup target, and a genesis that names the snapshot.
fn moved(folder: Folder, sealer: Option<&Folder>) -> Folder {
    let folder = backed_up(folder, sealer, "");
    let (_, hash) = snapshot();
    let section = format!("[snapshot]\nhash={hash}\nsource_block={LAST}\nsource_block_hash={LAST_HASH}\n\n[tx]");
    folder.replace("conf/group.1.genesis", "[tx]", &section);
    folder
}

/// Starts the only sealer, and loads the snapshot in the block after the genesis block.
fn loaded(folder: &Folder) -> Running {
    let running = start(folder);
    is_ready(&running);
    assert_eq!(height(&running), GENESIS);
    let (file, hash) = snapshot();
    let chunk = Reader::open(&file[..], hash).unwrap().call(0).unwrap();
    let answer = running.ask("althing_loadSnapshot", json!([1, 1, chunk]));
    assert!(answer["error"].is_null(), "{answer}");
    reaches(&running, GENESIS + 1);
    running
}

#[test]
fn contracts_and_clients_see_the_numbers_continue_and_are_sent_to_the_source_for_earlier_blocks() {
    let folder = moved(Folder::new(), None);
    let running = loaded(&folder);
    let result = |method: &str, params: Value| {
        let mut answer = running.ask(method, params);
        assert!(answer["error"].is_null(), "{method}: {answer}");
        answer["result"].take()
    };
    let earliest = result("eth_getBlockByNumber", json!(["earliest", false]));
    assert_eq!(number(&earliest["number"]), GENESIS);
    assert_eq!(earliest["parentHash"], json!(LAST_HASH));

    // A block fails where a call only reads zero, so each hash is read by a transaction.
    let mut account = Account::new(&running, 1);
    let genesis_hash = serde_json::from_value(earliest["hash"].clone()).unwrap();
    for (asked, hash) in [(LAST - 1, B256::ZERO), (LAST, LAST_HASH), (GENESIS, genesis_hash)] {
        let receipt = call(&mut account, CONTRACT, U256::from(asked).to_be_bytes_vec());
        let own = B256::from(U256::from(number(&receipt["blockNumber"])));
        let output = result("getTransactionReceipt", json!([1, receipt["transactionHash"]]))["output"].take();
        assert_eq!(output, hex::encode_prefixed([hash, own].concat()));
    }

    for from in ["earliest", "0x0", "0x1", &quantity(GENESIS)] {
        let logs = result("eth_getLogs", json!([{"fromBlock": from, "address": CONTRACT}]));
        assert_eq!(logs.as_array().unwrap().len(), 3, "from {from}");
    }
    let fees = result("eth_feeHistory", json!(["0x40", "latest", []]));
    assert_eq!(number(&fees["oldestBlock"]), GENESIS);
    let offered = result("eth_capabilities", json!([]));
    assert_eq!(number(&offered["blocks"]["oldestBlock"]), GENESIS);
    assert_eq!(result("debug_traceBlockByNumber", json!(["earliest"])), json!([]));
    assert_eq!(result("getBlockHashByNumber", json!([1, GENESIS])), earliest["hash"]);
    assert!(result("althing_getTransactions", json!([{}]))["next"].is_null());

    let last = quantity(LAST);
    for (method, params) in [
        ("eth_getBlockByNumber", json!(["0x0", false])),
        ("eth_getBlockByNumber", json!([last, false])),
        ("eth_getBlockByHash", json!([LAST_HASH, false])),
        ("eth_getBalance", json!([CONTRACT, last])),
        ("eth_call", json!([{"to": CONTRACT}, last])),
        ("eth_getLogs", json!([{"fromBlock": last}])),
        ("eth_getLogs", json!([{"fromBlock": "0x0", "toBlock": last}])),
        ("getBlockByNumber", json!([1, last, false])),
        ("althing_exportState", json!([1, LAST])),
    ] {
        let answer = running.ask(method, params);
        let message = answer["error"]["message"].as_str().unwrap_or_default();
        let expected = format!("is on the source chain, which has the history up to block {LAST}");
        assert!(message.contains(&expected), "{method}: {answer}");
    }
}

#[test]
fn ledger_is_backed_up_restored_and_joined_whole() {
    let founder = moved(Folder::new(), None);
    let newcomer = moved(founder.beside(), Some(&founder));
    let peers = json!({"nodes": [format!("127.0.0.1:{}", founder.ports.p2p)]});
    newcomer.write("nodes.json", peers.to_string());
    let sealer = loaded(&founder);
    // The first backup is older than any snapshot of the state, so its blocks are executed from the genesis.
    assert_eq!(backup(&founder, "now")["height"], GENESIS + 1);
    assert_eq!(backup(&founder, "verify")["height"], GENESIS + 1);
    let mut account = Account::new(&sealer, 1);
    admit(&mut account, &newcomer);
    for _ in 0..60 {
        call(&mut account, CONTRACT, vec![]);
    }
    let head = height(&sealer);

    let joiner = start(&newcomer);
    reaches(&joiner, head);
    let oldest = json!({"header": 1, "body": 1, "receipt": 1, "state": GENESIS + 50});
    assert_eq!(status(&joiner)["past"]["oldest"], oldest);
    let unknown = joiner.ask("eth_getTransactionReceipt", json!([B256::ZERO]));
    assert_eq!(unknown.get("result"), Some(&Value::Null), "{unknown}");

    for (folder, running) in [(&newcomer, joiner), (&founder, sealer)] {
        let saved = backup(folder, "now")["height"].take();
        running.stop();
        let refusal = backup(folder, "restore --height 5").to_string();
        assert!(refusal.contains("on its source chain"), "{refusal}");
        let restored = backup(folder, "restore");
        assert_eq!(
            (&restored["height"], &restored["firstBlock"]),
            (&saved, &Value::Null),
            "{restored}"
        );
        reaches(&start(folder), head);
    }
}
