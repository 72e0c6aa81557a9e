//! Downloads a key backup from the target in a Consortium's `spec.backup`, and decrypts it on the user's machine.

use std::path::Path;
use std::time::Duration;

use althing_operator::backup_pod::{BackupPod, key_backup_args};
use althing_operator::key_backup::archive::Archive;
use althing_planner::backup::target::{declared, of_keys};
use althing_planner::health::status::ObjectRef;
use althing_types::key_backup::{DownloadedKeyBackup, KeyBackupId};
use anyhow::{Context, anyhow};
use base64::prelude::{BASE64_STANDARD, Engine};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::Client;

use super::pod;
use crate::snapshot;
use crate::target::Scope;
use althing_cli::wait::Wait;
use althing_key_backup::{encryption, provenance};

/// How long GitOps may take to apply the Consortium, and the operator to write its status.
const STATUS_TIMEOUT: Duration = Duration::from_mins(1);
/// The time limit of the pod that downloads the backup.
const DEADLINE_SECONDS: i64 = 300;

/// Downloads, decrypts and authenticates the key backup `wanted`, or else the newest one. `identity` is the file with the
/// private age key, which never leaves this machine.
pub(super) async fn fetch(
    client: &Client,
    namespace: &str,
    identity: &Path,
    wanted: Option<&KeyBackupId>,
) -> anyhow::Result<(DownloadedKeyBackup, Archive)> {
    let (downloaded, log) = Box::pin(get(client, namespace, wanted)).await?;
    let name = downloaded.id.file_name();
    let read = || Archive::parse(&encryption::decrypt(&decode(&log)?, identity)?);
    let archive = read().with_context(|| format!("read the key backup {name} (--backup NAME selects another)"))?;
    provenance::check_name(wanted.unwrap_or(&downloaded.id), archive.id().as_ref())?;
    Ok((downloaded, archive))
}

/// Returns when the target last received an object. That needs no private key. Fails if the target cannot be
/// searched, which must not pass for silence.
pub(super) async fn last_write(client: &Client, namespace: &str) -> anyhow::Result<Timestamp> {
    let (downloaded, _) = Box::pin(get(client, namespace, None)).await?;
    provenance::last_write(downloaded.last_write)
}

/// Runs the pod that downloads a backup, and returns its result and its log.
async fn get(
    client: &Client,
    namespace: &str,
    wanted: Option<&KeyBackupId>,
) -> anyhow::Result<(DownloadedKeyBackup, String)> {
    let manifest = Box::pin(download_pod(client, namespace, wanted)).await?;
    let finished = Box::pin(pod::run(client, namespace, manifest)).await;
    let finished = finished.context("download the key backup")?;
    let downloaded = serde_json::from_str(&finished.result).context("read the result of the backup pod")?;
    Ok((downloaded, finished.log))
}

/// Waits until the Consortium names its target and the image for backup pods, and returns the pod that prints the backup.
async fn download_pod(client: &Client, namespace: &str, wanted: Option<&KeyBackupId>) -> anyhow::Result<Pod> {
    let scope = Scope::Namespace(namespace.to_owned());
    let mut wait = Wait::new(STATUS_TIMEOUT);
    loop {
        let manifests = snapshot::read(client, &scope).await?.pop().map(|it| it.manifests);
        let found = manifests.as_ref().and_then(|it| Some((it, declared(it)?)));
        let Some((manifests, (name, backup))) = found else {
            wait.pause(format!(
                "no Consortium in {scope} has spec.backup; apply your manifests"
            ))
            .await?;
            continue;
        };
        let status = manifests.consortiums.get(name).and_then(|it| it.status.as_ref());
        let Some(state) = status.and_then(|it| it.key_backup.as_ref()) else {
            wait.pause(format!(
                "Consortium {name} has no status.keyBackup; check that an operator watches {scope}"
            ))
            .await?;
            continue;
        };
        let access = of_keys(backup).map_err(|cause| anyhow!("Consortium {name}: {cause}"))?;
        let pod = BackupPod {
            name: "althing-download".to_owned(),
            owner: ObjectRef::Consortium(name.clone()),
            image: state.image.clone(),
            access: &access,
            args: key_backup_args("get", &access, wanted.map(KeyBackupId::file_name)),
            files: vec![],
            scratch: None,
            deadline_seconds: DEADLINE_SECONDS,
        };
        return Ok(pod.to_pod(manifests));
    }
}

/// Decodes the lines of base64 that `althing-node key-backup get` prints.
fn decode(log: &str) -> anyhow::Result<Vec<u8>> {
    let text: String = log.split_whitespace().collect();
    BASE64_STANDARD
        .decode(text)
        .context("the log of the backup pod is not base64")
}
