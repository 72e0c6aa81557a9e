//! Administrative methods on plain listeners. The node's own tests cover certificates.

use althing_rpc::{Limits, ServeConfig};
use serde_json::{Value, json};

use super::server::{TestServer, config, start, try_start};

async fn at_all_addresses() -> TestServer {
    let everywhere = ServeConfig {
        listen: "0.0.0.0:0".parse().unwrap(),
        ..config(Limits::default())
    };
    try_start(everywhere).await.unwrap()
}

#[tokio::test]
async fn node_status_has_every_field_the_operator_reads() {
    let server = start(Limits::default()).await;
    let status = server.result("althing_status", json!([])).await;
    assert_eq!(
        (&status["version"], &status["startedAt"]),
        (&json!("0.1.0"), &json!(1_767_225_600))
    );
    assert_eq!(status["nodeId"].as_str().unwrap().len(), 128);
    let peers = status["peers"].as_object().unwrap();
    assert_eq!(peers.keys().map(String::len).collect::<Vec<_>>(), [128]);
    for shown in peers.values().chain([&status["certificates"]]) {
        let nothing = json!({"trust": format!("0x{}", "0".repeat(64)), "issuer": null, "notAfter": 0});
        assert_eq!(shown, &nothing);
    }
    let group = status["groups"]["1"].as_object().unwrap();
    let mut fields: Vec<&str> = group.keys().map(String::as_str).collect();
    fields.sort_unstable();
    assert_eq!(
        fields,
        [
            "blockHash",
            "blockTimeMs",
            "blocksBehind",
            "clockOffsetMs",
            "forkedAt",
            "genesisHash",
            "genesisHeight",
            "halted",
            "height",
            "history",
            "inSync",
            "leader",
            "live",
            "notReady",
            "peers",
            "role",
            "sealers",
            "settingsDigest",
            "stalled",
            "view"
        ]
    );
    assert_eq!(
        group["history"],
        json!({"latestCheckpoint": null, "trustedCheckpoint": null, "archiveNodes": [], "withAllStates": []})
    );
    assert_eq!(
        (&group["role"], &group["inSync"], &group["notReady"]),
        (&json!("sealer"), &json!(true), &Value::Null)
    );
}

#[tokio::test]
async fn plain_port_refuses_administration_when_not_loopback() {
    let server = at_all_addresses().await;
    let ask = json!({"jsonrpc": "2.0", "id": 1, "method": "althing_status", "params": []});
    let url = format!("http://127.0.0.1:{}/", server.handle.local_addr.port());
    let post = async |body: Value| {
        let response = server.client.post(&url).body(body.to_string()).send().await.unwrap();
        serde_json::from_str::<Value>(&response.text().await.unwrap()).unwrap()
    };
    let one = post(ask.clone()).await;
    let batched = post(json!([ask, {"jsonrpc": "2.0", "id": 2, "method": "eth_chainId"}])).await;
    for answer in [&one, &batched[0]] {
        assert_eq!(answer["error"]["code"], 4100, "{answer}");
        let message = answer["error"]["message"].as_str().unwrap();
        for words in [
            "althing_status administers the node",
            "tls_client_ca",
            "admin certificate of this node's own agency",
        ] {
            assert!(message.contains(words), "{message}");
        }
    }
    assert!(batched[1]["result"].is_string(), "reading stays open: {batched}");
}

#[tokio::test]
async fn a_web_page_administers_nothing_on_loopback_and_may_read() {
    let server = start(Limits::default()).await;
    let ask = |method: &str, header: Option<(&'static str, &'static str)>| {
        let mut request = server
            .client
            .post(server.url("/"))
            .header("content-type", "application/json");
        if let Some((name, value)) = header {
            request = request.header(name, value);
        }
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": []});
        async move {
            let answer = request
                .body(body.to_string())
                .send()
                .await
                .unwrap()
                .text()
                .await
                .unwrap();
            serde_json::from_str::<Value>(&answer).unwrap()
        }
    };
    assert!(ask("althing_status", None).await["result"].is_object());
    for header in [
        ("origin", "https://page.example"),
        ("origin", "http://127.0.0.1:8545"),
        ("origin", "null"),
        ("host", "page.example:8545"),
    ] {
        let refused = ask("althing_status", Some(header)).await;
        let why = refused["error"]["message"].as_str().unwrap_or_default();
        assert!(why.contains("not served to web pages"), "{header:?}: {refused}");
        assert!(
            ask("eth_chainId", Some(header)).await["result"].is_string(),
            "{header:?}"
        );
    }
    for host in ["localhost:1", "127.0.0.2", "[::1]:8545"] {
        assert!(
            ask("althing_status", Some(("host", host))).await["result"].is_object(),
            "{host}"
        );
    }
}

#[tokio::test]
async fn loopback_administers_nothing_when_the_token_is_missing() {
    let server = start(Limits::default()).await;
    let wrong = format!("Bearer {}", "0".repeat(64));
    for shown in [None, Some("Bearer"), Some("Bearer "), Some(wrong.as_str())] {
        let batch = json!([
            {"jsonrpc": "2.0", "id": 1, "method": "stopGroup", "params": [1]},
            {"jsonrpc": "2.0", "id": 2, "method": "eth_chainId"},
        ]);
        let mut request = reqwest::Client::new().post(server.url("/")).json(&batch);
        if let Some(shown) = shown {
            request = request.header("authorization", shown);
        }
        let answer: Value = request.send().await.unwrap().json().await.unwrap();
        let why = answer[0]["error"]["message"].as_str().unwrap_or_default();
        assert!(why.contains("admin.token"), "{shown:?}: {answer}");
        assert!(answer[1]["result"].is_string(), "{shown:?}: {answer}");
    }
}
