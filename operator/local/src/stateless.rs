//! Starts, finds and stops the process of a program that keeps no data: a bridge agent, a relayer or the signer of an HSM. Each runs
//! in a folder of its own, which has its files, its output and a record of its process.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::LocalError;
use super::children::Children;
use super::durable::{self, Mode};
use super::nodes::{POLL_INTERVAL, Runner};
use super::process::{ProcessId, health, pid, port, start, stop};

const RECORD_FILE: &str = "process.json";
const OUTPUT_FILE: &str = "log/output.log";

/// The record of a process that was started and has not been deliberately stopped. It may have crashed.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The loopback port on which the process listens.
    pub port: u16,
    /// The process, or `None` if it has not been spawned yet or could not be.
    id: Option<ProcessId>,
    /// The reason why the process could not be started, if it could not.
    pub failure: Option<String>,
    /// The SHA-256 digest of the executable that was started, in hex.
    pub program: Option<String>,
}

/// One process of a stateless program.
#[derive(Debug)]
pub(super) struct Stateless {
    /// The name of the executable, which is beside that of the node or of this process.
    pub program: &'static str,
    pub folder: PathBuf,
    /// Whether the program listens at its address, which a start then waits for.
    pub listens: bool,
}

impl Stateless {
    /// Returns the path of the file that captures standard output and error.
    pub(super) fn output(&self) -> PathBuf {
        self.folder.join(OUTPUT_FILE)
    }

    /// Reads the process record, or returns `None` if there is none. An unreadable file gives an empty record instead of
    /// an error, so that it does not keep the nodes from being managed. The process can still be found by its working
    /// directory.
    pub(super) fn record(&self) -> Option<Record> {
        durable::read_json(&self.folder.join(RECORD_FILE)).unwrap_or_else(|_| Some(Record::default()))
    }

    /// Returns the process if it is running.
    pub(super) fn live(&self) -> Option<ProcessId> {
        let recorded = self.record().and_then(|it| it.id).filter(|id| id.runs_in(&self.folder));
        recorded.or_else(|| pid::find_in(&self.folder, Path::new(self.program)))
    }

    /// Ends the process, and returns it if it was running. The record is kept, so that the next start uses the same port.
    pub(super) fn end(&self, runner: &Runner) -> Result<Option<ProcessId>, LocalError> {
        match self.live() {
            Some(id) if !stop::stop(&id, runner.stop_timeout) => Err(LocalError::ProgramWillNotEnd {
                program: self.program,
                folder: self.folder.clone(),
                pid: id.pid,
            }),
            ended => Ok(ended),
        }
    }

    /// Ends the process like [`Self::end`], and removes its record. The folder is kept.
    pub(super) fn stop(&self, runner: &Runner) -> Result<Option<ProcessId>, LocalError> {
        let ended = self.end(runner)?;
        durable::remove(&self.folder.join(RECORD_FILE))?;
        Ok(ended)
    }

    /// Makes sure that the process runs, with the `arguments` for its address. It is restarted if its files have changed,
    /// or if `digest`, the SHA-256 digest of its executable, is known and has. A failure to start is recorded instead of
    /// returned.
    ///
    /// The record is written before and after a start, so a crash in between leaves no untracked process.
    pub(super) fn run(
        &self,
        runner: &Runner,
        have_files_changed: bool,
        digest: Option<&str>,
        arguments: impl FnOnce(SocketAddr) -> Vec<String>,
        children: &mut Children,
    ) -> Result<(), LocalError> {
        let record = self.record().unwrap_or_default();
        if have_files_changed || (digest.is_some() && digest != record.program.as_deref()) {
            self.end(runner)?;
        }
        if self.live().is_some() || !(have_files_changed || children.may_start(&self.folder, Instant::now())) {
            return Ok(());
        }
        children.note_start(&self.folder, Instant::now());
        let listen = runner.listen;
        let any_port = || {
            TcpListener::bind((listen, 0))
                .and_then(|it| it.local_addr())
                .map_or(0, |it| it.port())
        };
        let port = Some(record.port)
            .filter(|it| *it != 0 && port::is_free(listen, *it))
            .unwrap_or_else(any_port);
        let write = |id, failure| {
            let record = Record {
                port,
                id,
                failure,
                program: digest.map(str::to_owned),
            };
            durable::write_json(&self.folder.join(RECORD_FILE), &record, Mode::Private)
        };
        let beside_node = runner.binary.with_file_name(self.program);
        let beside_own = std::env::current_exe().ok().map(|it| it.with_file_name(self.program));
        let binary = beside_own
            .filter(|it| it.is_file() && !beside_node.is_file())
            .unwrap_or(beside_node);
        if !binary.is_file() {
            let why = format!(
                "{} is missing; copy it there from the release archive, or build it (cargo build -p {})",
                binary.display(),
                self.program
            );
            return write(None, Some(why));
        }
        write(None, None)?;
        let arguments = arguments(SocketAddr::new(listen, port));
        let (mut child, id) = match start::start_with(&binary, &arguments, &self.folder, &self.output()) {
            Ok(started) => started,
            Err(error) => return write(None, Some(error.to_string())),
        };
        let started = Instant::now();
        while self.listens
            && started.elapsed() < runner.start_timeout
            && matches!(child.try_wait(), Ok(None))
            && !health::is_listening(listen, port)
        {
            std::thread::sleep(POLL_INTERVAL);
        }
        children.push(child);
        write(Some(id), None)
    }

    /// Describes the end of a process that has started and is no longer running.
    pub(super) fn last_words(&self) -> String {
        let output = self.output();
        format!("{} ends with: {}", output.display(), start::last_lines(&output, 1))
    }
}
