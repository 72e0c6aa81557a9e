//! Tells its peers that the group is new, or that the chain ends early.

use althing_replication::sync::{Status, SyncedBlock};

use super::{Liar, LiarContext};

/// Admits only the first blocks. As a group's only founder, it is the one sealer that a node with a new disk knows.
#[derive(Debug)]
pub struct Denier {
    pub genesis_height: u64,
    /// The number of blocks above the genesis block that it admits.
    pub blocks: u64,
}

impl Liar for Denier {
    fn status(&mut self, _: &mut LiarContext<'_>, _: usize, status: Status) -> Option<Status> {
        Some(Status {
            height: status.height.min(self.genesis_height + self.blocks),
            begun: self.blocks > 0,
            ..status
        })
    }

    fn blocks(&mut self, _: &mut LiarContext<'_>, mut blocks: Vec<SyncedBlock>) -> Option<Vec<SyncedBlock>> {
        blocks.retain(|synced| synced.certificate.height <= self.genesis_height + self.blocks);
        Some(blocks)
    }
}
