//! A running group: starts its threads, exposes its state and stops it.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use althing_consensus::{ConsensusStatus, Head, Limits as MessageLimits, Record, Settings};
use althing_crypto::NodeKey;
use althing_ledger::Ledger;
use althing_network::{NetworkHandle, ServedGroup};
use althing_rpc::backend::GroupEvent;
use althing_types::codec::BLOCK_ENVELOPE_BYTES;
use althing_types::{B256, GroupId, NodeId, RecoveredTransaction};
use arc_swap::ArcSwap;
use crossbeam_channel::{Sender, bounded, unbounded};
use parking_lot::Mutex;
use tokio::sync::broadcast;
use tracing::info;

use super::assemble::Assembler;
use super::audience::Audience;
use super::blocks::BlockCache;
use super::driver::{Driver, DriverContext};
use super::event::DriverEvent;
use super::executor::{Executor, ExecutorContext};
use super::halt::Halt;
use super::job::RunningExecution;
use super::liveness::Liveness;
use super::open::OpenGroup;
use super::outlet::{Outlet, module};
use super::own_account::OwnAccount;
use super::recovery::{AdoptedRecovery, RecoveryFile};
use super::status::unreadiness;
use crate::clock::Clock;
use crate::gossip::{self, GossipReceiver};
use crate::halt_reason::HaltReason;
use crate::metrics::Metrics;
use crate::sync::{SyncContext, SyncEvent, SyncTask, SyncView};
use crate::txpool::{Admission, Origin, PoolLimits, SENDER_BYTES, Senders, TxPool};

/// The capacity of the event queues, which is allocated in full for each group. Peers' messages wait in the network's own bounded queues.
const EVENTS_MAX: usize = 1_024;
/// Group events a slow RPC reader may lag behind before it loses some.
const GROUP_EVENTS: usize = 4_096;
/// The file in a group's data folder that holds its pending transactions while it is stopped.
const POOL_FILE: &str = "pool.rlp";

