//! `althing store verify` names any one wrong row, or its block, in a real chain's store.

use std::time::Duration;

use alloy_primitives::{Address, U256, hex};
use alloy_sol_types::SolCall;
use althing_e2e::{Consortium, Edition, Manifests, StateKind, StorePlan, token, until};
use althing_servers::{Engine, Server};
use serde_json::Value;

use crate::membership::{addObserverCall, id, listed, send};
use crate::room;

const BLOCK: Duration = Duration::from_secs(30);
const DATABASE: &str = "verify";
const COLUMNS: [&str; 14] = [
    "meta",
    "headers",
    "bodies",
    "receipts",
    "transactions",
    "block_hashes",
    "certificates",
    "accounts",
    "slots",
    "code",
    "history",
    "trie",
    "changes",
    "votes",
];

/// Makes blocks with a contract, logs and a change of the sealers, and stops the nodes.
async fn chain(server: &Server, edition: Edition, state: StateKind) -> Consortium {
    let mut manifests = Manifests {
        edition,
        ..Manifests::uniform(2, 1)
    };
    manifests.groups[0].state = state;
    manifests
        .stores
        .insert(0, StorePlan::new(server.uri(DATABASE).unwrap()));
    let consortium = Consortium::start(&manifests).await.unwrap();
    let nodes = consortium.members().unwrap();
    let rpc = nodes[0].rpc(1).unwrap();
    let owner = consortium.account("owner", &rpc).await.unwrap();
    let contract = token::deploy(&owner, &rpc, "VRFY", U256::from(1_000)).await.unwrap();
    let pay = async |nonce: u64| {
        let (raw, hash) = token::transfer(&owner, nonce, contract, Address::repeat_byte(nonce as u8), 1);
        rpc.send_raw(&raw).await.unwrap();
        rpc.mined(hash, BLOCK).await.unwrap();
    };
    pay(1).await;
    if edition == Edition::Standard {
        let seat = consortium.governance("agency-a", &rpc).await.unwrap();
        let demotion = addObserverCall { node: id(&nodes[1]) };
        send(&rpc, &seat, 0, demotion.abi_encode()).await;
        let is_alone = || async { listed(&rpc, "getSealerList").await.len() == 1 };
        until("one sealer is left", BLOCK, is_alone).await.unwrap();
    }
    pay(2).await;
    assert_eq!(verify(&consortium).await["intact"], true, "while the node runs");
    consortium.down().await.unwrap();
    consortium
}

/// Returns the report about the group's store.
async fn verify(consortium: &Consortium) -> Value {
    let mut command = consortium.althing().unwrap();
    let ended = command.args(["-o", "json", "store", "verify"]).output().await.unwrap();
    let report: Value = serde_json::from_slice(&ended.stdout).unwrap_or_else(|_| panic!("{ended:?}"));
    let report = &report["node-0"][0];
    assert_eq!(report["intact"], ended.status.success(), "{ended:?}");
    report.clone()
}

/// Returns whether the report names this row and no other, or refuses the block or the record that it holds.
fn names(report: &Value, column: &str, key: &[u8]) -> bool {
    // A store with another format, identity or genesis may be intact, and just not this node's.
    let is_of_owner = matches!(key, b"format" | b"identity" | b"genesis");
    let error = if is_of_owner { report["error"].as_str() } else { None };
    if let Some(text) = report["refusal"].as_str().or(error) {
        return match (column, key) {
            ("headers" | "bodies" | "receipts" | "certificates", _) => {
                text.contains(&format!("block {}", u64::from_be_bytes(*key.first_chunk().unwrap())))
            }
            ("meta", b"identity") => text.contains("identity") || text.contains("belongs to"),
            ("meta", b"topic-salt") => text.contains("salt of topics"),
            ("meta", _) if key.starts_with(b"sealers/") => text.contains("sealer"),
            ("meta", _) => text.contains(&*String::from_utf8_lossy(key)),
            _ => false,
        };
    }
    // A count does not tell which vote is missing, so a key may be incomplete.
    matches!(&report["findings"].as_array().unwrap()[..], [row] if row["column"] == column && hex::encode(key).starts_with(row["key"].as_str().unwrap()))
}

async fn each_wrong_row_is_named(edition: Edition, state: StateKind) {
    let _room = room::enter().await;
    let server = Server::start(Engine::PostgreSql).unwrap();
    let consortium = chain(&server, edition, state).await;
    let mut unnamed = Vec::new();
    for column in COLUMNS {
        let rows = server.rows(DATABASE, 1, column).unwrap();
        let rows: Vec<_> = rows.into_iter().filter(|(key, _)| !key.starts_with(b"own/")).collect();
        assert_eq!(
            rows.is_empty(),
            column == "trie" && state == StateKind::Storage,
            "{column}"
        );
        // The column of records has a kind of row for each prefix.
        let chosen = match column {
            "meta" => rows
                .chunk_by(|one, next| one.0.get(..6) == next.0.get(..6))
                .map(|same| &same[0])
                .collect(),
            _ => Vec::from_iter(rows.get(rows.len() / 2)),
        };
        for (key, value) in chosen {
            let mut changed = if value.is_empty() { vec![0] } else { value.clone() };
            // Of the changes of a block, only the accounts and slots at the start are ever read from a store.
            let at = if column == "changes" { 16 } else { changed.len() - 1 };
            changed[at] ^= 1;
            let mut other = key.clone();
            *other.last_mut().unwrap() ^= 0x55;
            for (fault, key, wrong, right) in [
                ("changed", key, Some(&changed), Some(value)),
                ("missing", key, None, Some(value)),
                ("added", &other, Some(value), None),
            ] {
                let table = format!("store_1.{column}");
                let name = hex::encode(key);
                let set = |value: Option<&Vec<u8>>| {
                    let insert =
                        |value| format!("INSERT INTO {table} VALUES ('\\x{name}', '\\x{}')", hex::encode(value));
                    let insert = value.map(insert).unwrap_or_default();
                    let statements = format!("DELETE FROM {table} WHERE key = '\\x{name}'; {insert}");
                    server.sql(DATABASE, &statements).unwrap();
                };
                set(wrong);
                let report = verify(&consortium).await;
                if !names(&report, column, key) {
                    unnamed.push(format!("{column} {name} is {fault}: {report}"));
                }
                set(right);
            }
        }
    }
    assert!(unnamed.is_empty(), "{}", unnamed.join("\n"));
    assert_eq!(verify(&consortium).await["intact"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_row_is_named_in_every_column() {
    each_wrong_row_is_named(Edition::Standard, StateKind::Storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_row_is_named_with_sm_and_a_trie() {
    each_wrong_row_is_named(Edition::Sm, StateKind::Mpt).await;
}
