//! The parts of a running group that its threads share.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::{ConsensusStatus, Protocol};
use althing_crypto::Suite;
use althing_ledger::Ledger;
use althing_replication::gossip::GossipEvent;
use althing_rpc::backend::GroupEvent;
use althing_types::NodeId;
use arc_swap::ArcSwap;
use crossbeam_channel::Sender;
use tokio::sync::broadcast;

use super::active_config::ActiveConfig;
use super::assemble::Assembler;
use super::blocks::BlockCache;
use super::event::DriverEvent;
use super::halt::Halt;
use super::job::{Job, RunningExecution};
use super::outlet::Outlet;
use super::own_account::OwnAccount;
use super::sync::{SyncEvent, SyncView};
use super::txpool::TxPool;
use crate::clock::Clock;
use crate::metrics::Metrics;

/// State that only one thread uses belongs to that thread, not here.
pub(super) struct Context {
    pub(super) own: NodeId,
    pub(super) account: OwnAccount,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) suite: Arc<dyn Suite>,
    pub(super) ledger: Ledger,
    pub(super) assembler: Arc<Assembler>,
    pub(super) active_config: ActiveConfig,
    pub(super) pool: Arc<TxPool>,
    pub(super) blocks: BlockCache,
    pub(super) execution: RunningExecution,
    pub(super) outlet: Outlet,

    pub(super) driver: Sender<DriverEvent>,
    pub(super) jobs: Sender<Job>,
    pub(super) sync: Sender<SyncEvent>,
    pub(super) gossip: Sender<GossipEvent>,
    pub(super) events: broadcast::Sender<GroupEvent>,

    /// Written by the consensus thread.
    pub(super) consensus: ArcSwap<ConsensusStatus>,
    /// Whether this node ever voted in this group; announced to peers.
    pub(super) voted: AtomicBool,
    /// Written by the sync thread.
    pub(super) view: ArcSwap<SyncView>,
    pub(super) stopping: AtomicBool,
    pub(super) halt: Halt,
    pub(super) metrics: Metrics,
    pub(super) clock: Clock,
}