/// A running group. Dropping it does not stop it; [`Group::stop`] does.
pub struct Group {
    id: GroupId,
    own: NodeId,
    genesis_block: B256,
    audience: Audience,
    ledger: Ledger,
    pool: Arc<TxPool>,
    pool_file: PathBuf,
    assembler: Arc<Assembler>,
    consensus: Arc<ArcSwap<ConsensusStatus>>,
    sync: Arc<ArcSwap<SyncView>>,
    events: broadcast::Sender<GroupEvent>,
    halt: Arc<Halt>,
    metrics: Metrics,
    clock: Clock,
    settings_digest: Option<B256>,
    pub(super) network: NetworkHandle,
    driver: Sender<DriverEvent>,
    sync_events: Sender<SyncEvent>,
    stopping: Arc<AtomicBool>,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Group {
    /// Starts the threads of an open group.
    pub fn start(
        open: OpenGroup,
        key: Arc<dyn NodeKey>,
        network: &NetworkHandle,
        clock: Clock,
    ) -> std::io::Result<Arc<Self>> {
        let OpenGroup {
            spec,
            protocol,
            ledger,
            vote_log,
            records,
            abstention_open,
            assembler,
            suite,
            metrics,
        } = open;
        let genesis = ledger.genesis().clone();
        let id = genesis.group_id;
        let genesis_block = genesis_block(&ledger);
        let audience = Audience::of(&ledger, spec.own, spec.config.sync.allow_free_node);
        let audience =
            audience.map_err(|error| std::io::Error::other(format!("the members of group {id}: {error}")))?;
        let account = OwnAccount::new(&*key, &*suite, &genesis);
        let account = account.map_err(|error| std::io::Error::other(format!("the node's account: {error}")))?;
        let outlet = Outlet::new(network.clone(), id, audience.clone());
        let (driver_tx, driver_rx) = bounded(EVENTS_MAX);
        let (job_tx, job_rx) = unbounded();
        let (sync_tx, sync_rx) = bounded(EVENTS_MAX);
        let (entered_tx, entered_rx) = unbounded();
        let (events, _) = broadcast::channel(GROUP_EVENTS);
        let halt = Arc::new(Halt::new(id, metrics.clone()));
        let active_config = assembler.active_config().clone();

        let pool_bytes = (spec.config.tx_pool.memory_mb as usize) << 20;
        let pool_limits = PoolLimits {
            transactions: spec.config.tx_pool.limit as usize,
            bytes: pool_bytes,
            senders: pool_bytes / SENDER_BYTES,
            expiration_ms: u64::from(spec.config.tx_pool.expiration_seconds) * 1000,
            ..PoolLimits::default()
        };
        let admission = Admission {
            suite: Arc::clone(&suite),
            rules: assembler.rules().clone(),
            active_config: active_config.clone(),
            used: assembler.used().clone(),
            ids: *assembler.ids(),
            senders: Senders::default(),
            allow_unprotected: spec.config.tx_pool.allow_unprotected,
        };
        let on_entered = on_entered(driver_tx.clone(), entered_tx, events.clone());
        let pool = Arc::new(TxPool::new(admission, pool_limits, clock, metrics.clone(), on_entered));

        let pool_file = spec.folder.join(POOL_FILE);
        pool.restore(&pool_file, &ledger);

        // Initialise the metric so that a scrape before the first event finds a value.
        metrics.pool(pool.with(|pool| pool.size()));

        let blocks = Arc::new(BlockCache::new(Arc::clone(&suite)));
        let execution = Arc::new(RunningExecution::default());
        let settings = Settings {
            seal_pause_ms: spec.config.min_block_generation_ms,
            ..Settings::with_timeout_ms(active_config.config().timeout_ms)
        };
        let liveness = Liveness::new(
            spec.own,
            Arc::clone(&key),
            Arc::clone(&suite),
            ledger.clone(),
            Arc::clone(&pool),
            account.clone(),
        );
        let adopted = AdoptedRecovery::in_log(&records, ledger.head().height, &*suite);
        let consensus = protocol.create(key, suite.hash_fn(), ledger.genesis_hash(), settings);
        let consensus_status = Arc::new(ArcSwap::from_pointee(starting_status(&ledger, &spec.own, &records)));
        let sync_view = Arc::new(ArcSwap::from_pointee(SyncView::default()));
        let voted = Arc::new(AtomicBool::new(records.iter().any(Record::is_signed)));

        let mut threads = Vec::new();
        let mut spawn = |name: &'static str, work: Box<dyn FnOnce() + Send>| -> std::io::Result<()> {
            let thread = std::thread::Builder::new().name(format!("{name}-{id}"));
            let halt = Arc::clone(&halt);
            let chain = spec.chain_id;
            threads.push(thread.spawn(move || {
                // Every line of its threads names the consortium, by its chain id, and the group.
                let _span = tracing::error_span!("ledger", chain, group = %id).entered();
                catch_panic(name, &halt, work);
            })?);
            Ok(())
        };

        let executor = Executor::new(ExecutorContext {
            own: spec.own,
            protocol,
            genesis_hash: ledger.genesis_hash(),
            suite: Arc::clone(&suite),
            assembler: Arc::clone(&assembler),
            audience: audience.clone(),
            ledger: ledger.clone(),
            pool: Arc::clone(&pool),
            blocks: Arc::clone(&blocks),
            execution: Arc::clone(&execution),
            driver: driver_tx.clone(),
            sync: sync_tx.clone(),
            events: events.clone(),
            halt: Arc::clone(&halt),
            metrics: metrics.clone(),
            clock,
            account,
            adopted: adopted.clone(),
        });
        spawn("execute", Box::new(move || executor.run(&job_rx)))?;

        let driver = Driver::new(
            DriverContext {
                own: spec.own,
                protocol,
                genesis_hash: ledger.genesis_hash(),
                timeout_ms: active_config.config().timeout_ms,
                active_config,
                limits: MessageLimits {
                    block_bytes: genesis.block_bytes as usize + BLOCK_ENVELOPE_BYTES,
                },
                suite: Arc::clone(&suite),
                ledger: ledger.clone(),
                pool: Arc::clone(&pool),
                blocks,
                execution,
                jobs: job_tx.clone(),
                sync: sync_tx.clone(),
                outlet: outlet.clone(),
                status: Arc::clone(&consensus_status),
                voted: Arc::clone(&voted),
                halt: Arc::clone(&halt),
                metrics: metrics.clone(),
                clock,
            },
            consensus,
            vote_log,
            records,
            spec.installed,
            adopted,
        );
        let abstain_through = abstention_open.then_some(u64::MAX);
        let waker = driver_tx.clone();
        // If the queue is full, the thread wakes up anyway.
        let wake = move || drop(waker.try_send(DriverEvent::Inbox));
        let inbox = network.register(id, module::CONSENSUS, outlet.members_only(&metrics, wake));
        spawn(
            "consensus",
            Box::new(move || driver.run(&driver_rx, &inbox, abstain_through)),
        )?;

        let sync = SyncTask::new(
            SyncContext {
                own: spec.own,
                ledger: ledger.clone(),
                pool: Arc::clone(&pool),
                outlet: outlet.clone(),
                driver: driver_tx.clone(),
                jobs: job_tx,
                view: Arc::clone(&sync_view),
                metrics: metrics.clone(),
                clock,
                liveness,
                consensus: Arc::clone(&consensus_status),
                voted,
            },
            abstention_open,
        );
        let waker = sync_tx.clone();
        let inbox = network.register(id, module::SYNC, move || drop(waker.try_send(SyncEvent::Inbox)));
        spawn("sync", Box::new(move || sync.run(&sync_rx, &inbox)))?;
        let stopping = Arc::new(AtomicBool::new(false));
        let (waker, woken) = bounded(1);
        let wake = move || {
            let _ = waker.try_send(());
        };
        let inbox = network.register(id, module::TRANSACTIONS, outlet.members_only(&metrics, wake));
        let intake = GossipReceiver {
            ledger: ledger.clone(),
            pool: Arc::clone(&pool),
            outlet: outlet.clone(),
            metrics: metrics.clone(),
            clock,
            stopping: Arc::clone(&stopping),
        };
        spawn("transactions", Box::new(move || intake.run(&inbox, &woken)))?;
        let (gossip_pool, gossip_stop) = (Arc::clone(&pool), Arc::clone(&stopping));
        spawn(
            "gossip",
            Box::new(move || gossip::run(&entered_rx, &gossip_pool, &outlet, &gossip_stop)),
        )?;

        let group = Arc::new(Self {
            id,
            own: spec.own,
            genesis_block,
            audience,
            ledger,
            pool,
            pool_file,
            assembler,
            consensus: consensus_status,
            sync: sync_view,
            events,
            halt,
            metrics,
            clock,
            settings_digest: spec.settings_digest,
            network: network.clone(),
            driver: driver_tx,
            sync_events: sync_tx,
            stopping,
            threads: Mutex::new(threads),
        });
        info!(group = %id, height = group.ledger.head().height, "group started");
        Ok(group)
    }

