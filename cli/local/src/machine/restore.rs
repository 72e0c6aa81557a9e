//! `althing machine restore`: checks where a key backup comes from, writes its files, and starts the nodes.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use althing_cli::restore_groups::{self, RecoverArgs};
use althing_cli::status::{Platform, StatusClient};
use althing_cli::terminal::output::{self, Format};
use althing_key_backup::encryption;
use althing_key_backup::provenance::{self, Provenance, parse_backup_name};
use althing_key_backup::revocations::{LastRevocation, check_revocations, stale_revocations};
use althing_local_edge::{Archive, Comparison, LocalEdge, LocalSettings, LocalView, download_key_backup};
use althing_planner::backup::restore::how_to_complete;
use althing_planner::backup::target::declared;
use althing_planner::name::GroupName;
use althing_types::key_backup::KeyBackupId;
use anyhow::{Context, ensure};
use clap::Args;
use jiff::Timestamp;
use serde_json::json;

use crate::args::GlobalArgs;
use crate::namespace::LocalBackend;
use crate::program::StartOptions;
use crate::state;
use crate::up::{self, Declaration};

/// The file among the manifests that receives the Secrets which only the backup has.
const SECRETS_FILE: &str = "restored-secrets.yaml";
/// How long each step of starting the nodes may take.
const START_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// A file that `machine backup` has written [default: the newest backup in the Consortium's target]
    file: Option<PathBuf>,
    /// All manifests: a folder, or one file [default: those of the last up]
    #[arg(short = 'f', long, value_name = "DIR")]
    manifests: Option<PathBuf>,
    /// Restore this object of the target's folder keys/ instead of the newest
    #[arg(long, value_name = "NAME", value_parser = parse_backup_name, conflicts_with = "file")]
    backup: Option<KeyBackupId>,
    /// The file with the private key of one of the backup's recipients
    #[arg(short, long, value_name = "FILE")]
    identity: PathBuf,
    /// The origin that the backup must have, as althing up printed it. Needed to restore a lost state directory from its target
    #[arg(long, value_name = "ORIGIN")]
    origin: Option<String>,
    /// Declare that the nodes which wrote the backup, and every other copy of them, are stopped for good. Needed unless the restore
    /// repairs the state directory that wrote it
    #[arg(long)]
    original_stopped: bool,
    /// When you last revoked or replaced a client key or a token: never, or a time such as 2027-01-08T14:30:00Z. An older backup is
    /// refused. Needed to restore a lost state directory from its target
    #[arg(long, value_name = "TIME")]
    last_revocation: Option<LastRevocation>,
    /// Only decrypt the backup and compare it with the state directory
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    groups: RecoverArgs,
    #[command(flatten)]
    start: StartOptions,
}

impl Options {
    const fn is_newest(&self) -> bool {
        self.file.is_none() && self.backup.is_none()
    }
}

