//! Nodes that encrypt their disks, with a key from a Secret or from Vault (docs/guides/encryption.md). Vault runs on
//! the host, which pods reach through their gateway.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator};
use althing_servers::Vault;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::backups::{NODE_0, Reader, block};
use super::consortium::{CONVERGENCE, ledger, manifests, uid, whole};

const SECRET: &str = "secret/node-0-disk";
const POD: &str = "pod/node-0-0";

async fn node_says(case: &Case, words: &str) -> anyhow::Result<()> {
    let node = Object::node(case, "node-0");
    case.eventually(&format!("node-0 to say {words:?}"), CONVERGENCE, || async {
        let conditions = node.get().await?["status"]["conditions"].to_string();
        ensure!(conditions.contains(words), "{conditions}");
        Ok(())
    })
    .await
}

pub(crate) async fn key_of_a_disk_is_awaited_and_rotated_in_its_secret(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let reader = Reader::of(&case)?;
    let fields = "encryption: {secretName: node-0-disk}, serviceAccountName: cloud";
    case.kubectl(&["create", "serviceaccount", "cloud"]).await?;
    let git = manifests(1).replace(NODE_0, &format!("{NODE_0}{fields}, "));
    case.apply(&git.replace(NODE_0, &format!("{NODE_0}settings: {{retention.days: '90'}}, ")))
        .await?;

    let commands = block("guides/encryption.md", "## Use a key from a Secret", "sh")?;
    let (create, label) = commands.trim_end().rsplit_once('\n').context("one command")?;
    node_says(&case, "Secret node-0-disk is not in this namespace").await?;
    reader.types(create).await?;
    node_says(&case, "althing.dev/secret-of=node.node-0").await?;
    ensure!(case.get("statefulset/node-0").await?.is_none(), "it got the Secret");
    reader.types(label).await?;
    node_says(&case, "ServiceAccount cloud is not labelled").await?;
    ensure!(case.get("statefulset/node-0").await?.is_none(), "it got the account");
    case.kubectl(&["label", "serviceaccount", "cloud", "althing.dev/secret-of=node.node-0"])
        .await?;
    whole(&case, CONVERGENCE).await?;
    let ledger = ledger(&case, 1);
    let acknowledged = ledger.commit(&ledger.account("before").await?, CONVERGENCE).await?;
    let mut first = reader.nodes().await?[0].take();
    ensure!(first["encryption"]["cipher"] == "AES-256-GCM", "{first}");
    ensure!(first["groups"][0]["past"].is_object(), "it has no retention: {first}");

    let pod = uid(&case, POD).await?;
    let old = reader.types("cat node-0.key").await?;
    let new = "a".repeat(64);
    let foreign = "b".repeat(64);
    let rotated = json!({"stringData": {"previous": old, "key": new}});
    case.patch(SECRET, &rotated).await?;
    let before = first["encryption"]["wrappedBy"].take();
    case.eventually("another key to wrap the data key", CONVERGENCE, || async {
        let now = reader.nodes().await?[0]["encryption"].take();
        ensure!(now["wrappedBy"].is_string() && now["wrappedBy"] != before, "{now}");
        Ok(())
    })
    .await?;
    ensure!(uid(&case, POD).await? == pod, "the node was restarted");

    // A running node would wrap its data key by any other key too, so only a Secret without a key can take it by surprise.
    let emptied = json!({"data": {"previous": Value::Null, "key": Value::Null}});
    case.patch(SECRET, &emptied).await?;
    node_says(&case, "it may not get its data key after a restart").await?;
    case.kubectl(&["delete", POD]).await?;
    case.patch(SECRET, &json!({"stringData": {"key": foreign}})).await?;
    case.eventually("doctor to name the cause", CONVERGENCE, || async {
        let findings = reader.types("! kubectl althing doctor -n trade -o json").await?;
        ensure!(findings.contains("have another key"), "{findings}");
        Ok(())
    })
    .await?;
    case.patch(SECRET, &json!({"stringData": {"key": new}})).await?;
    whole(&case, CONVERGENCE).await?;
    ledger.holds(&[acknowledged], CONVERGENCE).await?;
    ledger.advance(CONVERGENCE).await?;
    operator.stop().await
}

