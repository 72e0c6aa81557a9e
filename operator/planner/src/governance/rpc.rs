//! Builds the JSON-RPC requests for governance that go to a node's `/group/<id>` endpoint, and parses the responses.
//! The caller performs the I/O.

use alloy_primitives::{Bytes, LogData, U64};
use althing_governance::logs::{Removals, removal_topics, removals};
use althing_governance::{BlockTime, abi};
use althing_jsonrpc::{self as jsonrpc, batch};
use althing_types::genesis::Cryptography;
use althing_types::rpc_code::{DUPLICATE, FORKED};
use althing_types::text::shortened;
use althing_types::{B256, HashFn, Recovery};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{ChainView, ResponseError};
use crate::transaction::SignedTransaction;

/// The numbers of recent blocks to search for votes if a node refuses to search the whole chain. Even a pruned ledger
/// keeps the shorter range.
const LOG_BLOCKS: [u64; 2] = [10_000, althing_types::BLOCK_LIMIT_BLOCKS];

/// Builds a batch request for the newest block header and the governance state.
pub fn state_request() -> Value {
    batch([
        // A whole block would make the size of the response depend on the load.
        ("eth_getHeaderByNumber", json!(["latest"])),
        (
            "eth_call",
            json!([{"to": abi::ADDRESS, "data": abi::state()}, "latest"]),
        ),
    ])
}

/// Parses a node's response to [`state_request`].
pub fn parse_state(response: &Value) -> Result<ChainView, ResponseError> {
    let block: Value = parse_result(response, 0)?;
    let number = |field: &str| {
        let found = block.get(field).cloned().unwrap_or_default();
        let number = serde_json::from_value::<U64>(found.clone());
        number
            .map(|number| number.to::<u64>())
            .map_err(|_| ResponseError::Other {
                found: format!("a block whose {field} is {found}"),
            })
    };
    let now = BlockTime {
        height: number("number")?,
        // Capped so that adding a duration cannot overflow, even if the node lies about the time.
        unix_ms: number("timestamp")?.saturating_mul(1_000).min(u64::MAX / 2),
    };
    let found = block.get("hash").cloned().unwrap_or_default();
    let hash = serde_json::from_value(found.clone()).map_err(|_| ResponseError::Other {
        found: format!("a block whose hash is {found}"),
    })?;
    ChainView::read(now, hash, &parse_result::<Bytes>(response, 1)?)
}

/// Builds a batch request for the events of votes and node removals up to block `height`. It searches from block 0,
/// because a vote stays valid for a week, which can be millions of blocks. Shorter ranges are included as fallbacks.
pub fn removals_request(height: u64) -> Value {
    let logs = |from: u64| {
        let filter = json!({
            "address": abi::ADDRESS,
            "topics": [hashes().map(removal_topics).concat()],
            "fromBlock": U64::from(from),
            "toBlock": U64::from(height),
        });
        ("eth_getLogs", json!([filter]))
    };
    let mut calls = vec![logs(0)];
    calls.extend(
        LOG_BLOCKS
            .iter()
            .filter_map(|blocks| Some(logs(height.checked_sub(*blocks)? + 1))),
    );
    batch(calls)
}

/// Parses a response to [`removals_request`], using the longest block range that the node answered. Fails if it
/// answered none.
pub fn parse_removals(response: &Value) -> Result<Removals, ResponseError> {
    let logs: Vec<LogData> = parse_result(response, 0).or_else(|error| {
        (1..=LOG_BLOCKS.len())
            .find_map(|id| parse_result(response, id).ok())
            .ok_or(error)
    })?;
    Ok(hashes().into_iter().flat_map(|hash| removals(&logs, hash)).collect())
}

/// Builds a request for the first transaction of block `height`, which is where a recovery from a lost quorum is
/// recorded.
pub fn recovery_request(height: u64) -> Value {
    batch([(
        "eth_getTransactionByBlockNumberAndIndex",
        json!([U64::from(height), "0x0"]),
    )])
}

/// Extracts the quorum-recovery document from a response to [`recovery_request`]. Fails if the response contains none.
pub fn parse_recovery(response: &Value) -> Result<Recovery, ResponseError> {
    let transaction: Value = parse_result(response, 0)?;
    let input = transaction
        .get("input")
        .and_then(|input| input.as_str()?.parse::<Bytes>().ok());
    let recovery = input.and_then(|input| abi::decode_recover(&input));
    recovery.ok_or_else(|| ResponseError::Other {
        found: "a transaction that records no recovery".to_owned(),
    })
}

/// Returns the hash functions of the standard and SM editions. A group computes its event topics with one of them.
fn hashes() -> [HashFn; 2] {
    [Cryptography::Standard, Cryptography::Sm].map(|edition| crate::suite::of(edition).hash_fn())
}

/// Builds a batch request that submits `transactions` with `eth_sendRawTransaction`.
pub fn send(transactions: &[SignedTransaction]) -> Value {
    batch(
        transactions
            .iter()
            .map(|signed| ("eth_sendRawTransaction", [&signed.raw])),
    )
}

