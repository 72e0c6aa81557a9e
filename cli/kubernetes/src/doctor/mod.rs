//! The checks that `doctor` adds on a cluster: the operator, the conditions of objects, and the nodes' pods and volumes.
//!
//! `explain` describes an unhealthy object, with the related resources that `evidence` fetches and a remedy from `advice`.

mod advice;
mod evidence;
mod explain;

use althing_cli::doctor::{Finding, Subject, Symptom};
use althing_cli::metrics::{Sample, named};
use althing_cli::status::{Answer, Answers, Unreachable};
use althing_crds::KEEP_LABEL;
use althing_operator::lower::CONTAINER;
use althing_operator::names;
use althing_planner::backup::target;
use althing_planner::group_id;
use althing_planner::health::status::{ConditionType, ObjectRef, Reason};
use althing_planner::manifest::status;
use althing_planner::name::NodeName;
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::api::LogParams;
use kube::{Api, Client, ResourceExt};

use crate::reports::TIMEOUT;
use crate::snapshot::NamespaceSnapshot;
use crate::warnings::{self, OperatorStatus};

/// The number of lines that `doctor` reads from the end of a node's log, to search for alarms and refused peers.
const LOG_LINES: i64 = 2_000;
const LOG_BYTES_MAX: i64 = 4 << 20;
/// The fraction of free space below which a volume is reported as almost full. The alert `AlthingDiskFilling` uses the
/// same threshold.
const FREE_MIN: f64 = 0.15;

/// Checks the Kubernetes resources of a namespace. `shared` holds the findings of the platform-independent checks, and
/// status conditions that only repeat one of those are left out. Without a `client`, nothing is read beyond `snapshot`.
pub(crate) async fn examine(
    client: Option<&Client>,
    snapshot: &NamespaceSnapshot,
    answers: &Answers,
    shared: &[Finding],
) -> Vec<Finding> {
    let (namespace, objects) = tokio::join!(
        examine_namespace(client, snapshot),
        object_problems(client, snapshot, answers)
    );
    let conditions = notes(snapshot).chain(objects).filter(|(object, finding)| {
        !shared
            .iter()
            .any(|it| is_about(snapshot, it, object) && repeats(finding, it))
    });
    let pods = answers
        .iter()
        .filter_map(|(node, answer)| examine_pod(snapshot, node, answer));
    namespace
        .into_iter()
        .chain(pods)
        .chain(conditions.map(|(_, finding)| finding))
        .collect()
}

/// Returns a problem for each unhealthy object. Related Secrets, volume claims and events are fetched only with a `client`.
async fn object_problems(
    client: Option<&Client>,
    snapshot: &NamespaceSnapshot,
    answers: &Answers,
) -> Vec<(ObjectRef, Finding)> {
    let problem = async |object: ObjectRef| {
        explain::state_of(&snapshot.manifests, &object).filter(|it| !it.is_ready())?;
        let related = match client {
            Some(client) => evidence::fetch(client, snapshot, &object).await,
            None => evidence::RelatedObjects::default(),
        };
        let found = explain::explain(snapshot, answers, &related, &object)?;
        let symptom = Symptom::Condition {
            reason: found.reason,
            message: found.what,
        };
        let finding = Finding::problem(
            Subject::Object(object.clone()),
            symptom,
            found.evidence.join("\n"),
            found.remedy,
        );
        Some((object, finding))
    };
    let objects: Vec<_> = snapshot.manifests.objects().map(|(object, _)| object).collect();
    let problems = futures::future::join_all(objects.into_iter().map(problem)).await;
    problems.into_iter().flatten().collect()
}

/// Returns whether `finding`, which comes from the platform-independent checks, concerns `object` or a part of it.
fn is_about(snapshot: &NamespaceSnapshot, finding: &Finding, object: &ObjectRef) -> bool {
    match (&finding.location.subject, object) {
        (Subject::Object(it), _) => it == object,
        (Subject::Group(id), ObjectRef::Group(name)) => {
            snapshot.manifests.groups.get(name).and_then(group_id) == Some(*id)
        }
        (Subject::Agents { bridge, .. }, ObjectRef::Bridge(name)) => bridge == name,
        (subject, ObjectRef::Node(name)) => subject.node_name() == Some(name.as_str()),
        _ => false,
    }
}

