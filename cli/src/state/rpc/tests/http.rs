//! What the node's client does with the answers of a real HTTP server.

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::assert_says;
use crate::state::rpc::node::Node;

/// Returns a client with credentials for a server that answers every request with `body`.
async fn node_that_answers(body: String) -> Node {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!(
        "http://alice:s3cr3t@{}/v3/0123456789abcdef",
        listener.local_addr().unwrap()
    );
    tokio::spawn(async move {
        let head = format!(
            "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        while let Ok((mut stream, _)) = listener.accept().await {
            let _ = stream.read(&mut [0; 1]).await;
            let _ = stream.write_all(format!("{head}{body}").as_bytes()).await;
            let _ = stream.read_to_end(&mut Vec::new()).await;
        }
    });
    Node::at(&url).unwrap()
}

#[tokio::test]
async fn credentials_that_a_server_repeats_appear_in_no_message() {
    let secrets = ["s3cr3t", "YWxpY2U6czNjcjN0", "0123456789abcdef"];
    let echo = secrets.join(" ");
    let cases = [
        (json!({"id": 1, "error": {"message": echo}}), "(*** *** ***)"),
        (json!({"id": 1, "result": echo}), "malformed"),
    ];
    for (response, words) in cases {
        let node = node_that_answers(response.to_string()).await;
        let message = format!("{:#}", node.number("eth_chainId").await.unwrap_err());
        assert_says(&message, &[words, "check that --rpc"]);
        assert!(!secrets.iter().any(|it| message.contains(it)), "{message}");
    }
    let message = Node::at("ws://alice:s3cr3t@host").err().unwrap().to_string();
    assert_eq!(message, "--rpc is no URL that begins with http:// or https://");
}

#[tokio::test]
async fn an_answer_beyond_the_limit_is_not_read() {
    let node = node_that_answers(" ".repeat(33 << 20)).await;
    assert_says(
        &node.number("eth_chainId").await.unwrap_err().to_string(),
        &["exceeds 32 MiB"],
    );
}
