//! A tool such as Velero copies a namespace with its workloads. The copy must do nothing until a user has declared that the
//! original is stopped.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Operator, Options};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use super::backups::{Reader, block, with_key_backups};
use super::companies::{has_checkpoint, recovery_from_block_0};
use super::consortium::{CONVERGENCE, bare, gone, ledger, manifests, uid, whole};
use super::deletion::ends;
use super::relay::{Link, Relay};

const PAGE: &str = "guides/disaster-recovery.md";
const COPY: &str = "this is a copy";
const RECORD: &str = "configmap/althing.restore";
const BACKUP_POD: &str = "althing-key-backup";
const SECOND_RECIPIENT: &str = "age1p25fsc8p7kwt6dqe88cwvv2lp5lkv9x45kzw2kz85zkr7tj6eddsjrhzgx";

/// Makes a copy with volumes, one without, and one during the upload of a key backup. At the end, the original is lost and the first
/// copy takes its place.
pub(crate) async fn copies_leave_the_original_and_its_bucket_unchanged(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let relay = Relay::start(&host, s3.port()).await?;
    let mut namespaces = vec![];
    for suffix in ["original", "volumes", "empty", "upload"] {
        namespaces.push(case.another_namespace(suffix).await?);
    }
    let [home, with_volumes, without_volumes, during_upload] =
        [0, 1, 2, 3].map(|index| case.within(&namespaces[index]));
    let reader = Reader::of(&home)?;
    let operator = Operator::start(&home).await?;
    let endpoint = format!("http://{host}:{}", relay.port);
    home.apply(&with_key_backups(&home, &reader, &manifests(1), &endpoint).await?)
        .await?;
    whole(&home, CONVERGENCE).await?;
    let original = ledger(&home, 1);
    let saved = original.commit(&original.account("saved").await?, CONVERGENCE).await?;
    reader.types("kubectl althing backup now -n trade").await?;
    gone(&home, &format!("pod/{BACKUP_POD}"), CONVERGENCE).await?;
    let at_rest = objects_of(&home).await?;

    // The copies are older than the revocation of a key.
    let stolen = admin_key(&home).await?;
    home.patch("agency/agency-a", &json!({"spec": {"revokedKeys": [stolen]}}))
        .await?;
    let current = home.eventually("a backup with the new key", CONVERGENCE, || async {
        let current = admin_key(&home).await?;
        ensure!(current != stolen);
        let status = home.get("agency/agency-a").await?.unwrap_or_default()["status"].to_string();
        ensure!(!status.contains("Progressing"), "{status}");
        Ok(current)
    });
    let current = current.await?;
    home.condition("althing.dev/v1alpha1/Consortium", "trade", "KeysBackedUp", CONVERGENCE)
        .await?;
    gone(&home, &format!("pod/{BACKUP_POD}"), CONVERGENCE).await?;

    relay.link.send_replace(Link::Silent);
    let recipients = json!([
        reader.types("age-keygen -y recipient.key").await?.trim(),
        SECOND_RECIPIENT
    ]);
    home.patch(
        "consortium/trade",
        &json!({"spec": {"backup": {"recipients": recipients}}}),
    )
    .await?;
    let uploading = home.eventually("an upload", CONVERGENCE, || async {
        let pod = home.get(&format!("pod/{BACKUP_POD}")).await?.context("no pod")?;
        ensure!(pod["spec"]["containers"][0]["args"][1] == "put", "{pod}");
        Ok(pod)
    });
    let uploading = uploading.await?;
    // Only the copy's pod can finish this upload now.
    operator.kill().await?;
    let mut with_upload = objects_of(&home).await?;
    with_upload.push(bare(uploading));
    home.kubectl(&["delete", "pod", BACKUP_POD, "--ignore-not-found"])
        .await?;
    relay.link.send_replace(Link::Open);
    let state = async || {
        anyhow::Ok((
            s3.objects()?,
            uid(&home, "pod/node-0-0").await?,
            original.heights().await?,
        ))
    };
    let before = state().await?;
    ensure!(before.0.iter().any(|it| it.contains("ledgers/")), "{before:?}");

    // No operator watches the copies yet.
    copy_claim(&home, &with_volumes).await?;
    create(&with_volumes, &at_rest).await?;
    create(&without_volumes, &at_rest).await?;
    // The operator annotates a user's key like this if Git brings it before the copy arrives.
    let key = "secret/agency-a-governance";
    let own_uid = json!({"metadata": {"annotations": {"althing.dev/uid": uid(&without_volumes, key).await?}}});
    without_volumes.patch(key, &own_uid).await?;
    create(&during_upload, &with_upload).await?;
    refuses_to_start(&with_volumes, "node-0-0").await?;
    refuses_to_start(&during_upload, BACKUP_POD).await?;

    let options = Options {
        namespaces: namespaces[1..].to_vec(),
        ..Options::default()
    };
    let operator = Operator::start_with(&case, options).await?;
    let key = reader.folder().join("recipient.key").display().to_string();
    let stopped = format!("--original-stopped={}", home.namespace());
    for copy in [&with_volumes, &without_volumes, &during_upload] {
        is_reported_as_copy(copy).await?;
        let reader = Reader::of(copy)?;
        let refusal = async |command: &str| {
            reader
                .types(&format!("! kubectl althing {command} -n trade 2>&1"))
                .await
        };
        let doctor = refusal("doctor").await?;
        ensure!(doctor.contains(COPY) && !doctor.contains("--restored"), "{doctor}");
        for (command, expected) in [
            (format!("namespace restore {stopped}").as_str(), "still runs node-0"),
            ("namespace restore --original-stopped=misspelt", "still runs node-0"),
            (
                &format!("namespace restore {stopped} --identity {key} --keep-volumes --recover"),
                "still runs node-0",
            ),
            ("namespace complete-restore", COPY),
            ("namespace start-group group-1", COPY),
            (
                &format!("namespace backup copy.age --recipient {SECOND_RECIPIENT}"),
                COPY,
            ),
            ("token create shop", COPY),
            ("recover group-1 --restored --sealers node-0 --as agency-a --force", ""),
            ("backup now", ""),
        ] {
            let said = refusal(command).await?;
            ensure!(said.contains(expected), "{command}: {said}");
        }
    }
    let after = state().await?;
    ensure!(after == before, "{before:?} has become {after:?}");

    for lost in [&home, &without_volumes, &during_upload] {
        case.kubectl(&[
            "annotate",
            "namespace",
            lost.namespace(),
            "althing.dev/allow-delete=true",
        ])
        .await?;
        ends(&case, lost.namespace()).await?;
    }
    let reader = Reader::of(&with_volumes)?;
    let said = reader
        .types(&format!("! kubectl althing namespace restore -n trade {stopped} 2>&1"))
        .await?;
    ensure!(said.contains("its claims node-0-data"), "{said}");
    let steps = block(PAGE, "## Restore a copied namespace", "sh")?;
    reader
        .types(
            &steps
                .replace("--original-stopped trade", &stopped)
                .replace("backup.key", &key),
        )
        .await?;
    let restored = ledger(&with_volumes, 1);
    restored.advance(CONVERGENCE).await?;
    restored.holds(&[saved], CONVERGENCE).await?;
    ensure!(
        admin_key(&with_volumes).await? == current,
        "the copy has kept the revoked key"
    );
    with_volumes
        .condition("althing.dev/v1alpha1/Consortium", "trade", "KeysBackedUp", CONVERGENCE)
        .await?;
    operator.stop().await
}

