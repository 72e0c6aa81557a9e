//! A sealer on a sharded cluster of MongoDB that changes under load.

use std::time::Duration;

use althing_e2e::{Consortium, Manifests, StorePlan, run, until};
use althing_servers::Server;

use crate::room;
use althing_e2e::load::{Load, is_all_there};

/// An election in MongoDB, or the move of a range.
const PAUSE: Duration = Duration::from_secs(60);
const DATABASE: &str = "node1";
const LEDGER: &str = "group_1.ledger";

async fn goes_on(load: &Load, event: &str) {
    let goal = load.count() + 40;
    until(event, PAUSE, || async { load.count() >= goal }).await.unwrap();
}

/// The documents of the ledger on the shard with this number.
fn documents(server: &Server, shard: usize) -> u64 {
    let statistics = server
        .command(DATABASE, &format!(r#"{{"collStats": "{LEDGER}"}}"#))
        .unwrap();
    statistics["shards"][format!("shard-{shard}")]["count"]
        .as_u64()
        .unwrap_or(0)
}

#[tokio::test(flavor = "multi_thread")]
async fn history_survives_a_primary_and_spreads_to_a_new_shard() {
    let _room = room::enter().await;
    let server = Server::sharded(2, 3).unwrap();
    let mut manifests = Manifests::uniform(2, 1);
    manifests
        .stores
        .insert(1, StorePlan::new(server.uri(DATABASE).unwrap()));
    let consortium = Consortium::start(&manifests).await.unwrap();
    let nodes = consortium.members().unwrap();
    // Only the stored node acknowledges, and no block is made without its vote.
    let rpc = nodes[1].rpc(1).unwrap();
    let mut accounts = Vec::new();
    for number in 0..20 {
        accounts.push(consortium.account(&format!("shards {number}"), &rpc).await.unwrap());
    }
    let load = Load::start(accounts, std::slice::from_ref(&rpc));
    goes_on(&load, "blocks on two shards").await;

    // One of them has the votes and the owner records.
    for shard in 0..2 {
        server.kill_primary(shard).unwrap();
        goes_on(&load, "blocks after the loss of a primary").await;
    }

    server.add_shard().unwrap();
    // The balancer would wait until the shards differ by hundreds of megabytes. This is its own command, for the upper half of a range.
    let namespace = format!("{DATABASE}.{LEDGER}");
    let least = 1_i64 << 62;
    let range = format!(r#""min": {{"_id": {{"$numberLong": "{least}"}}}}, "max": {{"_id": {{"$maxKey": 1}}}}"#);
    let command = format!(r#"{{"moveRange": "{namespace}", {range}, "toShard": "shard-2"}}"#);
    server
        .until("a range moves", || server.command("admin", &command))
        .unwrap();
    let moved = documents(&server, 2);
    goes_on(&load, "blocks on three shards").await;
    let acknowledged = load.stop().await;
    assert!(
        moved > 0 && documents(&server, 2) > moved,
        "the new shard has old history, and gets new one"
    );
    assert!(documents(&server, 0) > 0 && documents(&server, 1) > 0);

    // With an empty disk and no peer, the node has only the store to answer from.
    consortium.ledgers_are_equal(1, &nodes, PAUSE).await.unwrap();
    for node in &nodes {
        node.kill().await.unwrap();
    }
    nodes[1].lose_disk().unwrap();
    let _successor = nodes[1].start_as_it_is().unwrap();
    until("the successor answers", PAUSE, || async { rpc.height().await.is_ok() })
        .await
        .unwrap();
    is_all_there(&acknowledged, &rpc).await;
    run(consortium.althing().unwrap().args(["store", "verify"]), PAUSE)
        .await
        .unwrap();
}
