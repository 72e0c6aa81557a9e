//! The record of a state directory's supervisor: the process that goes on reconciling after `althing up` has exited.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};

use super::durable::{self, Mode};
use super::nodes::POLL_INTERVAL;
use super::process::{ProcessId, start, stop};
use super::{Layout, LocalError, lock};

/// How long a new supervisor may take to register itself.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a new supervisor waits for the lock, which other commands hold for a moment to test it.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// What a supervisor says about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SupervisorStatus {
    pub process: ProcessId,
    /// The version of its program.
    pub version: String,
    /// Whether it runs in the foreground, as under systemd or in a container. Commands then leave all steps to it, so that
    /// the nodes run within its service.
    pub is_service: bool,
    /// Why its last round has failed, if it has.
    #[serde(default)]
    pub failure: Option<String>,
    /// A description of a jump of the clock because of which it does not renew certificates.
    #[serde(default)]
    pub clock_jump: Option<String>,
    /// Whether the node's executable differs from that of the last `up`.
    #[serde(default)]
    pub has_other_program: bool,
}

/// Returns the status of the supervisor that runs on this state directory, or `None` if none does.
pub(super) fn running(layout: &Layout) -> Option<SupervisorStatus> {
    // The lock decides, because a copy of the directory has the record of the original's supervisor.
    let file = File::open(layout.supervisor_lock()).ok()?;
    if flock(&file, FlockOperation::NonBlockingLockShared).is_ok() {
        let _ = flock(&file, FlockOperation::Unlock);
        return None;
    }
    let status: SupervisorStatus = durable::read_json(&layout.supervisor_status()).ok()??;
    // The boot id is not compared: in a system container, a sandboxed service sees another one than a shell does.
    let process =
        ProcessId::of(status.process.pid).filter(|it| it.start_ticks == status.process.start_ticks && it.is_alive())?;
    Some(SupervisorStatus { process, ..status })
}

/// Returns whether the last supervisor was a service, whether or not it still runs.
pub(super) fn was_service(layout: &Layout) -> bool {
    let status = durable::read_json::<SupervisorStatus>(&layout.supervisor_status());
    status.is_ok_and(|it| it.is_some_and(|it| it.is_service))
}

/// Ends the supervisor, unless it is a service. The caller must hold a turn, so that no round is interrupted.
pub(super) fn end_background(layout: &Layout) -> Result<Option<ProcessId>, LocalError> {
    match running(layout).filter(|it| !it.is_service) {
        Some(found) if !stop::stop(&found.process, Duration::ZERO) => Err(LocalError::ProgramWillNotEnd {
            program: "the supervisor",
            folder: layout.root().to_owned(),
            pid: found.process.pid,
        }),
        ended => Ok(ended.map(|it| it.process)),
    }
}

/// Starts `program` with `arguments` in the background, and waits until it has registered as the supervisor.
pub(super) fn start(layout: &Layout, program: &Path, arguments: &[String]) -> Result<(), LocalError> {
    let log = layout.supervisor_log();
    let (mut child, _) = start::start_with(program, arguments, layout.root(), &log)?;
    let started = Instant::now();
    while running(layout).is_none() {
        if started.elapsed() > START_TIMEOUT || !matches!(child.try_wait(), Ok(None)) {
            let last_line = start::last_lines(&log, 1);
            return Err(LocalError::SupervisorDoesNotStart { log, last_line });
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Makes this process the only supervisor of a state directory, until it is dropped or the process dies.
#[derive(Debug)]
pub struct Registration {
    layout: Layout,
    lock: File,
    /// The status that [`Self::publish`] writes.
    pub status: SupervisorStatus,
    published: Option<SupervisorStatus>,
}

impl Registration {
    /// Registers this process, whose program has `version`, and creates the state directory if it does not exist.
    ///
    /// # Errors
    ///
    /// Fails if another supervisor runs, or if the directory is inaccessible.
    pub fn take(state: &Path, version: &str, is_service: bool) -> Result<Self, LocalError> {
        let layout = Layout::new(state);
        lock::make_own_root(&layout)?;
        let lock = lock::open(&layout.supervisor_lock())?;
        if !lock::wait_for(&lock, FlockOperation::NonBlockingLockExclusive, LOCK_TIMEOUT) {
            return Err(LocalError::Supervised {
                path: state.to_owned(),
                holder: running(&layout).map_or_else(|| "unknown".to_owned(), |it| it.process.pid.to_string()),
            });
        }
        let process = ProcessId::of(std::process::id()).ok_or_else(|| {
            let error = std::io::ErrorKind::NotFound.into();
            LocalError::file("read", Path::new("/proc/self/stat"), error)
        })?;
        let status = SupervisorStatus {
            process,
            version: version.to_owned(),
            is_service,
            failure: None,
            clock_jump: None,
            has_other_program: false,
        };
        let mut registration = Self {
            layout,
            lock,
            status,
            published: None,
        };
        registration.publish();
        Ok(registration)
    }

    /// Writes the status if it has changed. After a failure, as on a full disk, the next call tries again.
    pub fn publish(&mut self) {
        if self.published.as_ref() != Some(&self.status)
            && self.is_in_place()
            && durable::write_json(&self.layout.supervisor_status(), &self.status, Mode::Public).is_ok()
        {
            self.published = Some(self.status.clone());
        }
    }

    /// Returns false once the state directory has been deleted, moved or replaced.
    pub fn is_in_place(&self) -> bool {
        let identity = |file: std::io::Result<std::fs::Metadata>| file.ok().map(|it| (it.dev(), it.ino()));
        identity(self.lock.metadata()) == identity(std::fs::metadata(self.layout.supervisor_lock()))
    }
}
