//! The consensus task of a group.
//!
//! The consensus protocol is a state machine without I/O. This task feeds it one input at a time and carries out its
//! outputs in order. A vote is written durably to the vote log before it is sent, so that the node cannot contradict it
//! after a restart.
//!
//! ```text
//! network, executor, pool, timers ─DriverEvent─▶ step ──▶ vote log (durable) ──▶ network
//!                                                   └────▶ executor, sync
//! ```

mod admission;
mod adoption;
mod block_debts;
mod compaction;
mod heartbeat;
mod outputs;
mod rollback_check;
mod timers;

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_consensus::{
    Consensus, ConsensusStatus, Domains, Head, Input, Now, Record, Settings, Slot, Start, WorkReason,
};
use althing_ledger::store::Votes;
use althing_replication::compact::{Offers, Rebuilds};
use althing_replication::rollback_check::{RollbackCheck, Signer};
use althing_replication::throttle::Throttle;
use althing_replication::{Abstention, LostVotes, PoolReport, PoolState, StartLog, WAITING_REPORTED};
use althing_types::{B256, HaltCause, NodeId};
use tracing::{error, info, warn};

use self::adoption::RecoveryState;
use self::block_debts::BlockDebts;
use self::heartbeat::Heartbeat;
use self::timers::Timers;
use crate::bootstrap::spec::GroupSpec;
use crate::context::Context;
use crate::env::{Inbox, Module};
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::job::Job;
use crate::queue::Events;
use crate::recovery::AdoptedRecovery;
use crate::stopped_log::StoppedLog;
use crate::sync::SyncEvent;
use crate::task::{NextPoll, Task};

/// The minimum interval, in milliseconds, between two blocks that the consensus task decodes from a member that is not
/// a sealer.
const BLOCK_OF_OTHERS_MS: u64 = 1_000;
/// The minimum interval between two log lines about one equivocating sealer.
const EVIDENCE_LOG_INTERVAL_MS: u64 = 60_000;

/// The task that runs a group's consensus state machine and performs I/O on its behalf.
pub(crate) struct Driver {
    context: Arc<Context>,
    events: Events<DriverEvent>,
    inbox: Arc<dyn Inbox>,
    is_started: bool,
    /// The height through which the node casts no votes after start-up, because it may have lost earlier ones, or
    /// `None` if the vote log determines it. `u64::MAX` means until the sync task has found a safe height.
    first_abstention: Option<u64>,
    /// The timeout of view 0 that was last passed to the consensus.
    timeout_ms: u64,
    consensus: Box<dyn Consensus>,
    vote_log: Votes,
    /// The signing domains that messages are verified under.
    domains: Domains,
    recovery: RecoveryState,
    timers: Timers,
    heartbeat: Heartbeat,
    start_log: StartLog,
    peers: BTreeSet<NodeId>,
    pool_report: PoolReport,
    /// Whether the pool had an executable transaction of this node or its clients when it was last examined.
    has_own_work: bool,
    /// The last height that was decided; the executor may still be writing it.
    decided: u64,
    abstention: Abstention,
    /// Whether the consensus has voted since its last start.
    has_voted: bool,
    rollback_check: RollbackCheck,
    /// Limits the rate at which blocks from members that are not sealers are decoded.
    blocks_of_others: Throttle<NodeId>,
    block_debts: BlockDebts,
    offers: Offers,
    rebuilds: Rebuilds,
    /// Limits the rate of log lines about each sealer that signs conflicting messages.
    accusations: Throttle<NodeId>,
    /// The round and the hash of the last block that this node has built, until that round ends.
    built: Option<(Slot, B256)>,
    /// The last proposal that the executor has refused, with the cause to report if it is certified.
    refused: Option<(B256, HaltCause)>,
}

impl Task for Driver {
    fn poll(&mut self) -> NextPoll {
        let result = if std::mem::replace(&mut self.is_started, true) {
            match self.events.try_recv().ok().map(|event| *event) {
                Some(DriverEvent::Stop) => {
                    *self.context.stopped_log.lock() = Some(StoppedLog {
                        vote_log: self.vote_log.clone(),
                        abstention: self.abstention.clone(),
                    });
                    return NextPoll::Never;
                }
                event => self.work(event),
            }
        } else {
            self.start()
        };
        if let Err(reason) = result {
            self.context.halt.halt(reason);
        }
        if self.context.halt.reason().is_some() {
            return NextPoll::Never;
        }
        let status = self.consensus.status();
        self.block_debts.set_view(status.failed_rounds);
        let has_failed = |(slot, _): &mut (Slot, B256)| slot.height == status.height && slot.view < status.view;
        if let Some((_, hash)) = self.built.take_if(has_failed) {
            self.job(Job::Check(hash));
        }
        self.measure_turn(&status);
        self.context.consensus.store(Arc::new(status));
        NextPoll::new(!self.events.is_empty() || !self.inbox.is_empty(), self.deadline_ms())
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.job(Job::Stop);
    }
}

