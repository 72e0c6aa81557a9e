//! The input of the checks of one local node.

use althing_operator::edge::local::{Layout, LocalNode};

use crate::metrics::{Sample, named};
use crate::report::NodeReport;

/// A node under examination.
pub(super) struct NodeSnapshot<'a> {
    pub node: &'a LocalNode,
    pub report: &'a NodeReport,
    pub layout: &'a Layout,
    pub metrics: Vec<Sample>,
}

impl NodeSnapshot<'_> {
    pub(super) fn name(&self) -> &str {
        &self.report.name
    }

    pub(super) fn samples<'s>(&'s self, name: &'s str) -> impl Iterator<Item = &'s Sample> {
        named(&self.metrics, name)
    }
}
