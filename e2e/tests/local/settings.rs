//! Settings that are refused or not in force, and what `althing` says about them.

use althing_e2e::{Consortium, Manifests};

use crate::room;

/// Three nodes, of which node-0 founds the group.
fn founded_by_one() -> Manifests {
    Manifests {
        nodes: 3,
        ..Manifests::uniform(1, 1)
    }
}

/// Writes the manifests with more fields in the spec of node-2.
fn declare(consortium: &Consortium, manifests: &str, fields: &str) -> std::io::Result<()> {
    let spec = "{name: node-2}\nspec: {";
    let text = manifests.replace(spec, &format!("{spec}{fields}"));
    std::fs::write(consortium.manifests().join("consortium.yaml"), text)
}

#[tokio::test(flavor = "multi_thread")]
async fn node_keeps_its_accepted_spec_when_an_edit_is_refused() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&founded_by_one()).await?;
    let voted = founded_by_one().render()
        + "  agreed: {members: [{node: node-1, role: Sealer, change: 1}, {node: node-2, role: Sealer, change: 1}]}\n";
    declare(&consortium, &voted, "")?;
    consortium.up().await?;
    let files = || {
        let config = std::fs::read_to_string(consortium.member(2)?.folder.join("config.ini"))?;
        anyhow::Ok((
            config,
            std::fs::read_to_string(consortium.member(0)?.folder.join("nodes.json"))?,
        ))
    };
    let before = files()?;
    for (fields, words) in [
        (
            "settings: {rpc.max_conections: '99'}, p2p: {listen: 127.0.0.9}, ",
            "rpc.max_conections",
        ),
        (
            "settings: {p2p.max_nodes_limit: '1'}, ",
            "the group has 2 other sealers",
        ),
    ] {
        declare(&consortium, &voted, fields)?;
        for is_stopped in [false, true] {
            if is_stopped {
                consortium.down().await?;
            }
            let said = consortium.up().await.unwrap_err().to_string();
            assert!(said.contains(words) && said.contains("stays in force"), "{said}");
            assert_eq!(files()?, before);
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn notes_and_refusals_are_printed_even_when_up_times_out() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let manifests = Manifests::uniform(3, 1);
    let consortium = Consortium::start(&manifests).await?;
    let sealer = std::fs::read_to_string(consortium.member(0)?.folder.join("conf/node.nodeid"))?;
    let wrong = manifests.render() + "  local: {settings: {tx_pool.limit: many}}\n";
    // The restart for the limit waits for a pause that is never announced.
    let fields = format!(
        "settings: {{rpc.max_connections: '99'}}, p2p: {{deny: ['{}']}}, ",
        sealer.trim()
    );
    declare(&consortium, &wrong, &fields)?;
    let said = consortium.up_with(&["--timeout", "1"]).await.unwrap_err().to_string();
    let note = "spec.p2p.deny names Node node-0";
    for words in [
        "cannot continue without your help",
        "Group/group-1: spec.local.settings",
        note,
    ] {
        assert!(said.contains(words), "{said}");
    }
    let doctor = consortium.althing()?.arg("doctor").output().await?;
    let said = String::from_utf8(doctor.stdout)?;
    assert!(said.contains(note), "{said}");
    Ok(())
}
