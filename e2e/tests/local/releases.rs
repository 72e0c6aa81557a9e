//! The way to a release with another peer protocol, ledger format and protocol version (docs/guides/upgrade.md). `e2e/next` is that release.

use althing_e2e::{Consortium, Manifests, Member, PATIENCE, Rpc, StorePlan, binary, run, until};
use althing_servers::{Engine, Server};
use serde_json::{Value, json};

use crate::room;
use althing_e2e::load::{Load, is_all_there};

const VOTE: &str = "  agreed: {systemConfig: [{key: protocol_version, value: \"2\", change: 1}]}\n  genesis:";
/// Creates 2,000 bytes of code. The next release's protocol version allows 1,000.
const LARGE_CONTRACT: &str = "0x6107d05ff3";
const MIGRATING: &str = "is being migrated to format 2";
const MIGRATED: &str = "the ledger is migrated to format 2";

/// Waits until transactions that were sent from now on are acknowledged.
async fn goes_on(load: &Load) -> anyhow::Result<()> {
    let wanted = load.count() + 4;
    until("more transactions", PATIENCE, || async { load.count() >= wanted }).await
}

async fn logs(node: &Member, words: &str) -> anyhow::Result<()> {
    until(words, PATIENCE, || async { node.log().contains(words) }).await
}

/// The text of a command, also if it fails.
async fn says(consortium: &Consortium, command: &str) -> anyhow::Result<String> {
    let said = run(consortium.althing()?.arg(command), PATIENCE).await;
    Ok(said.unwrap_or_else(|error| error.to_string()))
}

async fn version(rpc: &Rpc) -> Option<String> {
    let asked = json!([1, "protocol_version"]);
    rpc.call("getSystemConfigByKey", asked).await.ok()
}

async fn takes_large_contract(rpc: &Rpc, height: u64) -> bool {
    let asked = json!([{"data": LARGE_CONTRACT}, format!("{height:#x}")]);
    rpc.call::<Value>("eth_call", asked).await.is_ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn group_is_upgraded_rolled_back_and_raised_under_load() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let server = Server::start(Engine::PostgreSql)?;
    let mut manifests = Manifests::uniform(4, 1);
    manifests.stores.insert(3, StorePlan::new(server.uri("node3")?));
    let consortium = Consortium::start(&manifests).await?;
    let nodes = consortium.members()?;
    let clients = nodes.iter().map(|it| it.rpc(1)).collect::<anyhow::Result<Vec<_>>>()?;
    let rpc = &clients[1];
    let next = binary("althing-node-next")?;
    let next = ["--node-binary", &next.to_string_lossy(), "--canary-seconds", "1"];
    let accounts = vec![consortium.account("a", rpc).await?, consortium.account("b", rpc).await?];
    let load = Load::start(accounts, &clients);
    goes_on(&load).await?;

    // The first node with the new program meets the others on the old peer protocol, and later on the new one.
    consortium.up_with(&next).await?;
    let new_protocol = format!("peer_protocol={}", althing_network::PEER_PROTOCOLS.end() + 1);
    for node in &nodes {
        logs(node, &new_protocol).await?;
    }
    goes_on(&load).await?;
    consortium.up_with(&["--canary-seconds", "1"]).await?;
    goes_on(&load).await?;

    // All are back on the old program, so the vote waits.
    let declared = manifests.render().replace("  genesis:", VOTE);
    std::fs::write(consortium.manifests().join("consortium.yaml"), declared)?;
    // On a busy machine, one short run can end before its vote is in a block.
    until(
        "`up` to report that the vote waits for the sealers",
        PATIENCE,
        || async {
            let said = consortium.up_with(&["--timeout", "5"]).await;
            let said = said.unwrap_or_else(|error| error.to_string());
            said.contains("it waits for sealers")
        },
    )
    .await?;
    until("the old programs to be named", PATIENCE, || async {
        let said = says(&consortium, "approvals").await.unwrap_or_default();
        (0..4).all(|node| said.contains(&format!("node-{node} supports only up to 1")))
    })
    .await?;
    assert_eq!(version(rpc).await.as_deref(), Some("1"));

    consortium.up_with(&next).await?;
    let is_raised = || async { version(rpc).await.as_deref() == Some("2") };
    until("the vote to pass", PATIENCE, is_raised).await?;
    goes_on(&load).await?;
    goes_on(&load).await?;
    assert!(nodes.iter().all(|node| !node.log().contains(MIGRATED)));
    for number in [0, 3] {
        // A long migration leaves the node alive, says what it does, and survives a stop and a kill.
        let hold = nodes[number].folder.join("hold-migration");
        std::fs::write(&hold, "")?;
        for _ in 0..2 {
            consortium.member(number)?.stop().await?;
            let waited = consortium.up_with(&[&next[..], &["--timeout", "2"]].concat()).await;
            assert!(waited.is_err(), "{waited:?}");
            until("the migration to be reported", PATIENCE, || async {
                says(&consortium, "doctor").await.is_ok_and(|it| it.contains(MIGRATING))
            })
            .await?;
            assert!(nodes[number].page("/livez").await.is_some());
        }
        goes_on(&load).await?;
        consortium.member(number)?.kill().await?;
        assert!(!nodes[number].log().contains(MIGRATED));
        std::fs::remove_file(hold)?;
        consortium.up_with(&next).await?;
        logs(&nodes[number], MIGRATED).await?;
        goes_on(&load).await?;
    }
    // A migrated store is taken over.
    consortium.member(3)?.stop().await?;
    nodes[3].lose_disk()?;
    consortium.up_with(&next).await?;

    // The old program refuses the migrated ledger, which the new one opens afterwards.
    consortium.member(0)?.stop().await?;
    let mut old = nodes[0].start_as_it_is()?;
    logs(&nodes[0], "has format 2, this program reads format 1 to 1").await?;
    old.kill().await?;
    consortium.up_with(&next).await?;

    // With a ledger that it can read, it follows the chain up to the vote.
    consortium.member(0)?.stop().await?;
    nodes[0].lose_disk()?;
    let mut old = nodes[0].start_as_it_is()?;
    logs(
        &nodes[0],
        "Install a release of althing-node that supports protocol version 2",
    )
    .await?;
    let last = clients[0].height().await?;
    assert!(nodes[0].log().contains(&format!("stops before block {}", last + 1)));
    let status = says(&consortium, "status").await?;
    let raised = format!("group 1: protocol version 2 from block {}\n", last + 1);
    assert!(status.contains(&raised), "{status}");
    assert!(takes_large_contract(rpc, last).await && !takes_large_contract(rpc, last + 1).await);
    goes_on(&load).await?;
    old.kill().await?;
    consortium.up_with(&next).await?;

    let acknowledged = load.stop().await;
    consortium.ledgers_are_equal(1, &nodes, PATIENCE).await?;
    for client in &clients {
        is_all_there(&acknowledged, client).await;
    }
    Ok(())
}
