//! `althing-node key-backup`: transfers the encrypted backups of a namespace's keys. It runs in a short-lived pod of
//! that namespace, so that the operator never connects to a backup target. It needs no `config.ini`.

use std::fs::File;
use std::io::{Read, Write};
use std::path::PathBuf;

use alloy_primitives::B256;
use althing_types::backup::BackupConfig;
use althing_types::key_backup::{BYTES_MAX, DownloadedKeyBackup, KeyBackupId};
use anyhow::{Context, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, Subcommand};

use crate::backup::keys::KeyStore;

/// The number of bytes in one line of base64. It is a multiple of three, so only the last line is padded. Lines are long
/// because a pod's log adds a timestamp to each, and is rotated at 10 MiB.
const LINE_BYTES: usize = 6 << 10;

#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Find the newest backup of each namespace in the target
    List {
        #[command(flatten)]
        common: Common,
        /// The name of this namespace's last backup. If its origin has backups, other origins are left out.
        #[arg(long, value_parser = parse_name)]
        last: Option<KeyBackupId>,
        /// The Keccak-256 hash of that backup. If it is the newest and has other content, nothing is listed.
        #[arg(long, requires = "last", value_parser = parse_hash)]
        hash: Option<B256>,
    },
    /// Upload a backup without overwriting any, and read it back
    Put {
        #[command(flatten)]
        common: Common,
        /// The name of the backup.
        #[arg(long, value_parser = parse_name)]
        name: KeyBackupId,
        /// The files whose concatenation is the backup.
        #[arg(required = true)]
        parts: Vec<PathBuf>,
    },
    /// Print a backup as lines of base64
    Get {
        #[command(flatten)]
        common: Common,
        /// The name of the backup. Defaults to the newest.
        #[arg(long, value_parser = parse_name)]
        name: Option<KeyBackupId>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Common {
    /// The settings of the target.
    #[arg(long, value_name = "JSON")]
    target: String,
    /// The file that receives the result as JSON. It is not written after a failure.
    #[arg(long, value_name = "FILE")]
    result: PathBuf,
}

fn parse_name(text: &str) -> Result<KeyBackupId, &'static str> {
    KeyBackupId::parse(text).ok_or("expected 32 hexadecimal digits, a hyphen, 10 decimal digits and .age")
}

fn parse_hash(text: &str) -> Result<B256, &'static str> {
    text.parse().map_err(|_| "expected 64 hexadecimal digits")
}

/// Performs the action and writes its result.
pub(crate) fn run(action: &Action) -> anyhow::Result<()> {
    let (Action::List { common, .. } | Action::Put { common, .. } | Action::Get { common, .. }) = action;
    let config: BackupConfig = serde_json::from_str(&common.target).context("read --target")?;
    let keys = KeyStore::open(&config)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = match action {
        Action::List {
            last: Some(last), hash, ..
        } => serde_json::to_vec(&runtime.block_on(keys.list_for(last, *hash))?)?,
        Action::List { last: None, .. } => serde_json::to_vec(&runtime.block_on(keys.list())?)?,
        Action::Put { name, parts, .. } => {
            runtime.block_on(keys.put(name, concatenate(parts)?.into()))?;
            serde_json::to_vec(&runtime.block_on(keys.list_for(name, None))?)?
        }
        Action::Get { name, .. } => {
            let id = match name {
                Some(id) => id.clone(),
                None => runtime.block_on(keys.newest())?,
            };
            for line in runtime.block_on(keys.get(&id))?.chunks(LINE_BYTES) {
                writeln!(std::io::stdout(), "{}", STANDARD.encode(line))?;
            }
            let last_write = runtime.block_on(keys.last_write());
            serde_json::to_vec(&DownloadedKeyBackup { id, last_write })?
        }
    };
    std::fs::write(&common.result, result).with_context(|| format!("write {}", common.result.display()))
}

fn concatenate(parts: &[PathBuf]) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for part in parts {
        File::open(part)
            .and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
            .with_context(|| format!("read {}", part.display()))?;
        ensure!(
            bytes.len() <= BYTES_MAX,
            "the key backup has more than {BYTES_MAX} bytes"
        );
    }
    ensure!(!bytes.is_empty(), "the files of the key backup are empty");
    Ok(bytes)
}
