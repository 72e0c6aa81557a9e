//! Bad input costs its sender only.

use std::sync::atomic::Ordering;
use std::time::Duration;

use althing_rpc::Limits;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::super::chain::access_list;
use super::{Channel, HANDSHAKE, RPC, TOPICS, header, request};

const SHORT: Duration = Duration::from_millis(300);

#[tokio::test]
async fn malformed_frame_ends_its_connection() {
    let channel = Channel::start(Limits::default()).await;
    let frame = |kind, body: &str| [&header(42 + body.len() as u32, kind, 1), body.as_bytes()].concat();
    for bytes in [
        header(41, RPC, 1),
        header(u32::MAX, RPC, 1),
        frame(HANDSHAKE, "{"),
        frame(HANDSHAKE, r#"{"minimumSupport":4,"maximumSupport":5}"#),
        frame(TOPICS, "[1]"),
    ] {
        let mut application = channel.connect(1).await;
        application.write(&bytes).await;
        assert_eq!(application.try_next().await, None);
    }
    channel.until_closed("malformed", 5).await;
}

#[tokio::test]
async fn connection_outlasts_an_oversized_request_or_unknown_kind() {
    let channel = Channel::start(Limits {
        body_bytes: 100_000,
        ..Limits::default()
    })
    .await;
    let mut application = channel.connect(3).await;
    let padded = |bytes: usize| request("getGroupList", json!([])) + &" ".repeat(bytes);
    assert_eq!(
        application.ask(RPC, padded(90_000)).await.json()["result"],
        json!([1, 2])
    );
    assert_eq!(
        application.ask(RPC, padded(100_000)).await.json()["error"]["code"],
        -32007
    );
    application.send(0x777, 1, "?").await;
    application.is_served().await;
}

#[tokio::test]
async fn unfinished_frame_ends_its_connection() {
    let channel = Channel::start(Limits {
        arrival_timeout: Duration::from_secs(2),
        ..Limits::default()
    })
    .await;
    let mut applications = [channel.connect(1).await, channel.connect(1).await];
    applications[0].write(&[0]).await;
    applications[1].write(&header(1 << 20, RPC, 1)).await;
    channel.until_closed("unfinished", 2).await;
}

#[tokio::test]
async fn idle_connection_is_closed() {
    let channel = Channel::start(Limits {
        channel_idle_timeout: SHORT,
        ..Limits::default()
    })
    .await;
    assert_eq!(channel.connect(1).await.try_next().await, None);
    channel.until_closed("idle", 1).await;
}

#[tokio::test]
async fn too_many_or_too_long_topics_end_their_connection() {
    let channel = Channel::start(Limits::default()).await;
    let many: Vec<String> = (0..1025).map(|number| number.to_string()).collect();
    let million = format!("[{}\"a\"]", "\"a\",".repeat(999_999));
    for topics in [million, json!(many).to_string(), json!(["t".repeat(255)]).to_string()] {
        let mut application = channel.connect(1).await;
        application.send(TOPICS, 1, topics).await;
        assert_eq!(application.try_next().await, None);
    }
    channel.until_closed("oversized", 3).await;
}

#[tokio::test]
async fn application_that_never_reads_loses_only_its_connection() {
    let channel = Channel::start(Limits {
        unread_timeout: SHORT,
        ..Limits::default()
    })
    .await;
    channel.server.group.commit((5..105).map(access_list).collect());
    let mut deaf = channel.connect(3).await;
    // Each answer repeats the long id.
    let body = json!({"jsonrpc": "2.0", "id": "i".repeat(60_000), "method": "getGroupList"}).to_string();
    let frame = [&header(42 + body.len() as u32, RPC, 1), body.as_bytes()].concat();
    assert_eq!(super::events::ask(&mut deaf, 0x15, json!({})).await, 0);
    let mut sent = 0;
    while super::soon(deaf.0.write_all(&frame)).await.is_ok() {
        sent += 1;
        assert!(sent < 2000, "the node reads on although it cannot answer");
    }
    channel.until_closed("aborted", 1).await;
    channel.server.until("althing_rpc_channel_filters", 0).await;
    channel.connect(3).await.is_served().await;
}

#[tokio::test]
async fn deaf_connections_make_room_for_others_of_their_certificate() {
    let channel = Channel::start(Limits {
        unread_timeout: Duration::from_secs(3_600),
        ..Limits::default()
    })
    .await;
    let body = json!({"jsonrpc": "2.0", "id": "i".repeat(4_900_000), "method": "getGroupList"}).to_string();
    let mut deaf = Vec::new();
    // More than the certificate's budget. The header shows that the answer is counted.
    for _ in 0..17 {
        let mut application = channel.connect(1).await;
        application.send(RPC, 1, &body).await;
        super::soon(application.0.read_exact(&mut [0; 42])).await.unwrap();
        deaf.push(application);
    }
    channel.connect(3).await.is_served().await;
}

#[tokio::test]
async fn answer_overtakes_the_messages_that_wait() {
    const MULTICAST: u16 = 0x35;
    let channel = Channel::start(Limits::default()).await;
    let mut subscriber = channel.connect(3).await;
    let mut sender = channel.connect(3).await;
    subscriber.send(TOPICS, 1, r#"["flood"]"#).await;
    subscriber.is_served().await;
    let message = [&b"\x06flood"[..], &vec![0; 100_000]].concat();
    for seq in 0..50 {
        sender.send(MULTICAST, seq, &message).await;
        sender.next().await;
    }
    // The sender's copy shows that the node has read the request before it.
    sender.send(TOPICS, 1, r#"["read"]"#).await;
    sender.is_served().await;
    subscriber.send(RPC, 1, "no request").await;
    subscriber.send(MULTICAST, 2, b"\x05read").await;
    sender.next().await;
    let mut kinds = Vec::new();
    for _ in 0..52 {
        kinds.push(subscriber.next().await.kind);
    }
    assert_eq!(kinds.iter().filter(|kind| **kind == MULTICAST).count(), 50);
    assert!(kinds[..25].contains(&RPC), "{kinds:?}");
}

#[tokio::test]
async fn revoked_client_is_disconnected_and_refused() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    channel.tls.is_revoked.store(true, Ordering::Relaxed);
    assert_eq!(channel.server.handle.recheck_clients(), ["revoked"]);
    assert_eq!(application.try_next().await, None);
    assert_eq!(channel.connect(1).await.try_next().await, None);
}

#[tokio::test]
async fn both_ports_share_the_limit_of_connections() {
    let channel = Channel::start(Limits {
        connections: 1,
        ..Limits::default()
    })
    .await;
    let mut application = channel.connect(3).await;
    assert_eq!(channel.server.post("/", "{}").await.0, 503);
    channel.server.shutdown.cancel();
    super::soon(channel.server.handle.stopped()).await;
    assert_eq!(application.try_next().await, None);
}
