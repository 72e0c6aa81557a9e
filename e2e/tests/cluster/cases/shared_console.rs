//! The shared web console of docs/guides/web-console.md, with a real OpenID Connect provider and Chromium.

use std::process::Stdio;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Ledger, Operator};
use althing_e2e::{Manifests, PATIENCE, repository, run};
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};

use super::consortium::{CONVERGENCE, RESOURCES, whole};

const CONSORTIUM: &str = "consortium/trade";
const OBJECTS: &str = "statefulset,service,serviceaccount,rolebinding,networkpolicy";

pub(crate) async fn people_sign_in_and_see_the_groups_of_their_claims(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let mut login = Login::start(&case).await?;
    let manifests = Manifests {
        restricts_reading: true,
        ..Manifests::uniform(1, 2)
    };
    let small = format!("spec: {{agency: agency-a, resources: {RESOURCES}, storage: {{size: 1Gi}}}}");
    case.apply(&manifests.render().replace("spec: {agency: agency-a}", &small))
        .await?;
    case.patch("agency/agency-a", &json!({"spec": {"approval": "Manual"}}))
        .await?;

    // The console gets no Secret that is not labelled for it.
    let secret = [
        "create",
        "secret",
        "generic",
        "login",
        "--from-literal=client-secret=a secret/+%",
    ];
    case.kubectl(&secret).await?;
    case.patch(CONSORTIUM, &json!({"spec": {"console": login.console()}}))
        .await?;
    says(&case, "althing.dev/secret-of=consortium.trade").await?;
    ensure!(
        objects(&case).await?.is_empty(),
        "the console runs with a foreign Secret"
    );
    let misspelt = json!({"spec": {"console": {"provider": {"url": format!("{}/", login.issuer)}}}});
    case.patch(CONSORTIUM, &misspelt).await?;
    case.kubectl(&["label", "secret/login", "althing.dev/secret-of=consortium.trade"])
        .await?;
    says(&case, "the provider calls itself").await?;
    case.patch(CONSORTIUM, &json!({"spec": {"console": login.console()}}))
        .await?;
    whole(&case, CONVERGENCE).await?;
    let ready = ["rollout", "status", "statefulset/althing-console", "--timeout=170s"];
    case.kubectl(&ready).await?;
    sample_ingress_leads_to_the_service(&case).await?;

    let change = json!({"systemConfig": [{"key": "tx_count_limit", "value": "900", "change": 1}]});
    case.patch("ledgergroup/group-1", &json!({"spec": {"agreed": change}}))
        .await?;
    let service = case.get("service/althing-console").await?.context("the Service")?;
    login.forward_to(&service["spec"]["clusterIP"]).await?;
    let ledger = Ledger::new(&case, 1, &["node-0"]).for_application_of("agency-a");
    let rpc = ledger.rpc("node-0").await?;
    let mut people = Command::new("node");
    people.args(["shared.mjs", &login.origin, &login.issuer, rpc.url()]);
    run(
        people.current_dir(repository().join("e2e/clients/browser")),
        PATIENCE * 5,
    )
    .await?;

    let log = case.kubectl(&["logs", "althing-console-0"]).await?;
    for [audit, detail] in [
        ["sign_in", "alice"],
        ["export", "bob"],
        ["sign_in_refused", "carol"],
        ["sign_in_refused", "replayed"],
    ] {
        let is_line = |line: &str| line.contains(&format!(r#""audit":"{audit}""#)) && line.contains(detail);
        ensure!(log.lines().any(is_line), "no {audit} with {detail} in {log}");
    }
    ensure!(!log.contains("eyJ"), "a token is in the log: {log}");
    account_only_reads(&case).await?;

    // A new ServiceAccount brings a new pod, because the old one's token has ended.
    case.kubectl(&["delete", "serviceaccount/althing-console"]).await?;
    case.kubectl(&["wait", "--for=create", "serviceaccount/althing-console"])
        .await?;
    let uid = case
        .kubectl(&[
            "get",
            "serviceaccount/althing-console",
            "--output=jsonpath={.metadata.uid}",
        ])
        .await?;
    pod_has(&case, &uid).await?;

    let grants = json!([{"claim": "groups", "value": "nobody-else"}]);
    case.patch(CONSORTIUM, &json!({"spec": {"console": {"grants": grants}}}))
        .await?;
    pod_has(&case, "nobody-else").await?;
    case.patch(CONSORTIUM, &json!({"spec": {"console": null}})).await?;
    case.eventually("the console to be removed", CONVERGENCE, || async {
        let left = objects(&case).await?;
        ensure!(left.is_empty(), "{left}");
        Ok(())
    })
    .await?;
    operator.stop().await
}

/// Applies the sample's Ingress, and checks that its backend is the console's port. This cluster has no ingress controller.
async fn sample_ingress_leads_to_the_service(case: &Case) -> anyhow::Result<()> {
    let sample = std::fs::read_to_string(repository().join("deploy/samples/console/ingress.yaml"))?;
    let applied = case.apply(&sample.replace("  namespace: trade\n", "")).await?;
    let ingress = &applied.first().context("the Ingress")?.data;
    let backend = &ingress["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"];
    let name = backend["name"].as_str().context("the backend's name")?;
    let service = case.get(&format!("service/{name}")).await?.context("the backend")?;
    ensure!(
        service["spec"]["ports"][0]["port"] == backend["port"]["number"],
        "{service}"
    );
    Ok(())
}

/// Checks that the console's ServiceAccount can neither read a key nor change anything.
async fn account_only_reads(case: &Case) -> anyhow::Result<()> {
    let account = format!("--as=system:serviceaccount:{}:althing-console", case.namespace());
    case.kubectl(&[&account, "get", "ledgergroups"]).await?;
    let suspend = r#"--patch={"spec":{"suspend":true}}"#;
    for refused in [
        &["get", "secret/agency-a-governance"][..],
        &["get", "secret/agency-a-admin-key"],
        &["get", "secret/node-0-key"],
        &["get", "secrets"],
        &["patch", "ledgernode/node-0", "--type=merge", suspend],
        &["patch", CONSORTIUM, "--type=merge", suspend],
        &["delete", "ledgergroup/group-1"],
        &["delete", "configmap/node-0-config"],
        &["exec", "node-0-0", "--", "/althing-node", "--version"],
    ] {
        let outcome = case.kubectl(&[&[account.as_str()], refused].concat()).await;
        let error = outcome.err().map(|error| format!("{error:#}")).unwrap_or_default();
        ensure!(error.contains("forbidden"), "{refused:?} was not forbidden: {error}");
    }
    let pod = case.get("pod/althing-console-0").await?.context("the console's pod")?;
    let volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
    let sources = volumes
        .flat_map(|volume| volume["projected"]["sources"].as_array())
        .flatten();
    let secrets: Vec<_> = sources.filter_map(|source| source["secret"]["name"].as_str()).collect();
    ensure!(secrets == ["login"], "the pod mounts {secrets:?}");
    Ok(())
}

/// Returns the console's objects that exist, one on each line.
async fn objects(case: &Case) -> anyhow::Result<String> {
    let named = "--field-selector=metadata.name=althing-console";
    case.kubectl(&["get", OBJECTS, named, "--output=name"]).await
}

/// Waits until the manifest of the console's pod contains `text`.
async fn pod_has(case: &Case, text: &str) -> anyhow::Result<()> {
    case.eventually(text, CONVERGENCE, || async {
        let pod = case.get("pod/althing-console-0").await?.context("the console's pod")?;
        ensure!(pod.to_string().contains(text), "{}", pod["metadata"]);
        Ok(())
    })
    .await
}

/// Waits until a condition of the Consortium contains `text`.
async fn says(case: &Case, text: &str) -> anyhow::Result<()> {
    case.eventually(text, CONVERGENCE, || async {
        let consortium = case.get(CONSORTIUM).await?.context("the Consortium")?;
        let conditions = consortium["status"]["conditions"].to_string();
        ensure!(conditions.contains(text), "{conditions}");
        Ok(())
    })
    .await
}

/// The provider, and the proxy before the console (`login.mjs`).
pub(super) struct Login {
    process: Child,
    pub(super) origin: String,
    pub(super) issuer: String,
    certificate: String,
    _folder: TempDir,
}

impl Login {
    pub(super) async fn start(case: &Case) -> anyhow::Result<Self> {
        let cluster = case
            .target()
            .cluster()
            .context("this case needs a cluster of this machine")?;
        let host = cluster.network().gateway().to_string();
        let identity = rcgen::generate_simple_self_signed([host.clone()])?;
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("tls.crt"), identity.cert.pem())?;
        std::fs::write(folder.path().join("tls.key"), identity.signing_key.serialize_pem())?;
        let mut process = Command::new("node")
            .args(["login.mjs", &host])
            .arg(folder.path())
            .current_dir(repository().join("e2e/clients/js"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let mut lines = BufReader::new(process.stdout.take().context("the provider's output")?).lines();
        let ready = loop {
            let line = lines.next_line().await?.context("the provider has ended")?;
            if let Some(urls) = line.strip_prefix("ready ") {
                break urls.to_owned();
            }
        };
        // The provider goes on printing notices, and would end at a closed pipe.
        tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
        let (origin, issuer) = ready.split_once(' ').context("two URLs")?;
        Ok(Self {
            process,
            origin: origin.to_owned(),
            issuer: issuer.to_owned(),
            certificate: identity.cert.pem(),
            _folder: folder,
        })
    }

    /// Returns the `spec.console` that uses this provider.
    pub(super) fn console(&self) -> Value {
        json!({
            "url": self.origin,
            "rpcUrl": "https://rpc.example",
            "provider": {
                "url": self.issuer,
                "clientId": "althing",
                "clientSecretName": "login",
                "caCertificates": self.certificate,
                "scopes": ["profile", "groups"],
            },
            "grants": [
                {"claim": "groups", "value": "operators"},
                {"claim": "groups", "value": "auditors", "groups": ["group-1"]},
                {"claim": "groups", "value": "traders", "groups": ["group-2"]},
            ],
        })
    }

    pub(super) async fn forward_to(&mut self, address: &Value) -> anyhow::Result<()> {
        let line = format!("{}\n", address.as_str().context("the Service's address")?);
        let input = self.process.stdin.as_mut().context("the proxy's input")?;
        Ok(input.write_all(line.as_bytes()).await?)
    }
}
