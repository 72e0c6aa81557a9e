//! Malformed, oversized, deeply nested and slow requests affect only their sender: the next client is still served.

use std::sync::Arc;
use std::time::Duration;

use althing_rpc::{Limits, ServeConfig};
use futures::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::Message;

use super::chain::{NEVER_ENDS, legacy};
use super::server::{PATIENCE, TestServer, config, soon, start, try_start};
use super::transport::{FixedTls, tls};
use super::websocket::Socket;

/// Sends bytes and reads until the node closes the connection.
async fn exchange(server: &TestServer, bytes: &[u8]) -> String {
    let mut stream = TcpStream::connect(server.handle.local_addr).await.unwrap();
    // The node may close while this is being written.
    let _ = stream.write_all(bytes).await;
    let mut answer = Vec::new();
    let read = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut answer)).await;
    let _ = read.expect("the connection stays open");
    String::from_utf8_lossy(&answer).into_owned()
}

async fn still_serves(server: &TestServer) {
    assert!(server.result("eth_chainId", json!([])).await.is_string());
}

/// The same for a server with short timeouts, which a sound request may miss on a busy machine.
async fn serves_at_last(server: &TestServer) {
    let request = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"});
    let ask = async || {
        server
            .client
            .post(server.url("/"))
            .json(&request)
            .send()
            .await?
            .json::<Value>()
            .await
    };
    soon(async { while !ask().await.is_ok_and(|answer| answer["result"].is_string()) {} }).await;
}

fn impatient() -> Limits {
    Limits {
        arrival_timeout: Duration::from_millis(100),
        request_timeout: Duration::from_millis(100),
        idle_timeout: Duration::from_millis(100),
        ..Limits::default()
    }
}

#[tokio::test]
async fn a_body_that_does_not_arrive_is_given_up() {
    let server = start(Limits {
        arrival_timeout: Duration::from_millis(100),
        ..Limits::default()
    })
    .await;
    let begun = b"POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: 1000\r\n\r\n{";
    let answer = exchange(&server, begun).await;
    assert!(answer.starts_with("HTTP/1.1 408 "), "{answer}");
    assert!(answer.contains("the request took too long to arrive"), "{answer}");
    serves_at_last(&server).await;
}