/// Runs the command. Returns false if a group stays stalled, or if a dry run finds that the backup lacks a key.
pub(super) async fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let settings = options.start.settings(global)?;
    let view = LocalView::new(&settings.state);
    view.require_original()?;
    let path = options
        .manifests
        .clone()
        .map_or_else(|| state::required_source(&view), Ok)?;
    let declaration = Declaration::read(&path, &view)?;
    let namespace = &declaration.manifests().namespace;
    let mut archive = read_archive(&settings, &declaration, options)?;
    if options.file.is_none() {
        let planted = archive.leave_out_planted(view.layout(), declaration.manifests())?;
        provenance::left_out(&planted).into_iter().for_each(output::warning);
    }
    let comparison = Comparison::of(view.layout(), &archive)?;
    let checked = check(&settings, &declaration, &archive, &comparison, options).await;
    checked.context("nothing was restored")?;

    let print = |text: &str| match global.output {
        Format::Table => output::text(&format!("{text}\n")),
        Format::Json => Ok(()),
    };
    let written = comparison.written();
    if options.dry_run {
        print(&format!(
            "The backup can be read. Files that would be restored: {}",
            written.len()
        ))?;
    } else {
        if comparison.is_rebuilding() {
            output::warning(provenance::OLD_NODES_MUST_BE_OFF);
            if let Some((number, time)) = archive.number_and_time() {
                output::note(format!("this is key backup {number}, written at {time:.0}"));
            }
            if options.file.is_some() {
                output::warning(stale_revocations(Platform::Machine));
            }
        }
        restore_secrets(&archive, &declaration, &path)?;
        LocalEdge::open(settings.clone())?.restore(&archive, options.is_newest())?;
        print(&format!(
            "The keys and records are restored. Files written: {}",
            written.len()
        ))?;
    }
    if !comparison.newer.is_empty() {
        output::warning(format!(
            "the backup lacks {}, which the state directory has, so a newer backup is needed",
            comparison.newer.join(", ")
        ));
    }
    let is_open = view.restore(namespace)?.is_some_and(|it| !it.is_complete);
    if is_open {
        output::note(how_to_complete(Platform::Machine));
    }

    if !options.dry_run && (comparison.is_empty || options.groups.recover) {
        LocalEdge::open(settings.clone())?.set_down(false)?;
        let started = up::apply(&settings, &path, false, START_TIMEOUT).await;
        started
            .context("the keys are restored, but the nodes have not started; remove the cause and run althing up")?;
    }
    let mut groups = BTreeMap::new();
    if options.groups.recover {
        let client = StatusClient::new(Arc::new(LocalBackend::new(view.clone(), namespace.clone())?));
        let install = async |group: &GroupName, document: &str| {
            let patch = json!({"spec": {"recovery": document}});
            up::patch(&settings, namespace, ("Group", group.as_str()), &patch, START_TIMEOUT).await
        };
        let recovered = Box::pin(restore_groups::recover(&client, &options.groups, install)).await;
        groups = recovered
            .context("the keys are restored, but not all groups; remove the cause and run this command again")?;
        for (name, outcome) in &groups {
            print(&format!("Group {name} {}", outcome.message))?;
        }
    } else if !options.dry_run && comparison.is_empty {
        print(
            "The nodes are running, and fetch their ledgers from their backups and peers; watch althing status.\n\
             If all members of a group were on the lost machine, run this command again with --recover.",
        )?;
    }
    if global.output == Format::Json {
        output::json(&json!({"restored": written, "isOpen": is_open, "dryRun": options.dry_run, "groups": groups}))?;
    }
    Ok((comparison.newer.is_empty() || !options.dry_run) && !groups.values().any(|it| it.is_stalled))
}

/// Reads or downloads the backup that `options` select, and decrypts it.
fn read_archive(settings: &LocalSettings, declaration: &Declaration, options: &Options) -> anyhow::Result<Archive> {
    let namespace = &declaration.manifests().namespace;
    let open = |ciphertext: &[u8]| Archive::parse(&encryption::decrypt(ciphertext, &options.identity)?);
    let archive = if let Some(file) = &options.file {
        let read = || open(&fs::read(file)?);
        read().with_context(|| format!("read {}", file.display()))?
    } else {
        let wanted = options.backup.as_ref();
        output::line_to_stderr(
            "asking spec.backup.target for the key backup; an unresponsive target takes minutes to time out",
        );
        let (downloaded, ciphertext) = download_key_backup(&settings.node_binary, &declaration.all, namespace, wanted)?;
        let name = downloaded.id.file_name();
        output::line_to_stderr(&format!("downloaded the key backup {name}"));
        let archive = open(&ciphertext);
        let archive = archive.with_context(|| format!("read the key backup {name} (--backup NAME selects another)"))?;
        provenance::check_name(&downloaded.id, archive.id().as_ref())?;
        archive
    };
    ensure!(
        archive.namespace == *namespace,
        "the backup was written with manifests whose metadata.namespace is {}, and these have {namespace}; use the same name",
        archive.namespace
    );
    Ok(archive)
}

