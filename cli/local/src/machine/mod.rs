//! `althing machine`, which saves and restores the keys and records of a state directory. Its subcommands are those of
//! `kubectl althing namespace`.

pub(crate) mod original;
mod restore;

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use althing_cli::terminal::output::{self, Format};
use althing_key_backup::encryption;
use althing_key_backup::provenance::parse_backup_name;
use althing_local_edge::{Archive, Decision, LocalEdge, LocalSettings, LocalView, NODE_BINARY};
use althing_planner::name::GroupName;
use althing_types::key_backup::KeyBackupId;
use anyhow::Context;
use clap::{Args, Subcommand};
use serde_json::json;

use crate::args::GlobalArgs;
use crate::state;
use crate::up::Declaration;

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write the keys, certificates and genesis records of the state directory to an encrypted file
    Backup(BackupArgs),
    /// Restore a lost state directory or key from the backup target or a file; no key in use is overwritten
    Restore(Box<restore::Options>),
    /// Accept that the keys which a restored state directory still lacks are lost, so that new ones are generated
    CompleteRestore,
    /// Declare that a group of a restored state directory has never had a block, so that it starts at block 0. If it has had one,
    /// this forks it
    StartGroup {
        /// The name of the Group, which you should apply afterwards
        group: String,
    },
    /// Give up a key backup that is newer than the state directory, so that backups are written again. They lack the keys that
    /// only this one has
    SupersedeBackup {
        /// The backup that althing doctor names
        #[arg(value_name = "NAME", value_parser = parse_backup_name)]
        backup: KeyBackupId,
    },
}

#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// The file to write; it must not exist
    file: PathBuf,
    /// An age or SSH public key to encrypt the backup to; may be given several times
    #[arg(short, long = "recipient", value_name = "KEY", required = true)]
    recipients: Vec<String>,
}

/// Runs a subcommand, and returns whether it succeeded.
pub(crate) async fn run(global: &GlobalArgs, command: &Command) -> anyhow::Result<bool> {
    let (decision, text) = match command {
        Command::Backup(options) => return backup(global, options),
        Command::Restore(options) => return Box::pin(restore::run(global, options)).await,
        Command::CompleteRestore => (
            Decision::CompleteRestore,
            "The restore is complete. Keys that are missing are now generated.".to_owned(),
        ),
        Command::StartGroup { group } => (
            Decision::StartGroup(GroupName::new(group).context("GROUP must be the name of a Group")?),
            format!(
                "A Group named {group} may now start from its genesis. This has no effect on a group of which a block is known. If you have \
                 already applied the new Group, restart its sealers with althing restart. In a group of fewer than four sealers, that needs \
                 its spec.local.pauseUntil."
            ),
        ),
        Command::SupersedeBackup { backup } => (
            Decision::SupersedeBackup(backup.clone()),
            format!(
                "If {} is the target's newest key backup, further ones are now written. Check that with althing doctor.",
                backup.file_name()
            ),
        ),
    };
    let directory = state::directory(global)?;
    let namespace = state::namespace(&LocalView::new(&directory))?;
    LocalEdge::open(LocalSettings::new(directory, NODE_BINARY))?.decide(&namespace, &decision)?;
    match global.output {
        Format::Json => output::json(&json!({"recorded": true}))?,
        Format::Table => output::text(&format!("{text}\n"))?,
    }
    Ok(true)
}

fn backup(global: &GlobalArgs, options: &BackupArgs) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    let view = LocalView::new(&directory);
    let namespace = state::namespace(&view)?;
    // The lock keeps the files consistent with each other.
    let edge = LocalEdge::open(LocalSettings::new(&directory, NODE_BINARY))?;
    let declaration = Declaration::applied(&view)?.context("no manifests have been applied; run althing up first")?;
    let archive = Archive::of(edge.layout(), &declaration.all, &namespace)?;
    drop(edge);
    let encrypted = encryption::encrypt_file(&options.recipients, &archive.to_bytes()?)?;
    let name = options.file.display();
    File::create_new(&options.file)
        .and_then(|mut file| file.write_all(&encrypted).and_then(|()| file.sync_all()))
        .with_context(|| format!("write the new file {name}"))?;
    match global.output {
        Format::Json => output::json(&json!({"files": archive.file_count()}))?,
        Format::Table => output::text(&format!(
            "The keys and records are in {name}. It has no ledgers and no manifests, so keep a copy of those too.\n"
        ))?,
    }
    Ok(true)
}
