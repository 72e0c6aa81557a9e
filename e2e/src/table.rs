//! A FISCO table named `goods`, which is written and read with Ethereum's transactions and calls.

use std::time::Duration;

use alloy_primitives::{Address, Bytes, I256, TxKind, address};
use alloy_sol_types::{SolCall, sol};
use anyhow::ensure;
use serde_json::{Value, json};

use crate::{Account, Rpc};

sol! {
    /// Creates a table.
    function createTable(string table, string keyField, string valueFields) returns (int256);
    /// Appends a row, which is given as JSON.
    function insert(string table, string key, string row, string unused) returns (int256);
    /// Returns the rows of a key that match a condition, as JSON.
    function select(string table, string key, string condition, string unused) returns (string);
}

const TABLE_FACTORY: Address = address!("0000000000000000000000000000000000001001");
const CRUD: Address = address!("0000000000000000000000000000000000001002");
const GAS: u64 = 1_000_000;

async fn send(account: &Account, rpc: &Rpc, to: Address, input: Vec<u8>) -> anyhow::Result<()> {
    let nonce = rpc
        .quantity("eth_getTransactionCount", json!([account.address(), "latest"]))
        .await?;
    // A refusal by these contracts is a negative result, not a failed transaction.
    let call = json!([{"from": account.address(), "to": to, "input": Bytes::from(input.clone())}, "latest"]);
    let result = I256::try_from_be_slice(&rpc.call::<Bytes>("eth_call", call).await?);
    ensure!(result.is_some_and(|it| !it.is_negative()), "{to} answers {result:?}");
    let (raw, hash) = account.sign(nonce, TxKind::Call(to), input.into(), GAS);
    rpc.send_raw(&raw).await?;
    let receipt = rpc.mined(hash, Duration::from_secs(60)).await?;
    ensure!(receipt.status == "0x1", "the transaction to {to} failed");
    Ok(())
}

/// Creates the table.
pub async fn create(account: &Account, rpc: &Rpc) -> anyhow::Result<()> {
    let call = createTableCall::new(("goods".into(), "shelf".into(), "name".into()));
    send(account, rpc, TABLE_FACTORY, call.abi_encode()).await
}

/// Appends a row with this name under the key `top`.
pub async fn add(account: &Account, rpc: &Rpc, name: &str) -> anyhow::Result<()> {
    let row = json!({"name": name}).to_string();
    let call = insertCall::new(("goods".into(), "top".into(), row, String::new()));
    send(account, rpc, CRUD, call.abi_encode()).await
}

/// Returns the names in the rows under the key `top`.
pub async fn names(rpc: &Rpc) -> anyhow::Result<Vec<String>> {
    let call = selectCall::new(("goods".into(), "top".into(), "{}".into(), String::new()));
    let request = json!([{"to": CRUD, "input": Bytes::from(call.abi_encode())}, "latest"]);
    let output: Bytes = rpc.call("eth_call", request).await?;
    let rows: Vec<Value> = serde_json::from_str(&selectCall::abi_decode_returns(&output)?)?;
    Ok(rows
        .iter()
        .filter_map(|row| row["name"].as_str())
        .map(str::to_owned)
        .collect())
}
