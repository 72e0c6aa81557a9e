//! `kubectl althing doctor`: the answers of `why`, and the causes that only the nodes' metrics and logs show.

use althing_cli::doctor::{Finding, Severity, examine_remote};
use althing_cli::output::{self, Format};
use althing_kubernetes::lower::CONTAINER;
use althing_kubernetes::names;
use anyhow::ensure;
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::api::LogParams;
use kube::{Api, Client};

use crate::reports::{self, CONCURRENCY, TIMEOUT};
use crate::snapshot::{self, NamespaceSnapshot};
use crate::target::Target;
use crate::warnings::{self, OperatorStatus};
use crate::why;

/// The end of a node's log that is searched for the peers that it refused.
const LOG_LINES: i64 = 2_000;
const LOG_BYTES_MAX: i64 = 4 << 20;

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
        findings.extend(examine_namespace(&client, snapshot).await);
        findings.extend(why::findings(&client, snapshot).await);
        findings.extend(examine_nodes(&client, snapshot).await);
    }
    findings.sort_by_key(|finding| finding.severity);
    match output {
        Format::Json => output::json(&findings)?,
        Format::Table if findings.is_empty() => output::text(&format!("{scope} examined; nothing is wrong\n"))?,
        Format::Table => output::text(&findings.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))?,
    }
    Ok(findings.iter().all(|finding| finding.severity != Severity::Problem))
}

async fn examine_namespace(client: &Client, snapshot: &NamespaceSnapshot) -> Vec<Finding> {
    let namespace = snapshot.manifests.namespace.as_str();
    let advice = warnings::advice(namespace);
    let operator = match warnings::operator(client, namespace).await {
        OperatorStatus::Leading => None,
        OperatorStatus::Absent(why) => Some(Finding::problem(namespace, "has no operator", why, advice)),
        OperatorStatus::Refusing(why) => Some(Finding::problem(
            namespace,
            "nothing is repaired",
            why,
            "see docs/operations/platform.md",
        )),
        OperatorStatus::Unknown(why) => Some(Finding::warning(namespace, "may have no operator", why, advice)),
    };
    let notes = warnings::notes(&snapshot.manifests).into_iter();
    notes
        .map(|note| Finding::warning(namespace, note, "", ""))
        .chain(operator)
        .collect()
}

async fn examine_nodes(client: &Client, snapshot: &NamespaceSnapshot) -> Vec<Finding> {
    let namespace = snapshot.manifests.namespace.as_str();
    let pods = &Api::<Pod>::namespaced(client.clone(), namespace);
    let examined = stream::iter(reports::fetch_all(client, snapshot).await).map(|(node, answer)| async move {
        let place = format!("{namespace} Node/{node}");
        match answer {
            Ok(answer) => examine_remote(&place, &answer.samples, &log(pods, &names::pod(&node)).await),
            Err(why) => vec![Finding::warning(
                place,
                "its peers, clock and disk were not examined",
                why.message(),
                "run doctor again when it can be asked",
            )],
        }
    });
    examined.buffered(CONCURRENCY).concat().await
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
