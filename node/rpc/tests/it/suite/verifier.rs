//! A client's check of FISCO's proofs. It works on the texts of the JSON, and shares no code with the node but the hash.

use alloy_primitives::hex;
use althing_types::HashFn;
use serde_json::Value;

fn bytes(text: &Value) -> Vec<u8> {
    hex::decode(text.as_str().unwrap().strip_prefix("0x").unwrap()).unwrap()
}

fn significant(number: u64) -> Vec<u8> {
    number.to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect()
}

fn prefixed(base: u8, payload: Vec<u8>) -> Vec<u8> {
    let length = significant(payload.len() as u64);
    match payload.len() {
        short @ ..56 => [vec![base + short as u8], payload].concat(),
        _ => [vec![base + 55 + length.len() as u8], length, payload].concat(),
    }
}

fn string(payload: Vec<u8>) -> Vec<u8> {
    match payload[..] {
        [..0x80] => payload,
        _ => prefixed(0x80, payload),
    }
}

fn data(text: &Value) -> Vec<u8> {
    string(bytes(text))
}

fn number(text: &Value) -> Vec<u8> {
    string(significant(
        u64::from_str_radix(&text.as_str().unwrap()[2..], 16).unwrap(),
    ))
}

fn list(items: &Value, encode: impl Fn(&Value) -> Vec<u8>) -> Vec<u8> {
    prefixed(0xc0, items.as_array().unwrap().iter().flat_map(encode).collect())
}

fn root(index: &Value, item: &[u8], proof: &Value, hash: HashFn) -> String {
    let joined = |side: &Value| -> String { side.as_array().unwrap().iter().map(|it| it.as_str().unwrap()).collect() };
    let mut node = hex::encode(number(index)) + &hex::encode(item);
    for step in proof.as_array().unwrap() {
        let row = format!("{}{node}{}", joined(&step["left"]), joined(&step["right"]));
        node = hex::encode(hash(&hex::decode(row).unwrap()));
    }
    format!("0x{node}")
}

/// The `transactionsRoot` that a proof leads to.
pub(crate) fn transactions_root(index: &Value, transaction_hash: &Value, proof: &Value, hash: HashFn) -> String {
    root(index, &bytes(transaction_hash), proof, hash)
}

/// The `receiptsRoot` that a proof leads to.
pub(crate) fn receipts_root(receipt: &Value, proof: &Value, hash: HashFn) -> String {
    let log = |log: &Value| {
        let fields = [data(&log["address"]), list(&log["topics"], data), data(&log["data"])];
        prefixed(0xc0, fields.concat())
    };
    let fields = [
        data(&receipt["root"]),
        number(&receipt["gasUsed"]),
        data(&receipt["contractAddress"]),
        data(&receipt["logsBloom"]),
        number(&receipt["status"]),
        data(&receipt["output"]),
        number(&receipt["remainGas"]),
        list(&receipt["logs"], log),
    ];
    let hashed = hash(&prefixed(0xc0, fields.concat()));
    root(&receipt["transactionIndex"], hashed.as_slice(), proof, hash)
}
