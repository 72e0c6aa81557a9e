//! Crash-safe file replacement: after a crash, a file has either its old or its new contents.

use std::io;
use std::path::Path;

use althing_ledger::files::{FileSystem, OsFileSystem};

/// Replaces a file atomically and durably, and creates its folder if that is missing.
pub(crate) fn replace(file: &Path, contents: &[u8]) -> io::Result<()> {
    OsFileSystem.replace(file, contents).map(drop)
}
