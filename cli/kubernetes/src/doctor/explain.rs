//! Builds the explanation of an object from its status conditions, the nodes' reports and related Kubernetes resources.
//! This module performs no I/O.

use std::collections::BTreeSet;

use althing_cli::status::{Answer, Answers, ObjectState, Phase, Platform, object_state};
use althing_crds::Kind;
use althing_crds::v1alpha1::Group;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::{ObjectRef, Reason};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{GroupName, NodeName};
use althing_planner::restarts::Rule;

use super::advice;
use super::evidence::RelatedObjects;
use crate::snapshot::{NamespaceSnapshot, Presence};
use crate::warnings::unhealthy_conditions;

/// The problem of an unhealthy object, with its evidence and the remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Explanation {
    /// The machine-readable reason of the status condition that makes the object unhealthy.
    pub reason: Reason,
    /// The message of that condition.
    pub what: String,
    pub evidence: Vec<String>,
    pub remedy: String,
}

/// Explains the problem of `subject`, with evidence from the nodes' `reports` and the `related` resources. Returns `None` if
/// the object is healthy.
pub(super) fn explain(
    snapshot: &NamespaceSnapshot,
    reports: &Answers,
    related: &RelatedObjects,
    subject: &ObjectRef,
) -> Option<Explanation> {
    let state = state_of(&snapshot.manifests, subject).filter(|it| !it.is_ready())?;
    let found = EvidenceContext {
        snapshot,
        reports,
        related,
    };
    let reason = match state.reason.as_deref() {
        Some(name) if state.state != Phase::NotSeen => Reason::named(name).unwrap_or(Reason::NotObserved),
        _ => Reason::NotReconciled,
    };
    Some(Explanation {
        reason,
        what: state.message.clone().unwrap_or_default(),
        evidence: found.of(subject, &state),
        remedy: remedy(reason, blocking_rule(&snapshot.manifests, subject)),
    })
}

/// Summarises the status conditions of `subject`. Returns `None` if the object does not exist.
pub(super) fn state_of(manifests: &NamespaceManifests, subject: &ObjectRef) -> Option<ObjectState> {
    let it = manifests.get(subject)?;
    let found = object_state(it.metadata().generation, it.observed_generation(), it.conditions());
    // An object may be usable and in sync, and still have a problem.
    let unhealthy = unhealthy_conditions(manifests, subject);
    // Waiting for a key backup never ends while another condition says that the backup cannot be written.
    let obstacles = [Reason::RestoreRequired, Reason::KeyBackupFailed];
    if found.reason.as_deref() == Some(Reason::AwaitingKeyBackup.as_str())
        && let Some((_, obstacle)) = unhealthy.iter().find(|(_, it)| obstacles.contains(&it.reason))
    {
        return Some(ObjectState::at_risk(obstacle.clone()));
    }
    let worst = unhealthy.into_iter().next();
    Some(
        match worst.filter(|(severity, _)| *severity == Severity::Problem && found.is_ready()) {
            Some((_, condition)) => ObjectState::at_risk(condition),
            None => found,
        },
    )
}

fn blocking_rule(manifests: &NamespaceManifests, subject: &ObjectRef) -> Option<Rule> {
    let ObjectRef::Node(name) = subject else { return None };
    let id = manifests.nodes.get(name)?.status.as_ref()?.blocked_by.as_deref()?;
    Rule::ALL.into_iter().find(|rule| rule.id() == id)
}

fn remedy(reason: Reason, rule: Option<Rule>) -> String {
    // A node with a blocked restart may have a graver problem, which is then the one to explain.
    match rule.filter(|_| reason == Reason::DisruptionBlocked) {
        Some(rule) => advice::rule_remedy(rule).to_owned(),
        None => reason.remedy(Platform::Cluster),
    }
}

/// The data in which to look for evidence about an unhealthy object.
struct EvidenceContext<'a> {
    snapshot: &'a NamespaceSnapshot,
    reports: &'a Answers,
    related: &'a RelatedObjects,
}

