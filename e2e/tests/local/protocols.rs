//! The protocols beside PBFT, under load: a vote, a rolling restart and a killed leader lose no acknowledged transaction.

use std::time::{Duration, Instant};

use alloy_sol_types::SolCall;
use althing_e2e::{Consortium, Manifests, Member, PATIENCE, Rpc, poll, until};
use serde_json::{Value, json};

use crate::membership::{addObserverCall, addSealerCall, id, listed, send};
use crate::room;
use crate::socket::Socket;
use althing_e2e::load::{Load, is_all_there};

const WORKERS: u64 = 4;
const AURA: &str = "type: Aura, stepDuration: 300ms";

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

#[tokio::test(flavor = "multi_thread")]
async fn aura_survives_a_vote_restarts_and_a_killed_leader() {
    let _room = room::enter().await;
    let consortium = survives_a_vote_restarts_and_a_killed_leader(AURA, 4).await;
    let node = consortium.member(0).unwrap();
    let mut socket = Socket::open(&node.web_socket(1)).await;
    socket.ask("eth_subscribe", json!(["newHeads"])).await;
    let head = socket.next().await["params"]["result"].take();
    let rpc = node.rpc(1).unwrap();
    let hash = json!([head["hash"], false]);
    let block: Value = rpc.call("eth_getBlockByHash", hash).await.unwrap();
    assert!(head["step"].is_string() && head["author"].is_string(), "{head}");
    assert_eq!((&head["step"], &head["author"]), (&block["step"], &block["miner"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_runs_groups_of_all_three_protocols() {
    let _room = room::enter().await;
    let mut manifests = Manifests::uniform(4, 3);
    manifests.groups[1].consensus = "type: Raft";
    manifests.groups[1].sealers.pop();
    manifests.groups[2].consensus = AURA;
    let consortium = Consortium::start(&manifests).await.unwrap();
    let nodes = consortium.members().unwrap();
    let mut loads = Vec::new();
    // FISCO's module number, and whether it has steps.
    for (plan, (module, has_steps)) in manifests.groups.iter().zip([(8, false), (11, false), (8, true)]) {
        let sealers = &nodes[..plan.sealers.len()];
        let clients: Vec<Rpc> = sealers.iter().map(|node| node.rpc(plan.id).unwrap()).collect();
        let status: Value = clients[0].call("getConsensusStatus", json!([plan.id])).await.unwrap();
        assert_eq!(status[0]["protocolId"], plan.id << 16 | module);
        assert_eq!(status[0]["stepDuration"].is_u64(), has_steps);
        let account = consortium.account("worker", &clients[0]).await.unwrap();
        loads.push((plan.id, sealers, Load::start(vec![account], &clients)));
    }

    // Each group loses a sealer, and gets it back.
    nodes[0].kill().await.unwrap();
    for (_, _, load) in &loads {
        goes_on(load).await;
    }
    consortium.up().await.unwrap();
    for (group, sealers, load) in loads {
        let acknowledged = load.stop().await;
        consortium.ledgers_are_equal(group, sealers, PATIENCE).await.unwrap();
        is_all_there(&acknowledged, &nodes[0].rpc(group).unwrap()).await;
    }
}
