//! The checks that `doctor` adds on a cluster: the operator, the conditions of objects, and the nodes' pods and volumes.
//!
//! `explain` describes an unhealthy object, with the related resources that `evidence` fetches. `advice` has the remedies
//! for blocked restarts.

mod advice;
mod evidence;
mod explain;

use althing_cli::doctor::{Finding, Subject};
use althing_cli::status::{Answer, Answers, Unreachable};
use althing_crds::KEEP_LABEL;
use althing_operator::lower::CONTAINER;
use althing_operator::names;
use althing_planner::backup::target;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::{ConditionType, ObjectRef, Reason};
use althing_planner::manifest::status;
use althing_planner::name::NodeName;
use althing_types::status::DiskStatus;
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

/// Checks the Kubernetes resources of a namespace. Without a `client`, nothing is read beyond `snapshot`.
pub(crate) async fn examine(client: Option<&Client>, snapshot: &NamespaceSnapshot, answers: &Answers) -> Vec<Finding> {
    let (namespace, objects) = tokio::join!(
        examine_namespace(client, snapshot),
        object_problems(client, snapshot, answers)
    );
    let risks = warnings::notes(&snapshot.manifests).into_iter();
    let risks = risks.map(|(object, condition)| Finding::recorded(object, &condition, Severity::Warning));
    let pods = answers
        .iter()
        .filter_map(|(node, answer)| examine_pod(snapshot, node, answer));
    namespace.into_iter().chain(pods).chain(risks).chain(objects).collect()
}

/// Returns a problem for each unhealthy object. Related Secrets, volume claims and events are fetched only with a `client`.
async fn object_problems(client: Option<&Client>, snapshot: &NamespaceSnapshot, answers: &Answers) -> Vec<Finding> {
    let problem = async |object: ObjectRef| {
        explain::state_of(&snapshot.manifests, &object).filter(|it| !it.is_ready())?;
        let related = match client {
            Some(client) => evidence::fetch(client, snapshot, &object).await,
            None => evidence::RelatedObjects::default(),
        };
        let found = explain::explain(snapshot, answers, &related, &object)?;
        let why = [vec![found.what], found.evidence].concat().join("\n");
        Some(Finding {
            severity: Severity::Problem,
            is_recorded: true,
            ..Finding::new(Subject::Object(object), found.reason, why.trim_start()).advising(found.remedy)
        })
    };
    let objects: Vec<_> = snapshot.manifests.objects().map(|(object, _)| object).collect();
    let problems = futures::future::join_all(objects.into_iter().map(problem)).await;
    problems.into_iter().flatten().collect()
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
        OperatorStatus::Absent(why) => Some(Finding::new(subject(), Reason::NoOperator, why).advising(advice)),
        OperatorStatus::Refusing(why) => Some(Finding::new(subject(), Reason::OperatorRefuses, why)),
        OperatorStatus::Unknown(why) => Some(Finding::new(subject(), Reason::OperatorUnknown, why).advising(advice)),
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
    Some(Finding::new(subject, Reason::KeysUnprotected, why))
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
            Finding::new(subject, Reason::NamespaceUnprotected, why)
                .advising(&command)
                .fixed_by(&command)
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
        Ok(report) => volume_filling(node.as_str(), report.disk?),
        Err(Unreachable::Stopped(why)) => {
            let command = format!("kubectl -n {namespace} describe pod {}", names::pod(node));
            let advice = format!("if it does not start by itself, {command} names the cause");
            Some(
                Finding::new(location, Reason::NotRunning, why)
                    .advising(advice)
                    .fixed_by(command),
            )
        }
        // The shared checks report a node that does not respond.
        Err(Unreachable::NoAnswer(_)) => None,
        Err(why) => Some(Finding::new(location, Reason::Unexamined, why.message())),
    }
}

fn volume_filling(node: &str, disk: DiskStatus) -> Option<Finding> {
    let free = disk.free_bytes as f64 / disk.size_bytes as f64;
    (free < FREE_MIN).then(|| {
        let why = format!("{:.0} % of it are free", free * 100.0);
        Finding::new(Subject::node(node), Reason::DiskFilling, why)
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

    #[test]
    fn volume_is_reported_only_beyond_its_limit() {
        let is_reported = |free_bytes| {
            let disk = DiskStatus {
                size_bytes: 100,
                free_bytes,
                growth_bytes_per_day: 0,
            };
            volume_filling("node-0", disk).is_some()
        };
        assert_eq!([15, 14].map(is_reported), [false, true]);
    }

    #[test]
    fn only_a_hidden_node_is_unexamined() {
        let symptom = |why| examine_pod(&healthy().0, &node_name(0), &Answer::silent(why)).map(|it| it.reason);
        assert_eq!(symptom(Unreachable::NoTunnel(String::new())), Some(Reason::Unexamined));
        assert_eq!(symptom(Unreachable::NoAnswer(String::new())), None);
    }
}