    /// Reports that a peer of this group connected or disconnected.
    pub fn peer(&self, id: NodeId, up: bool) {
        let _ = self.driver.send(DriverEvent::Peer { id, up });
        let _ = self.sync_events.send(SyncEvent::Peer { id, up });
    }

    /// Passes the current contents of `group.N.recovery` to the consensus thread.
    pub(crate) fn install(&self, installed: RecoveryFile) {
        let _ = self.driver.send(DriverEvent::Install(installed));
    }

    pub const fn id(&self) -> GroupId {
        self.id
    }

    /// This node.
    pub const fn own(&self) -> NodeId {
        self.own
    }

    /// Whether this node gets the group's blocks.
    pub fn is_member(&self) -> bool {
        self.audience.includes_own()
    }

    /// The group as announced to peers.
    pub const fn served(&self) -> ServedGroup {
        ServedGroup {
            group: self.id,
            genesis_hash: self.genesis_block,
        }
    }

    pub const fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    pub const fn pool(&self) -> &Arc<TxPool> {
        &self.pool
    }

    /// The rules and limits in force.
    pub const fn assembler(&self) -> &Arc<Assembler> {
        &self.assembler
    }

    pub fn consensus(&self) -> Arc<ConsensusStatus> {
        self.consensus.load_full()
    }

    pub fn sync(&self) -> Arc<SyncView> {
        self.sync.load_full()
    }

    /// The channel on which subscribers receive the group's events.
    pub fn events_sender(&self) -> broadcast::Sender<GroupEvent> {
        self.events.clone()
    }

    /// Why the group halted; none while it runs.
    pub fn halted(&self) -> Option<&HaltReason> {
        self.halt.reason()
    }