/// Fails if the backup may be forged or is not this directory's, or if its nodes may still be running.
async fn check(
    settings: &LocalSettings,
    declaration: &Declaration,
    archive: &Archive,
    comparison: &Comparison<'_>,
    options: &Options,
) -> anyhow::Result<()> {
    let origin = archive.origin();
    let accounts = archive.proven_accounts();
    let provenance = Provenance {
        platform: Platform::Machine,
        is_file: options.file.is_some(),
        origin: origin.as_deref(),
        accounts: &accounts,
        destination_origin: comparison.origin.as_deref(),
        expected_origin: options.origin.as_deref(),
        is_original: comparison.is_original,
        original_stopped: options.original_stopped.then_some(""),
        ..Provenance::default()
    };
    provenance.check_origin()?;
    comparison.check()?;
    if options.dry_run {
        return Ok(());
    }
    provenance.check_single_copy(Timestamp::now())?;
    if !provenance.is_file && !provenance.is_original {
        let written = archive.number_and_time().map(|(_, time)| time);
        check_revocations(written, options.last_revocation, Some(declaration.manifests()))?;
    }
    // A state directory that is in use answers and writes backups itself.
    if !comparison.is_empty {
        return Ok(());
    }
    let running = super::original::running_nodes(archive, declaration.manifests()).await;
    let mut foreign_write = None;
    if running.is_empty() && declared(declaration.manifests()).is_some() {
        foreign_write = watch_target(settings, declaration, options).await?;
    }
    let provenance = Provenance {
        running: &running,
        foreign_write,
        ..provenance
    };
    provenance.check_single_copy(Timestamp::now())
}

/// Returns the time of a write that the target has received while it was watched. It is watched only if its last write is so
/// recent that a running node would not have written again yet.
async fn watch_target(
    settings: &LocalSettings,
    declaration: &Declaration,
    options: &Options,
) -> anyhow::Result<Option<Timestamp>> {
    let manifests = declaration.manifests();
    let last_write = || {
        let wanted = options.backup.as_ref();
        let (downloaded, _) =
            download_key_backup(&settings.node_binary, &declaration.all, &manifests.namespace, wanted)?;
        provenance::last_write(downloaded.last_write)
    };
    let advice = "look for recent writes in spec.backup.target (if the target is lost too, remove spec.backup for now)";
    let before = match options.file {
        Some(_) => last_write().context(advice)?,
        None => last_write()?,
    };
    output::line_to_stderr(&format!("the target was last written to at {before}"));
    let Some(remaining) = provenance::time_to_watch(manifests, before, Timestamp::now()) else {
        return Ok(None);
    };
    output::line_to_stderr(&format!(
        "waiting {} s to see whether the old nodes still write backups",
        remaining.as_secs() + 1
    ));
    tokio::time::sleep(remaining).await;
    Ok(Some(last_write()?).filter(|after| *after > before))
}

/// Adds the backup's Secrets with the keys of disks and ledger backups to the manifests at `path`, if these lack them.
fn restore_secrets(archive: &Archive, declaration: &Declaration, path: &Path) -> anyhow::Result<()> {
    let namespace = &archive.namespace;
    let is_missing = |name: &String| !declaration.all.secrets.contains_key(&(namespace.clone(), name.clone()));
    let mut text = String::new();
    for (name, data) in archive.secrets.iter().filter(|(name, _)| is_missing(name)) {
        let metadata = json!({"name": name, "namespace": namespace});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data});
        text += &format!("---\n{}", serde_yaml::to_string(&secret)?);
    }
    if text.is_empty() {
        return Ok(());
    }
    let file = path.join(SECRETS_FILE);
    let opened = OpenOptions::new().append(true).create(true).mode(0o600).open(&file);
    let written = opened.and_then(|mut it| it.write_all(text.as_bytes()).and_then(|()| it.sync_all()));
    written.with_context(|| {
        format!(
            "nothing was restored: the backup has Secrets that the manifests lack, so -f must name a folder that you may write to; write {}",
            file.display()
        )
    })?;
    output::note(format!(
        "{} now has the encryption keys that the manifests lacked; keep that file out of Git, and run althing up",
        file.display()
    ));
    Ok(())
}
