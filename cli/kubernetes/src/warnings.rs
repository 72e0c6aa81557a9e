//! The warnings that `status` prints to standard error beside its results.
//!
//! They report that recorded statuses may be outdated because no operator is working on the namespace, and point out
//! risks on objects that are otherwise `Ready`.

use althing_cli::status::{NamespaceStatus, NodeState};
use althing_cli::terminal::output;
use althing_operator::leader::LEASE;
use althing_operator::namespace_claim;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::{Condition, ConditionStatus, ObjectRef};
use althing_planner::manifest::{NamespaceManifests, status};
use althing_planner::name::Namespace;
use althing_types::text::printable;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace as KubeNamespace};
use kube::{Api, Client};

use crate::reports;
use crate::snapshot::{NamespaceSnapshot, describe_api_error};

/// The time without a renewal of its leader-election Lease after which the operator is considered absent. A Lease lasts
/// 15 s, and the remainder allows for clock skew on this machine.
const LEASE_AGE_MAX: SignedDuration = SignedDuration::from_secs(25);

const UNCHECKED: &str = "the status conditions may be out of date: neither the operator's Lease nor a node can be read";

/// The state of the operator that is responsible for a namespace.
pub(crate) enum OperatorStatus {
    Leading,
    /// No operator is working on the namespace. The string describes the evidence.
    Absent(String),
    /// An operator is running, but refuses to reconcile the namespace. The string is its reason.
    Refusing(String),
    /// The operator's state could not be determined. The string says why.
    Unknown(String),
}

/// Prints the warnings about each namespace to standard error. Returns false if the recorded statuses of any namespace
/// are known to be outdated. Nodes are queried only if their namespace is not among `statuses`.
pub(crate) async fn print(client: &Client, all: &[NamespaceSnapshot], statuses: &[NamespaceStatus]) -> bool {
    let mut is_current = true;
    for snapshot in all {
        let manifests = &snapshot.manifests;
        let namespace = manifests.namespace.as_str();
        let outdated = match operator(client, namespace).await {
            OperatorStatus::Leading => Some(vec![]),
            OperatorStatus::Absent(why) => Some(vec![format!("{why}; {}", advice(namespace))]),
            OperatorStatus::Refusing(why) => Some(vec![why]),
            // Without the pods, no node can be asked.
            OperatorStatus::Unknown(_) if !snapshot.read_errors.is_empty() => None,
            // Without the Lease, outdated conditions can be detected only by comparing them with the nodes.
            OperatorStatus::Unknown(_) => match statuses.iter().find(|it| it.namespace == manifests.namespace) {
                Some(status) => contradictions(status),
                None => {
                    let answers = reports::fetch_all(client, snapshot).await;
                    contradictions(&NamespaceStatus::of(&reports::observation(snapshot, answers)))
                }
            },
        };
        is_current &= outdated.as_ref().is_none_or(Vec::is_empty);
        let outdated = outdated.unwrap_or_else(|| vec![UNCHECKED.to_owned()]);
        for warning in notes(manifests)
            .into_iter()
            .map(|(object, it)| format!("{object}: {}", it.message))
            .chain(outdated)
        {
            output::warning(format!("{namespace}: {warning}"));
        }
    }
    is_current
}

/// Determines whether an operator is working on `namespace`. Reads the ConfigMap that assigns the namespace to an
/// operator, and then that operator's leader-election Lease.
pub(crate) async fn operator(client: &Client, namespace: &str) -> OperatorStatus {
    let mut data = match Api::<ConfigMap>::namespaced(client.clone(), namespace)
        .get(namespace_claim::NAME)
        .await
    {
        Ok(found) => found.data.unwrap_or_default(),
        Err(error) => return OperatorStatus::Unknown(describe_api_error(&error)),
    };
    let named = data.remove(namespace_claim::KEY).unwrap_or_default();
    let refusal = data.get(namespace_claim::REFUSAL).map(|why| printable(why));
    let no_namespace = OperatorStatus::Absent(format!(
        "no operator manages this namespace, so nothing is repaired: ConfigMap {} names {named:?}, which is no namespace",
        namespace_claim::NAME
    ));
    let Ok(home) = Namespace::new(named.trim()) else {
        return no_namespace;
    };
    let found = match Api::namespaced(client.clone(), home.as_str()).get_opt(LEASE).await {
        Ok(Some(lease)) => absence(&lease, Timestamp::now()).map_or(OperatorStatus::Leading, OperatorStatus::Absent),
        Ok(None) => match Api::<KubeNamespace>::all(client.clone()).get_opt(home.as_str()).await {
            Ok(None) => no_namespace,
            _ => OperatorStatus::Unknown(format!(
                "{home} has no Lease {LEASE}: no operator runs there, or one without leader election"
            )),
        },
        Err(error) => OperatorStatus::Unknown(describe_api_error(&error)),
    };
    match found {
        OperatorStatus::Absent(_) => found,
        _ => refusal.map_or(found, OperatorStatus::Refusing),
    }
}

/// Returns a warning if no operator has renewed the leader-election Lease recently.
fn absence(lease: &Lease, now: Timestamp) -> Option<String> {
    let since = match lease.spec.as_ref().and_then(|spec| spec.renew_time.as_ref()) {
        Some(last) if now.duration_since(last.0) < LEASE_AGE_MAX => return None,
        Some(last) => format!("{:.0}", last.0),
        None => "the last one was stopped".to_owned(),
    };
    Some(format!(
        "no operator has worked here since {since}: the status conditions date from then, and nothing is repaired"
    ))
}

/// Returns advice on what to check when no operator seems to be working on `namespace`.
pub(crate) fn advice(namespace: &str) -> String {
    format!(
        "see kubectl get pods -A -l app.kubernetes.io/name=althing-operator; if it has moved: {}",
        namespace_claim::handover_command(namespace, "NAMESPACE")
    )
}