    /// Keccak-256 of the text of the `group.N.ini` it runs with; none when there was no such file at its start.
    pub const fn settings_digest(&self) -> Option<B256> {
        self.settings_digest
    }

    pub(crate) const fn clock(&self) -> Clock {
        self.clock
    }

    pub const fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// Whether clients are served: the group runs, is in sync and is connected to a quorum (spec/ledger.md 8). A sealer must also have
    /// determined its abstention height.
    pub fn serves(&self) -> Result<(), String> {
        let reason = match self.halted() {
            Some(reason) => Some(format!("has halted: {reason}")),
            None => unreadiness(self.ledger.head().height, self.sync().highest, &self.consensus()),
        };
        reason.map_or(Ok(()), |reason| Err(format!("group {} {reason}", self.id)))
    }

    /// Notifies subscribers that no more blocks follow, so that they release the ledger.
    pub(crate) fn notify_stopped(&self) {
        let _ = self.events.send(GroupEvent::Stopped);
    }

    /// Stops and joins the threads, which blocks until the current block is done. Committed blocks are already durable; pending
    /// transactions are saved.
    pub fn stop(&self) {
        self.stopping.store(true, Ordering::Relaxed);
        let _ = self.driver.send(DriverEvent::Stop);
        let _ = self.sync_events.send(SyncEvent::Stop);
        for thread in self.threads.lock().drain(..) {
            let name = thread.thread().name().unwrap_or_default().to_owned();
            if thread.join().is_err() {
                tracing::error!(group = %self.id, "the thread {name} had ended with a panic");
            }
        }
        self.pool.save(&self.pool_file);
        self.notify_stopped();
        info!(group = %self.id, height = self.ledger.head().height, "group stopped");
    }
}

/// Runs a thread's work. A panic, which nothing is known to cause, halts the group instead of leaving it silently stuck.
fn catch_panic(name: &'static str, halt: &Halt, work: Box<dyn FnOnce() + Send>) {
    if std::panic::catch_unwind(std::panic::AssertUnwindSafe(work)).is_err() {
        halt.halt(HaltReason::internal(format!(
            "its {name} thread ended with a panic; report this with the log"
        )));
    }
}

fn genesis_block(ledger: &Ledger) -> B256 {
    match ledger.header(0) {
        Ok(Some(header)) => header.hash,
        _ => B256::ZERO,
    }
}

fn starting_status(ledger: &Ledger, own: &NodeId, log: &[Record]) -> ConsensusStatus {
    // Otherwise a node that is about to abstain would be ready until its consensus has started.
    let abstention = Record::abstention(log).unwrap_or(u64::MAX);
    let head = ledger.head();
    ConsensusStatus {
        head: Head {
            height: head.height,
            hash: head.hash,
            unix_ms: head.unix_ms(),
        },
        height: head.height + 1,
        view: 0,
        leader: None,
        fault_model: ledger.genesis().consensus.kind.fault_model(),
        sealers: head.next_sealers.clone(),
        sealing: head.next_sealers.contains(own),
        connected: Vec::new(),
        abstaining_through: (abstention > head.height).then_some(abstention),
        halted: false,
    }
}

fn on_entered(
    driver: Sender<DriverEvent>,
    entered: Sender<Vec<(Origin, RecoveredTransaction)>>,
    events: broadcast::Sender<GroupEvent>,
) -> crate::txpool::OnEntered {
    Box::new(move |transactions, origin| {
        if events.receiver_count() > 0 {
            for recovered in transactions {
                let _ = events.send(GroupEvent::Pending(recovered.transaction.hash()));
            }
        }
        if origin.is_ours() {
            let _ = entered.send(
                transactions
                    .iter()
                    .map(|recovered| (origin, recovered.clone()))
                    .collect(),
            );
        }
        // Safe to drop if the queue is full: the pool is checked again after the next commit.
        let _ = driver.try_send(DriverEvent::Pool);
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::group::standard::Fixture;

    #[test]
    fn sealer_is_not_ready_at_start_when_its_vote_log_is_new() {
        let fixture = Fixture::new();
        let own = fixture.ledger.genesis().sealers.as_slice()[0];
        let is_ready = |log: &[Record]| unreadiness(0, None, &starting_status(&fixture.ledger, &own, log)).is_none();
        assert!(!is_ready(&[]));
        assert!(is_ready(&[Record::Abstain { through: 0 }]));
    }
}
