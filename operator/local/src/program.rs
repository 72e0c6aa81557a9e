//! Identifies an executable by the digest of its contents. Unpacking the same release again is thus not an upgrade, and
//! restoring the previous release is recognised as a rollback.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use ring::digest::{Context, SHA256};

use super::{LocalError, NODE_BINARY};

/// The number of hex digits of an executable's digest in its identifier: enough to tell builds apart, and short enough
/// for a table.
const DIGITS: usize = 12;

/// Returns the identifier of a node executable: `althing-node@` followed by the first digits of its SHA-256 digest.
pub(super) fn name(binary: &Path) -> Result<String, LocalError> {
    let digest = sha256(binary).map_err(|source| LocalError::Binary {
        path: binary.to_owned(),
        source,
    })?;
    Ok(format!("{NODE_BINARY}@{digest:.DIGITS$}"))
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
