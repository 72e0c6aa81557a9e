//! Messages between the applications of two agencies, with FISCO's Java SDK.

use althing_e2e::{Consortium, JavaSdk, Manifests, SdkFolder};

use crate::room;

const SECOND_AGENCY: &str = "---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: agency-b}
spec: {consortium: trade, approval: Manifest}
";

#[tokio::test(flavor = "multi_thread")]
async fn two_agencies_exchange_open_and_private_messages() {
    let _room = room::enter().await;
    let (folder, manifests) = (tempfile::tempdir().unwrap(), Manifests::uniform(2, 1).render());
    let manifests = manifests.replace("node-1}\nspec: {agency: agency-a}", "node-1}\nspec: {agency: agency-b}");
    std::fs::write(folder.path().join("consortium.yaml"), manifests + SECOND_AGENCY).unwrap();
    let consortium = Consortium::start_folder(folder.path()).await.unwrap();
    let nodes = consortium.members().unwrap();
    let sender = SdkFolder::write(&consortium, "agency-a", &nodes[0]).await.unwrap();
    let subscribers = SdkFolder::write(&consortium, "agency-b", &nodes[1]).await.unwrap();
    let config = subscribers.0.join("config.toml").display().to_string();
    let metrics = format!("http://127.0.0.1:{}/metrics", nodes[0].metrics_port);
    let said = JavaSdk::LATEST.run("Messages", &sender, &[&config, &metrics]).await;
    println!("{}", said.unwrap());
}
