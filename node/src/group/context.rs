//! The parts of a running group that its threads share.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::{ConsensusStatus, Protocol};
use althing_crypto::Suite;
use althing_ledger::Ledger;
use althing_replication::gossip::GossipEvent;
use althing_types::NodeId;
use crossbeam_channel::Sender;

use super::active_config::ActiveConfig;
use super::assemble::Assembler;
use super::blocks::BlockCache;
use super::conflicts::LocalSettings;
use super::event::DriverEvent;
use super::fork::watch::Forks;
use super::halt::Halt;
use super::job::{Job, RunningExecution};
use super::latest::Latest;
use super::outlet::Outlet;
use super::own_account::OwnAccount;
use super::pruning::Pruning;
use super::queue::Queue;
use super::snapshot::Joining;
use super::subscribers::Subscribers;
use super::sync::{SyncEvent, SyncView};
use super::ticket::Ticket;
use super::txpool::TxPool;
use crate::clock::Clock;
use crate::metrics::Metrics;

/// State that only one thread uses belongs to that thread, not here.
pub(super) struct Context {
    pub(super) own: NodeId,
    pub(super) account: OwnAccount,
    /// Names this vote log in a recovery.
    pub(super) ticket: Ticket,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) suite: Arc<dyn Suite>,
    pub(super) ledger: Ledger,
    pub(super) assembler: Arc<Assembler>,
    pub(super) active_config: ActiveConfig,
    pub(super) local_settings: LocalSettings,
    pub(super) pool: Arc<TxPool>,
    pub(super) blocks: BlockCache,
    pub(super) execution: RunningExecution,
    pub(super) outlet: Outlet,
    pub(super) forks: Forks,
    pub(super) joining: Joining,
    pub(super) pruning: Pruning,

    pub(super) driver: Queue<DriverEvent>,
    pub(super) jobs: Sender<Job>,
    pub(super) sync: Queue<SyncEvent>,
    pub(super) gossip: Sender<GossipEvent>,
    pub(super) subscribers: Arc<Subscribers>,

    /// Written by the consensus thread.
    pub(super) consensus: Latest<ConsensusStatus>,
    /// Whether this node ever voted in this group; announced to peers.
    pub(super) voted: AtomicBool,
    /// Written by the sync thread.
    pub(super) view: Latest<SyncView>,
    pub(super) stopping: AtomicBool,
    pub(super) halt: Halt,
    pub(super) metrics: Metrics,
    pub(super) clock: Clock,
}
