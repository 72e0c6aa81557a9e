//! Files that a crash leaves whole: with their old contents or their new ones.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Replaces a file atomically and durably, and creates its folder if that is missing.
pub(crate) fn replace(file: &Path, contents: &[u8]) -> io::Result<()> {
    let folder = file.parent().unwrap_or_else(|| Path::new("."));
    fs::create_dir_all(folder)?;
    // Files of one stem, such as backup.json and backup.asked, are written at the same time.
    let new = file.with_added_extension("new");
    let mut written = File::create(&new)?;
    written.write_all(contents)?;
    written.sync_all()?;
    fs::rename(&new, file)?;
    File::open(folder)?.sync_all()
}
