//! The access log, for each kind of frame.

use serde_json::json;

use super::super::audit::{lines_with, with_access_log};
use super::super::transactions::{fisco, fisco_request};
use super::{Channel, RPC, TOPICS, events, request};

const AMOP_MULTICAST: u16 = 0x35;

#[tokio::test]
async fn access_log_has_calls_transactions_filters_and_topics() {
    let channel = Channel::start(with_access_log(Some(100))).await;
    let mut application = channel.connect(3).await;
    application.send(TOPICS, 1, r#"["prices"]"#).await;
    application.is_served().await;
    let raw = fisco(fisco_request(61)).transaction.raw().clone();
    let sent = application
        .ask(RPC, request("sendRawTransaction", json!([1, raw])))
        .await
        .json();
    assert_eq!(application.next().await.json(), sent, "the hash is sent twice");
    events::ask(&mut application, events::REGISTER, json!({"fromBlock": "1000"})).await;
    application.send(AMOP_MULTICAST, 2, "\x07orderssecret").await;
    application.next().await;

    // No other test enables the access log on the channel.
    let mut lines = lines_with("certificate sdk (key ", &["method", "group", "what"]);
    lines.retain(|line| line.contains(' '));
    assert_eq!(
        lines,
        [
            "channel_subscribe prices",
            "getGroupList []",
            &format!("sendRawTransaction 1 {}", sent["result"].as_str().unwrap()),
            "channel_registerFilter 1 {fromBlock:1000,toBlock:latest,addresses:[],topics:[]}",
            "channel_publish orders",
        ]
    );
}
