//! Loads a group's genesis snapshot from the node's backup target, if that has the object `snapshots/HASH`.
//!
//! The object need not be trusted, because every chunk is checked against the hash in the genesis. Nodes without it get the
//! snapshot from their peers, in blocks.

use std::io;
use std::ops::Range;
use std::sync::Weak;
use std::time::Duration;

use althing_execution::genesis_snapshot::{FileError, ReadAt, Reader};
use althing_types::B256;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt as _};
use tokio::runtime::Runtime;
use tracing::{info, warn};

use super::{Location, target};
use crate::group::Group;
use crate::os::pause::{GLANCE, pause};

/// The pause after a failure, such as an object that is not uploaded yet.
const RETRY: Duration = Duration::from_secs(5);
/// How long submitted chunks may stay out of a block before they are read and submitted again.
const RESUBMIT: Duration = Duration::from_secs(30);

/// An object in the backup target.
struct Object {
    store: Box<dyn ObjectStore>,
    path: Path,
    target: String,
    runtime: Runtime,
}

impl Object {
    fn wait<T>(&self, call: impl Future<Output = object_store::Result<T>>) -> io::Result<T> {
        self.runtime.block_on(call).map_err(|error| match error {
            object_store::Error::NotFound { .. } => io::ErrorKind::NotFound.into(),
            other => io::Error::other(target::failure(&self.target, other)),
        })
    }
}

impl ReadAt for Object {
    fn size(&self) -> io::Result<u64> {
        Ok(self.wait(self.store.head(&self.path))?.size)
    }

    fn read(&self, range: Range<u64>) -> io::Result<Vec<u8>> {
        Ok(self.wait(self.store.get_range(&self.path, range))?.into())
    }
}

/// Starts the thread that loads the snapshot with `hash`. It ends when the snapshot is loaded, from whatever source, or the
/// group stops. It holds the group only between its requests to the target, so a slow target delays no stop.
pub(crate) fn start(group: Weak<Group>, location: Location, hash: B256) -> io::Result<()> {
    let thread = std::thread::Builder::new().name(format!("load-{}", location.group));
    let run = move || {
        let _span = tracing::error_span!("ledger", group = %location.group).entered();
        let object = format!("{}/snapshots/{hash}", location.config.target.trim_end_matches('/'));
        let mut said = String::new();
        while is_wanted(&group) {
            let Err(error) = load(&group, &location, hash) else {
                continue;
            };
            let is_missing =
                matches!(error.downcast_ref(), Some(FileError::Io(it)) if it.kind() == io::ErrorKind::NotFound);
            let text = format!("{error:#}");
            if let Some(group) = group.upgrade() {
                *group.load_failure.lock() = Some(if is_missing {
                    format!("{object} does not exist")
                } else {
                    format!("{object} cannot be used: {text}")
                });
            }
            if std::mem::replace(&mut said, text) != said {
                if is_missing {
                    info!("this node would load the genesis snapshot from {object}, which does not exist");
                } else {
                    warn!("the genesis snapshot cannot be loaded from {object}: {said}");
                }
            }
            pause(RETRY, || !is_wanted(&group));
        }
    };
    thread.spawn(run).map(drop)
}

fn is_wanted(group: &Weak<Group>) -> bool {
    let group = group
        .upgrade()
        .filter(|group| !group.is_stopping() && group.halted().is_none());
    group.is_some_and(|group| matches!(group.loading(), Ok(Some(_))))
}

fn load(group: &Weak<Group>, location: &Location, hash: B256) -> anyhow::Result<()> {
    let object = Object {
        store: target::connect(&location.config, &location.base)?,
        path: Path::from(format!("snapshots/{hash}")),
        target: location.config.target.clone(),
        runtime: tokio::runtime::Builder::new_current_thread().enable_all().build()?,
    };
    let reader = Reader::open(object, hash)?;
    let Some(genesis) = group.upgrade().map(|group| group.ledger().genesis().clone()) else {
        return Ok(());
    };
    anyhow::ensure!(
        reader.source_groups(genesis.chain_id)?.is_empty(),
        "the snapshot's source has the same chainId, and a node cannot check that it is of the same consortium; load the file with \
         `state load`"
    );
    if let Some(group) = group.upgrade() {
        group.load_failure.lock().take();
    }
    // Nodes begin at different chunks, so that they seldom send the same.
    let first = u64::from_str_radix(location.node.get(..15).unwrap_or_default(), 16).unwrap_or(0) % reader.count();
    let missing = || {
        // A node that catches up would send chunks that its peers have loaded long ago.
        let group = group.upgrade().filter(|group| group.serves().is_ok());
        group.map(|group| group.load_status(first, reader.count()).map(|it| it.missing))
    };
    while is_wanted(group) {
        let Some(indexes) = missing().transpose()? else {
            pause(GLANCE, || false);
            continue;
        };
        for index in &indexes {
            let call = reader.call(*index)?;
            let Some(group) = group.upgrade() else { return Ok(()) };
            group.submit_chunk(call)?;
        }
        let is_pending = |now: &Vec<u64>| now.iter().any(|index| indexes.contains(index));
        pause(RESUBMIT, || {
            !is_wanted(group) || !matches!(missing(), Some(Ok(now)) if is_pending(&now))
        });
    }
    Ok(())
}
