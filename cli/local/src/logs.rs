//! `althing logs`: prints the end of a node's log, and optionally follows it.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use althing_cli::logs::LogsArgs;
use althing_cli::terminal::output;
use althing_local_edge::LocalView;
use anyhow::Context;

use crate::args::GlobalArgs;
use crate::doctor::log::{files, written_last};
use crate::state;

/// The pause between two checks for new log lines with `--follow`.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The maximum number of bytes that are read from a log file at once. The lines for `--tail` are taken from this many
/// bytes at its end.
const TAIL_BYTES: u64 = 16 << 20;

/// Prints the last lines of a node's log and, with `--follow`, new lines as they appear. The node need not be running.
pub(crate) async fn run(global: &GlobalArgs, options: &LogsArgs) -> anyhow::Result<bool> {
    let view = LocalView::new(&state::directory(global)?);
    let namespace = state::namespace(&view)?;
    let layout = view.layout();
    let configured = crate::backend::configured_nodes(&layout.nodes(&namespace))?;
    let node = althing_cli::node_arg::find(&options.node, "that has run here", configured.iter().map(|it| &it.name))?;
    let folder = layout.node(&namespace, &node);
    let captured = layout.output(&namespace, &node);
    let latest = written_last(&folder, &captured);
    let mut tails: Vec<_> = files(&folder, &captured).map(Tail::at_end).collect();
    let mut text = String::new();
    for tail in &mut tails {
        let read = tail.read()?;
        if tail.file == latest {
            text = last_lines(&read, options.tail as usize);
        }
    }
    while output::is_read(&text)? && options.follow {
        tokio::time::sleep(POLL_INTERVAL).await;
        text = tails.iter_mut().map(Tail::read).collect::<anyhow::Result<_>>()?;
    }
    Ok(true)
}

fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<_> = text.split_inclusive('\n').collect();
    lines[lines.len().saturating_sub(count)..].concat()
}

struct Tail {
    file: PathBuf,
    /// The position of the first byte in the file that has not been read yet.
    offset: u64,
}

impl Tail {
    fn at_end(file: PathBuf) -> Self {
        let offset = length(&file).saturating_sub(TAIL_BYTES);
        Self { file, offset }
    }

    /// Returns the complete lines that were appended to the file since the last read.
    fn read(&mut self) -> anyhow::Result<String> {
        let Self { file, offset } = self;
        if !file.exists() {
            return Ok(String::new());
        }
        // A file that has become shorter was rotated.
        if length(file) < *offset {
            *offset = 0;
        }
        let mut bytes = vec![];
        let read = File::open(&*file).and_then(|mut open| {
            open.seek(SeekFrom::Start(*offset))?;
            open.take(TAIL_BYTES).read_to_end(&mut bytes)
        });
        read.with_context(|| format!("read {}", file.display()))?;
        bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1));
        *offset += bytes.len() as u64;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

fn length(file: &Path) -> u64 {
    file.metadata().map_or(0, |found| found.len())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn each_whole_line_is_read_once_also_after_a_rotation() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("log");
        fs::write(&file, "a\nb\nc").unwrap();
        let mut tail = Tail::at_end(file.clone());
        assert_eq!(last_lines(&tail.read().unwrap(), 1), "b\n");
        for (content, new) in [("a\nb\ncd\n", "cd\n"), ("e\n", "e\n"), ("e\n", "")] {
            fs::write(&file, content).unwrap();
            assert_eq!(tail.read().unwrap(), new);
        }
    }
}
