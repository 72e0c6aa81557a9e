//! Connects the parts of an open group and starts its tasks.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::{ConsensusStatus, Head, Record};
use althing_crypto::SigningKey;
use althing_ledger::Ledger;
use althing_ledger::storage::Engine;
use althing_replication::gossip::{Carried, GossipEvent};
use althing_types::NodeId;
use althing_types::config::{Available, LedgerSource};
use althing_types::events::GroupEvent;

use crate::block::blocks::BlockCache;
use crate::bootstrap::folder::{Folders, POOL_FILE};
use crate::bootstrap::open::OpenReplica;
use crate::conflicts::LocalSettings;
use crate::context::Context;
use crate::driver::Driver;
use crate::env::{Environment, Host, Module, Network};
use crate::event::DriverEvent;
use crate::executor::Executor;
use crate::fork::watch::Forks;
use crate::gossip::{GossipTask, carried};
use crate::group_sender::GroupSender;
use crate::halt::Halt;
use crate::incarnation::Incarnation;
use crate::job::{Job, RunningExecution};
use crate::latest::Latest;
use crate::liveness::Liveness;
use crate::members::Members;
use crate::own_account::OwnAccount;
use crate::pruning::{PruneTask, Pruning};
use crate::queue::{Events, Queue};
use crate::recovery::AdoptedRecovery;
use crate::replica::Replica;
use crate::snapshot::{self, Joining};
use crate::sync::{SyncEvent, SyncTask};
use crate::task::{AsyncTask, TaskKind};
use crate::txpool::{Admission, OnEntered, PoolLimits, SENDER_BYTES, Senders, TxPool};

/// The receiving ends of the queues between the tasks.
struct Queues {
    driver: Events<DriverEvent>,
    jobs: Events<Job>,
    sync: Events<SyncEvent>,
    gossip: Events<GossipEvent>,
}

impl OpenReplica {
    /// Starts the replica's tasks on `host` and returns a handle to the running replica. `key` is the node's key, which
    /// signs its votes.
    ///
    /// # Errors
    ///
    /// Fails if the data folder cannot be read or written, or the host cannot start a task.
    pub fn start(
        self,
        key: Arc<dyn SigningKey>,
        network: Arc<dyn Network>,
        host: Arc<dyn Host>,
    ) -> io::Result<Replica> {
        let (context, queues) = connect(&self, key, network, host)?;
        let Self {
            spec,
            env,
            vote_log,
            records,
            ..
        } = self;
        let shared = || Arc::clone(&context);
        let adopted = AdoptedRecovery::in_log(&records, &context.ledger.head(), &*env.suite);

        let (executor, writer) = Executor::new(shared(), queues.jobs, spec.installed.clone(), adopted.clone());
        context.spawn(TaskKind::Writer, || writer)?;
        context.spawn(TaskKind::Executor, || executor)?;
        let driver = Driver::new(shared(), queues.driver, &spec, vote_log, records, adopted);
        context.spawn(TaskKind::Consensus, || driver)?;
        let sync = SyncTask::new(shared(), queues.sync, Liveness::new(shared()));
        context.spawn(TaskKind::Sync, || sync)?;
        let gossip = GossipTask::new(shared(), queues.gossip, env.verifiers);
        context.spawn(TaskKind::Gossip, || gossip)?;
        if context.pruning.is_on() {
            let pruned = shared();
            context.spawn(TaskKind::Prune, || {
                AsyncTask::new(|timer| PruneTask::new(pruned, timer).run())
            })?;
        }
        let folders = Folders {
            group: spec.folder,
            engines: env.engines,
        };
        snapshot::start(&context, folders.clone())?;
        Ok(Replica { context, folders })
    }
}

