//! `kubectl althing doctor`: the answers of `why`, and the causes that only the nodes' metrics and logs show.

use althing_cli::doctor::{self, Finding, Symptom, examine_remote};
use althing_cli::status::{Answer, Answers};
use althing_cli::terminal::output::Format;
use althing_crds::KEEP_LABEL;
use althing_kubernetes::lower::CONTAINER;
use althing_kubernetes::names;
use althing_operator::manifest::status;
use althing_operator::name::NodeName;
use althing_operator::status::{ConditionType, ObjectRef, Reason};
use anyhow::ensure;
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::api::LogParams;
use kube::{Api, Client, ResourceExt};

use crate::reports::{self, TIMEOUT};
use crate::snapshot::{self, NamespaceSnapshot};
use crate::target::Target;
use crate::warnings::{self, OperatorStatus};
use crate::why;

/// The end of a node's log that is searched for the peers that it refused.
const LOG_LINES: i64 = 2_000;
const LOG_BYTES_MAX: i64 = 4 << 20;
/// Logs that are read at the same time.
const CONCURRENCY: usize = 16;

/// Examines every namespace of the scope; false when a problem was found.
pub(crate) async fn run(target: &Target, output: Format) -> anyhow::Result<bool> {
    let (client, scope) = target.connect().await?;
    let all = snapshot::read(&client, &scope).await?;
    ensure!(
        !all.is_empty(),
        "no consortium, agency, group or node in {scope}; name another namespace with -n"
    );
    let mut findings = vec![];
    for snapshot in &all {
        findings.extend(examine(&client, snapshot, &reports::fetch_all(&client, snapshot).await).await);
    }
    doctor::show(findings, &format!("{scope} examined; nothing is wrong"), output)
}

/// Runs every check on one namespace.
pub(crate) async fn examine(client: &Client, snapshot: &NamespaceSnapshot, answers: &Answers) -> Vec<Finding> {
    let (namespace, objects, nodes) = tokio::join!(
        examine_namespace(client, snapshot),
        why::findings(client, snapshot, answers),
        examine_nodes(client, snapshot, answers)
    );
    [namespace, objects, nodes].concat()
}

async fn examine_namespace(client: &Client, snapshot: &NamespaceSnapshot) -> Vec<Finding> {
    let namespace = snapshot.manifests.namespace.as_str();
    let advice = warnings::advice(namespace);
    let operator = match warnings::operator(client, namespace).await {
        OperatorStatus::Leading => None,
        OperatorStatus::Absent(why) => Some(Finding::problem(namespace, Symptom::NoOperator, why, advice)),
        OperatorStatus::Refusing(why) => Some(Finding::problem(
            namespace,
            Symptom::OperatorRefuses,
            why,
            "see docs/operations/platform.md",
        )),
        OperatorStatus::Unknown(why) => Some(Finding::warning(namespace, Symptom::OperatorUnknown, why, advice)),
    };
    let notes = warnings::notes(&snapshot.manifests)
        .into_iter()
        .map(|(object, condition)| {
            let place = format!("{namespace} {object}");
            let advice = why::remedy(condition.reason);
            match (condition.reason, condition.message) {
                (Reason::NoFaultTolerated, message) => Finding::warning(place, Symptom::NoSpareSealer, message, advice),
                (reason, message) => Finding::warning(
                    place,
                    Symptom::Condition {
                        reason: Some(reason),
                        message,
                    },
                    "",
                    advice,
                ),
            }
        });
    notes
        .chain(operator)
        .chain(unprotected(client, namespace).await)
        .collect()
}

/// A user who may not read the namespace is told nothing.
async fn unprotected(client: &Client, namespace: &str) -> Option<Finding> {
    let found = Api::<Namespace>::all(client.clone()).get(namespace).await.ok()?;
    let command = format!("kubectl label namespace {namespace} {KEEP_LABEL}=true");
    found
        .labels()
        .get(KEEP_LABEL)
        .is_none_or(|value| value != "true")
        .then(|| {
            let why = format!("the namespace lacks the label {KEEP_LABEL}, by which the API server refuses that");
            Finding::warning(namespace, Symptom::NamespaceUnprotected, why, &command).mended_by(&command)
        })
}

async fn examine_nodes(client: &Client, snapshot: &NamespaceSnapshot, answers: &Answers) -> Vec<Finding> {
    let namespace = snapshot.manifests.namespace.as_str();
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let is_suspended = |node: &NodeName| {
        let status = status::read(&snapshot.manifests, &ObjectRef::Node(node.clone()));
        status.is_some_and(|status| status.is(ConditionType::Suspended))
    };
    let examined = answers
        .iter()
        .filter(|(node, _)| !is_suspended(node))
        .map(|(node, answer)| examine_node(&pods, namespace, node, answer));
    stream::iter(examined.collect::<Vec<_>>())
        .buffered(CONCURRENCY)
        .concat()
        .await
}

async fn examine_node(pods: &Api<Pod>, namespace: &str, node: &NodeName, answer: &Answer) -> Vec<Finding> {
    let place = format!("{namespace} Node/{node}");
    match &answer.report {
        Ok(_) => examine_remote(&place, &answer.samples, &log(pods, &names::pod(node)).await),
        Err(why) => vec![Finding::warning(
            place,
            Symptom::Unexamined,
            why.message(),
            "run doctor again when it can be asked",
        )],
    }
}

/// Empty when it cannot be read: findings then lack the lines that name the peers.
async fn log(pods: &Api<Pod>, pod: &str) -> String {
    let end = LogParams {
        container: Some(CONTAINER.to_owned()),
        tail_lines: Some(LOG_LINES),
        limit_bytes: Some(LOG_BYTES_MAX),
        ..LogParams::default()
    };
    let read = tokio::time::timeout(TIMEOUT, pods.logs(pod, &end)).await;
    read.ok().and_then(Result::ok).unwrap_or_default()
}
