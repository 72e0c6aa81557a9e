//! The file locks that let only one process at a time change a state directory.
//!
//! Commands exclude each other with a [`Lock`], and fail if it is taken. Commands and the supervisor exclude each other
//! with a [`Turn`]: a command waits for the end of a round, and the supervisor skips its rounds during a command.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use althing_types::text::shortened;
use rustix::fs::{FlockOperation, flock};

use super::LocalError;
use super::durable::{self, Mode};
use super::layout::{FORMAT, Layout};

/// How long a command waits for the end of the supervisor's round, which may have to stop a node.
const ROUND_TIMEOUT: Duration = Duration::from_mins(2);

/// An exclusive lock on a state directory. It is released when dropped, or when the process dies.
#[derive(Debug)]
pub(super) struct Lock {
    file: File,
}

impl Lock {
    /// Locks the state directory, creating it if needed, and checks its format version. Fails at once if another
    /// process holds the lock.
    pub(super) fn take(layout: &Layout) -> Result<Self, LocalError> {
        make_own_root(layout)?;
        let path = layout.lock();
        let mut file = open(&path)?;
        if flock(&file, FlockOperation::NonBlockingLockExclusive).is_err() {
            let mut holder = String::new();
            let _ = (&file).take(20).read_to_string(&mut holder);
            return Err(LocalError::Locked {
                path,
                holder: holder.trim().to_owned(),
            });
        }
        let write = |file: &mut File| {
            file.set_len(0)?;
            file.rewind()?;
            writeln!(file, "{}", std::process::id())
        };
        // The pid only serves a message, and `althing down` must work on a full disk.
        let _ = write(&mut file);
        check_format(layout)?;
        Ok(Self { file })
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing the file is not enough: a child that another thread is starting shares it until it runs its program.
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}

/// The right to change the state directory. It is released when dropped, or when the process dies.
#[derive(Debug)]
pub struct Turn {
    layout: Layout,
    _lock: Lock,
}

impl Turn {
    /// Waits for the end of the supervisor's round, and keeps it from beginning another. Several turns of commands can
    /// exist at once. Creates the state directory if it does not exist.
    ///
    /// # Errors
    ///
    /// Fails if the directory is inaccessible, or if the round does not end within two minutes.
    pub fn of_command(layout: &Layout) -> Result<Self, LocalError> {
        make_own_root(layout)?;
        let turn = Self::take(layout, FlockOperation::NonBlockingLockShared, ROUND_TIMEOUT)?;
        turn.ok_or_else(|| LocalError::SupervisorHangs {
            holder: super::supervisor::running(layout)
                .map_or_else(|| "unknown".to_owned(), |it| it.process.pid.to_string()),
        })
    }

    /// Takes the turn for one round of the supervisor. Returns `None` if a command has it.
    ///
    /// # Errors
    ///
    /// Fails if the directory is inaccessible.
    pub fn of_supervisor(layout: &Layout) -> Result<Option<Self>, LocalError> {
        Self::take(layout, FlockOperation::NonBlockingLockExclusive, Duration::ZERO)
    }

    fn take(layout: &Layout, operation: FlockOperation, timeout: Duration) -> Result<Option<Self>, LocalError> {
        let file = open(&layout.turn())?;
        Ok(wait_for(&file, operation, timeout).then(|| Self {
            layout: layout.clone(),
            _lock: Lock { file },
        }))
    }

    /// Ends the supervisor if it runs in the background. The nodes keep running.
    ///
    /// # Errors
    ///
    /// Fails if it survives SIGKILL.
    pub fn end_background_supervisor(&self) -> Result<(), LocalError> {
        super::supervisor::end_background(&self.layout).map(drop)
    }
}

/// Creates the state directory if it does not exist. Fails if root is about to change that of another user, whose supervisor
/// could then no longer read its files.
pub(super) fn make_own_root(layout: &Layout) -> Result<(), LocalError> {
    let path = layout.root();
    durable::make_folder(path)?;
    let folder = std::fs::metadata(path).map_err(|error| LocalError::file("examine", path, error))?;
    let owner = std::os::unix::fs::MetadataExt::uid(&folder);
    if owner != 0 && rustix::process::geteuid().is_root() {
        let path = path.to_owned();
        return Err(LocalError::OtherOwner { path, owner });
    }
    Ok(())
}

/// Opens a lock file, and creates it if it does not exist.
pub(super) fn open(path: &Path) -> Result<File, LocalError> {
    let mut options = OpenOptions::new();
    // Whoever can read a file can lock it, and another user could then hold up the supervisor.
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let opened = options.read(true).write(true).create(true).truncate(false).open(path);
    opened.map_err(|error| LocalError::file("lock", path, error))
}

/// Repeats a non-blocking lock operation until it succeeds. Returns false if it has not within `timeout`.
pub(super) fn wait_for(file: &File, operation: FlockOperation, timeout: Duration) -> bool {
    let started = Instant::now();
    while flock(file, operation).is_err() {
        if started.elapsed() >= timeout {
            return false;
        }
        std::thread::sleep(super::nodes::POLL_INTERVAL);
    }
    true
}

/// Records this program's format version in a new state directory, and fails if an existing one has another.
pub(super) fn check_format(layout: &Layout) -> Result<(), LocalError> {
    let path = layout.format();
    match durable::read_text(&path)? {
        None => durable::replace(&path, format!("{FORMAT}\n").as_bytes(), Mode::Public),
        Some(text) if text.trim() == FORMAT.to_string() => Ok(()),
        Some(text) => Err(LocalError::Format {
            path: layout.root().to_owned(),
            found: shortened(text.trim(), 20),
            accepted: FORMAT,
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn second_run_reports_the_holder_of_the_lock() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path());
        let lock = Lock::take(&layout).unwrap();
        let error = Lock::take(&layout).unwrap_err().to_string();
        assert!(error.contains(&format!("process {}", std::process::id())), "{error}");
        drop(lock);
        Lock::take(&layout).unwrap();
    }

    #[test]
    fn lock_is_released_although_a_child_still_shares_its_file() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path());
        let lock = Lock::take(&layout).unwrap();
        let _inherited = lock.file.try_clone().unwrap();
        drop(lock);
        Lock::take(&layout).unwrap();
    }

    #[test]
    fn a_state_of_another_format_is_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path());
        durable::replace(&layout.format(), b"2\n", Mode::Public).unwrap();
        assert!(
            Lock::take(&layout)
                .unwrap_err()
                .to_string()
                .contains("state format 2; this version reads 1")
        );
    }
}
