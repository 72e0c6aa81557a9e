//! The input of the checks of one local node.

use althing_cli::metrics::{Sample, named};
use althing_cli::status::{Answer, NodeState};
use althing_local_edge::{Layout, LocalNode};

/// The data that `doctor` examines for one node on this machine: its process record, status, metrics and file
/// locations.
pub(super) struct NodeSnapshot<'a> {
    pub node: &'a LocalNode,
    pub report: &'a NodeState,
    pub answer: &'a Answer,
    pub layout: &'a Layout,
}

impl NodeSnapshot<'_> {
    pub(super) fn name(&self) -> &str {
        self.report.name.as_str()
    }

    pub(super) fn samples<'s>(&'s self, name: &'s str) -> impl Iterator<Item = &'s Sample> {
        named(&self.answer.samples, name)
    }
}
