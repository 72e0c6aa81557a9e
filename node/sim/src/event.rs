//! The events of a run.

use alloy_primitives::{B256, Bytes};
use althing_consensus::{PersistId, Slot, Timer};
use althing_replication::sync::SyncedBlock;
use althing_types::NodeId;

use crate::network::Packet;
use crate::plan::DiskLoss;

#[derive(Debug)]
pub(crate) enum Event {
    /// A packet arrives.
    Packet { from: usize, to: usize, packet: Packet },
    /// A timer fires, if it is still set as it was.
    Timer {
        node: usize,
        life: u32,
        timer: Timer,
        setting: u64,
    },
    /// The disk has synchronised.
    Saved { node: usize, life: u32, id: PersistId },
    /// An execution is over.
    Executed {
        node: usize,
        life: u32,
        hash: B256,
        bytes: Bytes,
    },
    /// A block is to be built.
    Build {
        node: usize,
        life: u32,
        slot: Slot,
        parent: althing_consensus::Head,
        may_be_empty: bool,
    },
    /// Fetched blocks are verified and written.
    Import {
        node: usize,
        process: u32,
        peer: NodeId,
        blocks: Vec<SyncedBlock>,
    },
    /// A node gets a transaction that is executable there only.
    Phantom { node: usize },
    /// A client submits a transaction.
    Submit,
    /// A client replaces waiting transactions, so many times in a row.
    Replace { node: usize, times: u64 },
    /// The periodic event of sync.
    Tick { node: usize },
    /// A time that sync, gossip or the pool's report has asked for.
    Wake { node: usize },
    /// Connections are made and lost as the network allows.
    Links,
    /// A node's process is killed.
    Crash { node: usize, down_ms: u64 },
    /// A node's process is killed, and files on its disk are lost.
    LoseDisk(DiskLoss),
    /// A node starts again.
    Restart { node: usize },
    /// Decided blocks are on the disk.
    Written { node: usize, process: u32 },
    /// The network splits.
    Split { heal_ms: u64 },
    /// The network heals.
    Heal,
}
