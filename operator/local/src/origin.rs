//! Tells a state directory from its copies. Two machines that run the same keys would sign conflicting blocks.
//!
//! A state directory records the machine that it is on, and the creation time of one of its files, which no copying program
//! can set. Each namespace also has a *stamp*: a file that states its own creation time, and is replaced whenever a node starts
//! or stops. It shows when an earlier state has been put back in place. A clone or snapshot of a whole disk that keeps
//! `/etc/machine-id` has the same values, and is not detected.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use althing_planner::name::Namespace;
use serde::{Deserialize, Serialize};

use super::durable::{self, Mode};
use super::{Layout, LocalError};

/// The environment variable that is set in the container image.
pub const CONTAINER_VARIABLE: &str = "ALTHING_CONTAINER";

/// The name of the stamp in a namespace's folder.
const STAMP: &str = "stamp.json";

/// Where a state directory is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Origin {
    /// A random value that is made anew whenever a directory becomes an original.
    #[serde(default)]
    id: String,
    /// The content of `/etc/machine-id`. It is `None` in a container, where it would change with the image.
    machine: Option<String>,
    /// The creation time of the file `format` or of the stamp, if the file system has such times.
    created: Option<SystemTime>,
    inode: u64,
}

impl Origin {
    fn present(layout: &Layout) -> Result<Self, LocalError> {
        let path = layout.format();
        let file = fs::metadata(&path).map_err(|error| LocalError::file("examine", &path, error))?;
        Ok(Self::of(&file))
    }

    fn of(file: &fs::Metadata) -> Self {
        let machine = fs::read_to_string("/etc/machine-id").unwrap_or_default();
        let is_known = !machine.trim().is_empty() && std::env::var_os(CONTAINER_VARIABLE).is_none();
        Self {
            id: String::new(),
            machine: is_known.then(|| machine.trim().to_owned()),
            created: file.created().ok(),
            inode: file.ino(),
        }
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
            let mut keys = namespace_folders(layout)?.into_iter().map(|it| it.join("identities"));
            keys.any(|it| it.is_dir())
                .then_some("its keys were copied from elsewhere")
        }
    };
    let mut stamps = namespace_folders(layout)?.into_iter().map(|it| it.join(STAMP));
    let why = why.or_else(|| {
        let is_put_back = stamps.any(|it| is_foreign_stamp(&it));
        is_put_back.then_some("an earlier state of its files was put back")
    });
    why.map_or(Ok(()), |why| {
        let path = layout.root().to_owned();
        Err(LocalError::Copy { path, why })
    })
}

fn namespace_folders(layout: &Layout) -> Result<Vec<PathBuf>, LocalError> {
    let names = durable::entries(layout.root())?.into_iter();
    let folders = names.filter_map(|name| Some(layout.namespace(&Namespace::new(name).ok()?)));
    Ok(folders.filter(|it| it.is_dir()).collect())
}

/// Returns whether a stamp exists, and describes another file than itself.
fn is_foreign_stamp(path: &Path) -> bool {
    // One descriptor serves for both, because a node may start meanwhile.
    let compare = || {
        let file = fs::File::open(path).ok()?;
        let stated: Origin = serde_json::from_reader(&file).ok()?;
        Origin::of(&file.metadata().ok()?).difference(&stated)
    };
    compare().is_some()
}

fn write_stamp(folder: &Path) -> Result<(), LocalError> {
    let describe = |file: &fs::Metadata| serde_json::json!(Origin::of(file)).to_string().into_bytes();
    durable::replace_describing(&folder.join(STAMP), describe)
}

/// Replaces the stamp of a namespace, so that no copy from before now passes for the original. That of a copy stays.
pub(super) fn renew_stamp(layout: &Layout, namespace: &Namespace) -> Result<(), LocalError> {
    require_original(layout)?;
    write_stamp(&layout.namespace(namespace))
}

/// Records the state directory as the original.
pub(super) fn record(layout: &Layout) -> Result<(), LocalError> {
    let mut stamped = namespace_folders(layout)?
        .into_iter()
        .filter(|it| it.join(STAMP).exists());
    stamped.try_for_each(|it| write_stamp(&it))?;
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
