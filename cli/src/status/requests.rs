//! Collects the changes that agencies without a committee seat have requested. This module performs no I/O.

use std::collections::BTreeMap;

use althing_planner::exchange::attestation::check_requests;
use althing_planner::governance::{AgencyRequest, requested_entries};
use althing_planner::health::status::ObjectRef;
use althing_planner::name::GroupName;
use althing_planner::pki::inspect::first;

use super::observation::Observation;

/// Returns the changes that agencies request in the signed data that they exchange, by group. Requests without a valid
/// signature are ignored.
pub(super) fn all(observation: &Observation) -> BTreeMap<GroupName, Vec<AgencyRequest>> {
    let mut all: BTreeMap<GroupName, Vec<AgencyRequest>> = BTreeMap::new();
    let Some(manifests) = &observation.manifests else {
        return all;
    };
    let index = &observation.index;
    for (name, agency) in &manifests.agencies {
        let Some(status) = observation.status(&ObjectRef::Agency(name.clone())) else {
            continue;
        };
        let gossiped = Some(&status.details.asks).filter(|it| !it.is_empty());
        let written = agency.spec.external.as_ref().map(|external| &external.requests);
        // Uses the certificate that the operator accepted; the one in the spec is not verified.
        let key = status
            .details
            .certificate
            .as_deref()
            .and_then(|pem| first(pem).ok()?.key());
        let owner = |node: &str| Some(manifests.nodes.get(node)?.spec.agency.as_str());
        for requests in gossiped.or(written).into_iter().flatten() {
            let is_valid = check_requests(name.as_str(), std::slice::from_ref(requests), key, owner).is_ok();
            let Some(group) = GroupName::new(requests.group.as_str()).ok().filter(|_| is_valid) else {
                continue;
            };
            let entries = requested_entries(name, requests, &index.nodes, &index.accounts).into_iter();
            all.entry(group).or_default().extend(entries.map(|entry| AgencyRequest {
                agency: name.clone(),
                entry,
            }));
        }
    }
    all
}
