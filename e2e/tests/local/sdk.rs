//! The folder that `althing sdk` writes, with clients that know only secp256k1 (ADR 0072).

use std::path::Path;
use std::time::Duration;

use althing_e2e::{Consortium, Edition, Manifests, Member, SdkFolder, repository, run, until, until_some};
use althing_planner::pki::inspect;
use tokio::process::Command;

use crate::room;

const BOUND: Duration = Duration::from_secs(60);

async fn start(edition: Edition) -> (Consortium, Member, SdkFolder) {
    let manifests = Manifests {
        edition,
        ..Manifests::uniform(1, 1)
    };
    let consortium = Consortium::start(&manifests).await.unwrap();
    let node = consortium.member(0).unwrap();
    let folder = SdkFolder::write(&consortium, "agency-a", &node).await.unwrap();
    (consortium, node, folder)
}

/// Runs a script of `e2e/clients/secp256k1`.
async fn ask(program: &str, script: &str, folder: &SdkFolder, node: &Member) -> anyhow::Result<String> {
    let mut command = Command::new(program);
    command.arg(repository().join("e2e/clients/secp256k1").join(script));
    run(command.arg(&folder.0).arg(node.channel_port.to_string()), BOUND).await
}

#[tokio::test(flavor = "multi_thread")]
async fn secp256k1_clients_connect_and_foreign_ones_are_refused() {
    let _room = room::enter().await;
    let (standard, sm) = tokio::join!(start(Edition::Standard), start(Edition::Sm));
    for (_, node, folder) in [&standard, &sm] {
        for (program, script) in [("python3", "ask.py"), ("node", "ask.mjs")] {
            let answer = ask(program, script, folder, node).await.unwrap();
            assert!(answer.contains("Supported Version"), "{script}: {answer}");
        }
    }

    // An application of one consortium that trusts the nodes of the other.
    let (_, node, own) = &standard;
    let (_, _, foreign) = &sm;
    std::fs::copy(own.0.join("ca.crt"), foreign.0.join("ca.crt")).unwrap();
    ask("python3", "ask.py", foreign, node).await.unwrap_err();
    let refused = r#"althing_channel_tls_refused_total{reason="foreign_chain"}"#;
    assert_eq!(node.metric(refused).await, Some(1.0));
    let logged = until_some("the refusal in the log", BOUND, || async {
        let log = node.log();
        let line = log
            .lines()
            .find(|line| line.contains("the channel refused an application"));
        line.map(str::to_owned)
    });
    let line = logged.await.unwrap();
    println!("{line}");
    assert!(line.contains("agency-a"), "{line}");
}

#[tokio::test(flavor = "multi_thread")]
async fn running_node_takes_up_a_new_secp256k1_key() {
    let _room = room::enter().await;
    let (consortium, node, folder) = start(Edition::Standard).await;
    let mut again = consortium.althing().unwrap();
    let said = run(again.args(["sdk", "agency-a", "--out"]).arg(&folder.0), BOUND)
        .await
        .unwrap();
    println!("{said}");
    assert!(said.contains(&format!(" 127.0.0.1:{}\n", node.channel_port)), "{said}");
    let serial = || async {
        let answer = ask("python3", "ask.py", &folder, &node).await?;
        anyhow::Ok(answer.split(' ').next().unwrap().to_owned())
    };
    let first = serial().await.unwrap();
    std::fs::remove_file(node.folder.join("../../identities/channel/node-0/key.pem")).unwrap();
    consortium.up().await.unwrap();
    let renewed = until("another certificate", BOUND, || async {
        serial().await.is_ok_and(|now| now != first)
    });
    renewed.await.unwrap();
    assert_eq!(consortium.member(0).unwrap().pid, node.pid);
}

/// Replaces a file in one step, so that a node never reads half of it.
fn put(file: &Path, text: &str) {
    let next = file.with_extension("next");
    std::fs::write(&next, text).unwrap();
    std::fs::rename(next, file).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn stolen_key_is_revoked_even_beside_a_wrong_channel_key() {
    let _room = room::enter().await;
    let (standard, sm) = tokio::join!(start(Edition::Standard), start(Edition::Sm));
    let read = |file: &Path| std::fs::read_to_string(file).unwrap();
    let keys = [&sm, &standard].map(|(_, node, _)| read(&node.folder.join("conf/channel.key")));
    for ((consortium, node, stolen), wrong) in [&standard, &sm].into_iter().zip(keys) {
        let is_served = async |folder| ask("python3", "ask.py", folder, node).await.is_ok();
        let has_failed = |value| async move { node.metric("althing_reload_failed").await == Some(value) };
        let key = inspect::first(&read(&stolen.0.join("sdk.crt"))).unwrap().key_hash;

        consortium.suspend_supervisor().unwrap();
        put(&node.folder.join("conf/channel.key"), &wrong);
        until("the fault", BOUND, || has_failed(1.0)).await.unwrap();
        assert!(is_served(stolen).await);
        let policy = node.folder.join("conf/access.json");
        put(&policy, &read(&policy).replace(&key.to_string(), &"0".repeat(64)));
        until("the refusal", BOUND, || async { !is_served(stolen).await })
            .await
            .unwrap();

        // `up` replaces the revoked key, and writes both files again.
        let manifest = consortium.manifests().join("consortium.yaml");
        let agency = "name: agency-a}\nspec: {";
        put(
            &manifest,
            &read(&manifest).replacen(agency, &format!("{agency}revokedKeys: [\"{key}\"], "), 1),
        );
        consortium.up().await.unwrap();
        until("the repair", BOUND, || has_failed(0.0)).await.unwrap();
        assert!(!is_served(stolen).await);
        let renewed = SdkFolder::write(consortium, "agency-a", node).await.unwrap();
        ask("python3", "ask.py", &renewed, node).await.unwrap();
    }
}
