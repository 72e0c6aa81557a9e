//! Decides when the reports of local nodes about a group can be believed (spec/safety.md 16).
//!
//! A namespace can run the nodes of several agencies, and a compromised node can report anything. A claim about a group
//! therefore counts only if it comes from more sealers than may lie, or from every local agency that is a member. Any
//! node speaks for its agency, unless the agency has more sealers than may lie: one node could otherwise mislead enough
//! sealers to stop the group.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{Group, MemberRole};
use althing_governance::BlockTime;
use althing_types::NodeId;
use althing_types::recovery::parse_recovery;

use super::view::ChainView;
use crate::genesis::consensus_kind;
use crate::health::status::StatusDetails;
use crate::manifest::NamespaceManifests;
use crate::name::NodeName;

/// The local nodes of one group, and how many of them must agree on a claim. The default value believes any node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witnesses {
    /// The local nodes that are sealers.
    sealers: BTreeSet<NodeName>,
    /// How many of the group's sealers may lie.
    liars: usize,
    /// The local nodes of each agency that a false claim could harm.
    agencies: Vec<BTreeSet<NodeName>>,
    /// The sealers of each local agency that has more sealers than may lie.
    critical: BTreeSet<NodeName>,
}

impl Witnesses {
    /// Finds the witnesses of `group` from its last status, `last`, whose members were themselves agreed on. The
    /// founders stand in for a missing status. `id_of` returns a local node's nodeID, if it is known.
    pub fn new(
        manifests: &NamespaceManifests,
        group: &Group,
        last: Option<&StatusDetails>,
        id_of: impl Fn(&NodeName) -> Option<NodeId>,
    ) -> Self {
        let spec = &group.spec;
        let known = known_members(group, last);
        let is_founder = |node: &NodeName| spec.genesis.sealers.iter().any(|it| it == node.as_str());
        let mut sealers = BTreeSet::new();
        let mut nodes: BTreeMap<&str, BTreeSet<NodeName>> = BTreeMap::new();
        let mut staying_sealers: BTreeMap<&str, Vec<NodeName>> = BTreeMap::new();
        let mut members = BTreeSet::new();
        let mut declared = BTreeSet::new();
        for (node, object) in manifests.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
            let agency = object.spec.agency.as_str();
            let role = spec.declared_role(node.as_str());
            let (is_sealer, is_member) = match (&known, id_of(node)) {
                (Some(known), Some(id)) => {
                    let is_sealer = known.sealers.contains(&id);
                    (is_sealer, is_sealer || known.observers.contains(&id))
                }
                (Some(_), None) => (false, role.is_some()),
                (None, _) => (is_founder(node), is_founder(node)),
            };
            nodes.entry(agency).or_default().insert(node.clone());
            sealers.extend(is_sealer.then(|| node.clone()));
            // Declaring a node `Free` releases the others from waiting for it.
            if role != Some(MemberRole::Free) {
                members.extend(is_member.then_some(agency));
                declared.extend(role.map(|_| agency));
                if is_sealer {
                    staying_sealers.entry(agency).or_default().push(node.clone());
                }
            }
        }
        // A joining node gets no blocks, so it cannot agree with a member.
        let needed = if members.is_empty() { declared } else { members };
        let count = known.map_or(spec.genesis.sealers.len(), |it| it.sealers.len());
        let model = consensus_kind(spec.genesis.consensus.kind).fault_model();
        let liars = model.liars_tolerated(count);
        let critical = staying_sealers.into_values().filter(|it| it.len() > liars);
        Self {
            sealers,
            liars,
            agencies: needed.into_iter().filter_map(|agency| nodes.remove(agency)).collect(),
            critical: critical.flatten().collect(),
        }
    }

    /// Finds the witnesses of `group` from the statuses that are stored in the manifests.
    pub fn from_statuses(manifests: &NamespaceManifests, group: &Group) -> Self {
        let last = group.status.as_ref().map(StatusDetails::from);
        let id_of = |node: &NodeName| StatusDetails::from(manifests.nodes.get(node)?.status.as_ref()?).node_id;
        Self::new(manifests, group, last.as_ref(), id_of)
    }

    /// Returns whether `node` is a sealer of an agency that has more sealers than may lie. The word of one other node of
    /// that agency must not change what such a sealer trusts.
    pub(crate) fn is_critical(&self, node: &NodeName) -> bool {
        self.critical.contains(node)
    }

    /// Returns whether a claim that all of `nodes` make can be believed.
    pub fn suffice<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeName>) -> bool {
        let nodes: BTreeSet<&NodeName> = nodes.into_iter().collect();
        let sealers = self.sealers.iter().filter(|it| nodes.contains(it)).count();
        let is_represented = |agency: &BTreeSet<NodeName>| {
            agency.is_disjoint(&self.critical) && agency.iter().any(|it| nodes.contains(&it))
        };
        sealers > self.liars || (!nodes.is_empty() && self.agencies.iter().all(is_represented))
    }

    /// Returns the greatest number, such as a height, that enough nodes claim to have reached. Returns `None` if all of
    /// them together are not enough.
    pub fn reached<'a>(&self, claims: impl IntoIterator<Item = (&'a NodeName, u64)>) -> Option<u64> {
        let mut claims: Vec<_> = claims.into_iter().collect();
        claims.sort_by_key(|(_, number)| std::cmp::Reverse(*number));
        let mut nodes = vec![];
        claims.into_iter().find_map(|(node, number)| {
            nodes.push(node);
            self.suffice(nodes.iter().copied()).then_some(number)
        })
    }

    /// Returns the newest governance state that enough nodes have answered, with a height and a time that enough of
    /// them have reached. Nodes at different heights agree as long as the blocks in between left the state unchanged.
    ///
    /// Returns `None` if there is no such state, or if enough nodes are past it with other states.
    pub fn agreed_view(&self, answers: &BTreeMap<NodeName, ChainView>) -> Option<ChainView> {
        let agreed = answers.values().filter_map(|view| {
            let same: Vec<_> = answers
                .iter()
                .filter(|(_, it)| it.governance == view.governance)
                .collect();
            let now = BlockTime {
                height: self.reached(same.iter().map(|(node, it)| (*node, it.now.height)))?,
                unix_ms: self.reached(same.iter().map(|(node, it)| (*node, it.now.unix_ms)))?,
            };
            Some((now, &view.governance))
        });
        let (now, governance) = agreed.max_by_key(|(now, _)| now.height)?;
        let ahead = answers
            .iter()
            .filter(|(_, it)| it.now.height > now.height && it.governance != *governance);
        // Votes name this hash, so one node with a false hash must not prevail over several others.
        let hashes = answers
            .values()
            .filter(|it| it.now.height == now.height)
            .map(|it| it.hash);
        let hash = hashes
            .clone()
            .max_by_key(|hash| hashes.clone().filter(|other| other == hash).count())?;
        (!self.suffice(ahead.map(|(node, _)| node))).then(|| ChainView {
            now,
            hash,
            governance: governance.clone(),
        })
    }
}

/// The nodeIDs of a group's members.
struct Members {
    sealers: Vec<NodeId>,
    observers: Vec<NodeId>,
}

/// Returns the members in a group's last status, or `None` if it lists no sealers. The sealers of `spec.recovery`
/// replace them until the status shows that recovery, because the lost sealers will never confirm it.
fn known_members(group: &Group, last: Option<&StatusDetails>) -> Option<Members> {
    let recorded = last.and_then(|it| it.recoveries).unwrap_or(0);
    let text = group.spec.recovery.as_deref();
    let recovery = text.and_then(|text| parse_recovery("spec.recovery", text).ok());
    if let Some(pending) = recovery.filter(|it| u32::try_from(it.earlier.len()).is_ok_and(|count| count >= recorded)) {
        return Some(Members {
            sealers: pending.sealers.as_slice().to_vec(),
            observers: vec![],
        });
    }
    last.filter(|it| !it.sealers.is_empty()).map(|it| Members {
        sealers: it.sealers.clone(),
        observers: it.observers.clone(),
    })
}
