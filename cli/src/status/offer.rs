//! The offers to open a private group that are waiting for a founder. The operator has verified those of other agencies,
//! and recorded them in the statuses of their Agencies. This module performs no I/O.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{AgencyTolerance, OfferTerms};
use althing_planner::exchange::offer;
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::tolerance::Shares;
use althing_planner::health::status::{ConditionType, ObjectRef, ObjectStatus, Reason};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_types::{Address, B256, FaultModel, GroupId, NodeId};
use jiff::Timestamp;
use serde::Serialize;

use super::index::NamespaceIndex;
use super::model::NamespaceStatus;
use super::observation::Observation;

/// An offer to open a private group, with everything that a founder agrees to by accepting it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase", tag = "kind", rename = "groupOffer")]
pub struct GroupOffer {
    /// The id that `vote` takes. It covers the group's name, number and time, and its founders with their keys.
    pub id: B256,
    pub group: GroupName,
    pub group_id: GroupId,
    /// The time of the group's block 0.
    pub timestamp: Timestamp,
    /// The time at which founders that have not accepted the offer stop seeing it.
    pub expires: Timestamp,
    /// The agencies that get one seat each. Only they may read, send and deploy.
    pub founders: Vec<Founder>,
    pub genesis_hash: B256,
    /// The number of sealers that can fail without stopping the group.
    pub faults_tolerated: usize,
    /// What single agencies can do to the group. It is `None` if the offer has an obstacle.
    pub tolerance: Option<AgencyTolerance>,
    /// The founders that are known here to have accepted the offer. The one that has made it is among them.
    pub accepted_by: Vec<AgencyName>,
    /// Whether this namespace has made or accepted the offer.
    pub is_accepted: bool,
    /// The reason why this namespace cannot accept the offer, if there is one.
    pub obstacle: Option<String>,
    #[serde(skip)]
    pub terms: OfferTerms,
}

/// A founder of an offered group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Founder {
    pub agency: AgencyName,
    /// The agency's governance account, if this namespace knows it.
    pub account: Option<Address>,
    /// The groups of this namespace in which that account is frozen, as it is after an expulsion.
    #[serde(rename = "frozenIn", skip_serializing_if = "Vec::is_empty")]
    pub frozen_in: Vec<GroupName>,
    /// The agency's sealers, each with its nodeID if this namespace knows it.
    pub sealers: BTreeMap<NodeName, Option<NodeId>>,
}

impl GroupOffer {
    /// Describes the offer with these `terms`, which nobody has accepted yet. Returns `None` if they are malformed.
    fn new(
        terms: OfferTerms,
        genesis_hash: B256,
        index: &NamespaceIndex,
        manifests: Option<&NamespaceManifests>,
    ) -> Option<Self> {
        offer::check(&terms).ok()?;
        let founders = terms.founders.iter().filter_map(|founder| {
            let agency = AgencyName::new(founder.agency.as_str()).ok()?;
            let nodes = founder.sealers.iter().filter_map(|it| NodeName::new(it.as_str()).ok());
            Some(Founder {
                account: index.accounts.get(&agency).copied(),
                frozen_in: vec![],
                sealers: nodes.map(|it| (it.clone(), index.nodes.get(&it).copied())).collect(),
                agency,
            })
        });
        let founders: Vec<_> = founders.collect();
        let sealers = founders.iter().map(|it| it.sealers.len()).sum();
        let genesis = offer::parsed_spec("", &terms)?.genesis;
        Some(Self {
            id: offer::id(&terms, genesis_hash),
            group: GroupName::new(terms.group.as_str()).ok()?,
            group_id: offer::number(&terms)?,
            timestamp: terms.timestamp.0,
            expires: offer::expiry(&terms),
            founders,
            genesis_hash,
            faults_tolerated: FaultModel::Byzantine.faults_tolerated(sealers),
            tolerance: manifests.map(|it| Shares::of_genesis(&genesis, it).tolerance()),
            accepted_by: vec![],
            is_accepted: false,
            obstacle: None,
            terms,
        })
    }

