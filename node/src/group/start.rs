//! Connects the parts of an open group and starts its threads.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::{ConsensusStatus, Head, Record, Settings};
use althing_crypto::NodeKey;
use althing_ledger::Ledger;
use althing_network::NetworkHandle;
use althing_replication::gossip::GossipEvent;
use althing_replication::takeover::{Signer, Takeover};
use althing_rpc::backend::GroupEvent;
use althing_types::NodeId;
use crossbeam_channel::{Receiver, Sender, unbounded};

use super::audience::Audience;
use super::blocks::BlockCache;
use super::conflicts::LocalSettings;
use super::context::Context;
use super::driver::Driver;
use super::event::DriverEvent;
use super::executor::Executor;
use super::folder::Folders;
use super::fork::watch::Forks;
use super::gossip::{GossipTask, carried};
use super::halt::Halt;
use super::job::{Job, RunningExecution};
use super::latest::Latest;
use super::liveness::Liveness;
use super::open::OpenGroup;
use super::outlet::{Outlet, module};
use super::own_account::OwnAccount;
use super::pruning::{PruneTask, Pruning};
use super::queue::Queue;
use super::recovery::AdoptedRecovery;
use super::snapshot::{self, Joining};
use super::subscribers::Subscribers;
use super::sync::{SyncEvent, SyncTask};
use super::threads::Threads;
use super::ticket::Ticket;
use super::txpool::{Admission, OnEntered, PoolLimits, SENDER_BYTES, Senders, TxPool};
use crate::clock::Clock;

/// The file in a group's data folder that holds its pending transactions while it is stopped.
pub(super) const POOL_FILE: &str = "pool.rlp";

/// The receiving ends of the queues between the threads.
struct Queues {
    driver: Receiver<Box<DriverEvent>>,
    jobs: Receiver<Job>,
    sync: Receiver<Box<SyncEvent>>,
    gossip: Receiver<GossipEvent>,
}

pub(super) fn start(
    open: OpenGroup,
    key: Arc<dyn NodeKey>,
    network: &NetworkHandle,
    clock: Clock,
) -> io::Result<(Arc<Context>, Threads)> {
    let (context, queues) = connect(&open, &*key, network, clock)?;
    let (id, shared) = (open.id(), || Arc::clone(&context));
    let threads = Threads::new(shared(), open.spec.node.chain.id);
    let adopted = AdoptedRecovery::in_log(&open.records, &open.ledger.head(), &*open.suite);

    // First, so that it ends last.
    let executor = Executor::new(shared(), open.spec.installed.clone(), adopted.clone());
    threads.spawn("execute", move || executor.run(&queues.jobs))?;

    let settings = Settings {
        seal_pause_ms: open.spec.config.min_block_generation_ms,
        steps: open.ledger.genesis().consensus.steps(),
        ..Settings::with_timeout_ms(context.active_config.config().timeout_ms)
    };
    let (hash, genesis) = (open.suite.hash_fn(), open.ledger.genesis_hash());
    let consensus = open.protocol.create(Arc::clone(&key), hash, genesis, settings);
    let signer = Signer {
        key: Arc::clone(&key),
        suite: Arc::clone(&open.suite),
        genesis,
    };
    let takeover = Takeover::new(signer, &open.records, !open.spec.config.store.connection.is_empty());
    // Ledger and vote log may be from before the first block. Block 1 is there for the others to send, and must not be made a second time.
    let is_emptied = open.spec.had_blocks && open.ledger.head().height == 0 && adopted.is_none();
    let first_block = (is_emptied && Record::abstention(&open.records) == Some(0)).then_some(1);
    let abstain_through = open.abstention_open.then_some(u64::MAX).or(first_block);
    let driver = Driver::new(
        shared(),
        consensus,
        open.vote_log,
        open.records,
        takeover,
        open.spec.installed,
        adopted,
    );
    let wake = waker(&context.driver, || DriverEvent::Inbox);
    let inbox = network.register(
        id,
        module::CONSENSUS,
        context.outlet.members_only(&context.metrics, wake),
    );
    threads.spawn("consensus", move || driver.run(&queues.driver, &inbox, abstain_through))?;

    let sync = SyncTask::new(shared(), Liveness::new(shared(), key));
    let inbox = network.register(id, module::SYNC, waker(&context.sync, || SyncEvent::Wake));
    threads.spawn("sync", move || sync.run(&queues.sync, &inbox))?;

    let wakes = context.gossip.clone();
    let wake = move || drop(wakes.send(GossipEvent::Wake));
    let inbox = network.register(
        id,
        module::TRANSACTIONS,
        context.outlet.members_only(&context.metrics, wake),
    );
    let gossip = GossipTask::new(shared(), queues.gossip);
    threads.spawn("gossip", move || gossip.run(&inbox))?;

    if context.pruning.is_on() {
        let prune = PruneTask::new(shared());
        threads.spawn("prune", move || prune.run())?;
    }

    let folders = Folders {
        group: open.spec.folder.clone(),
        engines: open.engines,
    };
    snapshot::start(
        &context,
        &threads,
        network,
        folders,
        !open.spec.config.retention.is_set(),
    )?;

    Ok((context, threads))
}

