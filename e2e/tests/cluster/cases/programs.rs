//! `althing` and `kubectl althing` give the same status and the same findings for equivalent faults.

use std::collections::BTreeSet;

use althing_e2e::cluster::Case;
use althing_e2e::{BackupPlan, Consortium, Manifests, run};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use super::backups::{NODE_0, Reader, with_key_backups};
use super::consortium::{Running, gone, manifests, whole};
use super::kubectl::Plugin;
use super::scene::CONVERGED;

/// The reasons that are not compared: those about Kubernetes, and those that depend on the test machine's disk.
const IGNORED: [&str; 5] = [
    "NamespaceUnprotected",
    "NoOperator",
    "OperatorUnknown",
    "DiskFilling",
    "DiskRunsOut",
];

/// In a group of four sealers, node-3 is stopped and the backups of node-0 fail.
pub(crate) async fn both_programs_report_the_same_faults(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    break_cluster(&case, &format!("http://{host}:{}", s3.port())).await?;
    let target = tempfile::tempdir()?;
    let local = break_machine(BackupPlan::to_folder(target.path())).await?;
    let plugin = Plugin::new(&case)?;

    case.eventually("both programs to report both faults", CONVERGED, || async {
        let on_machine = status(local.althing()?).await?;
        let on_cluster = status(plugin.command(&[])).await?;
        ensure!(on_machine == on_cluster, "{on_machine:#}\n{on_cluster:#}");
        ensure!(on_cluster["group"]["verdict"] == "atRisk", "{on_cluster:#}");
        ensure!(on_cluster["nodes"][3]["state"] == "stopped", "{on_cluster:#}");
        ensure!(on_cluster["nodes"][0]["backupFails"] == true, "{on_cluster:#}");

        let expected = [
            "problem BackupFailed node-0, group 1",
            "problem NotRunning node-3",
            "problem SealersDown group 1",
        ];
        for program in [local.althing()?, plugin.command(&[])] {
            let found = findings(program, case.namespace()).await?;
            ensure!(found.iter().eq(expected), "{found:?}");
        }
        Ok(())
    })
    .await
}

async fn break_cluster(case: &Case, endpoint: &str) -> anyhow::Result<()> {
    let running = Running::start(case, 4).await?;
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "ledger-backups", "labels": {"althing.dev/secret-of": "agency.agency-a"}},
        "stringData": {"encryption-key": "k".repeat(32), "access-key-id": S3::ACCESS_KEY, "secret-access-key": "wrong"},
    });
    case.apply(&secret.to_string()).await?;
    let backup = json!({
        "target": {"s3": {"bucket": "no-such-bucket", "endpoint": endpoint}, "credentialsSecretName": "ledger-backups"},
        "encryptionKeySecretName": "ledger-backups",
    });
    let git = manifests(4).replace(NODE_0, &format!("{NODE_0}backup: {backup}, "));
    let git = with_key_backups(case, &Reader::of(case)?, &git, endpoint).await?;
    case.apply(&git).await?;
    let plugin = Plugin::new(case)?;
    case.eventually("node-0 to restart and attempt a backup", CONVERGED, || async {
        let doctor = plugin.run(&["doctor"]).await?;
        ensure!(doctor.out.contains("is not backed up"), "{doctor:?}");
        let warnings = "--field-selector=type=Warning,reason=BackupFailed";
        let events = case.kubectl(&["get", "events", warnings]).await?;
        ensure!(events.contains("LedgersBackedUp=False"), "{events}");
        Ok(())
    })
    .await?;
    whole(case, CONVERGED).await?;
    // The operator would start the node again.
    running.operator.stop().await?;
    case.patch("statefulset/node-3", &json!({"spec": {"replicas": 0}}))
        .await?;
    gone(case, "pod/node-3-0", CONVERGED).await
}

async fn break_machine(backups: BackupPlan) -> anyhow::Result<Consortium> {
    let mut manifests = Manifests::uniform(4, 1);
    manifests.backups.insert(0, backups);
    let local = Consortium::start(&manifests).await?;
    run(local.althing()?.args(["backup", "now"]), CONVERGED).await?;
    // The supervisor would write the correct key again.
    local.suspend_supervisor()?;
    std::fs::write(local.member(0)?.folder.join("backup/encryption-key"), "x".repeat(32))?;
    ensure!(
        run(local.althing()?.args(["backup", "now"]), CONVERGED).await.is_err(),
        "a backup succeeded with the wrong key"
    );
    local.member(3)?.kill().await?;
    Ok(local)
}

/// Runs a command that must report a problem by its exit code, and returns its JSON output.
async fn report(mut program: Command, command: &str) -> anyhow::Result<Value> {
    let output = program.args([command, "-o", "json"]).output().await?;
    ensure!(output.status.code() == Some(1), "{output:?}");
    serde_json::from_slice(&output.stdout).with_context(|| format!("{output:?}"))
}

/// Returns the fields of `status` that do not depend on keys, addresses or heights.
async fn status(program: Command) -> anyhow::Result<Value> {
    let status = report(program, "status").await?;
    let mut nodes = vec![];
    for node in status["nodes"].as_array().context("no nodes")? {
        let member = &node["groups"][0];
        let mut fields = select(node, &["name", "agency", "state", "peers"])?;
        fields["member"] = select(
            member,
            &["group", "name", "declared", "role", "health", "lag", "halted"],
        )?;
        fields["backupFails"] = json!(member["backup"]["error"].is_string());
        nodes.push(fields);
    }
    let group = select(
        &status["groups"][0],
        &["id", "name", "protocol", "verdict", "sealers", "liveSealers", "quorum"],
    )?;
    Ok(json!({"nodes": nodes, "group": group}))
}

fn select(object: &Value, fields: &[&str]) -> anyhow::Result<Value> {
    let entry = |&field| {
        let value = object.get(field).with_context(|| format!("no {field} in {object}"))?;
        Ok((field, value.clone()))
    };
    fields.iter().map(entry).collect()
}

/// Returns the severity, reason and location of each finding of `doctor`, without the namespace.
async fn findings(program: Command, namespace: &str) -> anyhow::Result<BTreeSet<String>> {
    let findings = report(program, "doctor").await?;
    let lines = findings.as_array().context("no findings")?.iter().filter_map(|it| {
        let [severity, kind, location] =
            ["severity", "reason", "where"].map(|field| it[field].as_str().unwrap_or_default());
        let location = location.trim_start_matches(namespace).trim_start();
        // Conditions are about an object, written as KIND/NAME.
        (!IGNORED.contains(&kind) && !location.contains('/')).then(|| format!("{severity} {kind} {location}"))
    });
    Ok(lines.collect())
}
