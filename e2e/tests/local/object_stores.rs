//! Backups of ledgers and keys in each kind of object store (docs/guides/backup.md).

use std::path::Path;

use althing_e2e::{BackupPlan, Consortium, Manifests, PATIENCE, binary, run};
use althing_servers::{Azurite, Gcs, S3};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;

use crate::room;

const ORIGIN: &str = "0123456789abcdef0123456789abcdef";

#[tokio::test]
async fn ledger_and_keys_return_from_azure() {
    let _room = room::enter().await;
    let azurite = Azurite::start().unwrap();
    let endpoint = azurite.endpoint();
    let azure =
        json!({"account": Azurite::ACCOUNT, "container": Azurite::CONTAINER, "prefix": "trade", "endpoint": endpoint});
    ledger_returns(json!({"azure": azure}), json!({"account-key": Azurite::ACCOUNT_KEY})).await;
    let config = json!({"target": "azure://ledgers/trade", "account": Azurite::ACCOUNT, "endpoint": endpoint});
    keys_return(&config, &json!({"sas-token": Azurite::SAS_TOKEN})).await;
}

#[tokio::test]
async fn ledger_and_keys_return_from_gcs() {
    let _room = room::enter().await;
    let gcs = Gcs::start().unwrap();
    let secret = json!({"service-account.json": gcs.service_account().unwrap()});
    ledger_returns(
        json!({"gcs": {"bucket": Gcs::BUCKET, "endpoint": gcs.endpoint()}}),
        secret.clone(),
    )
    .await;
    keys_return(&json!({"target": "gs://ledgers", "endpoint": gcs.endpoint()}), &secret).await;
}

#[tokio::test]
async fn ledger_and_keys_return_from_encrypting_s3_through_a_proxy() {
    let _room = room::enter().await;
    let s3 = S3::start_with_tls().unwrap();
    // Nothing listens on this port, so a request that bypasses the proxy fails.
    let endpoint = "https://127.0.0.1:1";
    let proxy = start_proxy("127.0.0.1:1", s3.port()).await;
    let authority = std::fs::read_to_string(s3.ca_file()).unwrap();
    let secret = json!({"access-key-id": S3::ACCESS_KEY, "secret-access-key": S3::SECRET_KEY, "ca.crt": authority});
    let bucket = json!({"bucket": S3::BUCKET, "prefix": "trade", "endpoint": endpoint, "serverSideEncryption": {}});
    ledger_returns(json!({"s3": bucket, "proxy": proxy}), secret.clone()).await;
    let config =
        json!({"target": "s3://ledgers/trade", "endpoint": endpoint, "proxy": proxy, "serverSideEncryption": true});
    keys_return(&config, &secret).await;
    assert_eq!(s3.encryption_below("trade").unwrap(), ["AES256"]);
}

/// Backs up the only node of a group to `target`, deletes its ledger, and checks that the node restores it.
async fn ledger_returns(target: Value, mut secret: Value) {
    secret["encryption-key"] = "k".repeat(32).into();
    let spec = json!({"target": target, "schedule": {"keep": 1}});
    let mut manifests = Manifests::uniform(1, 1);
    manifests.backups.insert(0, BackupPlan { spec, secret });
    let consortium = Consortium::start(&manifests).await.unwrap();
    let althing = async |line: &str| {
        run(consortium.althing().unwrap().args(line.split(' ')), PATIENCE)
            .await
            .unwrap()
    };
    let node = consortium.member(0).unwrap();
    let rpc = node.rpc(1).unwrap();
    althing("backup now").await;
    let (raw, hash) = consortium.account("saved", &rpc).await.unwrap().nothing(0);
    rpc.send_raw(&raw).await.unwrap();
    rpc.mined(hash, PATIENCE).await.unwrap();
    althing("backup now --full").await;
    let listed: Value = serde_json::from_str(&althing("backup list node-0 -o json").await).unwrap();
    assert_eq!(
        listed["node-0"]["1"].as_array().unwrap().len(),
        1,
        "old backups remain: {listed}\n{}",
        node.log()
    );

    node.kill().await.unwrap();
    std::fs::remove_dir_all(node.folder.join("data/group1/block")).unwrap();
    consortium.up().await.unwrap();
    let rpc = consortium.member(0).unwrap().rpc(1).unwrap();
    assert!(rpc.receipt(hash).await.unwrap().is_some());
}

/// Lists, uploads and downloads key backups as a backup pod does.
async fn keys_return(config: &Value, secret: &Value) {
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path();
    std::fs::create_dir(folder.join("backup")).unwrap();
    for (name, text) in secret.as_object().unwrap() {
        std::fs::write(folder.join("backup").join(name), text.as_str().unwrap()).unwrap();
    }
    let long = vec![0xff_u8; 100_000];
    std::fs::write(folder.join("long"), &long).unwrap();
    std::fs::write(folder.join("short"), "end").unwrap();
    let keys = async |line: &str| key_backup(folder, config, line).await;
    let put = |number: u32, parts: &str| format!("put --name {ORIGIN}-{number:010}.age {parts}");
    let newest = json!({"origin": ORIGIN, "number": 2});

    assert_eq!(keys("list").await.unwrap().0, json!({"newest": []}));
    keys(&put(1, "short")).await.unwrap();
    assert_eq!(
        keys(&put(2, "long short")).await.unwrap().0,
        json!({"newest": [newest]})
    );
    let refusal = keys(&put(2, "short")).await.unwrap_err();
    assert!(refusal.to_string().contains("other content"), "{refusal}");
    let (result, bytes) = keys("get").await.unwrap();
    assert!(result["id"] == newest && result["lastWrite"].is_i64(), "{result}");
    assert_eq!(bytes, [long.as_slice(), b"end"].concat());
    assert_eq!(
        keys(&format!("get --name {ORIGIN}-0000000001.age")).await.unwrap().1,
        b"end"
    );
}

/// Runs `althing-node key-backup`, and returns its result and its decoded output.
async fn key_backup(folder: &Path, config: &Value, line: &str) -> anyhow::Result<(Value, Vec<u8>)> {
    let mut command = Command::new(binary("althing-node")?);
    command.current_dir(folder).arg("key-backup").args(line.split(' '));
    command.args(["--result", "result", "--target"]).arg(config.to_string());
    let output = run(&mut command, PATIENCE).await?;
    let result = serde_json::from_slice(&std::fs::read(folder.join("result"))?)?;
    Ok((result, STANDARD.decode(output.replace('\n', ""))?))
}

/// Starts an HTTP proxy that connects tunnels for `destination` to `port` on loopback, and returns its URL.
async fn start_proxy(destination: &'static str, port: u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(tunnel(client, destination, port));
        }
    });
    url
}

async fn tunnel(mut client: TcpStream, destination: &str, port: u16) -> std::io::Result<()> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(client.read_u8().await?.into());
    }
    assert!(head.starts_with(&format!("CONNECT {destination} ")), "{head}");
    let mut server = TcpStream::connect(("127.0.0.1", port)).await?;
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
}
