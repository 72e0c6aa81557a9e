//! Reduces a namespace's status to some of its groups, for a person who may see only those (docs/guides/web-console.md).
//!
//! Messages about a node or an object are free text, which can quote any group. They are therefore left out, unless they
//! are about one of the remaining groups or have a fixed text.

use althing_planner::health::status::Reason;
use std::collections::BTreeSet;
use std::sync::Arc;

use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::GroupName;
use althing_planner::plan::IdentityKind;
use althing_types::{GroupId, NodeId};

use super::bridge::BridgeState;
use super::certificate::Certificate;
use super::index::NamespaceIndex;
use super::model::{AgencyState, NamespaceStatus, NodeState};
use super::observation::Gap;
use crate::doctor::{Finding, Subject};

/// The groups to keep, and the nodes that are members of one.
struct Visible<'a> {
    ids: &'a BTreeSet<GroupId>,
    names: BTreeSet<&'a str>,
    nodes: Vec<&'a NodeState>,
}

impl NamespaceStatus {
    /// Returns the status without all groups but `ids`, and without the nodes, agencies and bridges that have no part in
    /// those.
    pub fn restricted_to(&self, ids: &BTreeSet<GroupId>) -> Self {
        let groups = self.groups.iter().filter(|group| ids.contains(&group.id));
        let is_member = |node: &&NodeState| node.groups.iter().any(|member| ids.contains(&member.group));
        let visible = Visible {
            ids,
            names: groups
                .clone()
                .filter_map(|it| Some(it.name.as_ref()?.as_str()))
                .collect(),
            nodes: self.nodes.iter().filter(is_member).collect(),
        };
        let agencies: Vec<_> = self.agencies.iter().filter_map(|it| visible.agency(it)).collect();
        let bridges = kept(&self.bridges, |it| visible.has_bridge(it));
        Self {
            namespace: self.namespace.clone(),
            platform: self.platform,
            edition: self.edition,
            nodes: visible.nodes.iter().map(|node| visible.node(node)).collect(),
            groups: groups.cloned().collect(),
            objects: vec![],
            keys: vec![],
            certificates: kept(&self.certificates, |it| visible.has_certificate(it, &agencies)),
            approvals: kept(&self.approvals, |it| ids.contains(&it.group_id)),
            // An offer is about a group that no grant can name yet.
            offers: vec![],
            findings: kept(&self.findings, |it| visible.has_finding(it, &bridges)),
            gaps: kept(&self.gaps, |it| visible.has_gap(it)),
            index: visible.index(&self.index),
            owners: self.owners.clone(),
            manifests: self.manifests.as_deref().map(consortiums_of),
            source: None,
            agencies,
            bridges,
        }
    }
}

/// Returns only the Consortiums, without their console, whose grants name all groups.
fn consortiums_of(all: &NamespaceManifests) -> Arc<NamespaceManifests> {
    let mut manifests = NamespaceManifests::new(all.namespace.clone());
    manifests.consortiums.clone_from(&all.consortiums);
    for consortium in manifests.consortiums.values_mut() {
        consortium.spec.console = None;
    }
    Arc::new(manifests)
}

fn kept<T: Clone>(all: &[T], is_visible: impl Fn(&T) -> bool) -> Vec<T> {
    all.iter().filter(|it| is_visible(it)).cloned().collect()
}

