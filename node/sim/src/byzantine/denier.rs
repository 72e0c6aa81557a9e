//! Tells its peers that the group is new, or that the chain ends early.

use althing_replication::sync::{Status, SyncedBlock};

use super::{Liar, LiarContext};

/// Admits only the first blocks. As a group's only founder, it is the one sealer that a node with a new disk knows.
#[derive(Debug)]
pub struct Denier {
    /// The height of the last block that it admits.
    pub height: u64,
}

impl Liar for Denier {
    fn status(&mut self, _: &mut LiarContext<'_>, _: usize, status: Status) -> Option<Status> {
        Some(Status {
            height: status.height.min(self.height),
            begun: self.height > 0,
            ..status
        })
    }

    fn blocks(&mut self, _: &mut LiarContext<'_>, mut blocks: Vec<SyncedBlock>) -> Option<Vec<SyncedBlock>> {
        blocks.retain(|synced| synced.certificate.height <= self.height);
        Some(blocks)
    }
}