impl EvidenceContext<'_> {
    fn of(&self, subject: &ObjectRef, state: &ObjectState) -> Vec<String> {
        let mut lines = self.missing_references(subject, state);
        lines.extend(self.missing_secrets());
        lines.extend(state.further.iter().map(|message| format!("also: {message}")));
        match subject {
            ObjectRef::Node(name) => lines.extend(self.node(name)),
            ObjectRef::Group(name) => lines.extend(self.refused_recoveries(name)),
            _ => {}
        }
        lines.extend(
            self.dependencies(subject, state)
                .iter()
                .flat_map(|name| self.node_problems(name)),
        );
        lines.extend(self.related.warnings.iter().cloned());
        lines.dedup();
        lines
    }

    /// Returns a line of evidence for each node that has refused the group's quorum-recovery document, which restarts a
    /// group that has lost its quorum.
    fn refused_recoveries(&self, name: &GroupName) -> impl Iterator<Item = String> {
        let id = self
            .snapshot
            .manifests
            .groups
            .get(name)
            .and_then(althing_planner::group_id);
        let all = self.reports.iter();
        let refuses = move |answer: &Answer| Some(answer.report.as_ref().ok()?.groups.get(&id?)?.recovery_refused);
        let refusing = all.filter(move |(_, answer)| refuses(answer) == Some(true));
        refusing.map(|(node, _)| {
            format!("{node} has refused a recovery; for the cause: kubectl logs {node}-0 | grep recovery_refused")
        })
    }

    /// Returns a line of evidence for each object that `subject` refers to but that does not exist in the namespace.
    fn missing_references(&self, subject: &ObjectRef, state: &ObjectState) -> Vec<String> {
        let manifests = &self.snapshot.manifests;
        let mut needed = manifests.get(subject).map(|it| it.references()).unwrap_or_default();
        // The objects named in the genesis count only while the Group waits for them, because founders may leave once
        // the genesis is recorded.
        if let ObjectRef::Group(name) = subject
            && let Some(genesis) = manifests.groups.get(name).map(|it| &it.spec.genesis)
            && state.reason.as_deref() == Some(Reason::ReferenceMissing.as_str())
        {
            let seats = genesis.committee.iter().flat_map(|committee| &committee.seats);
            needed.extend(seats.map(|seat| (Kind::Agency, seat.agency.as_str())));
            needed.extend(genesis.sealers.iter().map(|sealer| (Kind::Node, sealer.as_str())));
        }
        let needed = needed.into_iter().filter_map(|(kind, name)| ObjectRef::of(kind, name));
        needed
            .filter(|object| manifests.get(object).is_none())
            .map(|object| format!("{object} is not in namespace {}", manifests.namespace))
            .collect()
    }

    fn missing_secrets(&self) -> Vec<String> {
        let line = |(name, presence): (&String, &Presence)| match presence {
            Presence::Present(_) => None,
            Presence::Missing => Some(format!("Secret/{name} is not there")),
            Presence::Unknown(why) => Some(format!("? Secret/{name}: {why}")),
        };
        self.related.secrets.iter().filter_map(line).collect()
    }

    fn node(&self, name: &NodeName) -> Vec<String> {
        let mut lines = vec![];
        match &self.related.claim {
            Some((claim, Presence::Missing)) => lines.push(format!("PersistentVolumeClaim/{claim} is not there")),
            Some((claim, Presence::Present(phase))) if phase != "Bound" => {
                lines.push(format!("PersistentVolumeClaim/{claim} is {phase}"));
            }
            _ => {}
        }
        lines.extend(self.pod(name));
        lines.extend(self.groups(name));
        lines
    }

    /// Describes the node's pod if it is missing or not ready. Returns `None` for a ready pod or an external node.
    fn pod(&self, name: &NodeName) -> Option<String> {
        let is_own = self
            .snapshot
            .manifests
            .nodes
            .get(name)
            .is_some_and(|node| node.spec.external.is_none());
        if !is_own {
            return None;
        }
        let Some(pod) = self.snapshot.pods.get(name) else {
            return Some(format!("Pod/{name}-0 is not there"));
        };
        if pod.is_ready {
            return None;
        }
        let restarts = match pod.restarts {
            0 => String::new(),
            restarts => format!(", started again {restarts} times"),
        };
        let why = pod
            .waiting_reason
            .as_ref()
            .map_or_else(String::new, |why| format!(": {why}"));
        let phase = if pod.is_running {
            "Running, not ready"
        } else {
            pod.phase.as_str()
        };
        Some(format!("Pod/{name}-0 is {phase}{restarts}{why}"))
    }

    /// Returns a line of evidence for each group in which the node reports a problem, or a single line if the running
    /// node could not be queried.
    fn groups(&self, name: &NodeName) -> Vec<String> {
        match self.reports.get(name).map(|answer| &answer.report) {
            None => vec![],
            // `pod` already reports a pod that does not run.
            Some(Err(_)) if self.snapshot.pods.get(name).is_none_or(|pod| !pod.is_running) => vec![],
            Some(Err(why)) => vec![format!("? {name} could not be asked: {}", why.message())],
            Some(Ok(report)) => {
                let late = report.groups.iter().filter(|(_, group)| !group.takes_part());
                let lines = late.map(|(id, group)| {
                    let words = group
                        .not_ready
                        .as_deref()
                        .or(group.halted.as_deref())
                        .unwrap_or("not ready");
                    let height = group.role.map_or_else(|| "?".to_owned(), |_| group.height.to_string());
                    let live = group.live.len();
                    let of = group.sealers.len();
                    format!("{name} reports for group {id} at height {height}: {words} ({live} of {of} sealers live)")
                });
                lines.collect()
            }
        }
    }

    /// Describes the state and the pod of a node that the explained object may be waiting for. Returns no lines if that
    /// node is healthy.
    fn node_problems(&self, name: &NodeName) -> Vec<String> {
        let object = ObjectRef::Node(name.clone());
        let Some(state) = state_of(&self.snapshot.manifests, &object).filter(|state| !state.is_ready()) else {
            return vec![];
        };
        let message = state.message.unwrap_or_default();
        let mut lines = vec![format!(
            "{object} is {}: {message}",
            state.state.as_str().to_lowercase()
        )];
        lines.extend(self.pod(name));
        lines
    }

    /// Returns the nodes that `subject` may be waiting for, such as the sealers of its groups.
    fn dependencies(&self, subject: &ObjectRef, state: &ObjectState) -> BTreeSet<&NodeName> {
        let manifests = &self.snapshot.manifests;
        match subject {
            ObjectRef::Group(name) => manifests
                .groups
                .get(name)
                .into_iter()
                .flat_map(|group| self.sealers(group))
                .collect(),
            // A node waits for other sealers only if it is out of sync or its restart is blocked.
            ObjectRef::Node(name) if state.state == Phase::NotInSync || blocking_rule(manifests, subject).is_some() => {
                let status = manifests.nodes.get(name).and_then(|node| node.status.as_ref());
                let groups = status.into_iter().flat_map(|status| &status.groups);
                let groups = groups.filter_map(|group| manifests.groups.get(group.as_str()));
                groups
                    .flat_map(|group| self.sealers(group))
                    .filter(|other| *other != name)
                    .collect()
            }
            // A change of the trusted chain certificates waits for every node of the consortium.
            ObjectRef::Consortium(name) if state.state == Phase::NotInSync => {
                let is_member = |agency: &str| {
                    manifests
                        .agencies
                        .get(agency)
                        .is_some_and(|it| it.spec.consortium == name.as_str())
                };
                let members = manifests.nodes.iter().filter(|(_, node)| is_member(&node.spec.agency));
                members.map(|(name, _)| name).collect()
            }
            _ => BTreeSet::new(),
        }
    }

    /// Returns the names of a group's current sealers, or those in its genesis if the operator has not read the chain
    /// yet.
    fn sealers(&self, group: &Group) -> Vec<&NodeName> {
        let on_chain = group
            .status
            .as_ref()
            .map(|status| &status.sealers)
            .filter(|ids| !ids.is_empty());
        let sealers = self.snapshot.manifests.nodes.iter().filter(|(name, node)| {
            match (
                on_chain,
                node.status.as_ref().and_then(|status| status.node_id.as_ref()),
            ) {
                (Some(ids), Some(id)) => ids.contains(id),
                _ => group
                    .spec
                    .genesis
                    .sealers
                    .iter()
                    .any(|founder| founder == name.as_str()),
            }
        });
        sealers.map(|(name, _)| name).collect()
    }
}