#[tokio::test]
async fn endless_bodies_do_not_block_other_clients() {
    let server = start(Limits {
        arrival_timeout: PATIENCE * 10,
        ..Limits::default()
    })
    .await;
    let begun = b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 16000000\r\n\r\n{";
    let mut held = Vec::new();
    for _ in 0..20 {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.2:0".parse().unwrap()).unwrap();
        let mut stream = socket.connect(server.handle.local_addr).await.unwrap();
        stream.write_all(begun).await.unwrap();
        held.push(stream);
    }
    server.until("althing_rpc_connections", 20).await;
    still_serves(&server).await;
}

#[tokio::test]
async fn a_connection_without_a_request_or_with_half_a_head_is_closed() {
    let server = start(impatient()).await;
    for begun in [&b""[..], b"POST / HTTP/1.1\r\nhost: a\r\nx-slow: "] {
        exchange(&server, begun).await;
    }
    server.until("althing_rpc_connections", 0).await;
    serves_at_last(&server).await;
}

#[tokio::test]
async fn stalled_or_invalid_tls_handshake_is_dropped_and_counted() {
    let server_tls = tls(&[&rustls::version::TLS13]).0;
    let server = try_start(ServeConfig {
        tls: Some(Arc::new(FixedTls(Arc::new(server_tls)))),
        ..config(impatient())
    })
    .await
    .unwrap();
    exchange(&server, b"").await;
    exchange(&server, b"POST / HTTP/1.1\r\nhost: a\r\n\r\n").await;
    server
        .until("althing_rpc_connections_refused_total{reason=\"handshake\"}", 2)
        .await;
    server.until("althing_rpc_connections", 0).await;
}

#[tokio::test]
async fn request_is_refused_when_not_http_or_head_is_too_long() {
    let server = start(impatient()).await;
    let long_head = format!("POST / HTTP/1.1\r\nhost: a\r\nx: {}\r\n\r\n", "y".repeat(1 << 20));
    let many_heads = format!("POST / HTTP/1.1\r\nhost: a\r\n{}\r\n", "x: y\r\n".repeat(10_000));
    for (bytes, status) in [
        (&b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"[..], "400"),
        (b"\x00\xff\x00\xff\r\n\r\n", "400"),
        (b"POST / HTTP/1.1\r\ncontent-length: -1\r\n\r\n", "400"),
        (
            b"POST / HTTP/1.1\r\ncontent-length: 1\r\ncontent-length: 2\r\n\r\n{}",
            "400",
        ),
        (
            b"POST / HTTP/1.1\r\ncontent-length: 99999999999999999999999\r\n\r\n",
            "400",
        ),
        (long_head.as_bytes(), "431"),
        (many_heads.as_bytes(), "431"),
    ] {
        let answer = exchange(&server, bytes).await;
        let shown = String::from_utf8_lossy(&bytes[..bytes.len().min(60)]).into_owned();
        assert!(
            answer.is_empty() || answer.starts_with(&format!("HTTP/1.1 {status} ")),
            "{shown:?}: {answer}"
        );
    }
    serves_at_last(&server).await;
}

#[tokio::test]
async fn body_without_length_is_refused_at_the_limit() {
    let server = start(Limits {
        body_bytes: 1000,
        ..Limits::default()
    })
    .await;
    let chunk = format!("{:x}\r\n{}\r\n", 600, "{".repeat(600));
    let body =
        format!("POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n{chunk}{chunk}");
    let answer = exchange(&server, body.as_bytes()).await;
    assert!(answer.starts_with("HTTP/1.1 413 "), "{answer}");
    assert!(answer.contains("the body is longer than 1000 bytes"), "{answer}");
    still_serves(&server).await;
}

#[tokio::test]
async fn a_malformed_transaction_is_refused_with_an_error() {
    let server = start(Limits::default()).await;
    let sound = legacy(7).transaction.raw().to_vec();
    let mut odd: Vec<Vec<u8>> = (0..sound.len()).map(|length| sound[..length].to_vec()).collect();
    odd.push([&sound[..], &[0]].concat());
    for kind in [0x00, 0x03, 0x04, 0x05, 0x7e, 0x7f, 0x80, 0xbf, 0xc0, 0xff] {
        odd.push(vec![kind]);
        odd.push([&[kind], &sound[..]].concat());
    }
    // Lists that claim to be longer than any memory, and lists within lists.
    odd.push(vec![0xff; 9]);
    odd.push([&[0x02, 0xff][..], &[0x7f; 8]].concat());
    odd.push(vec![0xc1; 100_000]);
    odd.push(vec![0; 1_000_000]);
    for raw in odd {
        let hex = format!("0x{}", raw.iter().map(|b| format!("{b:02x}")).collect::<String>());
        let (code, message, _) = server.error("eth_sendRawTransaction", json!([hex])).await;
        assert_eq!(code, -32000, "{} bytes: {message}", raw.len());
        assert!(message.len() < 500, "{message}");
        let (code, message, _) = server.error("sendRawTransaction", json!([1, hex])).await;
        assert_eq!(code, -32603, "{} bytes: {message}", raw.len());
        assert!(message.len() < 500, "{message}");
    }
    assert!(
        server
            .result("eth_sendRawTransaction", json!([legacy(7).transaction.raw()]))
            .await
            .is_string()
    );
}

#[tokio::test]
async fn an_odd_id_version_or_envelope_is_an_error_or_is_echoed() {
    let server = start(Limits::default()).await;
    for (body, code) in [
        (r#"{"jsonrpc":2,"id":1,"method":"eth_chainId"}"#, Some(-32600)),
        (r#"{"jsonrpc":"2.0","id":1,"method":7}"#, Some(-32600)),
        (
            r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":7}"#,
            Some(-32602),
        ),
        (r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}}"#, Some(-32700)),
        (r#"{"jsonrpc":"2.0","id":null,"method":"eth_chainId"}"#, None),
        ("\u{feff}{}", Some(-32700)),
        ("7", Some(-32700)),
    ] {
        let (_, answer) = server.post("/", body).await;
        match code {
            Some(code) => assert_eq!(answer["error"]["code"], code, "{body}: {answer}"),
            None => assert!(answer["result"].is_string(), "{body}: {answer}"),
        }
    }
    let id = "i".repeat(100_000);
    let (_, answer) = server
        .post(
            "/",
            json!({"jsonrpc": "2.0", "id": id, "method": "eth_nothing"}).to_string(),
        )
        .await;
    assert_eq!(answer["id"], id);
    let (code, message, _) = server.error(&"m".repeat(100_000), json!([])).await;
    assert_eq!(code, -32601);
    assert!(message.len() < 200, "a name is not echoed at any length");
}

#[tokio::test]
async fn web_socket_refuses_long_batch_and_deep_json() {
    let server = start(Limits {
        batch_length: 2,
        ..Limits::default()
    })
    .await;
    let mut socket = Socket::open(&server).await;
    let one = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"});
    socket.send(json!([one, one, one])).await;
    assert_eq!(socket.next().await["error"]["code"], -32010);
    let nested = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    let deep = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"eth_call","params":{nested}}}"#);
    socket.0.send(Message::text(deep)).await.unwrap();
    assert_eq!(socket.next().await["error"]["code"], -32005);
    socket.0.send(Message::text(nested)).await.unwrap();
    let answer = socket.next().await;
    assert!(
        answer["error"].is_object() || answer[0]["error"].is_object(),
        "{answer}"
    );
    socket.0.send(Message::binary(vec![0xff; 1000])).await.unwrap();
    assert_eq!(socket.next().await["error"]["code"], -32700);
    assert!(socket.ask("eth_chainId", json!([])).await["result"].is_string());
}

const UPGRADE: &[u8] = b"GET /group/1 HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
    sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";

async fn upgraded(server: &TestServer) -> TcpStream {
    let mut stream = TcpStream::connect(server.handle.local_addr).await.unwrap();
    stream.write_all(UPGRADE).await.unwrap();
    let mut answer = Vec::new();
    while !answer.ends_with(b"\r\n\r\n") {
        answer.push(stream.read_u8().await.unwrap());
    }
    assert!(answer.starts_with(b"HTTP/1.1 101 "));
    stream
}

#[tokio::test]
async fn upgrade_is_refused_when_a_frame_comes_with_the_handshake() {
    let server = start(Limits::default()).await;
    let answer = exchange(&server, &[UPGRADE, b"\x81\xff\0\0\0\0\x01\0\0\0\r\n\r\n"].concat()).await;
    assert!(answer.starts_with("HTTP/1.1 400 "), "{answer}");
}

#[tokio::test]
async fn web_socket_is_closed_when_unfinished_messages_fill_the_room() {
    let server = start(Limits {
        arrival_timeout: PATIENCE * 10,
        ..Limits::default()
    })
    .await;
    let begun = [&b"\x81\xff\0\0\0\0\x01\0\0\0mask"[..], &vec![0; 15 << 20]].concat();
    let mut held = futures::future::join_all((0..5).map(|_| upgraded(&server))).await;
    // In turns, so that all five find the room full at the same moment. Four fit, so only one may be closed.
    for piece in begun.chunks(16 << 10) {
        for stream in &mut held {
            let _ = stream.write_all(piece).await;
        }
    }
    server.until("althing_rpc_connections", 4).await;
    still_serves(&server).await;
}

#[tokio::test]
async fn web_socket_is_closed_when_a_long_message_does_not_end() {
    let server = start(Limits {
        arrival_timeout: Duration::from_millis(100),
        ..Limits::default()
    })
    .await;
    let mut stream = upgraded(&server).await;
    let begun = [&b"\x81\xff\0\0\0\0\x01\0\0\0mask"[..], &vec![0; 100_000]].concat();
    stream.write_all(&begun).await.unwrap();
    server.until("althing_rpc_connections", 0).await;
}

#[tokio::test]
async fn connection_is_closed_when_the_echo_of_a_long_id_is_not_read() {
    let server = start(Limits {
        unread_timeout: Duration::from_millis(100),
        ..Limits::default()
    })
    .await;
    let body = format!(r#"{{"id":"{}"}}"#, "a".repeat(15 << 20));
    let request = format!(
        "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut stream = TcpStream::connect(server.handle.local_addr).await.unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();
    stream.readable().await.unwrap();
    server.until("althing_rpc_connections", 0).await;
}

#[tokio::test]
async fn batch_is_refused_unsplit_when_it_has_a_million_entries() {
    let server = start(Limits::default()).await;
    let batch = format!("[{}1]", "1,".repeat(1_100_000));
    let mut socket = Socket::open(&server).await;
    socket.0.send(Message::text(batch.clone())).await.unwrap();
    server.until("althing_rpc_connections", 0).await;
    assert_eq!(server.post("/", batch).await.0, 413);
}

#[tokio::test]
async fn room_of_a_long_message_is_free_when_it_is_answered() {
    let server = start(Limits::default()).await;
    let mut socket = Socket::open(&server).await;
    let request = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"}).to_string() + &" ".repeat(70_000);
    for _ in 0..300 {
        socket.0.send(Message::text(request.clone())).await.unwrap();
        assert!(socket.next().await["result"].is_string());
    }
}

#[tokio::test]
async fn subscription_is_refused_when_large_ones_fill_the_listener() {
    let server = start(Limits {
        subscriptions: 3,
        ..Limits::default()
    })
    .await;
    let addresses: Vec<_> = (0..200).map(|number| format!("0x{number:040x}")).collect();
    let mut first = Socket::open(&server).await;
    let mut second = Socket::open(&server).await;
    assert!(
        first
            .ask("eth_subscribe", json!(["logs", {"address": addresses}]))
            .await["result"]
            .is_string()
    );
    let refused = second.ask("eth_subscribe", json!(["newHeads"])).await;
    assert!(
        refused["error"]["message"].to_string().contains("its share"),
        "{refused}"
    );
}

#[tokio::test]
async fn a_broken_web_socket_frame_ends_its_connection_only() {
    let server = start(Limits::default()).await;
    for frame in [
        // Reserved bits, a reserved opcode, a control frame of 126 bytes, a continuation of nothing.
        &[0xf1, 0x80, 0, 0, 0, 0][..],
        &[0x83, 0x80, 0, 0, 0, 0],
        &[0x89, 0xfe, 0, 126, 0, 0, 0, 0],
        &[0x80, 0x80, 0, 0, 0, 0],
        // Text that is no UTF-8 and says it is longer than any memory, with nothing behind it: the peer has gone.
        &[0x81, 0x81, 0, 0, 0, 0, 0xff, 0x88, 0x80, 0, 0, 0, 0],
        &[0x81, 0xff, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0],
    ] {
        let mut stream = upgraded(&server).await;
        stream.write_all(frame).await.unwrap();
        stream.shutdown().await.unwrap();
        let mut answer = Vec::new();
        let read = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut answer)).await;
        let _ = read.expect("the connection stays open");
    }
    server.until("althing_rpc_connections", 0).await;
    still_serves(&server).await;
}

#[tokio::test]
async fn web_sockets_count_as_connections() {
    let server = start(Limits {
        connections: 1,
        ..Limits::default()
    })
    .await;
    let mut socket = Socket::open(&server).await;
    let refused = reqwest::Client::new()
        .post(server.url("/"))
        .body("{}")
        .send()
        .await
        .unwrap();
    assert_eq!(refused.status().as_u16(), 503);
    socket.0.close(None).await.unwrap();
    while let Some(Ok(_)) = socket.0.next().await {}
    server.until("althing_rpc_connections", 0).await;
    still_serves(&server).await;
}

#[tokio::test]
async fn batches_over_in_flight_limit_wait_and_are_answered() {
    let server = start(Limits {
        requests_in_flight: 1,
        request_timeout: Duration::from_millis(50),
        ..Limits::default()
    })
    .await;
    let mut socket = Socket::open(&server).await;
    for id in 0..5 {
        let call = json!({"jsonrpc": "2.0", "id": id, "method": "eth_call", "params": [{"to": NEVER_ENDS}]});
        socket.send(json!([call])).await;
    }
    let mut answered = Vec::new();
    for _ in 0..5 {
        let answer = socket.next().await;
        assert_eq!(answer[0]["error"]["code"], -32002, "{answer}");
        answered.push(answer[0]["id"].as_u64().unwrap());
    }
    answered.sort_unstable();
    assert_eq!(answered, (0..5).collect::<Vec<_>>());
}

#[tokio::test]
async fn notifications_and_malformed_batch_entries_add_no_cost() {
    let server = start(Limits::default()).await;
    let notification = json!({"jsonrpc": "2.0", "method": "eth_call", "params": [{"to": NEVER_ENDS}]});
    let one = json!({"jsonrpc": "2.0", "id": 9, "method": "eth_chainId"});
    let batch = Value::Array([vec![notification; 500], vec![json!(1); 400], vec![one]].concat());
    let (status, answers) = server.post("/", batch.to_string()).await;
    assert_eq!(status, 200);
    let answers = answers.as_array().unwrap();
    assert_eq!(answers.len(), 401, "a notification has no answer");
    assert!(answers[..400].iter().all(|answer| answer["error"]["code"] == -32600));
    assert_eq!(answers[400]["id"], 9);
}
