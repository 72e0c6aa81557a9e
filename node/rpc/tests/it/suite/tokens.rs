//! Bearer tokens over HTTP and WebSocket.

use std::sync::Arc;

use althing_rpc::Limits;
use althing_tokens::{AgencyToken, Authenticator};
use althing_types::permissions::{Grantees, Permission};
use althing_types::tokens::{Rights, Role, TokenPolicy};
use althing_types::{Address, NodeId};
use futures::StreamExt;
use jiff::{SignedDuration, Timestamp};
use p256::ecdsa::SigningKey;
use p256::pkcs8::{EncodePrivateKey, LineEnding};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

use super::chain::group_id;
use super::server::{TestServer, config, node, soon, start_with};
use super::websocket::Socket;

const ACCOUNT: Address = Address::repeat_byte(1);
pub(super) const HOUR: SignedDuration = SignedDuration::from_hours(1);

fn key() -> SigningKey {
    SigningKey::from_slice(&[7; 32]).unwrap()
}

fn policy() -> TokenPolicy {
    let point = key().verifying_key().to_sec1_point(false);
    TokenPolicy {
        agency: "bank".to_owned(),
        account: ACCOUNT,
        key: Some(NodeId::new(point.as_bytes()[1..].try_into().unwrap())),
        issuers: vec![],
        revoked: Default::default(),
    }
}

/// Returns a token for group 1.
pub(super) fn token(subject: &str, role: Role, lifetime: SignedDuration) -> String {
    let content = AgencyToken {
        agency: "bank".to_owned(),
        subject: subject.to_owned(),
        rights: Rights {
            role,
            groups: Some([group_id(1)].into()),
        },
        expires: Timestamp::now() + lifetime,
        nonce: 1,
    };
    content.sign(&key().to_pkcs8_pem(LineEnding::LF).unwrap()).unwrap()
}

/// Starts a node whose groups 1 and 2 only its own agency may read.
pub(super) async fn start(limits: Limits) -> (TestServer, Arc<Authenticator>) {
    let (first, node) = node();
    for group in node.groups.values() {
        *group.readers.write().unwrap() = Grantees::parse(Permission::Read, &format!("agency/{ACCOUNT}")).unwrap();
    }
    let config = config(limits);
    let tokens = Arc::clone(&config.tokens);
    tokens.set_policy(Some(policy()), &Handle::current());
    (start_with(config, first, node).await.unwrap(), tokens)
}

fn request(url: &str, method: &str, params: &Value) -> reqwest::RequestBuilder {
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
    reqwest::Client::new().post(url).body(body.to_string())
}

pub(super) async fn ask(server: &TestServer, token: &str, method: &str, params: Value) -> Value {
    let sent = request(&server.url("/"), method, &params).bearer_auth(token).send();
    sent.await.unwrap().json().await.unwrap()
}

pub(super) async fn open(server: &TestServer, token: &str) -> Socket {
    let address = server.handle.local_addr;
    let mut request = format!("ws://{address}/group/1").into_client_request().unwrap();
    request
        .headers_mut()
        .insert("authorization", format!("Bearer {token}").parse().unwrap());
    Socket(
        client_async(request, TcpStream::connect(address).await.unwrap())
            .await
            .unwrap()
            .0,
    )
}

async fn close_reason(socket: &mut Socket) -> String {
    loop {
        if let Message::Close(frame) = soon(socket.0.next()).await.unwrap().unwrap() {
            return frame.unwrap().reason.to_string();
        }
    }
}

#[tokio::test]
async fn token_gives_its_role_in_its_groups_and_nothing_else() {
    let (server, _) = start(Limits::default()).await;
    let reader = token("explorer", Role::Read, HOUR);
    let sender = token("shop", Role::Send, HOUR);
    assert_eq!(
        ask(&server, &reader, "getGroupList", json!([])).await["result"],
        json!([1])
    );
    assert!(ask(&server, &reader, "eth_blockNumber", json!([])).await["result"].is_string());
    for (token, method, params, why) in [
        (&sender, "getBlockNumber", json!([2]), "not for group 2"),
        (&reader, "eth_sendRawTransaction", json!(["0x00"]), "may only read"),
        (&reader, "sendRawTransaction", json!([1, "0x00"]), "may only read"),
        (
            &reader,
            "sendRawTransactionAndGetProof",
            json!([1, "0x00"]),
            "may only read",
        ),
        (&sender, "stopGroup", json!([1]), "never permits"),
        (&sender, "althing_status", json!([]), "never permits"),
    ] {
        let error = ask(&server, token, method, params).await["error"].take();
        assert!(
            error["code"] == 4100 && error["message"].to_string().contains(why),
            "{method}: {error}"
        );
    }
    let malformed = ask(&server, &sender, "eth_sendRawTransaction", json!(["0x00"])).await;
    assert_eq!(malformed["error"]["code"], -32000, "the pool has seen it: {malformed}");
}

