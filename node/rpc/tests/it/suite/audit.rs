//! The audit log: tokens that are created and used, and the access log.

use std::sync::LazyLock;

use althing_rpc::{Limits, audit};
use althing_types::tokens::Role;
use serde_json::{Value, json};
use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::prelude::*;

use super::server::soon;
use super::tokens::{HOUR, ask, open, start, token};
use super::transactions::{fisco, fisco_request};

/// The audit log of all servers in this process. Transactions are logged on other threads, so the logger must be the global
/// one, and each test finds its lines by a subject that no other test uses.
static LOG: LazyLock<Log> = LazyLock::new(|| {
    let log = Log::default();
    let writer = log.clone();
    let lines = tracing_subscriber::fmt::layer().json().flatten_event(true);
    let targets = Targets::new().with_targets([audit::COMPLETE, audit::LIMITED].map(|it| (it, Level::INFO)));
    let lines = lines.with_writer(move || writer.clone());
    tracing_subscriber::registry().with(lines).with(targets).init();
    log
});

#[derive(Clone, Default)]
struct Log(std::sync::Arc<parking_lot::Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Starts to collect the audit log, and returns limits that give each client this many lines in the access log.
pub(super) fn with_access_log(lines: Option<u32>) -> Limits {
    LazyLock::force(&LOG);
    Limits {
        access_lines_per_minute: lines,
        ..Limits::default()
    }
}

fn text() -> String {
    String::from_utf8(LOG.0.lock().clone()).unwrap()
}

/// Returns the lines that contain `word`. Of each, it returns the values of those `fields` that it has, separated by spaces.
pub(super) fn lines_with(word: &str, fields: &[&str]) -> Vec<String> {
    let values = |line: &str| {
        let line: Value = serde_json::from_str(line).unwrap();
        let values = fields.iter().filter_map(|field| line.get(field));
        let values = values.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        values.collect::<Vec<_>>().join(" ")
    };
    text().lines().filter(|line| line.contains(word)).map(values).collect()
}

#[tokio::test]
async fn creation_and_first_use_of_a_token_are_logged_without_the_access_log() {
    let (server, _) = start(with_access_log(None)).await;
    let content = json!({
        "agency": "bank",
        "subject": "newcomer",
        "rights": {"role": "send", "groups": [1, 2]},
        "expires": "2027-04-01T12:00:00Z",
        "nonce": 10,
    });
    server.result("althing_recordToken", json!([content])).await;
    let token = token("newcomer", Role::Read, HOUR);
    for _ in 0..3 {
        ask(&server, &token, "eth_blockNumber", json!([])).await;
    }
    let forged = ask(&server, &token, "althing_recordToken", json!([content])).await;
    assert_eq!(forged["error"]["code"], 4100);

    assert_eq!(
        lines_with("newcomer", &["audit", "subject", "holder", "role", "groups"]),
        [
            "token_created admin token newcomer send 1,2",
            "token_used newcomer of agency/bank",
            "admin_refused newcomer of agency/bank",
        ]
    );
    let ids = lines_with("newcomer", &["token_id", "expires"]);
    assert_eq!(ids[0], "2027-04-01-000000000000000a 2027-04-01T12:00:00Z");
    assert!(ids[1].contains("-0000000000000001 "), "{ids:?}");
}

#[tokio::test]
async fn access_log_says_who_read_and_sent_what_over_http_and_websocket() {
    let (server, _) = start(with_access_log(Some(100))).await;
    let token = token("teller", Role::Send, HOUR);
    let raw = fisco(fisco_request(41)).transaction.raw().clone();
    ask(&server, &token, "eth_getBlockByNumber", json!(["0x1", false])).await;
    let sent = ask(&server, &token, "sendRawTransaction", json!([1, raw])).await;
    ask(&server, &token, "web3_sha3", json!([token])).await;
    let mut socket = open(&server, &token).await;
    socket.ask("eth_subscribe", json!(["logs", {"topics": [null]}])).await;

    assert_eq!(
        lines_with("teller of agency/bank", &["audit", "group", "method", "what"]),
        [
            "token_used",
            "call 1 eth_getBlockByNumber [0x1,false]",
            &format!("transaction 1 sendRawTransaction {}", sent["result"].as_str().unwrap()),
            "call web3_sha3 […]",
            "call 1 eth_subscribe [logs,{topics:[null]}]",
        ]
    );
    for line in lines_with("teller of agency/bank", &["token_id", "peer"]) {
        assert!(line.contains("-0000000000000001 127.0.0.1:"), "{line}");
    }
    assert!(token.split('.').all(|part| !text().contains(part)));
}

#[tokio::test]
async fn flood_is_counted_and_hides_neither_a_transaction_nor_another_client() {
    let (server, _) = start(with_access_log(Some(1))).await;
    let loud = token("flooder", Role::Send, HOUR);
    for _ in 0..5 {
        ask(&server, &loud, "eth_chainId", json!([])).await;
        ask(&server, &loud, "eth_sendRawTransaction", json!(["0x00"])).await;
    }
    for number in 51..54 {
        let raw = fisco(fisco_request(number)).transaction.raw().clone();
        ask(&server, &loud, "sendRawTransaction", json!([1, raw])).await;
    }
    ask(&server, &token("bystander", Role::Read, HOUR), "eth_chainId", json!([])).await;
    server.shutdown.cancel();
    soon(server.handle.stopped()).await;

    assert_eq!(
        lines_with("flooder", &["audit", "kind", "count"]),
        [
            "token_used",
            "call",
            "limit_reached call",
            "transaction",
            "limit_reached transaction",
            "lines_dropped call 9",
            "lines_dropped transaction 2",
        ]
    );
    assert_eq!(lines_with("bystander", &["audit"]), ["token_used", "call"]);
}