/// Returns whether two `doctor` findings about one object report the same problem. `condition` comes from a Kubernetes
/// status condition, and `shared` from the platform-independent checks.
fn repeats(condition: &Finding, shared: &Finding) -> bool {
    let Symptom::Condition {
        reason: Some(reason), ..
    } = &condition.symptom
    else {
        return condition.symptom == shared.symptom;
    };
    let has_same_cause = match shared.symptom {
        Symptom::StoreUnavailable => *reason == Reason::StoreUnavailable,
        Symptom::StoreRefused => *reason == Reason::StoreRefused,
        Symptom::Fenced => *reason == Reason::Fenced,
        Symptom::BackupFailed => *reason == Reason::BackupFailed,
        Symptom::SealersShareStore { .. } => *reason == Reason::SealersShareStore,
        Symptom::SealersDown { .. } => *reason == Reason::SealersDown,
        Symptom::ConsensusStalled => *reason == Reason::ConsensusStalled,
        Symptom::SnapshotNotLoaded => *reason == Reason::SnapshotNotLoaded,
        // The agent's warning names the proposal, while the advice for this reason is about votes.
        Symptom::Agent {
            cause: althing_bridge_types::Cause::SettingsDiffer,
        } => return *reason == Reason::ChainDiffers,
        Symptom::Agent { cause } => *reason == Reason::from(cause),
        _ => false,
    };
    has_same_cause && shared.severity <= condition.severity
}

/// Returns a warning, with its object, for each status condition in the namespace that reports a risk.
fn notes(snapshot: &NamespaceSnapshot) -> impl Iterator<Item = (ObjectRef, Finding)> {
    warnings::notes(&snapshot.manifests)
        .into_iter()
        .map(|(object, condition)| {
            let location = Subject::Object(object.clone());
            let advice = advice::remedy(condition.reason.as_str());
            let finding = match (Some(condition.reason), condition.message) {
                (Some(Reason::NoFaultTolerated), message) => {
                    Finding::warning(location, Symptom::NoSpareSealer, message, advice)
                }
                (reason, message) => Finding::warning(location, Symptom::Condition { reason, message }, "", advice),
            };
            (object, finding)
        })
}

async fn examine_namespace(client: Option<&Client>, snapshot: &NamespaceSnapshot) -> Vec<Finding> {
    let namespace = snapshot.manifests.namespace.as_str();
    let subject = || Subject::Namespace(snapshot.manifests.namespace.clone());
    let Some(client) = client else {
        return Vec::from_iter(keys_unprotected(snapshot, subject()));
    };
    let advice = warnings::advice(namespace);
    let operator = match warnings::operator(client, namespace).await {
        OperatorStatus::Leading => None,
        OperatorStatus::Absent(why) => Some(Finding::problem(subject(), Symptom::NoOperator, why, advice)),
        OperatorStatus::Refusing(why) => Some(Finding::problem(
            subject(),
            Symptom::OperatorRefuses,
            why,
            "correct the field that is named, and the operator resumes by itself; deleting the object also helps, but never delete a Secret with a key, a genesis ConfigMap or a *.accepted record",
        )),
        OperatorStatus::Unknown(why) => Some(Finding::warning(subject(), Symptom::OperatorUnknown, why, advice)),
    };
    operator
        .into_iter()
        .chain(unprotected(client, namespace, subject()).await)
        .chain(keys_unprotected(snapshot, subject()))
        .collect()
}

/// Warns if the namespace has a group, but no Consortium declares a backup of the keys.
fn keys_unprotected(snapshot: &NamespaceSnapshot, subject: Subject) -> Option<Finding> {
    let manifests = &snapshot.manifests;
    if manifests.groups.is_empty() || target::declared(manifests).is_some() {
        return None;
    }
    let why = "no Consortium has spec.backup. If the namespace is lost, its manifests bring back an empty chain with new keys and \
               the same chain id";
    let advice = "add spec.backup to the Consortium (docs/guides/backup.md)";
    Some(Finding::warning(subject, Symptom::KeysUnprotected, why, advice))
}

/// Warns if the namespace lacks the label that protects it from deletion. Returns `None` if it has the label, or if the
/// user may not read the Namespace object.
async fn unprotected(client: &Client, namespace: &str, subject: Subject) -> Option<Finding> {
    let found = Api::<Namespace>::all(client.clone()).get(namespace).await.ok()?;
    let command = format!("kubectl label namespace {namespace} {KEEP_LABEL}=true");
    found
        .labels()
        .get(KEEP_LABEL)
        .is_none_or(|value| value != "true")
        .then(|| {
            let why =
                format!("the namespace lacks the label {KEEP_LABEL}, which makes the API server refuse to delete it");
            Finding::warning(subject, Symptom::NamespaceUnprotected, why, &command).fixed_by(&command)
        })
}