#[tokio::test]
async fn token_gets_no_more_than_its_agency() {
    let (server, _) = start(Limits::default()).await;
    let readers = format!("agency/{},certificate/{ACCOUNT}/explorer", Address::repeat_byte(2));
    *server.group.readers.write().unwrap() = Grantees::parse(Permission::Read, &readers).unwrap();
    let answer = ask(
        &server,
        &token("explorer", Role::Read, HOUR),
        "eth_blockNumber",
        json!([]),
    )
    .await;
    assert!(
        answer["error"]["message"]
            .to_string()
            .contains("permission read of group 1 does not name this node's agency"),
        "{answer}"
    );
}

#[tokio::test]
async fn token_may_be_the_password_or_the_user_of_a_url() {
    let (server, _) = start(Limits::default()).await;
    let token = token("explorer", Role::Read, HOUR);
    for (user, code) in [
        (format!("any:{token}"), json!(null)),
        (token, json!(null)),
        ("proxy:secret".to_owned(), json!(4100)),
    ] {
        let url = format!("http://{user}@{}", server.handle.local_addr);
        let response = request(&url, "eth_blockNumber", &json!([])).send().await.unwrap();
        assert_eq!(response.status(), 200);
        assert_eq!(response.json::<Value>().await.unwrap()["error"]["code"], code);
    }
}

#[tokio::test]
async fn refused_token_gets_a_challenge_and_its_reason() {
    let (server, _) = start(Limits::default()).await;
    let expired = token("explorer", Role::Read, -HOUR);
    let response = request(&server.url("/"), "eth_blockNumber", &json!([]))
        .bearer_auth(expired)
        .send()
        .await
        .unwrap();
    assert_eq!(response.status(), 401);
    assert_eq!(
        response.headers()["www-authenticate"],
        r#"Bearer error="invalid_token""#
    );
    assert!(response.text().await.unwrap().contains("has expired"));
    assert_eq!(
        server.metric(r#"althing_rpc_tokens_refused_total{reason="expired"}"#),
        1
    );
}

#[tokio::test]
async fn web_page_may_send_the_authorization_header() {
    let (server, _) = start(Limits::default()).await;
    let preflight = reqwest::Client::new()
        .request(reqwest::Method::OPTIONS, server.url("/"))
        .header("origin", "https://shop.example")
        .header("access-control-request-headers", "authorization");
    assert_eq!(
        preflight.send().await.unwrap().headers()["access-control-allow-headers"],
        "authorization"
    );
}

#[tokio::test]
async fn websocket_is_closed_when_its_token_is_revoked_or_expires() {
    let (server, tokens) = start(Limits::default()).await;
    let mut revoked = open(&server, &token("thief", Role::Read, HOUR)).await;
    // This connection is idle for longer than `unread_timeout`, which must not end it.
    let mut expiring = open(&server, &token("explorer", Role::Read, SignedDuration::from_secs(10))).await;
    for socket in [&mut revoked, &mut expiring] {
        assert!(socket.ask("eth_subscribe", json!(["newHeads"])).await["result"].is_string());
    }
    let mut revoking = policy();
    revoking.revoked.insert("subject/thief".parse().unwrap());
    tokens.set_policy(Some(revoking), &Handle::current());
    assert!(close_reason(&mut revoked).await.contains("is revoked"));
    assert!(close_reason(&mut expiring).await.contains("has expired"));
}

#[tokio::test]
async fn subjects_at_one_address_have_separate_shares() {
    let (server, _) = start(Limits {
        subscriptions: 4,
        ..Limits::default()
    })
    .await;
    let mut sockets = vec![];
    let mut accepted = vec![];
    for subject in ["greedy", "greedy", "greedy", "greedy", "modest"] {
        let mut socket = open(&server, &token(subject, Role::Read, HOUR)).await;
        accepted.push(socket.ask("eth_subscribe", json!(["newHeads"])).await["result"].is_string());
        sockets.push(socket);
    }
    assert_eq!(accepted, [true, true, true, false, true]);
}
