//! A file lock that lets only one process at a time change a state directory.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, Write};

use althing_types::text::shortened;
use rustix::fs::{FlockOperation, flock};

use super::LocalError;
use super::durable::{self, Mode};
use super::layout::{FORMAT, Layout};

/// An exclusive lock on a state directory. It is released when dropped, or when the process dies.
#[derive(Debug)]
pub(super) struct Lock {
    file: File,
}

impl Lock {
    /// Locks the state directory, creating it if needed, and checks its format version. Fails at once if another
    /// process holds the lock.
    pub(super) fn take(layout: &Layout) -> Result<Self, LocalError> {
        durable::make_folder(layout.root())?;
        let path = layout.lock();
        let failed = |e| LocalError::file("lock", &path, e);
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)
            .map_err(failed)?;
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
        write(&mut file).map_err(failed)?;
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

fn check_format(layout: &Layout) -> Result<(), LocalError> {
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