impl Driver {
    pub(crate) fn new(
        context: Arc<Context>,
        events: Events<DriverEvent>,
        spec: &GroupSpec,
        vote_log: Votes,
        records: Vec<Record>,
        adopted: Option<AdoptedRecovery>,
    ) -> Self {
        let settings = Settings {
            seal_pause_ms: spec.config.min_block_generation_ms,
            block_burst: spec.config.block_burst,
            steps: context.ledger.genesis().consensus.steps(),
            ..Settings::with_timeout_ms(context.active_config.config().timeout_ms)
        };
        let suite = Arc::clone(&context.suite);
        let key = Arc::clone(&context.key);
        let genesis = context.ledger.genesis_hash();
        let consensus = context
            .protocol
            .create(Arc::clone(&key), suite.hash_fn(), genesis, settings);
        let has_store = !spec.config.store.connection.is_empty();
        let rollback_check = RollbackCheck::new(Signer { key, suite, genesis }, &records, has_store);

        let height = context.ledger.head().height;
        let abstention = Abstention::new(&records, height);
        Self {
            domains: context.ledger.genesis_hash().into(),
            timeout_ms: context.active_config.config().timeout_ms,
            recovery: RecoveryState::new(spec.installed.clone(), adopted),
            events,
            inbox: context.group_sender.listen(Module::Consensus).into(),
            is_started: false,
            first_abstention: Abstention::is_open(&records).then_some(u64::MAX),
            context,
            consensus,
            vote_log,
            timers: Timers::default(),
            heartbeat: Heartbeat::default(),
            start_log: StartLog::new(records),
            peers: BTreeSet::new(),
            pool_report: PoolReport::default(),
            has_own_work: false,
            decided: 0,
            abstention,
            has_voted: false,
            rollback_check,
            blocks_of_others: Throttle::new(BLOCK_OF_OTHERS_MS),
            block_debts: BlockDebts::default(),
            offers: Offers::default(),
            rebuilds: Rebuilds::default(),
            accusations: Throttle::new(EVIDENCE_LOG_INTERVAL_MS),
            built: None,
            refused: None,
        }
    }

    /// Starts the consensus from the ledger and the vote log.
    fn start(&mut self) -> Result<(), HaltReason> {
        // A crash may have kept the last block from being recorded. The log would then look like an old copy if the
        // ledger were lost before the next block.
        if let Some(record) = self.abstention.forgets_voted(self.context.ledger.head().height) {
            self.vote_log.supersede(record.height(), &record.encode())?;
        }
        let abstain_through = self.behind(self.first_abstention).or(self.first_abstention);
        let freed = self.free_votes()?;
        self.begin(freed.or(abstain_through))?;
        self.check_recovery()
    }

    /// Handles `event`, the timers that are due, and one peer message. Only one message is handled per call, so that a
    /// flood of them cannot delay events and timers.
    fn work(&mut self, event: Option<DriverEvent>) -> Result<(), HaltReason> {
        if let Some(event) = event {
            self.handle(event)?;
        }
        self.wake()?;
        let mut received = Ok(());
        Arc::clone(&self.inbox).serve(&mut |peer, payload| received = self.receive(peer, payload));
        received
    }

    fn measure_turn(&self, status: &ConsensusStatus) {
        // Only its own transactions count, because another member could withhold one from the leader to make it look slow.
        // Until a decided block is written, the pool still holds its transactions. Aura's blocks are due without any.
        let is_block_due =
            (self.has_own_work && !self.is_writing()) || self.context.ledger.genesis().consensus.steps().is_some();
        let slot = Slot {
            height: status.height,
            view: status.view,
        };
        let now_ms = self.context.clock.monotonic_ms();
        let mut turn_times = self.context.turn_times.lock();
        // A leader that is down is reported as such.
        let leader = status
            .leader
            .filter(|it| *it == self.context.own || self.peers.contains(it));
        turn_times.observe(now_ms, slot, leader, is_block_due);
    }