/// Checks that a node accepted all `count` transactions submitted by [`send`], and otherwise returns the first error.
///
/// A transaction rejected as a duplicate counts as accepted. No other transaction of the account has the same
/// `randomid`, so it is already pending or in a block.
pub fn parse_submission(response: &Value, count: usize) -> Result<(), ResponseError> {
    for id in 0..count {
        let error = jsonrpc::find(response, id).ok().and_then(jsonrpc::error);
        if error.is_none_or(|error| error.data != DUPLICATE) {
            parse_result::<Value>(response, id)?;
        }
    }
    Ok(())
}

/// Builds a request for a transaction's receipt in FISCO's format, which includes the return data.
pub fn receipt_request(group: althing_types::GroupId, hash: B256) -> Value {
    batch([("getTransactionReceipt", json!([group, hash]))])
}

/// The error that a block has a transaction, but that the node withholds its receipt because the group has forked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a block has recorded the transaction, but the group has forked, so that block may be abandoned and its result is not shown. \
     Settle the fork (docs/guides/quorum-recovery.md), and then check whether the transaction has counted"
)]
pub struct DisputedReceipt;

/// Extracts the code and the reason that the governance contract returned from a response to [`receipt_request`].
/// Returns `None` if there is no such receipt yet.
///
/// # Errors
///
/// Fails if the transaction is in a block at or above an unsettled fork.
pub fn parse_receipt(response: &Value) -> Result<Option<(i64, String)>, DisputedReceipt> {
    let error = jsonrpc::find(response, 0).ok().and_then(jsonrpc::error);
    if error.is_some_and(|error| error.data == FORKED) {
        return Err(DisputedReceipt);
    }
    let output = |receipt: Value| receipt.get("output")?.as_str()?.parse::<Bytes>().ok();
    let result = parse_result(response, 0)
        .ok()
        .and_then(output)
        .and_then(|it| abi::decode_result(&it));
    Ok(result.map(|(code, reason)| (code, shortened(&reason, 100))))
}

/// Decodes the result of the request `id` of a batch.
fn parse_result<T: DeserializeOwned>(response: &Value, id: usize) -> Result<T, ResponseError> {
    let result = jsonrpc::find(response, id).and_then(jsonrpc::result);
    result.map_err(|error| match error {
        jsonrpc::Error::Refused(error) => ResponseError::Refused {
            message: shortened(&error.message, 1000),
        },
        jsonrpc::Error::Malformed { found } => ResponseError::Other { found },
        jsonrpc::Error::Missing | jsonrpc::Error::Duplicate => ResponseError::Other {
            found: jsonrpc::quote(response),
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receipt_that_a_fork_withholds_is_not_taken_for_a_missing_one() {
        let refused = |data: Value| json!([{"id": 0, "error": {"code": -40010, "message": "not now", "data": data}}]);
        assert_eq!(parse_receipt(&refused(json!(FORKED))), Err(DisputedReceipt));
        assert_eq!(parse_receipt(&refused(Value::Null)), Ok(None));
    }

    #[test]
    fn parse_error_quotes_response_when_it_is_malformed() {
        for (response, says) in [
            (json!({}), "{}"),
            (json!([]), "[]"),
            (
                json!([{"id": 0, "error": {"message": "no such group"}}]),
                "no such group",
            ),
            (json!([{"id": 0, "result": 7}, {"id": 1, "result": "0x"}]), "number"),
            (
                json!([{"id": 0, "result": {"number": "0x1", "timestamp": "0x1", "hash": B256::ZERO}}, {"id": 1, "result": "0x00"}]),
                "not a governance state",
            ),
        ] {
            let error = parse_state(&response).unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
    }

    #[test]
    fn removals_are_sought_in_all_blocks_or_else_the_latest() {
        let request = removals_request(LOG_BLOCKS[0] + 4);
        assert_eq!(request[0]["params"][0]["fromBlock"], "0x0");
        assert_eq!(request[1]["params"][0]["fromBlock"], "0x5");
        let refused = json!({"id": 0, "error": {"message": "too much work"}});
        assert!(parse_removals(&json!([refused, {"id": 2, "result": []}])).is_ok());
        let error = parse_removals(&json!([refused])).unwrap_err();
        assert!(error.to_string().contains("too much work"), "{error}");
    }

    #[test]
    fn a_transaction_that_is_known_already_is_as_good_as_sent() {
        let known = json!([{"id": 0, "error": {"code": -32000, "message": "any text", "data": "Duplicate"}}]);
        parse_submission(&known, 1).unwrap();
        assert!(parse_submission(&known, 2).is_err());
        let refused = json!([{"id": 0, "error": {"code": -32000, "message": "txpool is full"}}]);
        assert_eq!(
            parse_submission(&refused, 1).unwrap_err().to_string(),
            "the node refused: txpool is full"
        );
    }
}