    /// Returns the founders that are not known to have accepted the offer.
    pub fn missing(&self) -> impl Iterator<Item = &AgencyName> {
        let founders = self.founders.iter().map(|it| &it.agency);
        founders.filter(|it| !self.accepted_by.contains(it))
    }
}

/// Returns the offers that this namespace has received, and those that it has made or accepted and whose group has not
/// started, sorted by the group's name.
pub(super) fn all(observation: &Observation) -> Vec<GroupOffer> {
    let manifests = observation.manifests.as_deref();
    let mut offers = BTreeMap::new();
    for status in &observation.statuses {
        let ObjectRef::Agency(sender) = &status.object else {
            continue;
        };
        for received in &status.details.offers {
            let hash = received.genesis_hash.parse().ok();
            let found =
                hash.and_then(|hash| GroupOffer::new(received.terms.clone(), hash, &observation.index, manifests));
            let Some(found) = found else { continue };
            // Every founder that has accepted an offer repeats it.
            let offer = offers.entry((found.group.clone(), found.id)).or_insert(found);
            offer.accepted_by.push(sender.clone());
            if received.obstacle.is_some() {
                offer.obstacle.clone_from(&received.obstacle);
                offer.tolerance = None;
            }
        }
    }
    let accepted = observation.statuses.iter().filter_map(|it| waiting(observation, it));
    offers.extend(accepted.map(|it| ((it.group.clone(), it.id), it)));
    for founder in offers.values_mut().flat_map(|it| &mut it.founders) {
        founder.frozen_in = founder.account.map(|it| frozen_in(observation, it)).unwrap_or_default();
    }
    offers.into_values().collect()
}

/// Returns the groups whose chains have frozen `account`.
fn frozen_in(observation: &Observation, account: Address) -> Vec<GroupName> {
    let chains = observation.chains.iter();
    let frozen = chains.filter(|(_, chain)| chain.governance.frozen().contains(&account));
    let names = frozen.filter_map(|(id, _)| observation.groups.get(id)?.name.clone());
    names.collect()
}

/// Returns this namespace's own offer of the Group that has this `status`, if that waits for its other founders.
fn waiting(observation: &Observation, status: &ObjectStatus) -> Option<GroupOffer> {
    let ObjectRef::Group(name) = &status.object else {
        return None;
    };
    let ready = status.condition(ConditionType::Ready);
    ready.filter(|it| it.reason == Reason::GenesisUnconfirmed)?;
    let manifests = observation.manifests.as_deref()?;
    declared(name, status.details.genesis_hash?, &observation.index, manifests)
}

/// Returns the offer from which the Group `name` was declared, if it was.
fn declared(
    name: &GroupName,
    hash: B256,
    index: &NamespaceIndex,
    manifests: &NamespaceManifests,
) -> Option<GroupOffer> {
    manifests.groups.get(name)?.spec.local.as_ref().filter(|it| it.offer)?;
    let found = GroupOffer::new(offer::terms_of(manifests, name)?, hash, index, Some(manifests))?;
    let founders = found.founders.iter().map(|it| &it.agency);
    let own = founders.filter(|it| index.own.contains(*it));
    Some(GroupOffer {
        accepted_by: own.cloned().collect(),
        is_accepted: true,
        ..found
    })
}

impl NamespaceStatus {
    /// Finds the offer `id` among those that wait, or among those whose group has started.
    pub fn offer(&self, id: B256) -> Option<GroupOffer> {
        let started = self.groups.iter().filter_map(|group| {
            let genesis = GenesisDocument::of(group.genesis.as_deref()?.clone()).ok()?;
            declared(
                group.name.as_ref()?,
                genesis.hash,
                &self.index,
                self.manifests.as_deref()?,
            )
        });
        self.offers.iter().cloned().chain(started).find(|it| it.id == id)
    }
}