#[cfg(test)]
mod tests {
    use althing_cli::status::{Answer, Unreachable};
    use althing_planner::health::status::{ConditionStatus, ConditionType};

    use super::*;
    use crate::testing::{condition, healthy, node_name, set_condition, variants};
    use crate::warnings::notes;

    fn subjects(manifests: &NamespaceManifests) -> Vec<ObjectRef> {
        manifests.objects().map(|(object, _)| object).collect()
    }

    fn node(number: usize) -> ObjectRef {
        ObjectRef::Node(node_name(number))
    }

    #[test]
    fn nothing_is_in_the_way_of_a_whole_consortium() {
        let (snapshot, reports) = healthy();
        for subject in subjects(&snapshot.manifests) {
            assert_eq!(explain(&snapshot, &reports, &RelatedObjects::default(), &subject), None);
        }
    }

    #[test]
    fn no_condition_that_is_not_well_passes_in_silence() {
        let (mut snapshot, reports) = healthy();
        let healthy = snapshot.manifests.nodes["node-0"].clone();
        for kind in variants::<ConditionType>() {
            let unhealthy = variants::<ConditionStatus>().filter(|truth| *truth != kind.when_healthy());
            for (truth, reason) in unhealthy.flat_map(|it| variants::<Reason>().map(move |reason| (it, reason))) {
                // A suspension is asked for.
                if kind == ConditionType::Suspended || reason == Reason::Suspended {
                    continue;
                }
                snapshot.manifests.nodes.insert(node_name(0), healthy.clone());
                let unhealthy = condition(
                    &format!("{kind:?}"),
                    &format!("{truth:?}"),
                    reason.as_str(),
                    "its words",
                );
                set_condition(&mut snapshot, 0, unhealthy);
                let found = explain(&snapshot, &reports, &RelatedObjects::default(), &node(0));
                // The doctor lists both problems and warnings.
                let warnings = notes(&snapshot.manifests);
                let mut messages = found
                    .iter()
                    .map(|it| &it.what)
                    .chain(warnings.iter().map(|(_, it)| &it.message));
                assert!(
                    messages.any(|it| it.contains("its words")),
                    "{kind:?} {truth:?} {reason:?}: {found:?}"
                );
            }
        }
        assert!(variants::<Reason>().count() > 50);
    }