impl Visible<'_> {
    fn has_node(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.name.as_str() == name)
    }

    /// Returns the visible part of a node. It names every field, so that a new one cannot be shown by accident.
    fn node(&self, node: &NodeState) -> NodeState {
        let is_visible = |peer: &&NodeId| self.nodes.iter().any(|it| it.node_id == Some(**peer));
        NodeState {
            groups: kept(&node.groups, |member| self.ids.contains(&member.group)),
            peers: (node.peers.as_ref()).map(|peers| peers.iter().filter(is_visible).copied().collect()),
            not_ready: None,
            cannot_sign: node.cannot_sign,
            // A disk grows with the ledgers of all groups.
            disk: None,
            namespace: node.namespace.clone(),
            name: node.name.clone(),
            agency: node.agency.clone(),
            node_id: node.node_id,
            is_own: node.is_own,
            state: node.state,
            unreachable: node.unreachable.clone(),
            version: node.version.clone(),
            image: node.image.clone(),
            pid: node.pid,
            certificate_not_after: node.certificate_not_after,
            encryption: node.encryption.clone(),
            listeners: node.listeners.clone(),
        }
    }

    /// Returns the agency with its remaining seats, or `None` if it has neither a seat nor a node in the groups.
    fn agency(&self, agency: &AgencyState) -> Option<AgencyState> {
        let mut agency = agency.clone();
        agency.seats.retain(|group, _| self.ids.contains(group));
        let has_node = self.nodes.iter().any(|it| it.agency.as_ref() == Some(&agency.name));
        (has_node || !agency.seats.is_empty()).then_some(agency)
    }

    fn has_bridge(&self, bridge: &BridgeState) -> bool {
        bridge.group.as_deref().is_some_and(|name| self.names.contains(name))
    }

    fn has_certificate(&self, certificate: &Certificate, agencies: &[AgencyState]) -> bool {
        let holder = certificate.holder.as_str();
        match certificate.kind {
            IdentityKind::ChainCa => true,
            IdentityKind::Node | IdentityKind::Listener | IdentityKind::Channel => self.has_node(holder),
            _ => agencies.iter().any(|agency| agency.name.as_str() == holder),
        }
    }

    fn has_finding(&self, finding: &Finding, bridges: &[BridgeState]) -> bool {
        let has_fixed_text = matches!(
            finding.reason,
            Reason::NotRunning | Reason::Unresponsive | Reason::NoPeers
        );
        match &finding.location.subject {
            Subject::Group(id) => self.ids.contains(id),
            Subject::Member { group, .. } => self.ids.iter().any(|id| id.to_string() == *group),
            Subject::Agents { bridge, .. } => bridges.iter().any(|it| it.name == *bridge),
            Subject::Node(node) => has_fixed_text && self.has_node(node),
            Subject::Namespace(_)
            | Subject::Machine
            | Subject::Object(_)
            | Subject::File { .. }
            | Subject::Port { .. } => false,
        }
    }

    fn has_gap(&self, gap: &Gap) -> bool {
        match gap {
            Gap::Chain { group, .. } => self.ids.contains(group),
            Gap::Entry { group, .. } | Gap::Outside { group, .. } => self.names.contains(group.as_str()),
            Gap::PortForward | Gap::CertificateSecrets => true,
            Gap::GovernanceKey { .. } | Gap::Manifests(_) | Gap::Other(_) => false,
        }
    }

    /// Keeps the names of all nodes and agencies, because the history of a group also names its former members.
    fn index(&self, all: &NamespaceIndex) -> NamespaceIndex {
        let is_visible = |group: &GroupName| self.names.contains(group.as_str());
        let mut index = NamespaceIndex {
            namespace: all.namespace.clone(),
            nodes: all.nodes.clone(),
            accounts: all.accounts.clone(),
            own: all.own.clone(),
            agreed: all.agreed.clone(),
            asks: all.asks.clone(),
            remedy: all.remedy,
        };
        index.agreed.retain(|group, _| is_visible(group));
        index.asks.retain(|group, _| is_visible(group));
        index
    }
}

#[cfg(test)]
mod tests {
    use althing_crds::examples;
    use althing_planner::name::ConsortiumName;

    use super::*;
    use crate::testing::status::{first_group, node, observation};

    #[test]
    fn nothing_in_a_restricted_status_names_a_hidden_group() {
        const SECRET: &str = "merger";
        let hidden = GroupId::try_from(31_337).unwrap();
        let name = GroupName::new(SECRET).unwrap();
        let mut seen = observation(vec![node("a", Some(7), &["a"])]);
        let mut group = seen.groups[&first_group()].clone();
        group.name = Some(name.clone());
        seen.groups.insert(hidden, group);
        seen.index.asks.insert(name, vec![]);
        for own in seen.nodes.values_mut() {
            own.groups.insert(hidden);
            own.not_ready = Some(format!("{SECRET} is behind"));
        }
        let why = SECRET.to_owned();
        seen.gaps = vec![Gap::Other(why.clone()), Gap::Chain { group: hidden, why }];

        let mut status = NamespaceStatus::of(&seen);
        let subjects = [Subject::node("a"), Subject::Group(hidden), Subject::member("a", 31_337)];
        status.findings = subjects.map(|it| Finding::new(it, Reason::NotInSync, SECRET)).into();
        let mut consortium = examples::consortium();
        let grants = serde_json::json!([{"claim": "sub", "value": "x", "groups": [SECRET]}]);
        let console = serde_json::json!({"url": "", "provider": {"url": "", "clientId": ""}, "grants": grants});
        consortium.spec.console = serde_json::from_value(console).unwrap();
        let mut manifests = NamespaceManifests::new(status.namespace.clone());
        manifests
            .consortiums
            .insert(ConsortiumName::new("trade").unwrap(), consortium);
        status.manifests = Some(Arc::new(manifests));

        let restricted = format!("{:?}", status.restricted_to(&[first_group()].into()));
        assert!(restricted.contains("group-1"));
        assert!(
            !restricted.contains(SECRET) && !restricted.contains("31337"),
            "{restricted}"
        );
    }
}
