//! The commands `proof get` and `proof verify`, which show a transaction to somebody who has no node, and the commands that
//! write what such a person must trust (docs/guides/proofs.md).
//!
//! `fetch` needs a namespace. `verify` needs only files, and `report` prints its result.

mod fetch;
mod report;
mod verify;

use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use althing_types::recovery::RecoveredHeight;
use anyhow::Context;
use clap::Subcommand;

pub use self::fetch::{AnchorArgs, CheckpointArgs, GetArgs, checkpoint, file_name, genesis, get};
pub(crate) use self::fetch::{Known, find_group};
pub use self::verify::{VerifyArgs, verify};

/// The subcommands of `proof`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write a file that proves a transaction and its result to anybody who has the group's genesis
    Get(GetArgs),
    /// Check a proof against a genesis or a checkpoint, without a node, and show what it proves
    Verify(VerifyArgs),
    /// Write a group's genesis, against which all its proofs can be verified
    Genesis(AnchorArgs),
    /// Write a checkpoint of a group, against which proofs of later blocks can be verified
    Checkpoint(CheckpointArgs),
}

/// Writes `content` to a new file.
pub(crate) fn write_new(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    anyhow::ensure!(
        !path.exists(),
        "{} exists already; remove it, or choose another file with --out",
        path.display()
    );
    let written = File::create_new(path).and_then(|mut file| file.write_all(content));
    written.with_context(|| format!("write {}", path.display()))
}

/// Returns the SHA-256 of a checkpoint's file, as `sha256sum` prints it. Nothing else identifies a checkpoint.
fn fingerprint(file: &[u8]) -> String {
    alloy_primitives::hex::encode(ring::digest::digest(&ring::digest::SHA256, file))
}

/// Returns a recovery in the form that `--recovery` takes.
fn recovery_text(recovery: &RecoveredHeight) -> String {
    format!("{}:{}", recovery.height, recovery.digest)
}
