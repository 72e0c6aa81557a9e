//! The consensus thread of a group: feeds the pure consensus one input at a time and carries its outputs out in order.
//!
//! ```text
//! network, executor, pool, timers ──CoreEvent──▶ step ──▶ vote log (durable) ──▶ network
//!                                                   └────▶ executor, sync
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use althing_consensus::{
    Consensus, Domains, Head, Input, Limits, Now, Output, PersistId, Protocol, Reason, Record, Recovered, Start, To,
};
use althing_crypto::Suite;
use althing_ledger::{Ledger, VoteLog};
use althing_network::Inbox;
use althing_types::{B256, Bytes, HaltCause, NodeId};
use arc_swap::ArcSwap;
use crossbeam_channel::{Receiver, RecvTimeoutError, Sender};
use tracing::{debug, error, info, warn};

use super::block_debts::BlockDebts;
use super::blocks::BlockCache;
use super::event::CoreEvent;
use super::executor::{Job, UnderWay};
use super::halt::Halt;
use super::heartbeat::Heartbeat;
use super::in_force::InForce;
use super::outlet::Outlet;
use super::recovery::{Installed, Taken};
use super::taking_up::Desk;
use super::timers::Timers;
use crate::clock::Clock;
use crate::halt_reason::HaltReason;
use crate::metrics::Metrics;
use crate::sync::SyncEvent;
use crate::throttle::Throttle;
use crate::txpool::TxPool;

/// How long the thread waits for an event when no timer runs.
const IDLE: Duration = Duration::from_secs(3600);
/// The height of a record that is no vote, but says that none is cast.
const ABSTENTION: u64 = u64::MAX;
/// How many of the oldest waiting transactions are named to the consensus.
const WAITING_NAMED: usize = 4;
/// The shortest pause between two blocks of a member that does not seal, milliseconds.
const BLOCK_OF_OTHERS_MS: u64 = 1_000;
/// The shortest pause between two log lines about one sealer that signs twice, milliseconds.
const ACCUSE_AGAIN_MS: u64 = 60_000;

/// Dependencies of the consensus thread.
pub(super) struct CoreParts {
    pub(super) protocol: &'static dyn Protocol,
    pub(super) genesis_hash: B256,
    pub(super) in_force: InForce,
    /// How long view 0 may last, as the consensus was told last.
    pub(super) timeout_ms: u64,
    pub(super) limits: Limits,
    pub(super) suite: Arc<dyn Suite>,
    pub(super) ledger: Ledger,
    pub(super) pool: Arc<TxPool>,
    pub(super) blocks: Arc<BlockCache>,
    pub(super) under_way: Arc<UnderWay>,
    pub(super) jobs: Sender<Job>,
    pub(super) sync: Sender<SyncEvent>,
    pub(super) outlet: Outlet,
    pub(super) status: Arc<ArcSwap<althing_consensus::ConsensusStatus>>,
    /// Whether this node ever voted in this group; told to peers.
    pub(super) voted: Arc<AtomicBool>,
    pub(super) halt: Arc<Halt>,
    pub(super) metrics: Metrics,
    pub(super) clock: Clock,
}

pub(super) struct Core {
    pub(super) parts: CoreParts,
    pub(super) consensus: Box<dyn Consensus>,
    pub(super) vote_log: VoteLog,
    /// The words that votes are made over.
    pub(super) domains: Domains,
    pub(super) desk: Desk,
    timers: Timers,
    heartbeat: Heartbeat,
    /// The records of the vote log that a restart of the consensus begins from.
    records: Vec<Record>,
    peers: BTreeMap<NodeId, bool>,
    named: Vec<B256>,
    full: bool,
    /// Transactions of the last block that was written.
    last_block_len: usize,
    /// The last height that was decided; the executor may still be writing it.
    pub(super) decided: u64,
    /// Through which height to abstain, once what was decided is written.
    abstain_next: Option<u64>,
    /// No vote of this node is above this height, as far as it knows.
    voted_through: u64,
    /// Blocks of members that do not seal.
    pub(super) blocks_of_others: Throttle<NodeId>,
    pub(super) block_debts: BlockDebts,
    /// Log lines about sealers that sign twice.
    accusations: Throttle<NodeId>,
}