/// Reports a pod that does not run or cannot be queried, or whose volume is almost full.
fn examine_pod(snapshot: &NamespaceSnapshot, node: &NodeName, answer: &Answer) -> Option<Finding> {
    let recorded = status::read(&snapshot.manifests, &ObjectRef::Node(node.clone()));
    if recorded.is_some_and(|it| it.is(ConditionType::Suspended)) {
        return None;
    }
    let namespace = &snapshot.manifests.namespace;
    let location = Subject::node(node);
    match &answer.report {
        Ok(_) => volume_filling(node.as_str(), &answer.samples),
        Err(Unreachable::Stopped(why)) => {
            let command = format!("kubectl -n {namespace} describe pod {}", names::pod(node));
            let advice = format!("if it does not start by itself, {command} names the cause");
            Some(Finding::problem(location, Symptom::NotRunning, why, advice).fixed_by(command))
        }
        // The shared checks report a node that does not respond.
        Err(Unreachable::NoAnswer(_)) => None,
        Err(why) => Some(Finding::warning(
            location,
            Symptom::Unexamined,
            why.message(),
            "run doctor again when the node can be reached",
        )),
    }
}

fn volume_filling(node: &str, metrics: &[Sample]) -> Option<Finding> {
    let value = |name| named(metrics, name).next().map(|sample| sample.value);
    let free = value("althing_data_free_bytes")? / value("althing_data_size_bytes")?;
    (free < FREE_MIN).then(|| {
        let why = format!("{:.0} % of it are free", free * 100.0);
        Finding::warning(
            Subject::node(node),
            Symptom::VolumeFilling,
            why,
            "raise spec.storage.size of the Node",
        )
    })
}

/// Reads the end of a node's log.
pub(crate) async fn log(pods: Api<Pod>, node: &NodeName) -> anyhow::Result<String> {
    let end = LogParams {
        container: Some(CONTAINER.to_owned()),
        tail_lines: Some(LOG_LINES),
        limit_bytes: Some(LOG_BYTES_MAX),
        ..LogParams::default()
    };
    Ok(tokio::time::timeout(TIMEOUT, pods.logs(&names::pod(node), &end)).await??)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{healthy, node_name};
    use althing_bridge_types::Cause;

    #[test]
    fn volume_is_reported_only_beyond_its_limit() {
        let is_reported = |free| {
            let text = format!("althing_data_size_bytes 100\nalthing_data_free_bytes {free}");
            let metrics: Vec<_> = text.lines().filter_map(althing_cli::metrics::sample).collect();
            volume_filling("node-0", &metrics).is_some()
        };
        assert_eq!([15, 14].map(is_reported), [false, true]);
    }

    #[test]
    fn condition_is_left_out_only_for_the_same_object_and_cause() {
        let shared = Finding::problem(Subject::member("node-10", 1), Symptom::Fenced, "", "");
        let concerns = |node| is_about(&healthy().0, &shared, &ObjectRef::Node(node_name(node)));
        assert_eq!([10, 1].map(concerns), [true, false]);
        let is_repeated = |reason| {
            let symptom = Symptom::Condition {
                reason: Some(reason),
                message: String::new(),
            };
            repeats(&Finding::problem(Subject::node("node-10"), symptom, "", ""), &shared)
        };
        assert_eq!([Reason::Fenced, Reason::InvalidSpec].map(is_repeated), [true, false]);
    }

    #[test]
    fn problem_of_an_agent_is_matched_by_its_cause() {
        let finding = |symptom| Finding::problem(Subject::node("a"), symptom, "current words", "");
        let condition = finding(Symptom::Condition {
            reason: Some(Reason::NoGas),
            message: "earlier words".to_owned(),
        });
        let is_repeated = |cause| repeats(&condition, &finding(Symptom::Agent { cause }));
        assert_eq!([Cause::NoGas, Cause::Deficit].map(is_repeated), [true, false]);
    }

    #[test]
    fn only_a_hidden_node_is_unexamined() {
        let symptom = |why| examine_pod(&healthy().0, &node_name(0), &Answer::silent(why)).map(|it| it.symptom);
        assert_eq!(symptom(Unreachable::NoTunnel(String::new())), Some(Symptom::Unexamined));
        assert_eq!(symptom(Unreachable::NoAnswer(String::new())), None);
    }
}