/// The event is dropped if the queue is full: the thread then wakes up anyway.
fn waker<E>(queue: &Queue<E>, event: fn() -> E) -> impl Fn() + use<E> {
    let queue = queue.clone();
    move || drop(queue.try_send(event()))
}

fn connect(
    open: &OpenGroup,
    key: &dyn NodeKey,
    network: &NetworkHandle,
    clock: Clock,
) -> io::Result<(Arc<Context>, Queues)> {
    let OpenGroup {
        spec,
        ledger,
        suite,
        metrics,
        records,
        ..
    } = open;
    let id = open.id();
    let audience = Audience::of(ledger, spec.own, spec.config.sync.allow_free_node)
        .map_err(|error| io::Error::other(format!("the members of group {id}: {error}")))?;
    let account = OwnAccount::new(key, &**suite, ledger.genesis())
        .map_err(|error| io::Error::other(format!("the node's account: {error}")))?;
    let (driver, driver_rx) = Queue::new();
    let (jobs, jobs_rx) = unbounded();
    let (sync, sync_rx) = Queue::new();
    let (gossip, gossip_rx) = unbounded();
    let subscribers = Arc::<Subscribers>::default();
    let outlet = Outlet::new(network.clone(), id, audience);
    // Read at each tick of the sync thread, so it needs no waking.
    let forks = network.register(id, module::FORKS, outlet.members_only(metrics, || ()));
    // An alarm at the start must name its group, as the lines of the group's threads do.
    let span = tracing::error_span!("ledger", chain = spec.node.chain.id, group = %id);
    // A store holds every block, so it cannot begin with a snapshot.
    let may_join = spec.config.sync.from_snapshot && spec.store.is_none() && ledger.head().height == 0;
    let context = Context {
        own: spec.own,
        account,
        protocol: open.protocol,
        suite: Arc::clone(suite),
        ledger: ledger.clone(),
        assembler: Arc::clone(&open.assembler),
        active_config: open.assembler.active_config().clone(),
        local_settings: LocalSettings::new(spec.own, &spec.node, &spec.config),
        pool: restored_pool(
            open,
            clock,
            on_entered(driver.clone(), gossip.clone(), subscribers.clone()),
        ),
        blocks: BlockCache::new(Arc::clone(suite)),
        execution: RunningExecution::default(),
        outlet,
        pruning: Pruning::new(&spec.config),
        forks: span.in_scope(|| Forks::open(spec.folder.clone(), forks, metrics.clone())),
        joining: Joining::new(may_join, ledger.genesis().snapshots(), spec.installed.clone()),
        driver,
        jobs,
        sync,
        gossip,
        subscribers,
        consensus: Latest::new(starting_status(ledger, &spec.own, records)),
        // A node that says so is no witness that the group is new.
        voted: AtomicBool::new(
            spec.had_blocks || Record::forgotten(records) > 0 || records.iter().any(Record::is_signed),
        ),
        ticket: Ticket::open(&spec.folder, records.is_empty())?,
        view: Latest::default(),
        stopping: AtomicBool::new(false),
        halt: Halt::new(id, metrics.clone()),
        metrics: metrics.clone(),
        clock,
    };
    context.local_settings.warn_of_votes(ledger, &context.active_config);
    let queues = Queues {
        driver: driver_rx,
        jobs: jobs_rx,
        sync: sync_rx,
        gossip: gossip_rx,
    };
    Ok((Arc::new(context), queues))
}

