//! Keys in hardware security modules, set up as docs/guides/hsm.md says. SoftHSM stands in for them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy_primitives::B512;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Ledger, NodeProcess, Object, Operator, Options, Watchdog, in_namespace, sample};
use althing_e2e::{Page, repository};
use anyhow::{Context, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::backups::Reader;
use super::bridge::ForeignChain;
use super::consortium::{API, RESOURCES, pods, whole};
use super::scene::CONVERGED;
use super::votes::agreed;

const PAGE: &str = "guides/hsm.md";
const GROUP: &str = "ledgergroup/group-1";
const NODES: [&str; 4] = ["bank-0", "carrier-0", "exporter-0", "importer-0"];
/// The longest pause of a group that loses one sealer, or changes its members.
const PAUSE: Duration = Duration::from_secs(20);

/// Starts the sample with SoftHSM's tokens. Only the objects named in `with_hsm` keep their `spec.hsm`.
pub(super) async fn start(case: &Case, with_hsm: &[&str]) -> anyhow::Result<Operator> {
    // As in a default installation, the signer's image is not among those that are allowed for nodes.
    let options = Options {
        environment: vec![(
            "ALTHING_ALLOWED_IMAGES".to_owned(),
            "localhost/althing/node:*".to_owned(),
        )],
        ..Options::default()
    };
    let operator = Operator::start_with(case, options).await?;
    let objects: Vec<_> = sample_objects(case, with_hsm)?.iter().map(Value::to_string).collect();
    case.apply(&objects.join("\n---\n")).await?;
    whole(case, CONVERGED).await?;
    Ok(operator)
}

/// Returns the objects of the sample and of SoftHSM's tokens. Only those named in `with_hsm` keep their `spec.hsm`.
pub(super) fn sample_objects(case: &Case, with_hsm: &[&str]) -> anyhow::Result<Vec<Value>> {
    let tokens = std::fs::read_to_string(repository().join("deploy/samples/hsm/softhsm/tokens.yaml"))?;
    let texts = [
        in_namespace(&tokens, case.namespace())?,
        sample("hsm", case.namespace())?,
    ];
    let mut objects = vec![];
    for text in texts.iter().flat_map(|text| text.split("\n---\n")) {
        let mut object: Value = serde_json::from_str(text)?;
        let has_hsm = with_hsm.iter().any(|name| object["metadata"]["name"] == *name);
        if object["kind"] == "Node" {
            object["spec"]["resources"] = serde_yaml::from_str(RESOURCES)?;
        } else if let Some(spec) = object.get_mut("spec").and_then(Value::as_object_mut) {
            spec.retain(|field, _| has_hsm || field != "hsm");
        }
        objects.push(object);
    }
    Ok(objects)
}

/// Returns `spec.hsm` for one of the sample's tokens.
fn hsm(token: &str) -> Value {
    json!({
        "uri": format!("pkcs11:token={token}?module-path=/usr/lib/softhsm/libsofthsm2.so"),
        "secretName": format!("{token}-hsm"),
        "image": concat!("localhost/althing/signer-softhsm:", env!("CARGO_PKG_VERSION")),
        "volumeClaimName": "softhsm",
    })
}

/// Returns the folder of a claim's volume on this machine.
pub(super) async fn volume(case: &Case, claim: &str) -> anyhow::Result<PathBuf> {
    let claim = case
        .get(&format!("persistentvolumeclaim/{claim}"))
        .await?
        .context("the claim")?;
    let name = claim["spec"]["volumeName"].as_str().context("its volume")?;
    case.target().cluster().context("a cluster")?.volume(name)
}

/// Waits until an object's `status.keys` gives a URI for each of `keys`.
async fn in_hsm(case: &Case, object: &str, keys: &[&str]) -> anyhow::Result<()> {
    case.eventually(&format!("{keys:?} to be in the HSM"), CONVERGED, || async {
        let status = case.get(object).await?.unwrap_or_default()["status"].take();
        let has_uri = |key: &&str| status["keys"][key].as_str().is_some_and(|it| it.starts_with("pkcs11:"));
        ensure!(keys.iter().all(has_uri), "{status}");
        Ok(())
    })
    .await
}

/// The public keys of the private keys and the key references that a search has found.
#[derive(Default)]
struct Found {
    private: BTreeSet<B512>,
    references: BTreeSet<B512>,
}

impl Found {
    fn in_file(&mut self, bytes: &[u8]) {
        if let Ok(key) = althing_key_files::Key::read(bytes, None) {
            self.private.insert(key.point().into());
        }
        let reference = serde_json::from_slice::<Value>(bytes).ok();
        self.references
            .extend(reference.and_then(|it| it["publicKey"].as_str()?.parse::<B512>().ok()));
    }

    fn in_secrets(objects: &[Value]) -> anyhow::Result<Self> {
        let mut found = Self::default();
        let secrets = objects.iter().filter(|it| it["kind"] == "Secret");
        for entry in secrets
            .filter_map(|it| it["data"].as_object())
            .flat_map(|it| it.values())
        {
            found.in_file(&STANDARD.decode(entry.as_str().context("base64")?)?);
        }
        Ok(found)
    }

    /// Searches the files in `folder` and below it, and returns their number.
    fn in_folder(&mut self, folder: &Path) -> anyhow::Result<usize> {
        let mut files = 0;
        for entry in std::fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                files += self.in_folder(&path)?;
            } else if let Ok(bytes) = std::fs::read(&path) {
                self.in_file(&bytes);
                files += 1;
            }
        }
        Ok(files)
    }
}

