//! Tells a state directory from its copies. Two machines that run the same keys would sign conflicting blocks.
//!
//! A state directory records the machine that it is on, and the creation time of one of its files, which no copying program
//! can set. A clone of a whole disk that keeps `/etc/machine-id`, such as a snapshot of a virtual machine, has the same
//! values and is not detected.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use super::durable::{self, Mode};
use super::{Layout, LocalError};

/// The environment variable that is set in the container image.
pub const CONTAINER_VARIABLE: &str = "ALTHING_CONTAINER";

/// Where a state directory is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Origin {
    /// A random value that is made anew whenever a directory becomes an original.
    #[serde(default)]
    id: String,
    /// The content of `/etc/machine-id`. It is `None` in a container, where it would change with the image.
    machine: Option<String>,
    /// The creation time of the file `format`, if the file system has such times.
    created: Option<SystemTime>,
    inode: u64,
}

impl Origin {
    fn present(layout: &Layout) -> Result<Self, LocalError> {
        let path = layout.format();
        let file = fs::metadata(&path).map_err(|error| LocalError::file("examine", &path, error))?;
        let machine = fs::read_to_string("/etc/machine-id").unwrap_or_default();
        let is_known = !machine.trim().is_empty() && std::env::var_os(CONTAINER_VARIABLE).is_none();
        Ok(Self {
            id: String::new(),
            machine: is_known.then(|| machine.trim().to_owned()),
            created: file.created().ok(),
            inode: file.ino(),
        })
    }

    /// Says what shows that a directory with this origin is a copy of the one that has recorded `original`.
    fn difference(&self, original: &Self) -> Option<&'static str> {
        let machines = self.machine.as_ref().zip(original.machine.as_ref());
        // Some file systems give a file another inode number at each mount.
        let is_same_file = match self.created.zip(original.created) {
            Some((one, other)) => one == other,
            None => self.inode == original.inode,
        };
        if machines.is_some_and(|(one, other)| one != other) {
            Some("it was made on another machine")
        } else {
            (!is_same_file).then_some("its files were copied or restored from elsewhere")
        }
    }
}

/// Fails if the state directory is a copy. One that has no keys yet is not.
pub(super) fn require_original(layout: &Layout) -> Result<(), LocalError> {
    let why = match durable::read_json::<Origin>(&layout.origin())? {
        Some(recorded) if layout.format().exists() => Origin::present(layout)?.difference(&recorded),
        _ => {
            let folders = durable::entries(layout.root())?.into_iter();
            let mut keys = folders.map(|name| layout.root().join(name).join("identities"));
            keys.any(|it| it.is_dir())
                .then_some("its keys were copied from elsewhere")
        }
    };
    why.map_or(Ok(()), |why| {
        let path = layout.root().to_owned();
        Err(LocalError::Copy { path, why })
    })
}

/// Records the state directory as the original.
pub(super) fn record(layout: &Layout) -> Result<(), LocalError> {
    let origin = Origin {
        id: super::keys::random_hex::<16>()?,
        ..Origin::present(layout)?
    };
    durable::write_json(&layout.origin(), &origin, Mode::Private)
}

/// Returns the random id of the state directory, or an empty text if it has none yet.
pub(super) fn id(layout: &Layout) -> Result<String, LocalError> {
    let recorded: Option<Origin> = durable::read_json(&layout.origin())?;
    Ok(recorded.map(|it| it.id).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_machine_or_other_file_is_a_copy() {
        let original = Origin {
            id: String::new(),
            machine: Some("a".to_owned()),
            created: Some(SystemTime::UNIX_EPOCH),
            inode: 1,
        };
        let is_copy = |change: fn(&mut Origin)| {
            let mut found = original.clone();
            change(&mut found);
            found.difference(&original).is_some()
        };
        assert!(is_copy(|it| it.machine = Some("b".to_owned())));
        assert!(is_copy(|it| it.created = Some(SystemTime::now())));
        assert!(is_copy(|it| (it.created, it.inode) = (None, 2)));
        assert!(!is_copy(|it| it.machine = None), "a container uses the same directory");
        assert!(!is_copy(|it| it.inode = 2));
    }
}