    #[test]
    fn group_is_a_problem_when_a_partner_s_sealer_is_down() {
        let (mut snapshot, reports) = healthy();
        let group = snapshot.manifests.groups.get_mut("group-1").unwrap();
        let risk = condition("QuorumAtRisk", "True", "SealersDown", "down: node-4 of agency-c");
        group.status.as_mut().unwrap().conditions.push(risk);
        let subject = ObjectRef::Group(GroupName::new("group-1").unwrap());
        let found = explain(&snapshot, &reports, &RelatedObjects::default(), &subject).unwrap();
        assert!(found.what.contains("node-4 of agency-c") && found.remedy.contains("their agencies"));
    }

    #[test]
    fn blocking_rule_is_named_with_finding_and_remedy() {
        let (mut snapshot, reports) = healthy();
        let text = "a restart for its image or resources waits: quorum first: group group-1 needs 3 live sealers and would \
            have 2 without node-0; bring back node-2, or set spec.local.pauseUntil on the group to let it stall";
        set_condition(&mut snapshot, 0, condition("Ready", "False", "DisruptionBlocked", text));
        let blocked = snapshot.manifests.nodes.get_mut("node-0").unwrap();
        blocked.status.as_mut().unwrap().blocked_by = Some(Rule::QuorumFirst.id().to_owned());
        set_condition(
            &mut snapshot,
            2,
            condition(
                "Ready",
                "False",
                "ImageCannotBePulled",
                "its image cannot be pulled: no such image",
            ),
        );
        snapshot.pods.get_mut(&node_name(2)).unwrap().is_ready = false;
        let found = explain(&snapshot, &reports, &RelatedObjects::default(), &node(0)).unwrap();
        assert_eq!(found.what, text);
        assert_eq!(
            found.evidence,
            [
                "Node/node-2 is reconciling: its image cannot be pulled: no such image",
                "Pod/node-2-0 is Running, not ready",
            ]
        );
        assert!(
            found
                .remedy
                .starts_with("bring back the sealers that are down, or set spec.local.pauseUntil")
        );
    }

    #[test]
    fn node_is_stuck_and_names_the_secret_when_its_key_is_missing() {
        let (mut snapshot, reports) = healthy();
        let message = "the key of node/node-1 is missing: it is never made again; put it back from a backup";
        set_condition(&mut snapshot, 1, condition("Stalled", "True", "KeyMissing", message));
        let related = RelatedObjects {
            secrets: [("node-1-key".to_owned(), Presence::Missing)].into(),
            ..RelatedObjects::default()
        };
        let found = explain(&snapshot, &reports, &related, &node(1)).unwrap();
        assert_eq!(found.evidence, ["Secret/node-1-key is not there"]);
        assert_eq!(found.what, message);
        assert!(
            found
                .remedy
                .ends_with("restore the Secret with the original key from a backup")
        );
    }