/// Returns the hash of the key of agency-a's administrators.
async fn admin_key(case: &Case) -> anyhow::Result<Value> {
    let mut agency = case.get("agency/agency-a").await?.context("the Agency")?;
    Ok(agency["status"]["access"]["keys"]["admin/agency-a"].take())
}

/// The copy has no checkpoint file and an empty volume, so its pod would start the group again at block 0.
pub(crate) async fn copy_from_before_the_first_block_starts_no_group(case: Case) -> anyhow::Result<()> {
    let copy = case.within(&case.another_namespace("copy").await?);
    let options = Options {
        namespaces: vec![case.namespace().to_owned(), copy.namespace().to_owned()],
        ..Options::default()
    };
    let operator = Operator::start_with(&case, options).await?;
    case.apply(&manifests(1)).await?;
    whole(&case, CONVERGENCE).await?;
    let mut objects = objects_of(&case).await?;
    objects.insert(0, unbound_claim(&case).await?);
    create(&copy, &objects).await?;
    refuses_to_start(&copy, "node-0-0").await?;
    is_reported_as_copy(&copy).await?;

    case.patch("consortium/trade", &json!({"spec": {"suspend": true}}))
        .await?;
    gone(&case, "pod/node-0-0", CONVERGENCE).await?;
    let restore = format!(
        "kubectl althing namespace restore -n trade --original-stopped={} --keep-volumes",
        case.namespace()
    );
    Reader::of(&copy)?.types(&restore).await?;
    recovery_from_block_0(&copy).await?;
    has_checkpoint(&copy).await?;
    let deletion = copy.kubectl(&["delete", RECORD]).await;
    ensure!(format!("{deletion:?}").contains("records a restore"), "{deletion:?}");

    // A record from elsewhere does not turn the original into a copy.
    create(&case, &[bare(copy.get(RECORD).await?.context(RECORD)?)]).await?;
    case.eventually("the original to have an open restore", CONVERGENCE, || async {
        let status = case.get("consortium/trade").await?.unwrap_or_default()["status"].to_string();
        ensure!(
            status.contains("complete-restore") && !status.contains(COPY),
            "{status}"
        );
        Ok(())
    })
    .await?;
    operator.stop().await
}

