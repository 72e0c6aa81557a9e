//! Groups that are not as the manifests declare them, and what `althing` says about them.

use std::time::Duration;

use althing_e2e::{Consortium, Manifests, until};
use serde_json::{Value, json};

use crate::faults::wipe;
use crate::room;

const PATIENCE: Duration = Duration::from_secs(30);

/// The output of a command, whatever its exit code.
async fn said(consortium: &Consortium, command: &str) -> String {
    let output = consortium.althing().unwrap().arg(command).output().await.unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn node_starts_again_when_it_has_a_generated_group() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await?;
    let node = consortium.member(0)?;
    let id = std::fs::read_to_string(node.folder.join("conf/node.nodeid"))?;
    let genesis = json!({"timestamp": "1767225600000", "sealers": [id.trim()]});
    for (method, params) in [("generateGroup", json!([7, genesis])), ("startGroup", json!([7]))] {
        assert_eq!(node.admin(1)?.call::<Value>(method, params).await?["code"], "0x0");
    }
    consortium.down().await?;
    consortium.up().await?;
    let groups: Value = consortium.member(0)?.rpc(1)?.call("getGroupList", json!([])).await?;
    assert_eq!(groups, json!([1, 7]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_names_start_group_when_a_group_is_stopped_everywhere() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await?;
    let node = consortium.member(0)?;
    node.admin(1)?.call::<Value>("stopGroup", json!([1])).await?;
    let doctor = said(&consortium, "doctor").await;
    assert!(
        doctor.contains(&format!("althing console startGroup {} 1", node.name)),
        "{doctor}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_reports_no_quorum_when_one_of_two_sealers_abstains() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(2, 1)).await?;
    let node = consortium.member(1)?;
    node.kill().await?;
    wipe(&node);
    consortium.up().await?;
    until("the finding", PATIENCE, || async {
        said(&consortium, "doctor")
            .await
            .contains(&format!("{} has lost its votes", node.name))
    })
    .await?;
    let status = said(&consortium, "status").await;
    assert!(status.contains("abstains"), "{status}");
    Ok(())
}
