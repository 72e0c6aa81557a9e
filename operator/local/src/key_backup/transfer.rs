//! Runs `althing-node key-backup`, which lists, uploads and downloads encrypted key backups.

use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use althing_planner::backup::target::{declared, of_keys};
use althing_planner::manifest::Manifests;
use althing_planner::name::Namespace;
use althing_types::key_backup::{DownloadedKeyBackup, KeyBackupId, KeyBackups};
use anyhow::{Context, anyhow, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};

use crate::nodes::POLL_INTERVAL;
use crate::{durable, user_secrets};

/// The time after which a transfer is given up.
const DEADLINE: Duration = Duration::from_secs(120);
/// How long a round waits for a transfer. A slow target must not delay the repair of a node.
const PATIENCE: Duration = Duration::from_millis(300);

/// Writes the credentials of the Consortium's target below `folder`, and returns the command that uses them there.
pub(crate) fn command(
    program: &Path,
    folder: &Path,
    (all, namespace): (&Manifests, &Namespace),
    arguments: &[String],
) -> anyhow::Result<Command> {
    let backup = all.namespaces.get(namespace).and_then(declared);
    let (_, backup) = backup.context("the Consortium's manifest has no spec.backup, so there is no bucket to restore from; add that field, or give a file that althing machine backup has written as the first argument")?;
    let access = of_keys(backup).map_err(anyhow::Error::msg)?;
    for secret in &access.secrets {
        if let Some(fault) = user_secrets::fault(all, namespace, secret) {
            bail!("{}: {fault}", secret.field);
        }
    }
    durable::make_folder(folder)?;
    user_secrets::write_folder(folder, all, namespace, &access.config.secret_folder, &access.secrets)?;
    let mut command = Command::new(program);
    command.current_dir(folder).arg("key-backup").args(arguments);
    command.arg(format!("--target={}", serde_json::json!(access.config)));
    command.arg("--result=/dev/stdout");
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    Ok(command)
}

/// A listing, an upload or a download that runs in the background. It is killed when this value is dropped.
#[derive(Debug)]
pub(crate) struct Transfer {
    child: Child,
    /// The thread that reads the standard output, because a download does not fit into a pipe.
    output: Option<JoinHandle<String>>,
    started: Instant,
}

impl Transfer {
    pub(crate) fn start(mut command: Command) -> anyhow::Result<Self> {
        let child = command.spawn();
        let mut child = child.with_context(|| format!("start {}", command.get_program().display()))?;
        let pipe = child.stdout.take();
        Ok(Self {
            child,
            output: Some(std::thread::spawn(|| text_of(pipe))),
            started: Instant::now(),
        })
    }

    /// Returns the backups that the target holds after a listing or an upload, or `None` while that is running.
    pub(crate) fn outcome(&mut self) -> anyhow::Result<Option<KeyBackups>> {
        let result = self.output()?.map(|it| serde_json::from_str(&it));
        result.transpose().context("read the result of althing-node key-backup")
    }

    /// Returns the description and the ciphertext of a downloaded backup, or `None` while the download is running.
    pub(crate) fn downloaded(&mut self) -> anyhow::Result<Option<(DownloadedKeyBackup, Vec<u8>)>> {
        let Some(output) = self.output()? else { return Ok(None) };
        // The result follows the lines of base64.
        let (lines, result) = output.rsplit_once('\n').unwrap_or(("", &output));
        let ciphertext = BASE64_STANDARD.decode(lines.replace('\n', ""));
        let unreadable = || anyhow!("the output of althing-node key-backup cannot be read");
        Ok(Some((
            serde_json::from_str(result).map_err(|_| unreadable())?,
            ciphertext.map_err(|_| unreadable())?,
        )))
    }

    fn output(&mut self) -> anyhow::Result<Option<String>> {
        let asked = Instant::now();
        let status = loop {
            match self.child.try_wait()? {
                Some(status) => break status,
                None if self.started.elapsed() > DEADLINE => bail!("it has not answered for {} s", DEADLINE.as_secs()),
                None if asked.elapsed() > PATIENCE => return Ok(None),
                None => std::thread::sleep(POLL_INTERVAL),
            }
        };
        ensure!(status.success(), "{}", failure(&text_of(self.child.stderr.take())));
        let output = self.output.take().and_then(|it| it.join().ok());
        Ok(Some(output.unwrap_or_default()))
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn text_of(pipe: Option<impl Read>) -> String {
    let mut text = String::new();
    if let Some(mut pipe) = pipe {
        let _ = pipe.read_to_string(&mut text);
    }
    text
}

fn failure(errors: &str) -> &str {
    match errors.trim() {
        "" => "althing-node key-backup was ended by a signal",
        errors => errors.strip_prefix("althing-node: ").unwrap_or(errors),
    }
}

/// Downloads the key backup `wanted`, or else the newest one, from the Consortium's target with the program `node_binary`.
/// Returns its description and its ciphertext.
///
/// # Errors
///
/// Fails if the manifests have no usable target, or if that lacks the backup.
pub fn download_key_backup(
    node_binary: &Path,
    all: &Manifests,
    namespace: &Namespace,
    wanted: Option<&KeyBackupId>,
) -> anyhow::Result<(DownloadedKeyBackup, Vec<u8>)> {
    let private = std::fs::Permissions::from_mode(0o700);
    let folder = tempfile::Builder::new().permissions(private).tempdir();
    let folder = folder.context("make a temporary folder")?;
    let name = wanted.map(|it| format!("--name={}", it.file_name()));
    let arguments: Vec<_> = ["get".to_owned()].into_iter().chain(name).collect();
    let mut download = Transfer::start(command(node_binary, folder.path(), (all, namespace), &arguments)?)?;
    loop {
        if let Some(found) = download.downloaded().context("the key backup cannot be downloaded")? {
            return Ok(found);
        }
    }
}
