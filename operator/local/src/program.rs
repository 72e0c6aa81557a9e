//! Identifies an executable by the digest of its contents. Unpacking the same release again is thus not an upgrade, and
//! restoring the previous release is recognised as a rollback.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use super::LocalError;

/// The file name of the node's binary.
pub const NODE_BINARY: &str = "althing-node";

/// The number of hex digits of an executable's digest in its identifier: enough to tell builds apart, and short enough
/// for a table.
const DIGITS: usize = 12;

/// A node's executable at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Executable {
    /// Its identifier: `althing-node@` followed by the first digits of its SHA-256 digest.
    pub name: String,
    /// The file's length, inode and time of last change, which show cheaply that it is still the same.
    stamp: (u64, u64, i64, i64),
}

impl Executable {
    /// Identifies the file at `binary`. It is read only if it is not the one that `known` describes.
    pub(super) fn at(binary: &Path, known: Option<&Self>) -> Result<Self, LocalError> {
        let failed = |source| LocalError::Binary {
            path: binary.to_owned(),
            source,
        };
        let file = binary.metadata().map_err(failed)?;
        let stamp = (file.len(), file.ino(), file.ctime(), file.ctime_nsec());
        let name = match known.filter(|it| it.stamp == stamp) {
            Some(known) => known.name.clone(),
            None => format!("{NODE_BINARY}@{:.DIGITS$}", sha256(binary).map_err(failed)?),
        };
        Ok(Self { name, stamp })
    }
}

pub(super) fn sha256(path: &Path) -> io::Result<String> {
    let mut file = BufReader::with_capacity(1 << 20, File::open(path)?);
    let mut digest = Context::new(&SHA256);
    loop {
        let part = file.fill_buf()?;
        if part.is_empty() {
            return Ok(alloy_primitives::hex::encode(digest.finish()));
        }
        digest.update(part);
        let length = part.len();
        file.consume(length);
    }
}