    fn now(&self) -> Now {
        Now {
            monotonic_ms: self.context.clock.monotonic_ms(),
            unix_ms: self.context.clock.unix_ms(),
        }
    }

    /// Returns the monotonic time, in milliseconds, at which the task's next timer is due.
    fn deadline_ms(&self) -> Option<u64> {
        let deadlines = [
            self.timers.next(),
            self.heartbeat.wake_ms(self.heartbeat_ms()),
            self.rebuilds.wake_ms(),
            self.pool_report.wake_ms(),
            self.rollback_check.wake_ms(),
        ];
        deadlines.into_iter().flatten().min()
    }

    fn begin(&mut self, abstain_through: Option<u64>) -> Result<(), HaltReason> {
        let head = self.context.ledger.head();
        match abstain_through {
            None => {}
            Some(0) => info!("the group is new, or a recovery names this node's current vote log: voting is enabled"),
            Some(u64::MAX) => info!(
                "votes may have been lost: this node abstains until the other sealers report that the group is new, or commit a \
                 transaction that this node submits"
            ),
            Some(height) => warn!(
                height,
                "the ledger is behind the vote log, or votes were lost: this node abstains up to this height"
            ),
        }
        let recovered = self.recovered()?;
        self.set_domains(self.domains.with(recovered))?;
        self.has_voted = false;
        let certificate = self.context.ledger.certificate(head.height)?;
        let start = Start {
            head: Head {
                height: head.height,
                hash: head.hash,
                unix_ms: head.unix_ms(),
            },
            head_view: certificate.map_or(0, |it| it.view),
            sealers: self.next_sealers(),
            log: self.start_log.next_start(),
            abstain_through,
            recovered,
        };
        self.timers.clear();
        self.heartbeat = Heartbeat::new(self.context.clock.monotonic_ms());
        self.pool_report.restart();
        self.rollback_check.restart(abstain_through);
        self.step(Input::Start(start))?;
        let connected: Vec<NodeId> = self.peers.iter().copied().collect();
        for id in connected {
            self.step(Input::Peer { id, up: true })?;
        }
        if abstain_through.is_some_and(|through| through != u64::MAX) {
            // Peers of a new group wait for this status. If the queue is full, the next tick sends it.
            self.context.consensus.store(Arc::new(self.consensus.status()));
            self.context.sync.try_send(SyncEvent::Determined);
        }
        self.pool_changed()
    }

    /// Returns the interval between the empty blocks of an idle group, in milliseconds. It is 0 if heartbeats are
    /// disabled or block production may not begin yet.
    fn heartbeat_ms(&self) -> u64 {
        if self.pool_report.is_released() {
            self.context.active_config.config().heartbeat_ms
        } else {
            0
        }
    }

    fn wake(&mut self) -> Result<(), HaltReason> {
        self.rebuild()?;
        self.compare()?;
        while let Some(timer) = self.timers.due(self.context.clock.monotonic_ms()) {
            self.step(Input::Wake(timer))?;
        }
        if self.pool_report.is_due(self.context.clock.monotonic_ms()) {
            self.pool_changed()?;
        }
        let period_ms = self.heartbeat_ms();
        match self.heartbeat.update(period_ms, self.context.clock.monotonic_ms()) {
            Some(on) => self.step(Input::Work {
                reason: WorkReason::Heartbeat,
                on,
            }),
            None => Ok(()),
        }
    }