impl Core {
    /// A consensus thread before its first step.
    pub(super) fn new(
        parts: CoreParts,
        consensus: Box<dyn Consensus>,
        vote_log: VoteLog,
        records: Vec<Record>,
        installed: Installed,
        taken: Option<Taken>,
    ) -> Self {
        let signed = records.iter().filter(|record| record.is_signed());
        let voted_through = signed.map(Record::height).fold(parts.ledger.head().height, u64::max);
        Self {
            domains: parts.genesis_hash.into(),
            desk: Desk::new(installed, taken),
            parts,
            consensus,
            vote_log,
            timers: Timers::default(),
            heartbeat: Heartbeat::default(),
            records,
            peers: BTreeMap::new(),
            named: Vec::new(),
            full: false,
            last_block_len: 0,
            decided: 0,
            abstain_next: None,
            voted_through,
            blocks_of_others: Throttle::new(BLOCK_OF_OTHERS_MS),
            block_debts: BlockDebts::default(),
            accusations: Throttle::new(ACCUSE_AGAIN_MS),
        }
    }

    /// Runs until told to stop, or until the group halts. `abstain_through` is the highest height there is where votes may
    /// have been lost, until an event says it better.
    pub(super) fn run(mut self, events: &Receiver<CoreEvent>, inbox: &Inbox, abstain_through: Option<u64>) {
        let begun = self.begin(abstain_through).and_then(|()| self.look_at_recovery());
        if let Err(why) = begun {
            return self.halt(why);
        }
        loop {
            let status = self.consensus.status();
            self.block_debts.set_view(status.view);
            self.parts.status.store(Arc::new(status));
            let event = match self.wait(events, inbox) {
                Ok(Some(CoreEvent::Stop)) | Err(()) => return,
                Ok(event) => event,
            };
            let mut handled = event
                .map_or(Ok(()), |event| self.handle(event))
                .and_then(|()| self.wake());
            // One message between two events of this node: no flood stands before a timer or an executed block.
            if handled.is_ok() {
                inbox.serve(|inbound| handled = self.message(&inbound.peer, &inbound.payload.into()));
            }
            if let Err(why) = handled {
                return self.halt(why);
            }
            if self.parts.halt.reason().is_some() {
                return;
            }
        }
    }

    fn halt(&self, why: HaltReason) {
        self.parts.halt.halt(why);
    }

    fn now(&self) -> Now {
        Now {
            monotonic_ms: self.parts.clock.monotonic_ms(),
            unix_ms: self.parts.clock.unix_ms(),
        }
    }

    /// The next event; none when a timer is due or a message waits. An error when nobody can send events any more.
    fn wait(&self, events: &Receiver<CoreEvent>, inbox: &Inbox) -> Result<Option<CoreEvent>, ()> {
        let heartbeat = self.heartbeat.wake_ms(self.parts.in_force.config().heartbeat_ms);
        let timeout = match self.timers.next().into_iter().chain(heartbeat).min() {
            _ if !inbox.is_empty() => Duration::ZERO,
            Some(at) => Duration::from_millis(at.saturating_sub(self.parts.clock.monotonic_ms())),
            None => IDLE,
        };
        match events.recv_timeout(timeout) {
            Ok(event) => Ok(Some(event)),
            Err(RecvTimeoutError::Timeout) => Ok(None),
            Err(RecvTimeoutError::Disconnected) => Err(()),
        }
    }

    pub(super) fn begin(&mut self, abstain_through: Option<u64>) -> Result<(), HaltReason> {
        let head = self.parts.ledger.head();
        match abstain_through {
            None => {}
            Some(0) => info!("a quorum says that the group has not begun: votes are free"),
            Some(u64::MAX) => info!("votes may have been lost: none is sent until a quorum has said where it is"),
            Some(height) => warn!(height, "votes were lost: none is sent up to this height"),
        }
        let recovered = self.recovered()?;
        self.speak(recovered);
        let start = Start {
            head: Head {
                height: head.height,
                hash: head.hash,
                unix_ms: head.unix_ms(),
            },
            sealers: self.next_sealers(),
            log: std::mem::take(&mut self.records),
            abstain_through,
            recovered,
        };
        self.timers.clear();
        self.heartbeat = Heartbeat::new(self.parts.clock.monotonic_ms());
        self.named.clear();
        self.full = false;
        self.step(Input::Start(start))?;
        let connected: Vec<NodeId> = self.peers.keys().copied().collect();
        for id in connected {
            self.step(Input::Peer { id, up: true })?;
        }
        self.pool_changed()
    }

    fn wake(&mut self) -> Result<(), HaltReason> {
        while let Some(timer) = self.timers.due(self.parts.clock.monotonic_ms()) {
            self.step(Input::Wake(timer))?;
        }
        let period_ms = self.parts.in_force.config().heartbeat_ms;
        match self.heartbeat.update(period_ms, self.parts.clock.monotonic_ms()) {
            Some(on) => self.step(Input::Work {
                reason: Reason::Heartbeat,
                on,
            }),
            None => Ok(()),
        }
    }

