//! The consortium of the soak test: four companies in one namespace, each on a machine of its own, and later
//! [a fifth](super::mill) outside the cluster.
//!
//! | node | keys | ledger | history | backups |
//! | --- | --- | --- | --- | --- |
//! | `bank-0` | in an HSM | encrypted | all | yes |
//! | `carrier-0` | files | encrypted, in PostgreSQL | all | no |
//! | `exporter-0` | files | encrypted | pruned | yes |
//! | `importer-0` | files | plain | pruned | no |
//! | `importer-1`, at first an observer | files | plain | all | no |
//!
//! Only the agencies may read the group, so clients show bearer tokens. `bank` and `carrier` sign for a bridge.

use std::collections::BTreeMap;

use althing_e2e::cluster::Case;
use althing_e2e::operator::Ledger;
use althing_e2e::repository;
use anyhow::Context;
use serde_json::{Value, json};

use super::super::super::backups::{Reader, backup_spec};
use super::super::super::hsm::sample_objects;
use super::super::super::stores::{self, Store};

pub(super) const OPERATOR_NAMESPACE: &str = "althing-system";
/// The agencies, in the order of their machines. The first shares the machine of the control plane.
const AGENCIES: [&str; 4] = ["bank", "carrier", "exporter", "importer"];
pub(super) const NODES: [&str; 5] = ["bank-0", "carrier-0", "exporter-0", "importer-0", "importer-1"];
/// The nodes that keep only the newest [`RETAINED_BLOCKS`].
pub(super) const PRUNING_NODES: [&str; 2] = ["exporter-0", "importer-0"];
pub(super) const RETAINED_BLOCKS: u64 = 1000;
/// The memory limit of a node. It is tight for a node with the smallest caches, so that waste ends in a visible kill.
const NODE_MEMORY: &str = "256Mi";

/// Installs the operator from its image, on the machine of the control plane.
pub(super) async fn install_operator(case: &Case) -> anyhow::Result<()> {
    let system = case.within(OPERATOR_NAMESPACE);
    let path = |folder: &str| repository().join(folder).display().to_string();
    let definitions = path("crds/manifests");
    let policies = path("crds/policies");
    system
        .kubectl(&["apply", "--server-side", "-f", &definitions, "-f", &policies])
        .await?;
    let overlay = path("deploy/kustomize/overlays/hosted");
    system.kubectl(&["apply", "-k", &overlay]).await?;
    let placed = json!({"spec": {"template": {"spec": {"nodeSelector": selector(case, "bank")?}}}});
    let deployment = "deployment/althing-operator";
    system
        .kubectl(&["patch", deployment, "--patch", &placed.to_string()])
        .await?;
    system.kubectl(&["rollout", "status", deployment]).await.map(drop)
}

/// Applies the manifests, which are those of the sample `hsm` with the other features added. Returns those of Althing's kinds.
pub(super) async fn apply_manifests(
    case: &Case,
    reader: &Reader,
    store: &Store,
    s3_url: &str,
) -> anyhow::Result<Vec<Value>> {
    store.offer(case, "carrier-0", "carrier-0").await?;
    let mut objects = sample_objects(case, &["bank"])?;
    objects.push(json!({
        "apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": {"name": "importer-1"}, "spec": {"agency": "importer"},
    }));
    for object in &mut objects {
        let kind = object["kind"].as_str().context("a kind")?.to_owned();
        let name = object["metadata"]["name"].as_str().context("a name")?.to_owned();
        let Some(spec) = object.get_mut("spec") else { continue };
        match kind.as_str() {
            "Consortium" => {
                spec["backup"] = backup_spec(case, reader, s3_url).await?;
                spec["backup"]["schedule"] = json!({"every": "1m", "fullEvery": "10m", "verifyEvery": "15m"});
            }
            "Agency" => spec["template"] = json!({"nodeSelector": selector(case, &name)?}),
            // The job creates the volume of SoftHSM's tokens, which must be on the machine of the signers.
            "Job" => spec["template"]["spec"]["nodeSelector"] = selector(case, "bank")?,
            "Node" => configure_node(case, &name, spec).await?,
            "Group" => {
                let readers = AGENCIES.map(|agency| format!("agency/{agency}"));
                spec["genesis"]["permissions"] =
                    json!({"read": readers, "send": ["everybody"], "deploy": ["everybody"]});
                spec["genesis"]["snapshotInterval"] = json!(RETAINED_BLOCKS / 2);
                spec["agreed"] = json!({"members": [{"node": "importer-1", "role": "Observer", "change": 1}]});
            }
            _ => {}
        }
    }
    let texts: Vec<_> = objects.iter().map(Value::to_string).collect();
    case.apply(&texts.join("\n---\n")).await?;
    objects.retain(|object| object["apiVersion"] == althing_crds::API_VERSION);
    Ok(objects)
}

async fn configure_node(case: &Case, node: &str, spec: &mut Value) -> anyhow::Result<()> {
    // This cluster's kubelets do not account for ephemeral storage, so a pod that requests any finds no machine.
    spec["resources"] = json!({
        "requests": {"cpu": "100m", "memory": "64Mi", "ephemeral-storage": "0"}, "limits": {"memory": NODE_MEMORY},
    });
    if node == "carrier-0" {
        spec["storage"] = stores::storage(node);
    }
    if PRUNING_NODES.contains(&node) {
        spec["settings"]["retention.blocks"] = json!(RETAINED_BLOCKS.to_string());
    }
    if !["bank-0", "exporter-0"].contains(&node) {
        spec["backup"] = json!({"disabled": true});
    }
    if agency_of(node) != "importer" {
        let name = format!("{node}-disk");
        let labels = json!({"althing.dev/secret-of": format!("node.{node}")});
        let key = alloy_primitives::hex::encode(alloy_primitives::keccak256(node));
        let secret = json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "labels": labels}, "stringData": {"key": key},
        });
        case.apply(&secret.to_string()).await?;
        spec["encryption"] = json!({"secretName": name});
    }
    Ok(())
}

/// Returns the group as a client sees it that has a token of each node's agency.
pub(super) async fn ledger(case: &Case, reader: &Reader) -> anyhow::Result<Ledger> {
    let mut tokens = BTreeMap::new();
    for node in NODES {
        let agency = agency_of(node);
        let command = format!("kubectl althing token create load --as {agency} --role send -n trade");
        tokens.insert(node.to_owned(), reader.types(&command).await?.trim().to_owned());
    }
    Ok(Ledger::new(case, 1, &NODES).with_tokens(tokens))
}

fn agency_of(node: &str) -> &str {
    node.split_once('-').map_or(node, |(agency, _)| agency)
}

/// Returns the node selector for the machine of `agency`.
fn selector(case: &Case, agency: &str) -> anyhow::Result<Value> {
    let cluster = case.target().cluster().context("a cluster")?;
    let machines = cluster.machines()?;
    let names = std::iter::once(cluster.name()).chain(machines.iter().map(|machine| machine.name()));
    let machine = AGENCIES.iter().zip(names).find(|(owner, _)| **owner == agency);
    Ok(json!({"kubernetes.io/hostname": machine.context("a machine for each agency")?.1}))
}
