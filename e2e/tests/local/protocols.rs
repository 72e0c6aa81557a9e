//! The protocols beside PBFT, under load: a vote, a rolling restart and a killed leader lose no acknowledged transaction.

use std::time::{Duration, Instant};

use alloy_sol_types::SolCall;
use althing_e2e::{Consortium, Manifests, Member, PATIENCE, Rpc, poll, until};
use serde_json::{Value, json};

use crate::load::{Load, is_all_there};
use crate::membership::{addObserverCall, addSealerCall, id, listed, send};
use crate::room;

const WORKERS: u64 = 4;

async fn consensus_status(rpc: &Rpc) -> Option<Value> {
    let status: Value = rpc.call("getConsensusStatus", json!([1])).await.ok()?;
    Some(status[0].clone())
}

/// The position of the leader according to one node, once that is not `old`.
async fn leader(nodes: &[Member], rpc: &Rpc, old: Option<usize>) -> usize {
    let find = || async {
        let status = consensus_status(rpc).await?;
        nodes
            .iter()
            .position(|node| status["leaderId"] == id(node))
            .filter(|new| Some(*new) != old)
    };
    poll(Duration::from_secs(60), find).await.expect("a leader")
}

/// Waits until transactions that were sent from now on are acknowledged.
async fn goes_on(load: &Load) {
    let wanted = load.count() + 2 * WORKERS;
    until("more acknowledged transactions", PATIENCE, || async {
        load.count() >= wanted
    })
    .await
    .unwrap();
}

/// `consensus` is that of [`althing_e2e::GroupPlan`], and `sealers` must tolerate a fault.
async fn survives_a_vote_restarts_and_a_killed_leader(consensus: &'static str, sealers: usize) -> Consortium {
    let mut manifests = Manifests::uniform(sealers, 1);
    manifests.groups[0].consensus = consensus;
    let consortium = Consortium::start(&manifests).await.unwrap();
    let nodes = consortium.members().unwrap();
    let clients: Vec<Rpc> = nodes.iter().map(|node| node.rpc(1).unwrap()).collect();
    let rpc = &clients[0];
    let mut accounts = Vec::new();
    for worker in 0..WORKERS {
        accounts.push(consortium.account(&format!("worker {worker}"), rpc).await.unwrap());
    }
    let load = Load::start(accounts, &clients);
    goes_on(&load).await;

    // The leader is voted out, follows as an observer, and is voted in again.
    let seat = consortium.governance("agency-a", rpc).await.unwrap();
    let node = id(&nodes[leader(&nodes, rpc, None).await]);
    let demotion = addObserverCall { node: node.clone() }.abi_encode();
    for (nonce, call, count) in [
        (0, demotion, sealers - 1),
        (1, addSealerCall { node }.abi_encode(), sealers),
    ] {
        send(rpc, &seat, nonce, call).await;
        let is_done = || async { listed(rpc, "getSealerList").await.len() == count };
        until("the sealers to change", PATIENCE, is_done).await.unwrap();
        goes_on(&load).await;
    }

    for node in &nodes {
        node.stop().await.unwrap();
        goes_on(&load).await;
        consortium.up().await.unwrap();
    }

    let old = leader(&nodes, rpc, None).await;
    let began = Instant::now();
    consortium.member(old).unwrap().kill().await.unwrap();
    leader(&nodes, &clients[(old + 1) % sealers], Some(old)).await;
    println!("a new leader after {:?}", began.elapsed());
    goes_on(&load).await;
    consortium.up().await.unwrap();

    let acknowledged = load.stop().await;
    consortium.ledgers_are_equal(1, &nodes, PATIENCE).await.unwrap();
    for client in &clients {
        is_all_there(&acknowledged, client).await;
    }
    consortium
}

#[tokio::test(flavor = "multi_thread")]
async fn raft_survives_a_vote_restarts_and_a_killed_leader() {
    let _room = room::enter().await;
    let consortium = survives_a_vote_restarts_and_a_killed_leader("type: Raft", 3).await;
    let rpc = consortium.member(0).unwrap().rpc(1).unwrap();
    let status = consensus_status(&rpc).await.unwrap();
    let found = ["protocolId", "max_faulty_leader", "currentView"].map(|key| status[key].as_u64());
    assert_eq!(found, [Some(1 << 16 | 11), Some(1), None]);
    let refusal = rpc.quantity("getPbftView", json!([1])).await.unwrap_err();
    assert!(refusal.to_string().contains("-40007"), "{refusal}");
}
