//! The interfaces through which a replica reaches the world. The node and the simulator each implement them.
//!
//! The disk comes through [`Engines`], whose traits belong to the ledger.

mod clock;
mod metrics;
mod network;

use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use althing_crypto::Suite;
use althing_execution::{Versions, Workers};
use althing_ledger::{Engines, OpenOptions};
use althing_types::B256;
use althing_types::events::GroupEvent;

pub use self::clock::{Clock, CpuTimer};
pub use self::metrics::Metrics;
pub use self::network::{Inbox, Listener, Module, Network};
use crate::task::{TaskFactory, TaskKind};

/// The parts of the environment that a replica needs from the moment it is opened.
#[derive(Clone, Debug)]
pub struct Environment {
    /// The hash and signature algorithms of the consortium's cryptographic edition (standard or SM).
    pub suite: Arc<dyn Suite>,
    /// The storage engines and file system, with the cipher if the node encrypts its data.
    pub engines: Engines,
    pub ledger_options: OpenOptions,
    /// The protocol versions that this program can execute.
    pub versions: Versions,
    /// The threads for parallel execution. Without them, transactions run one after another.
    pub workers: Option<&'static Workers>,
    /// The threads that verify the signatures of peers' transactions. Without them, the gossip task does.
    pub verifiers: Option<&'static rayon::ThreadPool>,
    pub clock: Arc<dyn Clock>,
    pub metrics: Arc<dyn Metrics>,
}

/// The program that runs a replica's tasks and serves its clients.
pub trait Host: Debug + Send + Sync {
    /// Creates a task, and polls it until it ends. The first poll needs no wake-up.
    ///
    /// # Errors
    ///
    /// Fails if the system cannot start another thread.
    fn spawn(&self, kind: TaskKind, create: TaskFactory) -> io::Result<()>;

    /// Schedules another poll of the given task, if it is running. This method must not block.
    fn wake(&self, kind: TaskKind);

    /// Passes events to the group's clients. It must not block.
    fn publish(&self, events: &mut dyn Iterator<Item = GroupEvent>);

    /// Returns a fresh random 256-bit value, which no process has drawn before.
    ///
    /// # Errors
    ///
    /// Fails if the system provides no random numbers.
    fn random(&self) -> io::Result<B256>;
}
