//! Bearer tokens: docs/guides/tokens.md followed word by word, Ethereum's tools with a token, and a real OpenID Connect provider.

use std::process::Stdio;
use std::time::Duration;

use althing_e2e::{Consortium, Manifests, Page, Shell, repository, run};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::clients::{clients, node_script, python};
use crate::room;

const PATIENCE: Duration = Duration::from_secs(600);
const CAST: &str = "e2e/clients/js/node_modules/@foundry-rs/cast-linux-amd64/bin/cast";

#[tokio::test]
async fn token_reads_a_closed_group_until_it_is_revoked() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    shell.install("cast", &repository().join(CAST)).unwrap();
    let page = Page::read("guides/tokens.md").unwrap();
    let issue = page.section("## Issue and use a token").unwrap();
    let revoke = page.section("## Revoke a token").unwrap();
    let checks = r#"
        ask() {
          curl -s -w '\n' -H "Authorization: Bearer $token" http://127.0.0.1:8545 \
            --data '{"jsonrpc":"2.0","id":1,"method":"'$1'","params":'$2'}'
        }
        ask stopGroup '[1]'
    "#;
    let wait = "until ask eth_blockNumber '[]' | grep -o 'the token is revoked'; do sleep 1; done\n";
    let commands = (issue.commands().unwrap() + checks + &revoke.commands().unwrap() + wait)
        .replace("althing up -f banks", "althing up -f banks >&2")
        .replace(":8545", ":$((8545 + ALTHING_PORT_OFFSET))");
    let said = shell.run_commands(&commands, PATIENCE).await.unwrap();
    let refusal = r#"{"jsonrpc":"2.0","id":1,"error":{"code":4100,"message":"stopGroup administers the node, which a bearer token never permits"}}"#;
    let [issued, revoked] = [issue, revoke].map(|section| section.blocks("text").unwrap().concat());
    assert_eq!(said, format!("{issued}{refusal}\n{revoked}the token is revoked\n"));

    // A colleague's folder lacks that revocation.
    let stale = "cp -rL deploy/samples/regulator stale
        althing token revoke subject/other --as bank-a -f stale >&2
        grep -o 'subject/[a-z]*' stale/agencies.yaml";
    let revoked = shell.run_commands(stale, PATIENCE).await.unwrap();
    assert_eq!(revoked, "subject/explorer\nsubject/other\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn log_shows_the_creation_of_a_token_and_what_it_read() {
    let _room = room::enter().await;
    let folder = tempfile::tempdir().unwrap();
    let manifests = Manifests::uniform(1, 1).render();
    let logging = "spec: {agency: agency-a, settings: {log.level: error, log.access_lines_per_minute: '600'}}";
    let manifests = manifests.replace("spec: {agency: agency-a}", logging);
    std::fs::write(folder.path().join("all.yaml"), manifests).unwrap();
    let consortium = Consortium::start_folder(folder.path()).await.unwrap();
    let mut create = consortium.althing().unwrap();
    let created = run(create.args(["token", "create", "explorer", "-o", "json"]), PATIENCE).await;
    let created: Value = serde_json::from_str(&created.unwrap()).unwrap();
    let token = created["token"].as_str().unwrap();
    let id = created["id"].as_str().unwrap().strip_prefix("id/").unwrap();

    let node = consortium.member(0).unwrap();
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_getBlockByNumber", "params": ["0x0", false]});
    let request = reqwest::Client::new().post(node.rpc(1).unwrap().url());
    request.bearer_auth(token).json(&call).send().await.unwrap();
    let log = node.log();
    for word in ["token_created", "token_used", "[0x0,false]"] {
        let has_line = log.lines().any(|line| line.contains(word) && line.contains(id));
        assert!(has_line, "{word} in {log}");
    }
    assert!(!log.contains(token), "the token is in the log");
}

#[tokio::test(flavor = "multi_thread")]
async fn cast_ethers_and_web3py_use_a_closed_group_with_a_token_in_the_url() {
    let _room = room::enter().await;
    let manifests = Manifests {
        restricts_reading: true,
        ..Manifests::like_the_sample()
    };
    let consortium = Consortium::start(&manifests).await.unwrap();
    let mut create = consortium.althing().unwrap();
    let token = run(create.args(["token", "create", "tools", "--role", "send"]), PATIENCE)
        .await
        .unwrap();
    let node = consortium.member(1).unwrap();
    let with_token = |url: &str| url.replace("://", &format!("://token:{}@", token.trim()));
    let rpc = node.rpc(1).unwrap();
    assert!(rpc.height().await.is_err(), "the group is closed");

    let mut web3py = python();
    web3py.arg("web3py.py").current_dir(clients("python"));
    for mut suite in [node_script("cast.mjs"), node_script("ethers.mjs"), web3py] {
        suite
            .env("ALTHING_RPC_URL", with_token(rpc.url()))
            .env("ALTHING_WS_URL", with_token(&node.web_socket(1)));
        let said = run(&mut suite, PATIENCE).await.unwrap();
        assert!(said.contains(" promises kept"), "{said}");
    }
    assert!(!node.log().contains(token.trim()), "the token is in the log");
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_of_a_provider_get_the_rights_of_their_scope() {
    let _room = room::enter().await;
    let mut provider = node_script("provider.mjs")
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(provider.stdout.take().unwrap()).lines();
    let url = loop {
        if let Some(url) = lines.next_line().await.unwrap().unwrap().strip_prefix("issuer ") {
            break url.to_owned();
        }
    };
    let grant = json!({"claim": "scope", "value": "audit", "role": "Read", "groups": ["group-1"]});
    let manifests = Manifests {
        restricts_reading: true,
        tokens: Some(json!({"issuers": [{"url": url, "audience": "urn:ledger", "grants": [grant]}]})),
        ..Manifests::uniform(1, 2)
    };
    let consortium = Consortium::start(&manifests).await.unwrap();
    let node = consortium.member(0).unwrap();

    let http = reqwest::Client::new();
    let mut tokens = vec![];
    for (audience, scope) in [("urn:ledger", "audit"), ("urn:ledger", "mail"), ("urn:mail", "audit")] {
        let request = http
            .post(format!("{url}/token"))
            .basic_auth("indexer", Some("secret"))
            .header("content-type", "application/x-www-form-urlencoded")
            .body(format!(
                "grant_type=client_credentials&resource={audience}&scope={scope}"
            ));
        let answer: Value = request.send().await.unwrap().json().await.unwrap();
        tokens.push(
            answer["access_token"]
                .as_str()
                .unwrap_or_else(|| panic!("{answer}"))
                .to_owned(),
        );
    }
    let ask = async |token: &str, group: u32| {
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_blockNumber"});
        let request = http.post(node.rpc(group).unwrap().url()).bearer_auth(token).json(&call);
        request.send().await.unwrap().text().await.unwrap()
    };
    for (token, group, expected) in [
        (0, 1, "result"),
        (0, 2, "not for group 2"),
        (1, 1, "no grant"),
        (2, 1, "another service"),
    ] {
        let answer = ask(&tokens[token], group).await;
        assert!(answer.contains(expected), "{expected}: {answer}");
    }
    let log = node.log();
    let has_line = |words: [&str; 2]| log.lines().any(|line| words.iter().all(|word| line.contains(word)));
    assert!(
        has_line(["access_refused", "indexer of http"]) && has_line(["no_grant", "indexer"]),
        "{log}"
    );
}
