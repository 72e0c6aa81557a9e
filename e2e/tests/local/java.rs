//! FISCO's Java SDK over the channel, with the scenarios of `e2e/clients/java`.

use althing_e2e::{Consortium, Edition, JavaSdk, Manifests, SdkFolder};

use crate::room;

async fn passes(scenario: &str) {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await.unwrap();
    let node = consortium.member(0).unwrap();
    let folder = SdkFolder::write(&consortium, "agency-a", &node).await.unwrap();
    println!("{}", JavaSdk::LATEST.run(scenario, &folder, &[]).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_deploys_calls_sends_and_subscribes() {
    passes("Basics").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_uses_an_sm_group_over_the_standard_channel() {
    let _room = room::enter().await;
    let manifests = Manifests {
        edition: Edition::Sm,
        ..Manifests::uniform(1, 1)
    };
    let consortium = Consortium::start(&manifests).await.unwrap();
    let folder = SdkFolder::write(&consortium, "agency-a", &consortium.member(0).unwrap())
        .await
        .unwrap();
    println!("{}", JavaSdk::LATEST.run("Basics", &folder, &[]).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_reports_fiscos_status_for_a_thousand_refusals() {
    passes("Refusals").await;
}
