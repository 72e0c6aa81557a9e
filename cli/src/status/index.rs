//! The names and declarations of a namespace.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Agreed;
use althing_operator::governance::{AgencyRequest, Names};
use althing_operator::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_types::{Address, NodeId};

/// The namespace's nodes, accounts and declared changes, without chain state.
#[derive(Clone, Debug, PartialEq)]
pub struct NamespaceIndex {
    pub namespace: Namespace,
    pub nodes: BTreeMap<NodeName, NodeId>,
    /// Its Agencies' accounts.
    pub accounts: BTreeMap<AgencyName, Address>,
    /// Those of them that may vote from here.
    pub own: BTreeSet<AgencyName>,
    /// The state that the manifests declare for each group.
    pub agreed: BTreeMap<GroupName, Agreed>,
    /// Changes requested by agencies without a seat.
    pub asks: BTreeMap<GroupName, Vec<AgencyRequest>>,
    /// Advice on starting the nodes, shown when none responds.
    pub remedy: &'static str,
}

impl NamespaceIndex {
    pub const fn names(&self) -> Names<'_> {
        Names {
            nodes: &self.nodes,
            accounts: &self.accounts,
        }
    }
}
