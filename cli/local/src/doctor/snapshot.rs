//! The input of the checks of one local node.

use althing_cli::status::NodeState;
use althing_local_edge::{Layout, LocalNode};

/// The data that `doctor` examines for one node on this machine: its process record, status and file locations.
pub(super) struct NodeSnapshot<'a> {
    pub node: &'a LocalNode,
    pub report: &'a NodeState,
    pub layout: &'a Layout,
    /// Whether a supervisor runs, and so restarts the node.
    pub is_supervised: bool,
}

impl NodeSnapshot<'_> {
    pub(super) fn name(&self) -> &str {
        self.report.name.as_str()
    }
}
