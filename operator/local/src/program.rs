//! Identifies a program by its contents: a release that is unpacked again is no upgrade, and one that is put back is a revert.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use ring::digest::{Context, SHA256};

use super::{LocalError, NODE_BINARY};

/// Enough to tell programs apart, and short enough for a table.
const DIGITS: usize = 12;

/// `althing-node@` and the beginning of what `sha256sum` prints.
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