    #[test]
    fn evidence_is_marked_unknown_when_access_is_denied() {
        let (mut snapshot, mut reports) = healthy();
        set_condition(
            &mut snapshot,
            1,
            condition("InSync", "False", "NotInSync", "group 1: it reaches 0 peers"),
        );
        reports.insert(
            node_name(1),
            Answer::silent(Unreachable::Forbidden("you may not".to_owned())),
        );
        let related = RelatedObjects {
            secrets: [("node-1-key".to_owned(), Presence::Unknown("forbidden".to_owned()))].into(),
            ..RelatedObjects::default()
        };
        let found = explain(&snapshot, &reports, &related, &node(1)).unwrap();
        assert_eq!(
            found.evidence,
            [
                "? Secret/node-1-key: forbidden",
                "? node-1 could not be asked: you may not"
            ]
        );
    }

    #[test]
    fn blocked_restart_is_shown_when_the_node_has_also_halted() {
        let (mut snapshot, reports) = healthy();
        let halted = snapshot.manifests.nodes.get_mut("node-0").unwrap();
        halted.status.as_mut().unwrap().conditions = vec![
            condition("Ready", "False", "Halted", "group 1 has halted"),
            condition("InSync", "False", "Halted", "group 1 has halted"),
            condition("RestartPending", "True", "DisruptionBlocked", "a restart waits"),
        ];
        let found = explain(&snapshot, &reports, &RelatedObjects::default(), &node(0)).unwrap();
        assert_eq!(found.what, "group 1 has halted");
        assert_eq!(found.evidence, ["also: a restart waits"]);
    }

    #[test]
    fn deleted_founder_is_not_blamed_for_a_lost_quorum() {
        let (mut snapshot, reports) = healthy();
        let subject = ObjectRef::Group(GroupName::new("group-1").unwrap());
        snapshot.manifests.nodes.remove("node-3");
        for (reason, lines) in [("ReferenceMissing", 1), ("NoQuorum", 0)] {
            let status = snapshot
                .manifests
                .groups
                .get_mut("group-1")
                .unwrap()
                .status
                .as_mut()
                .unwrap();
            status.conditions = vec![condition("Ready", "False", reason, "")];
            let found = explain(&snapshot, &reports, &RelatedObjects::default(), &subject).unwrap();
            assert_eq!(found.evidence.len(), lines, "{found:?}");
        }
    }

    #[test]
    fn group_names_the_node_that_refused_its_recovery() {
        let (mut snapshot, mut reports) = healthy();
        let group = snapshot.manifests.groups.get_mut("group-1").unwrap();
        group.status.as_mut().unwrap().conditions = vec![condition("Ready", "False", "NoQuorum", "no quorum")];
        let report = reports.get_mut("node-2").unwrap().report.as_mut().unwrap();
        report.groups.values_mut().for_each(|it| it.recovery_refused = true);
        let subject = ObjectRef::Group(GroupName::new("group-1").unwrap());
        let [line] = explain(&snapshot, &reports, &RelatedObjects::default(), &subject)
            .unwrap()
            .evidence
            .try_into()
            .unwrap();
        assert!(line.starts_with("node-2 has refused a recovery"), "{line}");
    }

    #[test]
    fn references_that_are_not_there_are_found() {
        let (mut snapshot, reports) = healthy();
        snapshot.manifests.agencies.clear();
        snapshot.manifests.nodes.remove("node-3");
        let group = snapshot.manifests.groups.values_mut().next().unwrap();
        let status = group.status.as_mut().unwrap();
        status.conditions = vec![condition(
            "Ready",
            "False",
            "ReferenceMissing",
            "spec: Node node-3 is not there",
        )];
        let subject = subjects(&snapshot.manifests)
            .into_iter()
            .find(|it| matches!(it, ObjectRef::Group(_)))
            .unwrap();
        let found = explain(&snapshot, &reports, &RelatedObjects::default(), &subject).unwrap();
        assert_eq!(
            found.evidence,
            [
                "Agency/agency-a is not in namespace trade",
                "Node/node-3 is not in namespace trade"
            ]
        );
    }

    #[test]
    fn an_object_that_no_operator_has_seen_asks_for_one() {
        let (mut snapshot, reports) = healthy();
        snapshot.manifests.nodes.get_mut("node-0").unwrap().metadata.generation = Some(2);
        let found = explain(&snapshot, &reports, &RelatedObjects::default(), &node(0)).unwrap();
        assert!(found.remedy.contains("an operator runs and watches this namespace"));
    }
}
