//! Finds and reads the end of a node's log, for `doctor` and `logs`.
//!
//! There are two sources: the log files that the node writes, and the file that captures the output of its process.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// The number of bytes that are read from the end of a log file.
const TAIL_BYTES: u64 = 256 * 1024;

/// Prefix of the line that a node prints when it fails to start.
const START_ERROR: &str = "althing-node: ";

/// Returns the last `count` lines of a node's newest log or of its captured `output`, whichever was written last. If
/// the node failed to start, returns only the line with the error.
pub(super) fn last_lines(folder: &Path, output: &Path, count: usize) -> String {
    let text = tail(&written_last(folder, output));
    match text.lines().next_back() {
        Some(line) if line.starts_with(START_ERROR) => line.to_owned(),
        _ => end(&text, count),
    }
}

/// Returns the path of the newest log in the node's `folder` or of its captured `output`, whichever is non-empty and
/// was modified last.
pub(crate) fn written_last(folder: &Path, output: &Path) -> PathBuf {
    let written = |file: &Path| fs::metadata(file).ok().filter(|it| it.len() > 0)?.modified().ok();
    let last = files(folder, output).max_by_key(|file| written(file));
    last.unwrap_or_else(|| output.to_owned())
}

/// Returns the path of the newest log in the node's `folder`, if there is one, followed by the path of its captured
/// `output`.
pub(crate) fn files(folder: &Path, output: &Path) -> impl Iterator<Item = PathBuf> {
    newest(&folder.join("log"), output)
        .into_iter()
        .chain([output.to_owned()])
}

/// Returns whether these log lines contain an error that may explain why the node exited.
pub(super) fn names_failure(lines: &str) -> bool {
    let signs = [START_ERROR, "ERROR", "panicked", "fatal", "memory allocation"];
    signs.iter().any(|sign| lines.contains(sign))
}

/// Returns the end of a node's newest log, followed by the end of its captured output.
pub(crate) fn recent(folder: &Path, output: &Path) -> String {
    files(folder, output).map(|file| tail(&file)).collect()
}

fn newest(folder: &Path, except: &Path) -> Option<PathBuf> {
    let files = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
    files
        .filter(|file| file.is_file() && file != except)
        .max_by_key(|file| fs::metadata(file).and_then(|m| m.modified()).ok())
}

fn tail(file: &Path) -> String {
    let read = || -> std::io::Result<String> {
        let mut file = File::open(file)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES)))?;
        let mut bytes = Vec::new();
        file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    read().unwrap_or_default()
}

fn end(text: &str, count: usize) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    lines
        .get(lines.len().saturating_sub(count)..)
        .unwrap_or_default()
        .join("\n")
}
