//! FISCO's go-sdk over the channel, with the program in `e2e/clients/fisco-go`.

use std::time::Duration;

use althing_e2e::{Manifests, cache, run};
use tokio::process::Command;

use crate::java::TwoAgencies;
use crate::room;

#[tokio::test(flavor = "multi_thread")]
async fn go_sdk_sends_concurrently_receives_past_events_and_uses_a_private_topic() {
    let _room = room::enter().await;
    let agencies = TwoAgencies::start(&Manifests::uniform(2, 1).render()).await;
    let mut program = Command::new(cache().unwrap().join("bin").join("fisco-go"));
    program.arg("20260");
    for (node, folder) in agencies.nodes.iter().zip(&agencies.folders) {
        program.arg(format!("127.0.0.1:{}", node.channel_port)).arg(&folder.0);
    }
    let said = run(&mut program, Duration::from_secs(300)).await.unwrap();
    assert_eq!(
        said,
        "1000 transactions from 8 goroutines\npast events in 100 subscriptions\na private topic answers: got tea\n"
    );
}
