//! A node whose data key is wrapped by a real Vault (docs/guides/encryption.md).

use std::time::Duration;

use althing_e2e::{Consortium, Manifests, Member, run, until_some};
use althing_servers::Vault;
use althing_types::encryption::EncryptionStatus;
use serde_json::{Value, json};

use crate::room;

const BOUND: Duration = Duration::from_secs(60);

async fn reports(node: &Member, event: &str, is_wanted: impl Fn(&EncryptionStatus) -> bool) -> EncryptionStatus {
    let look = || async {
        let mut status: Value = serde_json::from_str(&node.page("/status").await?).ok()?;
        serde_json::from_value(status["encryption"].take())
            .ok()
            .filter(&is_wanted)
    };
    until_some(event, BOUND, look).await.unwrap()
}

async fn is_wrapped_by(node: &Member, key: &str) {
    let is_done =
        |it: &EncryptionStatus| it.problem.is_none() && it.wrapped_by.iter().any(|name| name.starts_with(key));
    reports(node, &format!("the data key is wrapped by {key}"), is_done).await;
}

async fn names(node: &Member, words: &str) -> EncryptionStatus {
    let has_words = |it: &EncryptionStatus| it.problem.iter().any(|why| why.contains(words));
    reports(node, &format!("the node says '{words}'"), has_words).await
}

#[tokio::test]
async fn vault_wraps_the_key_is_rotated_and_may_be_late() {
    let _room = room::enter().await;
    let vault = Vault::start("127.0.0.1").unwrap();
    let mut manifests = Manifests::uniform(1, 1);
    vault.key("althing").unwrap();
    let other = vault.key("other").unwrap();
    let secret = |paths: &[&str]| {
        json!({
            "address": vault.address(), "token": vault.token(paths).unwrap(), "ca.crt": vault.authority().unwrap(),
            "key": "a".repeat(64),
        })
    };
    let in_vault = |key: &str| {
        let auth = json!({"tokenSecretName": "disk-0"});
        json!({"vault": {"address": vault.address(), "key": key, "caSecretName": "disk-0", "auth": auth}})
    };
    let all = ["transit/encrypt/*", "transit/decrypt/*"];
    manifests.encryption.insert(0, secret(&all));
    manifests.key_providers.insert(0, in_vault("althing"));
    let consortium = Consortium::start(&manifests).await.unwrap();
    let node = consortium.member(0).unwrap();
    let rpc = node.rpc(1).unwrap();
    let (raw, hash) = consortium.account("encryption", &rpc).await.unwrap().nothing(0);
    rpc.send_raw(&raw).await.unwrap();
    rpc.mined(hash, BOUND).await.unwrap();
    is_wrapped_by(&node, "vault:v1").await;
    let mut give = async |secret: Value| {
        manifests.encryption.insert(0, secret);
        manifests.write(consortium.manifests()).unwrap();
        consortium.up().await.unwrap();
        assert!(node.is_alive(), "a changed Secret needs no restart");
    };
    let doctor = async || match run(consortium.althing().unwrap().arg("doctor"), BOUND).await {
        Ok(text) => text,
        Err(error) => error.to_string(),
    };

    // A key that the node could not unwrap with is never used.
    give(secret(&["transit/encrypt/althing"])).await;
    let status = names(&node, "may update transit/decrypt/althing").await;
    assert!(status.cipher.is_some() && doctor().await.contains("Do not restart"));

    // The new token spares the minute until the node looks by itself.
    vault.run(&["write", "-f", "transit/keys/althing/rotate"]).unwrap();
    let last = secret(&all);
    give(last.clone()).await;
    is_wrapped_by(&node, "vault:v2").await;
    vault
        .run(&["write", "transit/keys/althing/config", "min_decryption_version=2"])
        .unwrap();

    // Another provider needs a restart, which a group of one sealer allows only in a pause.
    let until = jiff::Timestamp::now() + jiff::SignedDuration::from_mins(30);
    let mut restart_with = async |provider: Value| {
        manifests.key_providers.insert(0, provider);
        let pause = format!("  local: {{pauseUntil: \"{until:.0}\"}}\n  genesis:");
        let text = manifests.render().replace("  genesis:", &pause);
        std::fs::write(consortium.manifests().join("consortium.yaml"), text).unwrap();
        consortium.up().await.unwrap();
    };

    // From Vault to a key, back to Vault, and to another transit key.
    let in_secret = json!({"secretName": "disk-0"});
    for (previous, mut next, wrapper) in [
        (in_vault("althing"), in_secret.clone(), "secret:"),
        (in_secret, in_vault("althing"), "vault:v2"),
        (in_vault("althing"), in_vault("other"), "vault:v1"),
    ] {
        next["previous"] = previous;
        restart_with(next).await;
        is_wrapped_by(&consortium.member(0).unwrap(), wrapper).await;
    }
    restart_with(in_vault("other")).await;
    let node = consortium.member(0).unwrap();
    assert!(!node.folder.join("encryption/key").exists());

    node.kill().await.unwrap();
    vault.freeze().unwrap();
    let mut process = node.start_as_it_is().unwrap();
    assert_eq!(names(&node, "cannot be reached").await.cipher, None);
    vault.thaw().unwrap();
    reports(&node, "the node has its key", |it| {
        it.vault_key.as_ref() == Some(&other)
    })
    .await;
    consortium.ready(&node, BOUND).await.unwrap();
    rpc.mined(hash, BOUND).await.unwrap();
    assert!(!node.log().contains(last["token"].as_str().unwrap()));
    process.kill().await.unwrap();
}