pub(crate) async fn node_logs_in_to_vault_and_is_not_restarted_while_it_is_sealed(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let vault = Vault::start(&cluster.network().gateway().to_string())?;
    let operator = Operator::start(&case).await?;
    let binding = format!("{}-vault", case.namespace());
    let account = format!("--serviceaccount={}:vault", case.namespace());
    let role = "--clusterrole=system:auth-delegator";
    case.kubectl(&["create", "serviceaccount", "vault"]).await?;
    case.kubectl(&["create", "clusterrolebinding", &binding, role, &account])
        .await?;
    let outcome = Box::pin(restart_while_sealed(&case, &vault)).await;
    case.kubectl(&["delete", "clusterrolebinding", &binding]).await?;
    outcome?;
    operator.stop().await
}

/// Lets node-0 log in to Vault, which reviews tokens as the ServiceAccount `vault`. Returns the node's `spec.encryption`.
async fn allow_login(case: &Case, vault: &Vault) -> anyhow::Result<Value> {
    let server = "--output=jsonpath={.clusters[0].cluster.server}";
    let server = case.kubectl(&["config", "view", "--minify", server]).await?;
    let root = [
        "get",
        "configmap/kube-root-ca.crt",
        r"--output=jsonpath={.data.ca\.crt}",
    ];
    let root = case
        .eventually("the cluster's certificate", CONVERGENCE, || case.kubectl(&root))
        .await?;
    let reviewer = case.kubectl(&["create", "token", "vault"]).await?;
    vault.key("althing")?;
    let policy = vault.policy(&["transit/encrypt/althing", "transit/decrypt/althing"])?;
    vault.run(&["auth", "enable", "kubernetes"])?;
    vault.run(&[
        "write",
        "auth/kubernetes/config",
        "disable_local_ca_jwt=true",
        &format!("kubernetes_host={}", server.trim()),
        &format!("kubernetes_ca_cert={root}"),
        &format!("token_reviewer_jwt={}", reviewer.trim()),
    ])?;
    vault.run(&[
        "write",
        "auth/kubernetes/role/node-0",
        "bound_service_account_names=node-0",
        &format!("bound_service_account_namespaces={}", case.namespace()),
        &format!("audience=vault:{}", vault.address()),
        &format!("token_policies={policy}"),
    ])?;
    let authority = format!("--from-literal=ca.crt={}", vault.authority()?);
    case.kubectl(&["create", "secret", "generic", "vault-ca", &authority])
        .await?;
    let mut spec: Value = serde_yaml::from_str(&block("guides/encryption.md", "## Use Vault", "yaml")?)?;
    let mut encryption = spec["spec"]["encryption"].take();
    encryption["vault"]["address"] = json!(vault.address());
    Ok(encryption)
}

async fn restart_while_sealed(case: &Case, vault: &Vault) -> anyhow::Result<()> {
    let encryption = allow_login(case, vault).await?;
    let fields = format!("{NODE_0}encryption: {encryption}, template: {{egress: {{}}}}, ");
    case.apply(&manifests(1).replace(NODE_0, &fields)).await?;
    // The only sealer of a group restarts only in an announced pause.
    let pause = json!({"spec": {"local": {"pauseUntil": "2999-01-01T00:00:00Z"}}});
    case.patch("ledgergroup/group-1", &pause).await?;
    whole(case, CONVERGENCE).await?;
    let ledger = ledger(case, 1);
    let acknowledged = ledger.commit(&ledger.account("before").await?, CONVERGENCE).await?;
    let pod = uid(case, POD).await?;

    vault.run(&["operator", "seal"])?;
    node_says(case, "Vault is sealed").await?;
    case.kubectl(&["rollout", "restart", "statefulset/node-0"]).await?;
    node_says(case, "To restart it regardless").await?;
    ensure!(uid(case, POD).await? == pod, "the node was restarted");

    vault.unseal()?;
    case.eventually("the pod to be replaced", CONVERGENCE, || async {
        let now = uid(case, POD).await?;
        ensure!(now.is_some() && now != pod, "it is not replaced yet");
        Ok(())
    })
    .await?;
    whole(case, CONVERGENCE).await?;
    ledger.holds(&[acknowledged], CONVERGENCE).await?;
    Ok(())
}
