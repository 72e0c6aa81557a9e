//! Turns the reports of a namespace's nodes into typed problems. This module performs no I/O.
//!
//! The planner calls [`diagnose`] to write conditions, and `doctor` and the web console call it with fresh reports, so all
//! of them name the same problem. A new problem needs an entry in the catalogue and a check in one of these modules:
//!
//! - `node` checks one node and the groups on it. It uses `halt`, `store` and `peers`.
//! - `group` counts the live sealers of a group, and checks its quorum and progress.

mod evidence;
mod group;
mod halt;
mod node;
mod peers;
mod problem;
mod store;
#[cfg(test)]
mod tests;

pub use self::evidence::{Evidence, GroupEvidence, NodeEvidence};
pub use self::group::{Liveness, liveness};
pub use self::node::is_clock_skewed;
pub use self::problem::{Effect, Problem};

/// Returns the problems of all groups, followed by those of each node. A node's problems that make it unready are in the
/// order in which they must be solved.
pub fn diagnose(evidence: &Evidence<'_>) -> Vec<Problem> {
    let of_groups = evidence.groups.keys().flat_map(|id| group::examine(evidence, *id));
    let of_nodes = evidence.nodes.iter().flat_map(|it| node::examine(evidence, it));
    of_groups.chain(of_nodes).collect()
}