/// The pool, with the transactions that were pending when the group last stopped.
fn restored_pool(open: &OpenGroup, clock: Clock, on_entered: OnEntered) -> Arc<TxPool> {
    let (config, assembler) = (&open.spec.config.tx_pool, &open.assembler);
    let bytes = (config.memory_mb as usize) << 20;
    let limits = PoolLimits {
        transactions: config.limit as usize,
        bytes,
        senders: bytes / SENDER_BYTES,
        expiration_ms: u64::from(config.expiration_seconds) * 1000,
        ..PoolLimits::default()
    };
    let admission = Admission {
        suite: Arc::clone(&open.suite),
        rules: assembler.genesis_rules().clone(),
        active_config: assembler.active_config().clone(),
        used: assembler.used().clone(),
        ids: *assembler.ids(),
        senders: Senders::default(),
        allow_unprotected: config.allow_unprotected,
    };
    let pool = TxPool::new(admission, limits, clock, open.metrics.clone(), on_entered);
    pool.restore(&open.spec.folder.join(POOL_FILE), open.cipher.as_ref(), &open.ledger);
    // A scrape before the first event must find a value.
    open.metrics.pool(pool.with(|pool| pool.size()));
    Arc::new(pool)
}

fn starting_status(ledger: &Ledger, own: &NodeId, log: &[Record]) -> ConsensusStatus {
    // Otherwise a node that is about to abstain would be ready until its consensus has started.
    let abstention = Record::abstention(log).unwrap_or(u64::MAX).max(Record::forgotten(log));
    let head = ledger.head();
    ConsensusStatus {
        head: Head {
            height: head.height,
            hash: head.hash,
            unix_ms: head.unix_ms(),
        },
        height: head.height + 1,
        view: 0,
        failed_rounds: 0,
        leader: None,
        fault_model: ledger.genesis().consensus.kind.fault_model(),
        sealers: head.next_sealers.clone(),
        sealing: head.next_sealers.contains(own),
        connected: Vec::new(),
        abstaining_through: (abstention > head.height).then_some(abstention),
        halted: false,
    }
}

fn on_entered(driver: Queue<DriverEvent>, gossip: Sender<GossipEvent>, subscribers: Arc<Subscribers>) -> OnEntered {
    Box::new(move |transactions, origin| {
        let hashes = transactions.iter().map(|recovered| recovered.transaction.hash());
        subscribers.notify(hashes.map(GroupEvent::Pending));
        if origin.is_ours() {
            let all = transactions.iter().map(|recovered| carried(origin, recovered));
            let _ = gossip.send(GossipEvent::Submitted(all.collect()));
        }
        // Safe to drop if the queue is full: a consensus thread that is awake checks the pool twice a second.
        let _ = driver.try_send(DriverEvent::Pool);
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::group::assemble_tests::Fixture;
    use crate::group::status::unreadiness;

    #[test]
    fn sealer_is_not_ready_at_start_when_its_vote_log_is_new() {
        let fixture = Fixture::new();
        let own = fixture.ledger.genesis().sealers.as_slice()[0];
        let is_ready = |log: &[Record]| {
            unreadiness(
                &own,
                0,
                &Default::default(),
                &starting_status(&fixture.ledger, &own, log),
            )
            .is_none()
        };
        assert!(!is_ready(&[]));
        assert!(is_ready(&[Record::Abstain { through: 0 }]));
    }
}