    fn handle(&mut self, event: CoreEvent) -> Result<(), HaltReason> {
        match event {
            CoreEvent::Peer { id, up } => {
                if up {
                    self.peers.insert(id, true);
                } else {
                    self.peers.remove(&id);
                }
                self.step(Input::Peer { id, up })
            }
            CoreEvent::Pool => self.pool_changed(),
            CoreEvent::Built { slot, fresh } => self.step(Input::Built { slot, fresh }),
            CoreEvent::Executed { hash, outcome } => self.step(Input::Executed { hash, outcome }),
            CoreEvent::Imported {
                head,
                certificate,
                sealers,
                next_sealers,
                recovery,
                signed,
            } => {
                self.look_for_lost_votes(signed)?;
                self.block_debts.forgive(head.hash);
                self.heartbeat.restart(self.parts.clock.monotonic_ms());
                let height = head.height;
                self.step(Input::Imported {
                    head,
                    certificate,
                    sealers,
                    next_sealers,
                    recovery,
                })?;
                self.speak(recovery.map(|digest| Recovered { height, digest }));
                self.look_at_recovery()?;
                self.pool_changed()
            }
            CoreEvent::Written { height, transactions } => {
                self.last_block_len = transactions;
                self.vote_log.reset_below(height + 1)?;
                self.tell_timeout()?;
                if let Some(through) = self.abstain_next.take() {
                    self.abstain(through)?;
                }
                self.look_at_recovery()?;
                self.pool_changed()
            }
            CoreEvent::AbstainThrough(height) => self.abstain(height),
            CoreEvent::Install(installed) => self.install(installed),
            CoreEvent::Recovering(taken) => self.take_up(taken),
            CoreEvent::Heard | CoreEvent::Halted | CoreEvent::Stop => Ok(()),
        }
    }

    /// Tells the consensus how long a round may last, where a block has changed that.
    fn tell_timeout(&mut self) -> Result<(), HaltReason> {
        let timeout_ms = self.parts.in_force.config().timeout_ms;
        if self.parts.timeout_ms == timeout_ms {
            return Ok(());
        }
        self.parts.timeout_ms = timeout_ms;
        self.step(Input::Timeout { timeout_ms })
    }

    /// Starts the consensus anew from the ledger, which must have what was decided: else it would stay behind its own ledger.
    fn abstain(&mut self, through: u64) -> Result<(), HaltReason> {
        if self.parts.ledger.head().height < self.decided {
            self.abstain_next = Some(through);
            return Ok(());
        }
        self.begin(Some(through))
    }

    /// A certificate above everything in the vote log that bears this node's signature proves that the log is older than
    /// what this node has done (a restored backup): it stops voting until it is known where that is safe (spec/ledger.md 3).
    fn look_for_lost_votes(&mut self, signed: Option<u64>) -> Result<(), HaltReason> {
        let Some(height) = signed.filter(|height| *height > self.voted_through) else {
            return Ok(());
        };
        error!(
            alarm = "votes_lost",
            height,
            known = self.voted_through,
            "peers hold a vote of this node that its vote log does not: it abstains until it is safe"
        );
        self.voted_through = height;
        let _ = self.parts.sync.send(SyncEvent::VotesLost);
        // At once, wherever the ledger is: the start that follows, when sync has told the height, waits for it.
        self.begin(Some(u64::MAX))
    }

    /// Tells the consensus what the pool gives it to do, where that changed.
    fn pool_changed(&mut self) -> Result<(), HaltReason> {
        let to_record = self.recovery_to_record();
        let (size, oldest) = self.parts.pool.with(|pool| {
            let waiting = pool.executable().map(|recovered| recovered.transaction.hash());
            let oldest: Vec<B256> = to_record.into_iter().chain(waiting).take(WAITING_NAMED).collect();
            (pool.size(), oldest)
        });
        self.parts.metrics.pool(size);
        let gone: Vec<B256> = self
            .named
            .iter()
            .filter(|hash| !oldest.contains(hash))
            .copied()
            .collect();
        let come: Vec<B256> = oldest
            .iter()
            .filter(|hash| !self.named.contains(hash))
            .copied()
            .collect();
        self.named = oldest;
        for hash in gone {
            self.step(Input::Work {
                reason: Reason::Waiting(hash),
                on: false,
            })?;
        }
        for hash in come {
            self.step(Input::Work {
                reason: Reason::Waiting(hash),
                on: true,
            })?;
        }
        // Five transactions can use all gas of a block in no time. A pool full of those must not make blocks without pause.
        let limit = self.parts.in_force.config().transactions as usize;
        let full = size.executable >= limit && self.last_block_len >= limit / 2;
        if full != self.full {
            self.full = full;
            self.step(Input::Work {
                reason: Reason::Full,
                on: full,
            })?;
        }
        self.step(Input::Work {
            reason: Reason::Pool,
            on: size.executable > 0 || to_record.is_some(),
        })
    }