    fn handle(&mut self, event: DriverEvent) -> Result<(), HaltReason> {
        match event {
            DriverEvent::Peer { id, up } => {
                if up {
                    self.peers.insert(id);
                    self.apply(self.rollback_check.connected(id))?;
                } else {
                    self.peers.remove(&id);
                }
                self.step(Input::Peer { id, up })
            }
            DriverEvent::Pool => self.pool_changed(),
            DriverEvent::Built { slot, built } => {
                self.built = built.as_ref().map(|built| (slot, built.candidate.hash));
                self.step(Input::Built { slot, built })
            }
            DriverEvent::Executed { hash, outcome, cause } => {
                self.refused = cause.map(|cause| (hash, cause)).or(self.refused);
                self.step(Input::Executed { hash, outcome })
            }
            DriverEvent::Imported {
                head,
                certificate,
                sealers,
                next_sealers,
                recovery,
                signed,
            } => {
                self.detect_lost_votes(signed)?;
                self.block_debts.forgive(head.hash);
                self.heartbeat.restart(self.context.clock.monotonic_ms());
                let height = head.height;
                self.step(Input::Imported {
                    head,
                    certificate,
                    sealers,
                    next_sealers,
                    recovery,
                })?;
                self.set_domains(self.domains.imported(height, recovery))?;
                self.check_recovery()?;
                self.pool_changed()
            }
            DriverEvent::Written { height, transactions } => {
                self.pool_report.written(transactions);
                if let Some(record) = self.abstention.forgets(height) {
                    self.vote_log.supersede(record.height(), &record.encode())?;
                }
                self.vote_log.reset_below(height + 1)?;
                self.update_timeout()?;
                if let Some(through) = self.abstention.written(self.is_writing()) {
                    self.begin(Some(through))?;
                }
                self.check_recovery()?;
                self.pool_changed()
            }
            DriverEvent::AbstainThrough(end) => match self.abstention.determined(end, self.is_writing()) {
                Some(through) => self.begin(Some(through)),
                None => Ok(()),
            },
            DriverEvent::MayBegin => {
                self.pool_report.release();
                self.pool_changed()
            }
            DriverEvent::Install(installed) => self.install(installed),
            DriverEvent::RecoveryOffered { peer, offered } => self.recovery_offered(peer, offered),
            DriverEvent::Recovering(adopted) => self.adopt(adopted),
            DriverEvent::Halted | DriverEvent::Stop => Ok(()),
        }
    }

    /// Passes the round timeout to the consensus if a block has changed it.
    fn update_timeout(&mut self) -> Result<(), HaltReason> {
        let timeout_ms = self.context.active_config.config().timeout_ms;
        if self.timeout_ms == timeout_ms {
            return Ok(());
        }
        self.timeout_ms = timeout_ms;
        self.step(Input::Timeout { timeout_ms })
    }

    /// Returns whether the executor has yet to write a block that the consensus has decided.
    fn is_writing(&self) -> bool {
        self.context.ledger.head().height < self.decided
    }

    /// Checks whether the vote log has lost votes, as after restoring a backup. `signed` is the greatest height at
    /// which a received certificate or proposal contains this node's signature.
    ///
    /// If that is above all logged votes, the node stops voting, and sync determines the height from which it cannot
    /// contradict a lost vote (spec/ledger.md 3).
    fn detect_lost_votes(&mut self, signed: Option<u64>) -> Result<(), HaltReason> {
        let lost = self.abstention.cited(signed, self.is_writing());
        lost.map_or(Ok(()), |lost| self.abstain(lost))
    }

    fn abstain(&mut self, LostVotes { height, known }: LostVotes) -> Result<(), HaltReason> {
        error!(
            alarm = "votes_lost",
            height,
            known,
            "peers hold a vote of this node that is missing from its vote log: it abstains until it is safe"
        );
        self.context.metrics.votes_lost(height);
        self.context.sync.send(SyncEvent::VotesLost);
        self.begin(Some(u64::MAX))
    }

    /// Tells the consensus whether transactions or a quorum-recovery document are waiting for a block, and updates the
    /// pool's metrics.
    fn pool_changed(&mut self) -> Result<(), HaltReason> {
        let to_record = self.recovery_to_record();
        let (size, first) = self.context.pool.with(|pool| {
            let waiting = pool.executable().map(|recovered| recovered.transaction.hash());
            let first = to_record.into_iter().chain(waiting).take(WAITING_REPORTED).collect();
            self.has_own_work = pool.has_own_executable();
            (pool.size(), first)
        });
        self.context.metrics.pool(size.executable, size.queued);
        let pool = PoolState {
            first,
            executable: size.executable,
            block_limit: self.context.active_config.config().transactions as usize,
        };
        let inputs = self.pool_report.report(pool, self.context.clock.monotonic_ms());
        inputs.into_iter().try_for_each(|input| self.step(input))
    }

    fn step(&mut self, input: Input) -> Result<(), HaltReason> {
        let outputs = self.consensus.step(self.now(), input);
        let outputs = self.rollback_check.pass(outputs, self.consensus.as_ref());
        self.apply(outputs)
    }

    fn job(&self, job: Job) {
        self.context.jobs.send(job);
    }
}
