//! Pods read a group that has a read permission, with the tokens of docs/guides/tokens.md.

use althing_e2e::Manifests;
use althing_e2e::cluster::{Case, lookup_pod};
use althing_e2e::operator::Operator;
use anyhow::ensure;
use serde_json::json;

use super::consortium::{CONVERGENCE, RESOURCES, allow_delete, whole};
use super::kubectl::Plugin;

const QUESTION: &str = r#"{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}"#;

pub(crate) async fn pod_reads_with_its_projected_token(case: Case) -> anyhow::Result<()> {
    let namespace = case.namespace();
    let _operator = Operator::start(&case).await?;
    let manifests = Manifests {
        restricts_reading: true,
        tokens: Some(json!({"serviceAccounts": [{"namespace": namespace, "name": "default", "role": "Read"}]})),
        ..Manifests::uniform(1, 1)
    };
    let small = format!("spec: {{agency: agency-a, resources: {RESOURCES}, storage: {{size: 1Gi}}}}");
    case.apply(&manifests.render().replace("spec: {agency: agency-a}", &small))
        .await?;
    whole(&case, CONVERGENCE).await?;

    let created = Plugin::new(&case)?.run(&["token", "create", "explorer"]).await?;
    ensure!(created.code == Some(0), "{created:?}");
    let literal = format!("--from-literal=created={}", created.out.trim());
    case.kubectl(&["create", "secret", "generic", "explorer", &literal])
        .await?;
    let sources = json!([
        {"serviceAccountToken": {"path": "projected", "audience": format!("althing.dev/{namespace}/agency-a")}},
        {"serviceAccountToken": {"path": "api-server"}},
        {"secret": {"name": "explorer"}},
    ]);
    let volume = json!({"name": "tokens", "projected": {"sources": sources}}).to_string();
    case.apply(&lookup_pod(
        "reader",
        "[stay]",
        "{name: tokens, mountPath: /tokens}",
        &volume,
    ))
    .await?;
    case.kubectl(&["label", "pod/reader", "althing.dev/client=true"])
        .await?;

    let trust = case
        .kubectl(&["get", "secret/agency-a-sdk", r"--output=jsonpath={.data.ca\.crt}"])
        .await?;
    let url = format!("https://node-0.{namespace}:8545/group/1");
    let gets = async |file: Option<&str>, expected: &str| {
        let mut command = vec!["exec", "reader", "--", "/lookup", "post", &url, &trust, QUESTION];
        command.extend(file);
        case.eventually(&format!("{expected} with {file:?}"), 2 * CONVERGENCE, || async {
            let answer = case.kubectl(&command).await?;
            ensure!(answer.contains(expected), "{answer}");
            Ok(())
        })
        .await
    };
    gets(Some("/tokens/projected"), "result").await?;
    gets(Some("/tokens/created"), "result").await?;
    gets(Some("/tokens/api-server"), "another service").await?;
    gets(None, "permission read").await?;

    let pod = ["get", "pod/node-0-0", "--output=jsonpath={.metadata.uid}"];
    let before = case.kubectl(&pod).await?;
    // Without the manifest of its group, the node cannot be planned, and keeps the files that it has.
    allow_delete(&case, "ledgergroup/group-1").await?;
    case.delete("ledgergroup/group-1").await?;
    let patch = json!({"spec": {"tokens": {"revoked": ["subject/explorer"]}}}).to_string();
    case.kubectl(&["patch", "agency/agency-a", "--type=merge", "--patch", &patch])
        .await?;
    gets(Some("/tokens/created"), "is revoked").await?;
    gets(Some("/tokens/projected"), "result").await?;
    case.kubectl(&["wait", "agency/agency-a", "--for=condition=InSync", "--timeout=60s"])
        .await?;
    ensure!(
        case.kubectl(&pod).await? == before,
        "the revocation has restarted the node"
    );
    Ok(())
}
