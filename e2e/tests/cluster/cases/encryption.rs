//! The Secret of a node that encrypts its disk (docs/operations/encryption.md).

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::backups::{NODE_0, Reader, block};
use super::consortium::{CONVERGENCE, ledger, manifests, uid, whole};

const SECRET: &str = "secret/node-0-disk";
const POD: &str = "pod/node-0-0";

pub(crate) async fn key_of_a_disk_is_awaited_and_rotated_in_its_secret(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    let reader = Reader::of(&case)?;
    let fields = "encryption: {secretName: node-0-disk}, serviceAccountName: cloud";
    case.kubectl(&["create", "serviceaccount", "cloud"]).await?;
    let git = manifests(1).replace(NODE_0, &format!("{NODE_0}{fields}, "));
    case.apply(&git.replace("size: 1Gi", "size: 1Gi, retention: {days: 90}"))
        .await?;
    let node = Object::node(&case, "node-0");
    let node_says = async |words: &str| {
        case.eventually(&format!("node-0 to say {words:?}"), CONVERGENCE, || async {
            let conditions = node.get().await?["status"]["conditions"].to_string();
            ensure!(conditions.contains(words), "{conditions}");
            Ok(())
        })
        .await
    };

    let commands = block("operations/encryption.md", "## Use a key from a Secret", "sh")?;
    let (create, label) = commands.trim_end().rsplit_once('\n').context("one command")?;
    node_says("Secret node-0-disk is not in this namespace").await?;
    reader.types(create).await?;
    node_says("althing.dev/secret-of=node.node-0").await?;
    ensure!(case.get("statefulset/node-0").await?.is_none(), "it got the Secret");
    reader.types(label).await?;
    node_says("ServiceAccount cloud is not labelled").await?;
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
    node_says("it may not get its data key after a restart").await?;
    case.kubectl(&["delete", POD]).await?;
    case.patch(SECRET, &json!({"stringData": {"key": foreign}})).await?;
    case.eventually("why to name the cause", CONVERGENCE, || async {
        let why = reader.types("! kubectl althing why -n trade -o json").await?;
        ensure!(why.contains("have another key"), "{why}");
        Ok(())
    })
    .await?;
    case.patch(SECRET, &json!({"stringData": {"key": new}})).await?;
    whole(&case, CONVERGENCE).await?;
    ledger.holds(&[acknowledged], CONVERGENCE).await?;
    ledger.advance(CONVERGENCE).await?;
    operator.stop().await
}
