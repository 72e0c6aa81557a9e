//! Builds the tree from API objects and the scene. Pure.

use std::collections::{BTreeMap, BTreeSet};

use althing_cli::status::{
    Answers, BridgeState, ChainRole, MemberHealth, MemberState, NamespaceStatus, NodeHealth, Verdict,
};
use althing_crds::v1alpha1::{Agency, Group, Node};
use althing_operator::name::{GroupName, NodeName};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::model::{AgencyBranch, BridgeBranch, ConsortiumBranch, GroupBranch, Membership, NodeBranch, Tree};
use crate::reports::observation;
use crate::snapshot::NamespaceSnapshot;
use crate::state::{ObjectState, state};

/// The state of an object of one of the kinds.
macro_rules! state_of {
    ($object:expr) => {{
        let status = $object.status.as_ref();
        state(
            $object.metadata.generation,
            status.and_then(|status| status.observed_generation),
            status.map(|status| status.conditions.as_slice()).unwrap_or_default(),
        )
    }};
}

/// The tree of a namespace.
pub(crate) fn tree(snapshot: &NamespaceSnapshot, reports: &Answers) -> Tree {
    let scene = NamespaceStatus::of(&observation(snapshot, reports.clone()));
    let builder = Builder { snapshot, scene };
    let manifests = &snapshot.manifests;
    // Referenced but missing objects get a branch too, so that their dependants are shown.
    let mut names: BTreeSet<&str> = manifests.consortiums.keys().map(|name| name.as_str()).collect();
    names.extend(
        manifests
            .agencies
            .values()
            .map(|agency| agency.spec.consortium.as_str()),
    );
    names.extend(manifests.groups.values().map(|group| group.spec.consortium.as_str()));
    if !builder.missing_agencies().is_empty() && names.is_empty() {
        names.insert("?");
    }
    let first = names.iter().next().copied();
    Tree {
        namespace: manifests.namespace.to_string(),
        consortiums: names
            .iter()
            .map(|name| builder.consortium(name, first == Some(*name)))
            .collect(),
        bridges: vec![],
        space: althing_cli::status::command::space_notes(&builder.scene)
            .into_iter()
            .map(|(node, _, text)| format!("{}: {text}", node.name))
            .collect(),
        unknown: builder.unknown(),
    }
}

pub(crate) fn bridges(snapshot: &NamespaceSnapshot, seen: Vec<BridgeState>) -> Vec<BridgeBranch> {
    let branch = |seen: BridgeState| {
        let object = snapshot.manifests.bridges.get(&seen.name)?;
        let state = state_of!(object);
        Some(BridgeBranch { state, seen })
    };
    seen.into_iter().filter_map(branch).collect()
}

struct Builder<'a> {
    snapshot: &'a NamespaceSnapshot,
    scene: NamespaceStatus,
}

impl<'a> Builder<'a> {
    /// `is_first` takes the nodes whose agency is not there.
    fn consortium(&self, name: &str, is_first: bool) -> ConsortiumBranch {
        let manifests = &self.snapshot.manifests;
        let object = manifests.consortiums.get(name);
        let status = object.and_then(|object| object.status.as_ref());
        let own = manifests
            .agencies
            .iter()
            .filter(|(_, agency)| agency.spec.consortium == name);
        let mut agencies: Vec<_> = own.map(|(of, agency)| self.agency(of.as_str(), Some(agency))).collect();
        if is_first {
            agencies.extend(
                self.missing_agencies()
                    .into_iter()
                    .map(|missing| self.agency(missing, None)),
            );
        }
        let groups = manifests
            .groups
            .iter()
            .filter(|(_, group)| group.spec.consortium == name);
        ConsortiumBranch {
            name: name.to_owned(),
            state: match object {
                Some(object) => state_of!(object),
                None => ObjectState::missing("agencies or groups name it, and it is not in this namespace".to_owned()),
            },
            chain_id: object.map(|object| object.spec.chain_id),
            certificate_not_after: timestamp(status.and_then(|status| status.certificate_not_after.as_ref())),
            agencies,
            groups: groups.map(|(of, group)| self.group(of, group)).collect(),
        }
    }