/// Searches the Secrets, the volumes and a key backup. They must have references to `count` keys, and none of those keys.
async fn only_references_are_found(case: &Case, count: usize) -> anyhow::Result<()> {
    let reader = Reader::of(case)?;
    let backup = Page::read("guides/backup.md")?.section("## Back up to a file")?;
    reader.types(&backup.commands()?).await?;
    let backup: Value = serde_json::from_str(&reader.types("age -d -i backup.key trade.age").await?)?;
    let backup = Found::in_secrets(backup["items"].as_array().context("items")?)?;
    let mut found = Found::in_secrets(&case.list("secrets").await?)?;
    for claim in case.list("persistentvolumeclaims").await? {
        let name = claim["metadata"]["name"].as_str().context("a name")?;
        ensure!(found.in_folder(&volume(case, name).await?)? > 0, "{name} is empty");
    }
    for (place, found) in [("the namespace", found), ("the backup", backup)] {
        ensure!(found.references.len() == count, "{place} has {:?}", found.references);
        // The keys of applications and administrators show that the search works.
        ensure!(found.private.len() >= 8, "{place} has {:?}", found.private);
        ensure!(
            found.private.is_disjoint(&found.references),
            "{place} has a key of an HSM"
        );
    }
    Ok(())
}

pub(crate) async fn a_consortium_in_hsms_works_and_its_keys_are_found_nowhere(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let foreign = ForeignChain::start(&case, &cluster.network().gateway().to_string()).await?;
    let _operator = start(&case, &["trade", "bank", "carrier", "exporter", "importer"]).await?;
    let watchdog = Watchdog::start(&Ledger::new(&case, 1, &NODES)).await?;
    let reader = Reader::of(&case)?;
    let status = reader.types("kubectl althing status -n trade").await?;
    ensure!(status.contains("pkcs11:object=trade.node.bank-0"), "{status}");
    let findings = reader.types("kubectl althing doctor -n trade -o json || true").await?;
    ensure!(
        !findings.contains("SignerUnavailable") && !findings.contains("KeyUntested"),
        "{findings}"
    );

    let setting = json!([{"key": "tx_count_limit", "value": "900", "change": 1}]);
    case.patch(GROUP, &json!({"spec": {"agreed": {"systemConfig": setting}}}))
        .await?;
    agreed(&case).await?;

    for secret in ["secret/bank-ca", "secret/bank-0-certificate"] {
        let before = case.get(secret).await?.context(secret)?;
        case.delete(secret).await?;
        case.eventually(&format!("{secret} to be renewed"), CONVERGED, || async {
            ensure!(
                case.get(secret).await?.context("none")?["data"] != before["data"],
                "it is the old one"
            );
            Ok(())
        })
        .await?;
    }
    let keys = json!({"spec": {"registrar": {"managed": {"keys": [1, 2]}}}});
    case.patch("consortium/trade", &keys).await?;
    in_hsm(&case, "consortium/trade", &["chain-ca/trade", "chain-ca/trade.2"]).await?;

    foreign.deploy(["bank", "carrier"]).await?;
    foreign.transfer().await?;
    watchdog.finish(PAUSE).await?;
    // Two chain keys, two agents, and the authority, the account and the node of each agency.
    only_references_are_found(&case, 16).await?;

    let refusal = case
        .delete("agency/bank")
        .await
        .err()
        .context("the Agency was deleted")?;
    ensure!(format!("{refusal:#}").contains("in its HSM"), "{refusal:#}");
    Ok(())
}

pub(crate) async fn running_agencies_move_their_keys_into_hsms(case: Case) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        return Ok(());
    }
    let _operator = start(&case, &[]).await?;
    let reader = Reader::of(&case)?;
    let watchdog = Watchdog::start(&Ledger::new(&case, 1, &["bank-0", "exporter-0", "importer-0"])).await?;
    import(&case, &reader).await?;
    succeed(&case, &reader).await?;
    watchdog.finish(PAUSE).await?;
    Ledger::new(&case, 1, &["carrier-hsm-0"]).advance(CONVERGED).await?;
    only_references_are_found(&case, 5).await
}

