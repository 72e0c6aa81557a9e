//! Nonces, which exist only in Ethereum's transaction formats and so only in the standard edition.

use althing_rpc::Limits;
use serde_json::json;

use crate::suite::chain::legacy;
use crate::suite::server::start;

#[tokio::test]
async fn nonce_and_funds_errors_use_texts_that_tools_match() {
    let server = start(Limits::default()).await;
    for (nonce, words) in [
        (0, "nonce too low: next nonce 4, tx nonce 0"),
        (999, "insufficient funds for gas * price + value"),
    ] {
        let raw = legacy(nonce).transaction.raw().clone();
        let (code, message, _) = server.error("eth_sendRawTransaction", json!([raw])).await;
        assert_eq!(code, -32000);
        assert!(message.starts_with(words), "{message}");
    }
}