    /// Agencies that nodes name and that are not there.
    fn missing_agencies(&self) -> BTreeSet<&'a str> {
        let manifests = &self.snapshot.manifests;
        let named = manifests.nodes.values().map(|node| node.spec.agency.as_str());
        named.filter(|name| !manifests.agencies.contains_key(*name)).collect()
    }

    fn agency(&self, name: &str, object: Option<&Agency>) -> AgencyBranch {
        let status = object.and_then(|object| object.status.as_ref());
        let nodes = self
            .snapshot
            .manifests
            .nodes
            .iter()
            .filter(|(_, node)| node.spec.agency == name);
        AgencyBranch {
            name: name.to_owned(),
            state: match object {
                Some(object) => state_of!(object),
                None => ObjectState::missing("nodes name it, and it is not in this namespace".to_owned()),
            },
            external: object.is_some_and(|object| object.spec.external.is_some()),
            certificate_not_after: timestamp(status.and_then(|status| status.certificate_not_after.as_ref())),
            nodes: nodes.map(|(of, node)| self.node(of, node)).collect(),
        }
    }

    fn node(&self, name: &NodeName, object: &Node) -> NodeBranch {
        let status = object.status.as_ref();
        let seen = self.scene.node(name.as_str());
        let members = seen.map(|node| node.groups.as_slice()).unwrap_or_default();
        let declared = status.map(|status| status.groups.as_slice()).unwrap_or_default();
        let is_named =
            |member: &MemberState, group: &String| member.name.as_ref().is_some_and(|it| it.as_str() == group);
        let own = declared.iter().map(|group| {
            let id = self
                .snapshot
                .manifests
                .groups
                .get(group.as_str())
                .map(|it| it.spec.group_id);
            membership(group.clone(), id, members.iter().find(|it| is_named(it, group)))
        });
        // Also show groups that the node runs but no manifest assigns to it.
        let others = members
            .iter()
            .filter(|it| it.is_hosted() && !declared.iter().any(|group| is_named(it, group)));
        let others = others.map(|it| membership(it.group.to_string(), i32::try_from(it.group.get()).ok(), Some(it)));
        let groups = own.chain(others).collect();
        NodeBranch {
            name: name.to_string(),
            state: state_of!(object),
            external: object.spec.external.is_some(),
            node_id: status.and_then(|status| status.node_id.clone()),
            image: status.and_then(|status| status.image.clone()),
            certificate_not_after: timestamp(status.and_then(|status| status.certificate_not_after.as_ref())),
            encryption: seen.and_then(|node| node.encryption.clone()),
            groups,
        }
    }

    fn group(&self, name: &GroupName, object: &Group) -> GroupBranch {
        let status = object.status.as_ref();
        let found = self.scene.groups.iter().find(|it| it.name.as_ref() == Some(name));
        GroupBranch {
            name: name.to_string(),
            group_id: object.spec.group_id,
            state: state_of!(object),
            protocol: found.and_then(|it| it.protocol),
            verdict: found.map_or(Verdict::Unknown, |it| it.verdict),
            leader: found.and_then(|it| Some(self.scene.node_label(&it.leader?))),
            sealers: found.map_or(0, |it| it.sealers.len()),
            sealers_live: found.and_then(|it| it.height.map(|_| it.live.len())),
            faults_tolerated: status.and_then(|status| status.faults_tolerated),
            at_risk: at_risk(object),
            height: found.and_then(|it| it.height),
            raised: found.and_then(|it| it.raised),
            archive_nodes: found.map(|it| self.scene.archive_nodes(it.id)).unwrap_or_default(),
            genesis_hash: status.and_then(|status| status.genesis_hash.clone()),
        }
    }

    /// Lists the nodes that could not be queried, one line per cause.
    fn unknown(&self) -> Vec<String> {
        let mut causes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for node in self
            .scene
            .nodes
            .iter()
            .filter(|node| node.state != NodeHealth::Suspended)
        {
            if let Some(why) = &node.silence {
                causes.entry(why.message()).or_default().push(node.name.as_str());
            }
        }
        let silent = causes
            .into_iter()
            .map(|(why, nodes)| format!("{}: {why}", nodes.join(", ")));
        silent.chain(self.snapshot.read_errors.iter().cloned()).collect()
    }
}

fn membership(group: String, group_id: Option<i32>, member: Option<&MemberState>) -> Membership {
    // The row of a node that gave no report does not repeat what its peers say.
    let is_reported =
        |it: &&MemberState| it.height.is_some() || matches!(it.health, MemberHealth::Halted | MemberHealth::NotRunning);
    let role = member.map(|it| it.role).filter(|role| *role != ChainRole::Unknown);
    Membership {
        group,
        group_id,
        role: role.map(Into::into),
        state: member.filter(is_reported).map(|it| it.health),
        height: member.and_then(|it| it.height),
        lag: member.and_then(|it| it.lag),
        view: member.and_then(|it| it.view),
        message: member.and_then(|it| it.message.clone()),
        ticket: member.and_then(|it| it.ticket),
        backup: member.and_then(|it| it.backup.clone()),
        past: member.and_then(|it| it.past.clone()),
    }
}

