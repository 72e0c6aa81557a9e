//! The index of a namespace, which maps names to nodeIDs and accounts, and lists the changes that its manifests
//! declare.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Agreed;
use althing_planner::governance::{AgencyRequest, Names};
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::{Address, NodeId};

/// The namespace's nodes and accounts, and the governance changes that its manifests declare. It holds no chain state.
#[derive(Clone, Debug, PartialEq)]
pub struct NamespaceIndex {
    pub namespace: Namespace,
    pub nodes: BTreeMap<NodeName, NodeId>,
    /// The governance account of each Agency that the namespace knows.
    pub accounts: BTreeMap<AgencyName, Address>,
    /// The agencies whose governance keys are in this namespace, so that they can vote from here.
    pub own: BTreeSet<AgencyName>,
    /// The desired governance state (`spec.agreed`) that the manifests declare for each group.
    pub agreed: BTreeMap<GroupName, Agreed>,
    /// The changes that agencies without a committee seat have requested, by group. A backend leaves this map empty,
    /// and [`super::NamespaceStatus::of`] fills it in.
    pub asks: BTreeMap<GroupName, Vec<AgencyRequest>>,
    /// Advice on starting the nodes, shown when none responds.
    pub remedy: &'static str,
}

impl NamespaceIndex {
    /// Returns a lookup that translates nodeIDs and accounts into the names of Nodes and Agencies.
    pub const fn names(&self) -> Names<'_> {
        Names {
            nodes: &self.nodes,
            accounts: &self.accounts,
        }
    }
}
