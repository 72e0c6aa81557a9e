//! Groups that are not as the manifests declare them, and what `althing` says about them.

use althing_e2e::{Consortium, Manifests, PATIENCE, run, until};
use serde_json::{Value, json};

use crate::faults::wipe;
use crate::room;

/// The output of a command, whatever its exit code.
async fn said(consortium: &Consortium, command: &str) -> String {
    let output = consortium.althing().unwrap().arg(command).output().await.unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}

async fn recover(consortium: &Consortium, sealers: &str) -> anyhow::Result<String> {
    let arguments = ["recover", "group-1", "--as", "agency-a", "--sealers", sealers];
    run(consortium.althing()?.args(arguments), PATIENCE).await
}

#[tokio::test(flavor = "multi_thread")]
async fn node_is_renewed_and_starts_when_it_has_a_generated_group() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start_with_clock(&Manifests::uniform(2, 1)).await?;
    let node = consortium.member(0)?;
    let id = |number| {
        anyhow::Ok(std::fs::read_to_string(
            consortium.member(number)?.folder.join("conf/node.nodeid"),
        )?)
    };
    // The other sealer never gets the group, which therefore has no quorum.
    let genesis = json!({"timestamp": "1767225600000", "sealers": [id(0)?.trim(), id(1)?.trim()]});
    for (method, params) in [("generateGroup", json!([7, genesis])), ("startGroup", json!([7]))] {
        assert_eq!(node.admin(1)?.call::<Value>(method, params).await?["code"], "0x0");
    }
    let certificate = || std::fs::read(node.folder.join("conf/node.crt"));
    let before = certificate()?;
    consortium.set_ahead(300)?;
    consortium.up_with(&["--accept-clock"]).await?;
    assert_ne!(certificate()?, before);
    consortium.down().await?;
    consortium.up().await?;
    let groups: Value = consortium.member(0)?.rpc(1)?.call("getGroupList", json!([])).await?;
    assert_eq!(groups, json!([1, 7]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn generated_group_stays_when_a_new_group_names_its_number() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await?;
    let node = consortium.member(0)?;
    let read = |file| std::fs::read_to_string(node.folder.join(file));
    let genesis = json!({"timestamp": "1767225600000", "sealers": [read("conf/node.nodeid")?.trim()]});
    node.admin(1)?
        .call::<Value>("generateGroup", json!([2, genesis]))
        .await?;
    let generated = read("conf/group.2.genesis")?;
    consortium.down().await?;

    Manifests::uniform(1, 2).write(consortium.manifests())?;
    let outcome = consortium.up_with(&["--timeout", "10"]).await;
    assert_eq!(read("conf/group.2.genesis")?, generated);
    let refused = outcome.unwrap_err().to_string();
    assert!(refused.contains("Node node-0 has a group 2 already"), "{refused}");
    consortium.ready(&consortium.member(0)?, PATIENCE).await?;
    let doctor = said(&consortium, "doctor").await;
    assert!(doctor.contains("its manifest is refused"), "{doctor}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn group_is_refused_when_its_number_is_changed_or_has_a_ledger() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let manifests = |groups| Manifests {
        nodes: 2,
        ..Manifests::uniform(1, groups)
    };
    let consortium = Consortium::start(&manifests(1)).await?;
    std::fs::create_dir_all(consortium.member(1)?.folder.join("data/group2"))?;
    let wrong = manifests(2).render().replace("groupId: 1", "groupId: 8");
    std::fs::write(consortium.manifests().join("consortium.yaml"), wrong)?;
    let refused = consortium.up_with(&["--timeout", "10"]).await.unwrap_err().to_string();
    for words in ["Node node-1 has a group 2 already", "found 8; accepted: 1"] {
        assert!(refused.contains(words), "{refused}");
    }
    assert!(!consortium.member(0)?.folder.join("conf/group.8.genesis").exists());
    manifests(1).write(consortium.manifests())?;
    consortium.up().await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn generated_group_stays_when_its_node_joins_under_its_number() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let manifests = Manifests {
        nodes: 2,
        ..Manifests::uniform(1, 1)
    };
    let consortium = Consortium::start(&manifests).await?;
    let node = consortium.member(1)?;
    let read = |file| std::fs::read_to_string(node.folder.join(file));
    let generate = ["console", "generateGroup", "node-1", "1", "1767225600000", "node-1"];
    run(consortium.althing()?.args(generate), PATIENCE).await?;
    let generated = read("conf/group.1.genesis")?;

    let joined = manifests.render() + "  agreed: {members: [{node: node-1, role: Observer, change: 1}]}\n";
    std::fs::write(consortium.manifests().join("consortium.yaml"), joined)?;
    let said = consortium
        .up_with(&["--timeout", "10"])
        .await
        .unwrap_or_else(|error| error.to_string());
    assert_eq!(read("conf/group.1.genesis")?, generated);
    assert!(said.contains("has a group 1 already"), "{said}");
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
    let unready = consortium.up_with(&["--timeout", "5"]).await.unwrap_err().to_string();
    assert!(unready.contains(&format!("{} is not ready", node.name)), "{unready}");
    until("the finding", PATIENCE, || async {
        said(&consortium, "doctor")
            .await
            .contains(&format!("{} is new, or has lost the record", node.name))
    })
    .await?;
    let status = said(&consortium, "status").await;
    assert!(status.contains("abstains"), "{status}");
    let node = consortium.member(1)?;
    assert_eq!(
        (node.page("/readyz").await, node.page("/readyz?group=1").await),
        (None, None)
    );

    let survivor = consortium.member(0)?;
    until("the other to say so too", PATIENCE, || async {
        survivor.page("/readyz?group=1").await.is_none()
    })
    .await?;

    let refused = recover(&consortium, "node-0,node-1").await.unwrap_err().to_string();
    assert!(refused.contains("node-1 cannot"), "{refused}");
    let document = recover(&consortium, "node-0").await?;
    for member in consortium.members()? {
        std::fs::write(member.folder.join("conf/group.1.recovery"), &document)?;
    }
    consortium.ready(&node, PATIENCE).await?;
    // The node can be ready before the recovery's block has changed the sealers.
    let rpc = survivor.rpc(1)?;
    until("the block of the recovery", PATIENCE, || async {
        let sealers = rpc.call::<Vec<String>>("getSealerList", json!([1])).await;
        sealers.is_ok_and(|it| it.len() == 1)
    })
    .await?;
    let refused = recover(&consortium, "node-1").await.unwrap_err().to_string();
    assert!(refused.contains("needs no recovery"), "{refused}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn group_runs_until_it_is_removed_when_its_manifest_is_gone() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 2)).await?;
    let groups = || async {
        consortium
            .member(0)?
            .rpc(1)?
            .call::<Value>("getGroupList", json!([]))
            .await
            .map_err(anyhow::Error::from)
    };
    Manifests::uniform(1, 1).write(consortium.manifests())?;
    consortium.up().await?;
    let doctor = said(&consortium, "doctor").await;
    assert!(doctor.contains("removeGroup NODE 2"), "{doctor}");
    consortium.down().await?;
    consortium.up().await?;
    assert_eq!(groups().await?, json!([1, 2]));

    for method in ["stopGroup", "removeGroup"] {
        consortium
            .member(0)?
            .admin(1)?
            .call::<Value>(method, json!([2]))
            .await?;
    }
    consortium.up().await?;
    assert_eq!(groups().await?, json!([1]));
    let doctor = said(&consortium, "doctor").await;
    assert!(!doctor.contains("group 2"), "{doctor}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_and_status_name_a_member_when_only_the_chain_has_it() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let manifests = Manifests {
        nodes: 2,
        ..Manifests::uniform(1, 1)
    };
    let consortium = Consortium::start(&manifests).await?;
    let sealer = consortium.member(0)?;
    let joiner = consortium.member(1)?;
    // The supervisor would give the node the group as soon as it is a member.
    consortium.suspend_supervisor()?;
    let vote = ["console", "--as", "agency-a", "addObserver", "node-1"];
    run(consortium.althing()?.args(vote), PATIENCE).await?;
    let doctor = said(&consortium, "doctor").await;
    assert!(doctor.contains("node-1, group 1: the node is a member"), "{doctor}");

    let genesis = "conf/group.1.genesis";
    std::fs::copy(sealer.folder.join(genesis), joiner.folder.join(genesis))?;
    until("its role", PATIENCE, || async {
        let status = said(&consortium, "status").await;
        status.contains("observer") && !status.contains("not run")
    })
    .await?;
    let doctor = said(&consortium, "doctor").await;
    assert!(doctor.contains("it runs on node-1. The group was made"), "{doctor}");
    Ok(())
}