/// The status message about a quorum at risk. A group too small to tolerate a fault is always at risk, as its numbers already show.
fn at_risk(group: &Group) -> Option<String> {
    let status = group.status.as_ref()?;
    let found = status
        .conditions
        .iter()
        .find(|found| found.type_ == "QuorumAtRisk" && found.status == "True")?;
    (status.faults_tolerated != Some(0)).then(|| found.message.clone())
}

fn timestamp(time: Option<&Time>) -> Option<jiff::Timestamp> {
    time.map(|time| time.0)
}

#[cfg(test)]
mod tests {
    use althing_cli::status::{Answer, Unreachable};
    use althing_types::status::GroupStatus;

    use super::*;
    use crate::testing::{condition, group_report, healthy, node_name, set_condition};

    #[test]
    fn tree_is_healthy_when_all_objects_are_ready() {
        let (snapshot, reports) = healthy();
        let tree = tree(&snapshot, &reports);
        assert!(tree.is_healthy() && tree.unknown.is_empty(), "{tree:#?}");
        let [consortium] = tree.consortiums.as_slice() else {
            panic!("one consortium")
        };
        assert_eq!(consortium.agencies[0].nodes.len(), 4);
        let group = &consortium.groups[0];
        assert_eq!((group.sealers, group.sealers_live, group.height), (4, Some(4), Some(7)));
    }

    #[test]
    fn a_silent_node_has_its_recorded_role_and_a_line_that_says_why() {
        let (snapshot, mut reports) = healthy();
        for node in [1, 2] {
            reports.insert(
                node_name(node),
                Answer::silent(Unreachable::Stopped("its pod does not run".to_owned())),
            );
        }
        group_report(&mut reports, 3).height = 5;
        let tree = tree(&snapshot, &reports);
        assert_eq!(tree.unknown, ["node-1, node-2: its pod does not run"]);
        let nodes = &tree.consortiums[0].agencies[0].nodes;
        let of = |node: usize| {
            (
                nodes[node].groups[0].role,
                nodes[node].groups[0].height,
                nodes[node].groups[0].lag,
            )
        };
        assert_eq!(of(1), (Some("sealer"), None, None));
        assert_eq!(of(3), (Some("sealer"), Some(5), Some(2)));
    }

    #[test]
    fn dependants_are_shown_when_their_parent_is_missing() {
        let (mut snapshot, reports) = healthy();
        snapshot.manifests.agencies.clear();
        let mut found = tree(&snapshot, &reports);
        assert_eq!(found.consortiums[0].agencies[0].name, "agency-a");
        assert_eq!(found.consortiums[0].agencies[0].nodes.len(), 4);
        assert!(!found.is_healthy());
        snapshot.manifests.consortiums.clear();
        snapshot.manifests.groups.clear();
        found = tree(&snapshot, &reports);
        assert_eq!(found.consortiums[0].name, "?");
    }

    #[test]
    fn tree_is_unhealthy_when_a_node_is_stalled() {
        let (mut snapshot, reports) = healthy();
        set_condition(
            &mut snapshot,
            2,
            condition("Stalled", "True", "KeyMissing", "the key is missing"),
        );
        assert!(!tree(&snapshot, &reports).is_healthy());
    }

    #[test]
    fn group_shows_no_ledger_when_it_has_no_genesis() {
        let (mut snapshot, reports) = healthy();
        snapshot
            .manifests
            .groups
            .values_mut()
            .for_each(|group| group.status = None);
        let group = &tree(&snapshot, &reports).consortiums[0].groups[0];
        assert_eq!((group.height, group.sealers_live), (None, None));
    }

    #[test]
    fn sealer_keeps_its_role_when_its_group_cannot_start() {
        let (snapshot, mut reports) = healthy();
        *group_report(&mut reports, 0) = GroupStatus {
            halted: Some("the disk is full".to_owned()),
            ..GroupStatus::default()
        };
        let node = &tree(&snapshot, &reports).consortiums[0].agencies[0].nodes[0];
        assert_eq!(node.groups[0].role, Some("sealer"));
    }
}
