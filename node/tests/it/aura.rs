//! Five authorities that seal in turn. The blocks' own steps and authors are the evidence, not this test's clock.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::suite::account::Account;
use crate::suite::folder::{Folder, genesis};
use crate::suite::running::Running;
use crate::suite::voted::{number, set_value};

const STEP_MS: u64 = 400;

/// Reads a node's blocks in order, and holds each to the schedule.
#[derive(Default)]
struct Chain {
    steps: Vec<u64>,
    authors: BTreeMap<u64, Value>,
}

impl Chain {
    fn follow(&mut self, node: &Running) {
        loop {
            let height = format!("{:#x}", self.steps.len() + 1);
            let block = &node.ask("eth_getBlockByNumber", json!([height, false]))["result"];
            let Some(step) = block["step"].as_str() else { return };
            let step: u64 = step.parse().unwrap();
            let fisco = &node.ask("getBlockByNumber", json!([1, height, false]))["result"];
            assert_eq!(number(&fisco["timestamp"]) / STEP_MS, step);
            assert_eq!(number(&fisco["sealer"]), step % 5);
            assert_eq!(block["author"], block["miner"]);
            let author = self.authors.entry(step % 5).or_insert_with(|| block["author"].clone());
            assert_eq!(*author, block["author"]);
            assert!(self.steps.last() < Some(&step));
            self.steps.push(step);
        }
    }

    /// Waits until blocks above the present one follow each other at these distances in steps.
    fn until(&mut self, node: &Running, distances: &[u64]) -> usize {
        self.follow(node);
        let before = self.steps.len();
        node.until(&format!("steps at the distances {distances:?}"), |node| {
            self.follow(node);
            let found: Vec<u64> = self.steps[before..].windows(2).map(|it| it[1] - it[0]).collect();
            found.windows(distances.len()).any(|found| found == distances)
        });
        before
    }
}

#[test]
fn five_authorities_seal_in_turn_and_skip_one_that_is_killed() {
    let first = Folder::new();
    let mut folders: Vec<Folder> = (0..4).map(|_| first.beside()).collect();
    folders.push(first);
    folders.sort_by(|a, b| a.node_id.cmp(&b.node_id));
    let ids: Vec<&str> = folders.iter().map(|folder| folder.node_id.as_str()).collect();
    let aura = genesis(&ids, 1).replace("=pbft", "=aura\nstep_duration=0.4");
    for (n, folder) in folders.iter().enumerate() {
        let peers = folders[..n].iter().map(|peer| format!("127.0.0.1:{}", peer.ports.p2p));
        folder.write("conf/group.1.genesis", &aura);
        folder.write("nodes.json", json!({"nodes": peers.collect::<Vec<_>>()}).to_string());
    }
    let start = |folder: &Folder| Running::start(&folder.file("config.ini"), folder.ports);
    let mut nodes: Vec<Running> = folders.iter().map(start).collect();
    for node in &nodes {
        node.until("ready", |node| node.page("/readyz") == "ready\n");
    }
    let mut chain = Chain::default();
    chain.until(&nodes[0], &[1; 5]);

    drop(nodes.pop());
    set_value(&mut Account::new(&nodes[0], 1), "tx_count_limit", "7");
    let before = chain.until(&nodes[0], &[2, 1, 1, 1, 2]);
    assert!(chain.steps[before..].iter().all(|step| step % 5 != 4));
    let status = &nodes[0].ask("getConsensusStatus", json!([1]))["result"][0];
    assert_eq!(status["stepDuration"], STEP_MS);

    // It imports what it has missed, and seals again.
    nodes.push(start(&folders[4]));
    chain.until(&nodes[0], &[1; 5]);
}