/// Returns a warning for each node whose recorded conditions say `Ready` although it does not respond.
///
/// If no port-forward works at all, those failures say nothing about the nodes and are ignored. The result is then
/// `None`, meaning unknown, unless another contradiction was found.
fn contradictions(status: &NamespaceStatus) -> Option<Vec<String>> {
    let manifests = status.manifests.as_ref()?;
    let has_report = status.own_nodes().any(|node| node.version.is_some());
    let cannot_forward = !has_report && status.own_nodes().any(NodeState::is_hidden);
    let conclusive = status.own_nodes().filter(|node| !(cannot_forward && node.is_hidden()));
    let contradicted = conclusive.filter_map(|node| {
        let name = &node.name;
        let mut conditions = manifests.nodes.get(name)?.status.as_ref()?.conditions.iter();
        conditions.find(|found| found.type_ == "Ready" && found.status == "True")?;
        let why = node.unreachable.as_ref()?.message();
        Some(format!(
            "Node/{name} is Ready by its conditions, but does not answer: {why}; if that lasts, see whether the operator runs"
        ))
    });
    let contradicted: Vec<_> = contradicted.collect();
    (!cannot_forward || !contradicted.is_empty()).then_some(contradicted)
}

/// Returns the unhealthy status conditions of an object with their severities, the most severe first.
pub(crate) fn unhealthy_conditions(manifests: &NamespaceManifests, object: &ObjectRef) -> Vec<(Severity, Condition)> {
    let is_external = manifests.get(object).is_some_and(|it| it.is_external());
    let status = status::read(manifests, object);
    let all = status
        .iter()
        .flat_map(|status| status.unhealthy_conditions(is_external));
    all.map(|(severity, condition)| (severity, condition.clone())).collect()
}

/// Returns the status conditions of all objects that have the severity of a warning. For an object that also has a
/// problem, conditions with the status `Unknown` are left out, because `doctor` already explains that object.
pub(crate) fn notes(manifests: &NamespaceManifests) -> Vec<(ObjectRef, Condition)> {
    let of_object = |(object, _): (ObjectRef, _)| {
        let mut all = unhealthy_conditions(manifests, &object);
        let has_problem = all.iter().any(|(severity, _)| *severity == Severity::Problem);
        all.retain(|(severity, it)| {
            *severity == Severity::Warning && !(has_problem && it.status == ConditionStatus::Unknown)
        });
        all.into_iter().map(move |(_, condition)| (object.clone(), condition))
    };
    manifests.objects().flat_map(of_object).collect()
}

#[cfg(test)]
mod tests {
    use althing_cli::status::{Answer, Answers, Unreachable};
    use serde_json::json;

    use super::*;
    use crate::testing::{condition, healthy, node_name};

    #[test]
    fn operator_is_missed_when_no_lease_was_renewed_lately() {
        let lease = |at: Option<&str>| serde_json::from_value::<Lease>(json!({"spec": {"renewTime": at}})).unwrap();
        let now = "2026-06-01T12:10:00Z".parse().unwrap();
        let [old, fresh] = ["2026-06-01T12:00:00.000000Z", "2026-06-01T12:09:55.000000Z"].map(Some);
        let missed = absence(&lease(old), now).unwrap();
        assert!(missed.contains("since 2026-06-01T12:00:00Z"), "{missed}");
        assert!(absence(&lease(None), now).is_some());
        assert_eq!(absence(&lease(fresh), now), None);
    }

    #[test]
    fn ready_condition_is_contradicted_when_its_node_is_silent() {
        let (snapshot, mut reports) = healthy();
        let status = |answers: &Answers| NamespaceStatus::of(&reports::observation(&snapshot, answers.clone()));
        assert_eq!(contradictions(&status(&reports)), Some(vec![]));
        reports.insert(
            node_name(1),
            Answer::silent(Unreachable::NoAnswer("no answer within 10 s".to_owned())),
        );
        let found = contradictions(&status(&reports)).unwrap();
        assert!(
            matches!(found.as_slice(), [one] if one.starts_with("Node/node-1 is Ready")),
            "{found:?}"
        );
        reports
            .values_mut()
            .for_each(|answer| *answer = Answer::silent(Unreachable::NoTunnel("401".to_owned())));
        assert_eq!(contradictions(&status(&reports)), None);
        reports.insert(
            node_name(0),
            Answer::silent(Unreachable::Stopped("it has no pod".to_owned())),
        );
        let found = contradictions(&status(&reports)).unwrap();
        assert!(
            matches!(found.as_slice(), [one] if one.starts_with("Node/node-0 is Ready")),
            "{found:?}"
        );
    }

    #[test]
    fn notes_are_shown_when_their_objects_are_ready() {
        let mut manifests = healthy().0.manifests;
        assert!(notes(&manifests).is_empty());
        let node = manifests.nodes.get_mut("node-0").unwrap().status.as_mut().unwrap();
        node.conditions = vec![condition("Ready", "True", "PartlyApplied", "a volume does not shrink")];
        let group = manifests.groups.get_mut("group-1").unwrap().status.as_mut().unwrap();
        group.conditions = vec![
            condition("QuorumAtRisk", "False", "SealersShareMachine", "m4 has two"),
            condition("WellKnownKey", "True", "WellKnownKey", "0xf39f"),
        ];
        assert_eq!(
            notes(&manifests)
                .into_iter()
                .map(|(object, it)| format!("{object}: {}", it.message))
                .collect::<Vec<_>>(),
            [
                "Group/group-1: m4 has two",
                "Group/group-1: 0xf39f",
                "Node/node-0: a volume does not shrink",
            ]
        );
    }
}
