//! Collects a namespace's nodes, accounts and declared changes from its manifests and statuses.

use std::collections::BTreeMap;

use althing_cli::status::NamespaceIndex;
use althing_crds::v1alpha1::SignedRequests;
use althing_planner::exchange::attestation::check_requests;
use althing_planner::governance::{AgencyRequest, requested_entries};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::pki::inspect::first;
use althing_types::{Address, NodeId};

/// Builds an index of the namespace's nodeIDs and governance accounts, and of the governance changes that its manifests
/// declare or other agencies request.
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
    let nodes = nodes.collect();
    let accounts = accounts.collect();
    NamespaceIndex {
        namespace: manifests.namespace.clone(),
        asks: requested_changes(manifests, &nodes, &accounts),
        nodes,
        accounts,
        own: own.map(|(name, _): (&AgencyName, _)| name.clone()).collect(),
        agreed: agreed
            .filter_map(|(name, group)| Some((name.clone(), group.spec.agreed.clone()?)))
            .collect(),
        remedy: "kubectl althing doctor says what its nodes lack",
    }
}

/// Returns the governance changes that agencies request in the signed data that they exchange, by group. Requests
/// without a valid signature are ignored.
fn requested_changes(
    manifests: &NamespaceManifests,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> BTreeMap<GroupName, Vec<AgencyRequest>> {
    let mut all: BTreeMap<GroupName, Vec<AgencyRequest>> = BTreeMap::new();
    for (name, agency) in &manifests.agencies {
        let gossiped = agency
            .status
            .as_ref()
            .map(|it| &it.requests)
            .filter(|it| !it.is_empty());
        let written = agency.spec.external.as_ref().map(|external| &external.requests);
        let requests = gossiped.or(written).into_iter().flatten();
        // Uses the certificate that the operator accepted; the one in the spec is not verified.
        let key = agency
            .status
            .as_ref()
            .and_then(|status| first(status.certificate.as_deref()?).ok()?.key());
        let owner = |node: &str| Some(manifests.nodes.get(node)?.spec.agency.as_str());
        let is_valid = |requests: &&SignedRequests| {
            check_requests(name.as_str(), std::slice::from_ref(*requests), key, owner).is_ok()
        };
        for requests in requests.filter(is_valid) {
            let Ok(group) = GroupName::new(requests.group.as_str()) else {
                continue;
            };
            let entries = requested_entries(name, requests, nodes, accounts).into_iter();
            all.entry(group).or_default().extend(entries.map(|entry| AgencyRequest {
                agency: name.clone(),
                entry,
            }));
        }
    }
    all
}
