//! Event filters. The chain begins with one event in block 1 and one in block 2, each with three topics.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_rpc::Limits;
use althing_types::genesis::StateKind;
use serde_json::{Value, json};

use super::super::chain::{MemoryGroup, TOKEN, TRANSFER, access_list};
use super::super::server::node;
use super::{Application, Channel};

pub(super) const REGISTER: u16 = 0x15;
const UNREGISTER: u16 = 0x16;

/// The result of a request about a filter, which differs from one for all events of group 1 by `changes`.
pub(super) async fn ask(application: &mut Application, kind: u16, changes: Value) -> i64 {
    let mut filter =
        json!({"groupID": "1", "filterID": "f", "fromBlock": "1", "toBlock": "latest", "addresses": [], "topics": []});
    filter
        .as_object_mut()
        .unwrap()
        .extend(changes.as_object().unwrap().clone());
    let answer = application.ask(kind, format!("\x01{filter}")).await;
    assert_eq!(answer.body[0], 1, "the empty topic");
    answer.json()["result"].as_i64().unwrap()
}

/// The pages of a filter with a last block.
async fn pages(application: &mut Application, changes: Value) -> Vec<Vec<Value>> {
    assert_eq!(ask(application, REGISTER, changes).await, 0);
    let mut pages = Vec::new();
    loop {
        let pushed = application.next().await;
        assert_eq!((pushed.kind, pushed.seq, pushed.body[0]), (0x1002, 0, b'{'));
        match pushed.json() {
            finished if finished["result"] == 1 => return pages,
            page => pages.push(page["logs"].as_array().unwrap().clone()),
        }
    }
}

#[tokio::test]
async fn filter_from_latest_has_the_current_block_and_new_ones() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    assert_eq!(ask(&mut application, REGISTER, json!({"fromBlock": "latest"})).await, 0);
    assert_eq!(application.next().await.json()["logs"][0]["blockNumber"], "2");
    let head = channel.server.group.commit(vec![access_list(5), access_list(6)]);
    let page = application.next().await.json();
    assert_eq!((&page["result"], &page["filterID"]), (&json!(0), &json!("f")));
    let amount = access_list(6).transaction.nonce().unwrap_or_default() as u8;
    let expected = json!({
        "blockNumber": "3", "blockHash": head.hash, "address": TOKEN, "data": B256::with_last_byte(amount),
        "topics": [TRANSFER, B256::repeat_byte(1), B256::repeat_byte(2)],
        "transactionHash": access_list(6).transaction.hash(), "transactionIndex": "0x1", "logIndex": "0x0",
    });
    assert_eq!(page["logs"][1], expected);
    assert_eq!(ask(&mut application, UNREGISTER, json!({})).await, 0);
    channel.server.until("althing_rpc_channel_filters", 0).await;
    assert_eq!(ask(&mut application, UNREGISTER, json!({})).await, 0);
}

#[tokio::test]
async fn filter_from_a_block_of_the_source_chain_is_refused() {
    let moved = Arc::new(MemoryGroup::new(1, StateKind::Storage).with_genesis_at(3));
    moved.commit(vec![]);
    moved.commit(vec![access_list(5)]);
    let (_, mut node) = node();
    node.groups.insert(node.default.unwrap(), Arc::clone(&moved));
    let channel = Channel::start_on(Limits::default(), moved, node).await;
    let mut application = channel.connect(3).await;
    assert_eq!(ask(&mut application, REGISTER, json!({"fromBlock": "2"})).await, -41003);
    let all = pages(&mut application, json!({"fromBlock": "1", "toBlock": "4"})).await;
    assert_eq!(all.concat().len(), 1);
}

#[tokio::test]
async fn open_position_matches_where_the_event_has_no_topic() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    let one = B256::repeat_byte(1);
    let other = B256::repeat_byte(9);
    for (topics, events) in [
        (json!([TRANSFER, null, null, null]), 2),
        (json!(["", [other, one], [], ""]), 2),
        (json!([null, other]), 0),
        (json!([null, null, null, one]), 0),
    ] {
        let found = pages(&mut application, json!({"toBlock": "2", "topics": topics})).await;
        assert_eq!(found.concat().len(), events, "{topics}");
    }
}

#[tokio::test]
async fn range_ends_after_a_pause_before_its_events_and_one_after_them() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    let registered = std::time::Instant::now();
    assert_eq!(pages(&mut application, json!({"toBlock": "2"})).await.len(), 1);
    assert!(registered.elapsed().as_millis() >= 200);
}

#[tokio::test]
async fn history_comes_in_pages_also_from_one_crowded_block() {
    let channel = Channel::start(Limits::default()).await;
    channel.server.group.commit((5..505).map(access_list).collect());
    let found = pages(&mut channel.connect(3).await, json!({"fromBlock": 0, "toBlock": "3"})).await;
    assert_eq!(found.iter().map(Vec::len).collect::<Vec<_>>(), [2, 390, 110]);
    let hashes: Vec<Value> = found
        .concat()
        .iter()
        .map(|log| log["transactionHash"].clone())
        .collect();
    let expected = [2, 4]
        .into_iter()
        .chain(5..505)
        .map(|nonce| json!(access_list(nonce).transaction.hash()));
    assert_eq!(hashes, expected.collect::<Vec<_>>());
}

#[tokio::test]
async fn bad_filter_is_refused_with_fiscos_code() {
    let channel = Channel::start(Limits {
        subscriptions_per_connection: 1,
        ..Limits::default()
    })
    .await;
    let mut application = channel.connect(3).await;
    for (changes, code) in [
        (json!({"fromBlock": "soon"}), -41000),
        (json!({"topics": ["0x12"]}), -41000),
        (json!({"topics": [null, null, null, null, null]}), -41000),
        (json!({"addresses": vec![TOKEN; 1001]}), -41000),
        (json!({"filterID": "f".repeat(129)}), -41000),
        (json!({"groupID": "7"}), -41002),
        (json!({"groupID": "8"}), -41002),
        (json!({"fromBlock": "latest", "toBlock": "1"}), -41003),
        // This group is still starting.
        (json!({"groupID": "9"}), 0),
        (json!({"filterID": "second"}), -41001),
    ] {
        assert_eq!(
            ask(&mut application, REGISTER, changes.clone()).await,
            code,
            "{changes}"
        );
    }
    assert_eq!(application.ask(REGISTER, "").await.json()["result"], -41000);
}