    pub(super) fn step(&mut self, input: Input) -> Result<(), HaltReason> {
        let outputs = self.consensus.step(self.now(), input);
        self.carry_out(outputs)
    }

    /// Carries outputs out in order. Records of one step share one disk synchronisation; what waits for them is sent after
    /// it.
    fn carry_out(&mut self, outputs: Vec<Output>) -> Result<(), HaltReason> {
        let mut persisted: Option<PersistId> = None;
        let mut unsynced = false;
        for output in outputs {
            match output {
                Output::Persist { id, height, record } => {
                    self.vote_log.append(height, &record)?;
                    if height != ABSTENTION {
                        self.parts.voted.store(true, Ordering::Relaxed);
                        self.voted_through = self.voted_through.max(height);
                    }
                    persisted = Some(id);
                    unsynced = true;
                }
                Output::Send { to, message, after } => {
                    if after.is_some() && unsynced {
                        self.sync_votes()?;
                        unsynced = false;
                    }
                    self.send(to, message);
                }
                other => self.carry_out_one(other)?,
            }
        }
        if unsynced {
            self.sync_votes()?;
        }
        match persisted {
            Some(id) => self.step(Input::Persisted(id)),
            None => Ok(()),
        }
    }

    fn sync_votes(&mut self) -> Result<(), HaltReason> {
        let started = Instant::now();
        self.vote_log.sync()?;
        self.parts.metrics.votes_synced(started.elapsed().as_secs_f64());
        Ok(())
    }

    fn send(&self, to: To, message: Bytes) {
        match to {
            To::All => self.parts.outlet.consensus_to_all(message),
            To::One(peer) => self.parts.outlet.consensus_to(&peer, message),
        }
    }

    fn carry_out_one(&mut self, output: Output) -> Result<(), HaltReason> {
        match output {
            Output::Timer { timer, after_ms } => {
                self.timers.set(timer, self.parts.clock.monotonic_ms() + after_ms);
            }
            Output::Cancel { timer } => self.timers.cancel(timer),
            Output::Build { slot, parent } => {
                let (period_ms, now_ms) = (
                    self.parts.in_force.config().heartbeat_ms,
                    self.parts.clock.monotonic_ms(),
                );
                let may_be_empty = slot.view > 0 || self.heartbeat.is_due(period_ms, now_ms);
                self.job(Job::Build {
                    slot,
                    parent,
                    may_be_empty,
                });
            }
            Output::Execute { parent, candidate } => self.job(Job::Execute { parent, candidate }),
            Output::Discard(hash) => {
                self.parts.under_way.cancel(&hash);
                self.job(Job::Discard(hash));
            }
            Output::Commit {
                hash,
                candidate,
                certificate,
            } => {
                self.block_debts.forgive(hash);
                self.decided = candidate.height;
                self.heartbeat.restart(self.parts.clock.monotonic_ms());
                self.parts.metrics.view(certificate.view);
                self.job(Job::Commit { candidate, certificate });
            }
            Output::Fetch { height, hash: _, from } => {
                let _ = self.parts.sync.try_send(SyncEvent::Fetch { height, from });
            }
            Output::Evidence(evidence) => {
                self.parts.metrics.evidence();
                if self
                    .accusations
                    .admits(evidence.offender, self.parts.clock.monotonic_ms())
                {
                    error!(alarm = "equivocation", offender = %evidence.offender, "a sealer signed two things at once: {evidence:?}");
                }
            }
            Output::Refused { sender, reason } => {
                self.parts.metrics.message_refused(reason.name());
                debug!(sender = %sender.short(), reason = reason.name(), "a consensus message was not taken");
            }
            Output::Halt { height, hash, reason } => {
                return Err(HaltReason::new(
                    HaltCause::Divergence,
                    format!("block {height} {hash} is certified, and this node computes otherwise: {reason}"),
                ));
            }
            // PBFT's head is its last commit; only Aura moves it ahead.
            Output::Head(_) | Output::Persist { .. } | Output::Send { .. } => {}
        }
        Ok(())
    }

    pub(super) fn job(&self, job: Job) {
        // The executor outlives this thread; its queue closes only when the group stops.
        let _ = self.parts.jobs.send(job);
    }
}
