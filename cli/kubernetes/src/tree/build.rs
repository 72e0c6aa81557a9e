//! Builds the tree from API objects and node metrics. Pure.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{Agency, Group, Node};
use althing_operator::name::NodeName;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::model::{AgencyBranch, ConsortiumBranch, GroupBranch, MemberState, Membership, NodeBranch, Tree};
use crate::reports::{GroupReport, NodeReports};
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
pub(crate) fn tree(snapshot: &NamespaceSnapshot, reports: &NodeReports) -> Tree {
    let builder = Builder { snapshot, reports };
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
        unknown: builder.unknown(),
    }
}

struct Builder<'a> {
    snapshot: &'a NamespaceSnapshot,
    reports: &'a NodeReports,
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
            groups: groups.map(|(of, group)| self.group(of.as_str(), group)).collect(),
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
        let report = self.reports.get(name).and_then(|answer| answer.as_ref().ok());
        let declared: Vec<&String> = status.iter().flat_map(|status| &status.groups).collect();
        let mut groups: Vec<Membership> = declared
            .iter()
            .map(|group| {
                let id = self
                    .snapshot
                    .manifests
                    .groups
                    .get(group.as_str())
                    .map(|group| group.spec.group_id);
                let found = id.and_then(|id| report?.groups.get(&u32::try_from(id).ok()?));
                self.membership((*group).clone(), id, object, found, report.is_some())
            })
            .collect();
        // Also show groups that the node runs but no manifest assigns to it.
        let known: BTreeSet<u32> = groups
            .iter()
            .filter_map(|group| u32::try_from(group.group_id?).ok())
            .collect();
        let others = report
            .iter()
            .flat_map(|report| &report.groups)
            .filter(|(id, _)| !known.contains(*id));
        let others: Vec<_> = others
            .map(|(id, found)| self.membership(id.to_string(), i32::try_from(*id).ok(), object, Some(found), true))
            .collect();
        groups.extend(others);
        NodeBranch {
            name: name.to_string(),
            state: state_of!(object),
            external: object.spec.external.is_some(),
            node_id: status.and_then(|status| status.node_id.clone()),
            certificate_not_after: timestamp(status.and_then(|status| status.certificate_not_after.as_ref())),
            groups,
        }
    }

    fn membership(
        &self,
        group: String,
        id: Option<i32>,
        node: &Node,
        found: Option<&GroupReport>,
        has_report: bool,
    ) -> Membership {
        let highest = id.and_then(|id| self.highest(id));
        let height = found.and_then(|found| found.height);
        let lag = highest.zip(height).map(|(highest, own)| highest.saturating_sub(own));
        Membership {
            role: match found {
                // A group that cannot start reports no role.
                Some(found) if found.is_halted => self.recorded_role(&group, node),
                Some(found) if found.is_sealer => Some("sealer"),
                Some(found) if found.is_removed => Some("removed"),
                Some(found) if found.is_free => Some("joining"),
                Some(_) => Some("observer"),
                None => self.recorded_role(&group, node),
            },
            state: match found {
                Some(found) if found.is_forked => Some(MemberState::Forked),
                Some(found) if found.is_halted => Some(MemberState::Halted),
                Some(found) if found.is_free => Some(MemberState::NotMember),
                Some(found) if found.is_in_sync && found.stands_still => Some(MemberState::StandsStill),
                Some(found) if found.is_in_sync => Some(MemberState::InSync),
                Some(_) => Some(MemberState::NotReady),
                None if has_report => Some(MemberState::NotRunning),
                None => None,
            },
            height,
            lag: lag.max(found.and_then(|found| found.behind)),
            view: found.and_then(|found| found.view),
            message: found.and_then(|found| found.not_ready.clone()),
            group,
            group_id: id,
        }
    }

    /// The role in the Group's status, for a node that reports none.
    fn recorded_role(&self, group: &str, node: &Node) -> Option<&'static str> {
        let status = self.snapshot.manifests.groups.get(group)?.status.as_ref()?;
        let id = node.status.as_ref()?.node_id.as_ref()?;
        match (status.sealers.contains(id), status.observers.contains(id)) {
            (true, _) => Some("sealer"),
            (_, true) => Some("observer"),
            _ => None,
        }
    }

    /// The reports of all nodes about one group.
    fn group_reports(&self, id: i32) -> impl Iterator<Item = &'a GroupReport> + use<'a> {
        let answers = self.reports.values().filter_map(|answer| answer.as_ref().ok());
        let id = u32::try_from(id).ok();
        answers.filter_map(move |report| report.groups.get(&id?))
    }

    fn highest(&self, id: i32) -> Option<u64> {
        self.group_reports(id).filter_map(|found| found.height).max()
    }

    fn sealers_live(&self, id: i32) -> Option<u64> {
        self.group_reports(id).filter_map(|found| found.sealers_live).max()
    }

    fn group(&self, name: &str, object: &Group) -> GroupBranch {
        let status = object.status.as_ref();
        let id = object.spec.group_id;
        // Nodes report by number, and a Group that was refused may have the number of another.
        let has_ledger = status.is_some_and(|status| status.genesis_hash.is_some());
        GroupBranch {
            name: name.to_owned(),
            group_id: id,
            state: state_of!(object),
            sealers: status.map_or(0, |status| status.sealers.len()),
            sealers_live: self.sealers_live(id).filter(|_| has_ledger),
            faults_tolerated: status.and_then(|status| status.faults_tolerated),
            at_risk: at_risk(object),
            height: self.highest(id).filter(|_| has_ledger),
            genesis_hash: status.and_then(|status| status.genesis_hash.clone()),
        }
    }

    /// Lists the nodes that could not be queried, one line per cause.
    fn unknown(&self) -> Vec<String> {
        let mut causes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (node, answer) in self.reports {
            if let Err(why) = answer {
                causes.entry(why.message()).or_default().push(node.as_str());
            }
        }
        let silent = causes
            .into_iter()
            .map(|(why, nodes)| format!("{}: {why}", nodes.join(", ")));
        silent.chain(self.snapshot.read_errors.iter().cloned()).collect()
    }
}

