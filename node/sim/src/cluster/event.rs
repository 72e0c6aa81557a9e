//! The events of a run.

use std::sync::Arc;

use althing_replica::task::TaskKind;
use althing_types::Recovery;

use crate::env::frame::Frame;
use crate::swarm::Fault;

#[derive(Debug)]
pub(crate) enum Event {
    /// A task is polled, unless its time has been moved since.
    Poll {
        node: usize,
        task: TaskKind,
    },
    /// A message arrives. `start` is the receiver's number of starts when it was sent.
    Arrive {
        from: usize,
        to: usize,
        start: u32,
        frame: Frame,
    },
    /// A message that was held back is sent.
    Release {
        from: usize,
        to: usize,
        frame: Frame,
    },
    /// Connections are made and lost as the network allows.
    UpdateLinks,
    /// A node starts, unless it runs.
    Start(usize),
    /// A node restarts with the newer program.
    Upgrade(usize),
    /// A node that has just sent a vote loses power.
    CutPowerAfterVote(usize),
    /// A fault strikes. Its victim is drawn now.
    Strike(Fault),
    /// The process that has claimed a node's database takes the place of the old one.
    HandOver(usize),
    /// A node's disk or database returns to its copy.
    RollBack(usize),
    /// A former founder gets a transaction for its false chain.
    ExtendFalseChain(usize),
    EndPartition,
    EndClockJump,
    FreeSpace(usize),
    /// A client of a random node submits something.
    Submit,
    /// A client replaces the transactions of its account with ones that have this tip, until `last_tip` is reached.
    Replace {
        node: usize,
        account: u64,
        tip: u64,
        last_tip: u64,
    },
    /// A seat of the committee, or a stranger, makes a random call.
    CommitteeCall,
    /// A seat or a stranger makes a random call about the lease, or a client submits a false attestation.
    LeaseCall,
    /// The periodic work of the administrators and the committee.
    Administer,
    /// The committee signs a recovery for the nodes that run.
    SignRecovery,
    /// An administrator installs a recovery on a node.
    Install(usize, Arc<Recovery>),
}
