//! Messages between the applications of two agencies, with FISCO's Java SDK.

use althing_e2e::{JavaSdk, Manifests};

use crate::java::TwoAgencies;
use crate::room;

pub(crate) async fn exchange_messages(agencies: &TwoAgencies) {
    let metrics = format!("http://127.0.0.1:{}/metrics", agencies.nodes[0].metrics_port);
    let [sender, subscribers] = &agencies.folders;
    let said = JavaSdk::LATEST
        .run("Messages", sender, &[&subscribers.config(), &metrics])
        .await;
    println!("{}", said.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn two_agencies_exchange_open_and_private_messages() {
    let _room = room::enter().await;
    exchange_messages(&TwoAgencies::start(&Manifests::uniform(2, 1).render()).await).await;
}
