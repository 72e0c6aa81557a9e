//! Keeps a group's `group.N.checkpoint` up to date, for nodes that run without an operator. In a Kubernetes pod the
//! folder is read-only, so the node does not write the file.

use std::io::ErrorKind;
use std::path::PathBuf;

use althing_replica::Replica;
use althing_types::{B256, CheckpointFile};
use tracing::warn;

use crate::files::read_checkpoint;
use crate::os::durable;

/// Writes a running group's newest trusted block to its `group.N.checkpoint`.
#[derive(Debug)]
pub(super) struct CheckpointWriter {
    path: PathBuf,
    /// The hash of the last block that was considered as a checkpoint, to skip the work while the head is unchanged.
    considered: Option<B256>,
    last_error: Option<ErrorKind>,
}

impl CheckpointWriter {
    pub(super) const fn new(path: PathBuf) -> Self {
        Self {
            path,
            considered: None,
            last_error: None,
        }
    }

    /// Rewrites the checkpoint file if a newer checkpoint is due. With `is_stopping`, it also records the ledger's
    /// final height.
    pub(super) fn refresh(&mut self, replica: &Replica, is_stopping: bool) {
        let head = replica.ledger().head();
        let is_unchanged = self.considered == Some(head.hash) && !is_stopping;
        if !replica.ledger().has_blocks() || is_unchanged || self.last_error == Some(ErrorKind::ReadOnlyFilesystem) {
            return;
        }
        let genesis = replica.ledger().genesis_hash();
        // A malformed file has raised an alarm, and a person may be editing it.
        let Ok(old) = read_checkpoint(&self.path, genesis) else {
            return;
        };
        let mut file = old.clone().unwrap_or_else(|| CheckpointFile::new(genesis));
        if let Some(latest) = replica.latest_checkpoint() {
            self.considered = Some(latest.hash);
            file.refresh_from_own_node(&latest);
            if is_stopping
                && file
                    .checkpoint
                    .as_ref()
                    .is_some_and(|it| it.recoveries == latest.recoveries)
            {
                file.seen_height = file.seen_height.max(head.height);
            }
        }
        if old.as_ref() != Some(&file)
            && let Err(error) = durable::replace(&self.path, file.render().as_bytes())
        {
            self.considered = None;
            if self.last_error.replace(error.kind()).is_none() && error.kind() != ErrorKind::ReadOnlyFilesystem {
                warn!(
                    "{} cannot be written: {error}. After losing its data, this node may then mistake its group for a new one, or accept \
                     a chain forged by former sealers; make the folder writable",
                    self.path.display()
                );
            }
        }
    }
}
