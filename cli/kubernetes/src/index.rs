//! Collects a namespace's nodes, accounts and declared changes from its manifests and statuses.

use std::collections::BTreeMap;

use althing_cli::status::NamespaceIndex;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::AgencyName;
use althing_types::{Address, NodeId};

/// Builds an index of the namespace's nodeIDs and governance accounts, and of the governance changes that its manifests
/// declare.
pub(crate) fn index(manifests: &NamespaceManifests) -> NamespaceIndex {
    let nodes = manifests.nodes.iter().filter_map(|(name, node)| {
        let external = node
            .spec
            .external
            .as_ref()
            .and_then(|public_data| public_data.node_id.as_ref());
        let own = || node.status.as_ref()?.node_id.as_ref();
        Some((name.clone(), external.or_else(own)?.parse::<NodeId>().ok()?))
    });
    let accounts = manifests.agencies.iter().filter_map(|(name, agency)| {
        // Only the status shows that the operator has accepted an external agency's claim to its account.
        let account = agency.status.as_ref()?.governance_account.as_ref()?;
        Some((name.clone(), account.parse::<Address>().ok()?))
    });
    let own = manifests
        .agencies
        .iter()
        .filter(|(_, agency)| agency.spec.external.is_none());
    let agreed = manifests.groups.iter();
    NamespaceIndex {
        namespace: manifests.namespace.clone(),
        asks: BTreeMap::new(),
        nodes: nodes.collect(),
        accounts: accounts.collect(),
        own: own.map(|(name, _): (&AgencyName, _)| name.clone()).collect(),
        agreed: agreed
            .filter_map(|(name, group)| Some((name.clone(), group.spec.agreed.clone()?)))
            .collect(),
        remedy: "kubectl althing doctor says what its nodes lack",
    }
}