fn connect(
    open: &OpenReplica,
    key: Arc<dyn SigningKey>,
    network: Arc<dyn Network>,
    host: Arc<dyn Host>,
) -> io::Result<(Arc<Context>, Queues)> {
    let OpenReplica {
        spec,
        env,
        ledger,
        records,
        ..
    } = open;
    let Environment {
        suite,
        engines,
        metrics,
        ..
    } = env;
    let id = open.id();
    let members = Members::of(ledger, spec.own, spec.config.sync.allow_free_node)
        .map_err(|error| io::Error::other(format!("the members of group {id}: {error}")))?;
    let account = OwnAccount::new(&host.random()?, &**suite, ledger.genesis())
        .map_err(|error| io::Error::other(format!("the node's account: {error}")))?;
    let (driver, driver_rx) = Queue::bounded(&host, TaskKind::Consensus);
    let (jobs, jobs_rx) = Queue::unbounded(&host, TaskKind::Executor);
    let (sync, sync_rx) = Queue::bounded(&host, TaskKind::Sync);
    let (gossip, gossip_rx) = Queue::unbounded(&host, TaskKind::Gossip);
    let group_sender = GroupSender::new(network, members, Arc::clone(&host), Arc::clone(metrics));
    let forks = group_sender.listen(Module::Forks);
    // An alarm at start-up must name its group, as the log lines of the group's tasks do.
    let span = tracing::error_span!("ledger", chain = spec.node.chain.id, group = %id);
    let may_join =
        !ledger.has_blocks() && spec.config.ledger_source(Available::default()) == Ok(LedgerSource::Snapshot);
    let context = Context {
        own: spec.own,
        key,
        account,
        protocol: open.protocol,
        suite: Arc::clone(suite),
        ledger: ledger.clone(),
        assembler: Arc::clone(&open.assembler),
        active_config: open.assembler.active_config().clone(),
        local_settings: LocalSettings::new(spec.own, &spec.node, &spec.config),
        pool: restored_pool(open, on_entered(driver.clone(), gossip.clone(), Arc::clone(&host))),
        blocks: BlockCache::new(Arc::clone(suite)),
        execution: RunningExecution::default(),
        group_sender,
        pruning: Pruning::new(&spec.config),
        forks: span.in_scope(|| Forks::open(engines.files(), spec.folder.clone(), forks, metrics.clone())),
        joining: Joining::new(may_join, ledger.genesis().snapshots()),
        checkpoint_at_start: spec.checkpoint.clone(),
        trusted: open.trusted.clone().into(),
        driver,
        jobs,
        sync,
        gossip,
        consensus: Latest::new(starting_status(ledger, &spec.own, records)),
        turn_times: Default::default(),
        // Peers do not count a node that announces this flag as evidence that the group is new.
        voted: AtomicBool::new(
            spec.checkpoint.is_some()
                || Record::forgotten(records) > ledger.genesis().height()
                || records.iter().any(Record::is_signed),
        ),
        incarnation: Incarnation::open(engines.files(), &*host, &spec.folder, records.is_empty())?,
        view: Latest::default(),
        stopping: AtomicBool::new(false),
        stopped_log: None.into(),
        halt: Halt::new(id, metrics.clone()),
        metrics: metrics.clone(),
        clock: Arc::clone(&env.clock),
        versions: env.versions,
        host,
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

/// Creates the transaction pool and fills it with the transactions that were pending when the group last stopped.
fn restored_pool(open: &OpenReplica, on_entered: OnEntered) -> Arc<TxPool> {
    let config = &open.spec.config.tx_pool;
    let assembler = &open.assembler;
    let bytes = (config.memory_mb as usize) << 20;
    let limits = PoolLimits {
        transactions: config.limit as usize,
        bytes,
        senders: bytes / SENDER_BYTES,
        expiration_ms: u64::from(config.expiration_seconds) * 1000,
        ..PoolLimits::default()
    };
    let admission = Admission {
        suite: Arc::clone(&open.env.suite),
        rules: assembler.genesis_rules().clone(),
        active_config: assembler.active_config().clone(),
        used: assembler.used().clone(),
        ids: *assembler.ids(),
        senders: Senders::default(),
        allow_unprotected: config.allow_unprotected,
    };
    let pool = TxPool::new(
        admission,
        limits,
        Arc::clone(&open.env.clock),
        Arc::clone(&open.env.metrics),
        on_entered,
    );
    pool.restore(&open.spec.folder.join(POOL_FILE), &open.env.engines, &open.ledger);
    // Set the gauges now, so that a metrics scrape before the first event finds a value.
    let size = pool.size();
    open.env.metrics.pool(size.executable, size.queued);
    Arc::new(pool)
}

fn starting_status(ledger: &Ledger, own: &NodeId, log: &[Record]) -> ConsensusStatus {
    // Report the abstention at once. Otherwise a node that is about to abstain would appear ready until its consensus
    // has started.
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
        missing_votes: Vec::new(),
        abstaining_through: (abstention > head.height).then_some(abstention),
        halted: false,
    }
}

fn on_entered(driver: Queue<DriverEvent>, gossip: Queue<GossipEvent>, host: Arc<dyn Host>) -> OnEntered {
    Box::new(move |transactions, origin| {
        let hashes = transactions
            .iter()
            .map(|admitted| admitted.recovered.transaction.hash());
        host.publish(&mut hashes.map(GroupEvent::Pending));
        if origin.is_ours() {
            let all = transactions.iter().map(|admitted| Carried {
                hint: admitted.hint.clone(),
                ..carried(origin, &admitted.recovered)
            });
            gossip.send(GossipEvent::Submitted(all.collect()));
        }
        // Safe to drop if the queue is full: a consensus task that is awake checks the pool twice a second.
        driver.try_send(DriverEvent::Pool);
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::block::assemble_tests::Fixture;

    #[test]
    fn sealer_abstains_from_the_start_when_its_vote_log_is_new() {
        let fixture = Fixture::new();
        let own = fixture.ledger.genesis().sealers.as_slice()[0];
        let abstention = |log: &[Record]| starting_status(&fixture.ledger, &own, log).abstaining_through;
        assert_eq!(abstention(&[]), Some(u64::MAX));
        assert_eq!(abstention(&[Record::Abstain { through: 0 }]), None);
    }
}
