//! Starts a program as a detached process: in its own session, without input, and with its output appended to a file.

use std::fs::{self, File, OpenOptions};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use super::pid::ProcessId;
use crate::{LocalError, durable};

/// The size in bytes above which a process's output file is rotated at its next start. One rotated file is kept.
const OUTPUT_MAX: u64 = 8 * 1024 * 1024;
/// The maximum number of bytes from the end of a process's output that an error message quotes.
const LAST_BYTES: u64 = 2048;
/// The path of util-linux's `setsid`, which starts a process in a new session. If it is missing, the process gets its
/// own process group, which also shields it from the terminal's signals.
const SETSID: &str = "/usr/bin/setsid";

/// Starts `binary -c config.ini` in the node's folder.
pub(crate) fn start(binary: &Path, folder: &Path, output: &Path) -> Result<(Child, ProcessId), LocalError> {
    start_with(binary, &["-c", "config.ini"].map(str::to_owned), folder, output)
}

/// Starts `binary` as a detached process in `folder`, and appends its standard output and error to `output`.
pub(crate) fn start_with(
    binary: &Path,
    arguments: &[String],
    folder: &Path,
    output: &Path,
) -> Result<(Child, ProcessId), LocalError> {
    let failed = |source| LocalError::Binary {
        path: binary.to_owned(),
        source,
    };
    let binary = fs::canonicalize(binary).map_err(failed)?;
    let failed = |source| LocalError::Binary {
        path: binary.clone(),
        source,
    };
    let log = open_output(output)?;
    let errors = log.try_clone().map_err(|e| LocalError::file("open", output, e))?;
    let mut command = command(&binary);
    command.args(arguments).current_dir(folder);
    let child = command
        .stdin(Stdio::null())
        .stdout(log)
        .stderr(errors)
        .spawn()
        .map_err(failed)?;
    // A child that has already exited stays a zombie until it is waited for, so its pid cannot have been reused.
    let id = ProcessId::of(child.id()).unwrap_or_else(|| ProcessId {
        pid: child.id(),
        start_ticks: 0,
        boot: String::new(),
    });
    Ok((child, id))
}

fn command(binary: &PathBuf) -> Command {
    use std::os::unix::process::CommandExt;

    let mut command = if Path::new(SETSID).exists() {
        let mut command = Command::new(SETSID);
        command.arg(binary);
        command
    } else {
        let mut command = Command::new(binary);
        command.process_group(0);
        command
    };
    // An inherited port override must not apply, because each node on a machine has its own ports.
    command.env_remove(althing_types::config::PORTS_VARIABLE);
    command
}

fn open_output(path: &Path) -> Result<File, LocalError> {
    if let Some(folder) = path.parent() {
        durable::make_folder(folder)?;
    }
    if fs::metadata(path).is_ok_and(|found| found.len() > OUTPUT_MAX) {
        fs::rename(path, path.with_extension("log.1")).map_err(|e| LocalError::file("rotate", path, e))?;
    }
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .map_err(|e| LocalError::file("open", path, e))
}

/// Returns up to `count` lines from the end of a log file, for an error message. Returns an empty string if the file is
/// unreadable.
pub(crate) fn last_lines(path: &Path, count: usize) -> String {
    let read = || -> std::io::Result<String> {
        let mut file = File::open(path)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(LAST_BYTES)))?;
        let mut bytes = Vec::new();
        file.take(LAST_BYTES).read_to_end(&mut bytes)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    let text = read().unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines
        .get(lines.len().saturating_sub(count)..)
        .unwrap_or_default()
        .join("\n")
}