/// Imports the authority and the governance account of `bank`.
async fn import(case: &Case, reader: &Reader) -> anyhow::Result<()> {
    let section = Page::read(PAGE)?.section("### Import the keys")?;
    case.kubectl(&["wait", "--for=condition=Complete", "--timeout=120s", "job/softhsm"])
        .await?;
    case.patch("agency/bank", &json!({"spec": {"hsm": hsm("bank")}}))
        .await?;
    let tokens = volume(case, "softhsm").await?;
    let (tokens, commands) = (tokens.display(), section.commands()?);
    let commands = format!(
        "echo directories.tokendir = {tokens} >softhsm2.conf; export SOFTHSM2_CONF=softhsm2.conf
        {commands}
        chown -R 65532 {tokens}"
    );
    reader.types(&commands).await?;
    case.patch("agency/bank", &serde_yaml::from_str(&section.blocks("yaml")?[0])?)
        .await?;
    in_hsm(case, "agency/bank", &["agency-ca/bank", "governance/bank"]).await?;
    whole(case, CONVERGED).await
}

/// Replaces `carrier` by an agency whose keys are generated in the HSM. The imported key of `bank` casts votes for it.
async fn succeed(case: &Case, reader: &Reader) -> anyhow::Result<()> {
    let steps = Page::read(PAGE)?
        .section("### Replace the keys by votes")?
        .blocks("yaml")?;
    let label = "althing.dev/secret-of=agency.carrier-hsm";
    case.kubectl(&["label", "--overwrite", "secret", "carrier-hsm", label])
        .await?;
    let agency = json!({"consortium": "trade", "approval": "Manifest", "hsm": hsm("carrier")});
    case.apply(&format!(
        "{{{API}, kind: Agency, metadata: {{name: carrier-hsm}}, spec: {agency}}}\n---\n\
         {{{API}, kind: Node, metadata: {{name: carrier-hsm-0}}, spec: {{agency: carrier-hsm, resources: {RESOURCES}}}}}"
    ))
    .await?;
    case.patch(GROUP, &serde_yaml::from_str(&steps[0])?).await?;
    agreed(case).await?;
    case.patch(GROUP, &serde_yaml::from_str(&steps[1])?).await?;
    for seat in ["carrier-hsm", "carrier"] {
        let what = format!("the vote on the seat of {seat}");
        let id = case.eventually(&what, CONVERGED, || async {
            let listed = reader.types("kubectl althing approvals -n trade -o json").await?;
            let approvals: Vec<Value> = serde_json::from_str(&listed).context(listed.clone())?;
            let found = approvals.iter().find(|it| it["changes"][0]["subject"] == seat);
            Ok(found.and_then(|it| it["id"].as_str()).context(listed)?.to_owned())
        });
        let id = id.await?;
        for voter in ["bank", "exporter", "importer"] {
            reader
                .types(&format!("kubectl althing vote {id} --as {voter} -n trade"))
                .await?;
        }
    }
    let status = agreed(case).await?;
    ensure!(status["sealers"].as_array().map(Vec::len) == Some(4), "{status}");
    Ok(())
}

pub(crate) async fn a_node_returns_after_its_signer_is_killed_or_frozen(case: Case) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        return Ok(());
    }
    let _operator = start(&case, &["bank"]).await?;
    let ledger = Ledger::new(&case, 1, &NODES);
    let watchdog = Watchdog::start(&ledger).await?;
    let node = Object::node(&case, "bank-0");
    let before = pods(&case).await?.remove("bank-0-0");
    let signers = async || {
        anyhow::Ok([
            NodeProcess::of_signer(&case, "bank-signer-0").await?,
            NodeProcess::of_signer(&case, "bank-signer-1").await?,
        ])
    };
    // With another sealer cut off, no block is made unless bank-0 votes.
    let votes = async || {
        whole(&case, CONVERGED).await?;
        let other = NodeProcess::of(&case, "importer-0").await?;
        other.cut_off().await?;
        Ledger::new(&case, 1, &NODES[..3]).advance(CONVERGED).await?;
        other.join_again().await?;
        ledger.advance(CONVERGED).await
    };

    signers().await?.into_iter().try_for_each(NodeProcess::freeze)?;
    let message = node
        .wait_for_condition("Reconciling", "SignerUnavailable", CONVERGED)
        .await?;
    ensure!(message.contains("trade.node.bank-0"), "{message}");
    ledger.advance(CONVERGED).await?;
    votes().await?;

    signers().await?.into_iter().try_for_each(NodeProcess::kill)?;
    ledger.advance(CONVERGED).await?;
    votes().await?;

    watchdog.finish(CONVERGED).await?;
    ensure!(pods(&case).await?.remove("bank-0-0") == before, "bank-0 was restarted");
    Ok(())
}