/// Waits until the operator says that the namespace is a copy.
pub(super) async fn is_reported_as_copy(copy: &Case) -> anyhow::Result<()> {
    copy.eventually("the operator to recognise the copy", CONVERGENCE, || async {
        for object in ["consortium/trade", "ledgergroup/group-1"] {
            let status = copy.get(object).await?.context(object)?["status"].to_string();
            ensure!(status.contains("NamespaceCopied") && status.contains(COPY), "{status}");
        }
        Ok(())
    })
    .await
}

async fn refuses_to_start(copy: &Case, pod: &str) -> anyhow::Result<()> {
    copy.eventually(&format!("{pod} to end as a copy"), CONVERGENCE, || async {
        let status = copy.get(&format!("pod/{pod}")).await?.context("no pod")?["status"].to_string();
        ensure!(status.contains(COPY), "{status}");
        Ok(())
    })
    .await
}

/// Returns the objects of a namespace, apart from its claims and pods, in the order in which Velero restores them.
async fn objects_of(case: &Case) -> anyhow::Result<Vec<Value>> {
    let mut all = vec![];
    for kind in [
        "secret",
        "configmap",
        "serviceaccount",
        "statefulset",
        "agency",
        "consortium",
        "ledgergroup",
        "ledgernode",
    ] {
        all.extend(case.list(kind).await?.into_iter().map(bare));
    }
    // Kubernetes creates the first two, and the others belong to the installation of the operator.
    let foreign = ["kube-root-ca.crt", "default", "althing-operator", "althing.operator"];
    all.retain(|it| !foreign.iter().any(|name| it["metadata"]["name"] == *name));
    Ok(all)
}

async fn create(copy: &Case, objects: &[Value]) -> anyhow::Result<()> {
    for object in objects {
        let mut object = object.clone();
        object["metadata"]["namespace"] = json!(copy.namespace());
        copy.apply(&object.to_string()).await?;
    }
    Ok(())
}

/// Returns the claim of node-0 without the fields that bind it to its volume.
async fn unbound_claim(case: &Case) -> anyhow::Result<Value> {
    let mut claim = bare(
        case.get("persistentvolumeclaim/node-0-data")
            .await?
            .context("the claim")?,
    );
    claim["spec"].as_object_mut().context("its spec")?.remove("volumeName");
    if let Some(annotations) = claim["metadata"]["annotations"].as_object_mut() {
        annotations.retain(|key, _| !key.contains("kubernetes.io"));
    }
    Ok(claim)
}

/// Copies the volume of node-0, and creates the claim for it in `copy`.
async fn copy_claim(home: &Case, copy: &Case) -> anyhow::Result<()> {
    let cluster = home.target().cluster().context("the cluster")?;
    let name = home
        .kubectl(&["get", "pvc", "node-0-data", "--output=jsonpath={.spec.volumeName}"])
        .await?;
    let folder = cluster.volume(&name)?;
    let mut command = Command::new("cp");
    althing_e2e::run(
        command
            .arg("-a")
            .arg(&folder)
            .arg(folder.with_file_name(copy.namespace())),
        CONVERGENCE,
    )
    .await?;

    let mut volume: Value = serde_json::from_str(&home.kubectl(&["get", "pv", &name, "--output=json"]).await?)?;
    let path = volume["spec"]["local"]["path"]
        .as_str()
        .context("the volume's path")?
        .replace(&name, copy.namespace());
    volume["spec"]["local"]["path"] = json!(path);
    volume["spec"].as_object_mut().context("its spec")?.remove("claimRef");
    volume["spec"]["persistentVolumeReclaimPolicy"] = json!("Retain");
    let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": copy.namespace()}, "spec": volume["spec"]});
    copy.apply(&volume.to_string()).await?;
    let mut claim = unbound_claim(home).await?;
    claim["spec"]["volumeName"] = json!(copy.namespace());
    create(copy, &[claim]).await
}
