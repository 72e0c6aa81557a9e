//! A node to examine, in tests.

use std::fs;
use std::path::Path;

use althing_local_edge::{Layout, LocalNode};

use super::snapshot::NodeSnapshot;
use crate::metrics::sample;
use crate::status::{Answer, NodeState, Unreachable, tests};

/// A node whose log and metrics are these.
pub(super) struct NodeFixture {
    folder: tempfile::TempDir,
    node: LocalNode,
    report: NodeState,
    layout: Layout,
    answer: Answer,
}

impl NodeFixture {
    pub(super) fn new(log: &str, metrics: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("log")).unwrap();
        fs::write(folder.path().join("log/althing-node.log"), log).unwrap();
        Self {
            node: node(folder.path()),
            report: tests::scene(vec![tests::node("node-0", None, &[])]).nodes.remove(0),
            layout: Layout::new(folder.path()),
            answer: Answer {
                report: Err(Unreachable::NoAnswer(String::new())),
                samples: metrics.iter().filter_map(|line| sample(line)).collect(),
            },
            folder,
        }
    }

    pub(super) fn snapshot(&self) -> NodeSnapshot<'_> {
        assert!(self.folder.path().exists());
        NodeSnapshot {
            node: &self.node,
            report: &self.report,
            layout: &self.layout,
            answer: &self.answer,
        }
    }
}

fn node(folder: &Path) -> LocalNode {
    let process = serde_json::json!({
        "namespace": "trade", "node": "node-0", "agency": "agency-a", "node_id": "07".repeat(64),
        "ports": {"p2p": 1, "channel": 2, "rpc": 3, "metrics": 4},
        "groups": [], "restart_digest": format!("0x{}", "00".repeat(32)),
    });
    LocalNode {
        process: serde_json::from_value(process).unwrap(),
        pid: Some(4711),
        folder: folder.to_owned(),
        output: folder.join("log/output.log"),
    }
}