/// The status message about a quorum at risk. A group too small to tolerate a fault is always at risk, as its numbers already show.
pub(crate) fn at_risk(group: &Group) -> Option<String> {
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
    use super::*;
    use crate::reports::FetchError;
    use crate::testing::{condition, healthy, node_name, set_condition};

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
    fn sealer_is_subtracted_once_when_it_abstains() {
        let (snapshot, mut reports) = healthy();
        for node in 0..4 {
            let answer = reports.get_mut(&node_name(node)).unwrap().as_mut().unwrap();
            let group = answer.groups.get_mut(&1).unwrap();
            (group.is_in_sync, group.sealers_live) = (node >= 2, Some(2));
        }
        assert_eq!(tree(&snapshot, &reports).consortiums[0].groups[0].sealers_live, Some(2));
    }

    #[test]
    fn a_silent_node_has_its_recorded_role_and_a_line_that_says_why() {
        let (snapshot, mut reports) = healthy();
        for node in [1, 2] {
            reports.insert(
                node_name(node),
                Err(FetchError::Node("its pod does not run".to_owned())),
            );
        }
        reports
            .get_mut(&node_name(3))
            .unwrap()
            .as_mut()
            .unwrap()
            .groups
            .get_mut(&1)
            .unwrap()
            .height = Some(5);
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
        let halted = GroupReport {
            is_halted: true,
            ..GroupReport::default()
        };
        reports
            .get_mut(&node_name(0))
            .unwrap()
            .as_mut()
            .unwrap()
            .groups
            .insert(1, halted);
        let node = &tree(&snapshot, &reports).consortiums[0].agencies[0].nodes[0];
        assert_eq!(node.groups[0].role, Some("sealer"));
    }
}
