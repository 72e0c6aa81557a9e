//! The requested state of a group, stored in `data/groupN/.group_status` as in FISCO. Without the file, a group that has a genesis runs.

use althing_types::text::shortened;

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The state that an administrator has requested for a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RequestedState {
    #[default]
    Running,
    /// The group stays stopped until an administrator starts it.
    Stopped,
    /// The group was removed, which `recoverGroup` can undo.
    Deleted,
}

impl RequestedState {
    const ALL: [Self; 3] = [Self::Running, Self::Stopped, Self::Deleted];

    /// Returns the name of this state in the `.group_status` file.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Running => "RUNNING",
            Self::Stopped => "STOPPED",
            Self::Deleted => "DELETED",
        }
    }
}

/// An error from reading or writing a group's `.group_status` file.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StateFileError {
    #[error("{file}: {source}")]
    Io { file: PathBuf, source: std::io::Error },
    /// The file contains an unknown state.
    #[error("{file} says {found:?}; accepted is RUNNING, STOPPED or DELETED")]
    Content {
        file: PathBuf,
        /// The first 32 characters of the invalid file.
        found: String,
    },
}

/// The `.group_status` file, which records whether an administrator has stopped or removed a group.
#[derive(Clone, Debug)]
pub(crate) struct StateFile {
    file: PathBuf,
}

impl StateFile {
    /// Returns the state file of the group whose data folder is `data`.
    pub(crate) fn of(data: &Path) -> Self {
        Self {
            file: data.join(".group_status"),
        }
    }

    /// Reads the group's requested state, or returns `None` if the file does not exist.
    pub(crate) fn read(&self) -> Result<Option<RequestedState>, StateFileError> {
        let text = match fs::read_to_string(&self.file) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(self.io(source)),
        };
        let found = RequestedState::ALL
            .into_iter()
            .find(|state| state.as_str() == text.trim());
        found.map(Some).ok_or_else(|| StateFileError::Content {
            file: self.file.clone(),
            found: shortened(text.trim(), 32),
        })
    }

    /// Writes the group's requested state, atomically and durably.
    pub(crate) fn write(&self, state: RequestedState) -> Result<(), StateFileError> {
        let line = format!("{}\n", state.as_str());
        crate::os::durable::replace(&self.file, line.as_bytes()).map_err(|source| self.io(source))
    }

    /// Removes the file after a failed creation, so that it does not apply to a later group with the same id.
    pub(crate) fn forget(&self) {
        let _ = fs::remove_file(&self.file);
        // Succeeds only if the folder is empty.
        let _ = self.file.parent().map(fs::remove_dir);
    }

    fn io(&self, source: std::io::Error) -> StateFileError {
        StateFileError::Io {
            file: self.file.clone(),
            source,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_is_read_back_and_anything_else_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("group7");
        let record = StateFile::of(&data);
        assert_eq!(record.read().unwrap(), None);
        for state in RequestedState::ALL {
            record.write(state).unwrap();
            assert_eq!(record.read().unwrap(), Some(state));
        }
        fs::write(data.join(".group_status"), "PAUSED\n").unwrap();
        let error = record.read().unwrap_err().to_string();
        assert!(
            error.contains("says \"PAUSED\"; accepted is RUNNING, STOPPED or DELETED"),
            "{error}"
        );
    }
}
