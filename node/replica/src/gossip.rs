//! The gossip task of a group, which adds the transactions of other members to the pool and forwards those of this
//! node's clients. The state machine in [`althing_replication::gossip`] decides what to send and request.
//!
//! Peers' transactions are admitted in *rounds*. A round takes as many frames as are waiting, up to a limit, so that
//! their signatures can be verified together.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_consensus::To;
use althing_replication::gossip::{
    BACKLOG_BLOCKS, Carried, Frame, Gossip, GossipEvent, GossipHost, GossipOutput, Wanted,
};
use althing_types::{B256, Bytes, NodeId, RecoveredTransaction, SealerSet};
use rayon::ThreadPool;
use tracing::warn;

use crate::context::Context;
use crate::env::{Inbox, Module};
use crate::queue::Events;
use crate::task::{NextPoll, Task};
use crate::txpool::{Forwarded, Origin, PoolError, Verdict, Verifier};

/// The cost at which a round takes no further frame. A transaction with a hint costs 1, so a full round takes up to
/// about 120 ms on a slow core. The transactions of this node's own clients wait for that long.
const ROUND_COST_MAX: usize = 2_048;
/// The cost of a transaction without a hint, and of a message apart from its contents.
const SINGLE_COST: usize = 8;
/// The number of a message's bytes that cost 1, for decoding and hashing them.
const BYTES_OF_COST: usize = 1_024;
/// The pause between rounds for every [`BACKLOG_BLOCKS`] in the pool. Most transactions would wait there anyway, and larger
/// batches cost less.
const BACKLOG_PAUSE_MS: u64 = 100;
/// How many of those pauses can add up. They also delay a client that has no part in the backlog.
const BACKLOG_PAUSES_MAX: usize = 2;
/// The number of transactions that are inserted under one lock of the pool.
const INSERTED_AT_ONCE: usize = 64;

/// The task that exchanges pending transactions with the group's other members.
pub(crate) struct GossipTask {
    context: Arc<Context>,
    events: Events<GossipEvent>,
    inbox: Arc<dyn Inbox>,
    threads: Option<&'static ThreadPool>,
    gossip: Gossip,
    /// The frames of the current round, and their cost so far.
    round: Vec<Received>,
    round_cost: usize,
    next_round_ms: u64,
    /// The members that have sent a false hint or signature. Their hints are ignored, so each spoils only one round.
    liars: BTreeSet<NodeId>,
}

/// The transactions of a frame that have passed all checks except those of their signatures.
struct Received {
    peer: NodeId,
    wanted: Wanted,
    /// The transactions of each client, with the peer's number for that client.
    clients: Vec<(u64, Vec<Forwarded>)>,
}

impl Task for GossipTask {
    fn poll(&mut self) -> NextPoll {
        if self.context.is_stopping() {
            return NextPoll::Never;
        }
        self.handle_events();
        if !self.inbox.is_empty() && self.context.clock.monotonic_ms() >= self.next_round_ms {
            self.run_round();
        }
        let round_ms = (!self.inbox.is_empty()).then_some(self.next_round_ms);
        let is_due = round_ms.is_some_and(|at_ms| at_ms <= self.context.clock.monotonic_ms());
        NextPoll::new(is_due, self.gossip.wake_ms().into_iter().chain(round_ms).min())
    }
}

impl GossipTask {
    /// Creates the task. It verifies signatures on `threads`, or else on its own thread.
    pub(crate) fn new(
        context: Arc<Context>,
        events: Events<GossipEvent>,
        threads: Option<&'static ThreadPool>,
    ) -> Self {
        Self {
            inbox: context.group_sender.listen(Module::Transactions).into(),
            gossip: Gossip::new(context.own, context.suite.batch_min()),
            context,
            events,
            threads,
            round: Vec::new(),
            round_cost: 0,
            next_round_ms: 0,
            liars: BTreeSet::new(),
        }
    }

    /// Handles all queued events. Newly submitted transactions are combined, so that they share network frames.
    fn handle_events(&mut self) {
        let queued = self.events.try_iter().take(self.events.len());
        let mut submitted = Vec::new();
        for event in queued.collect::<Vec<_>>() {
            match *event {
                GossipEvent::Submitted(transactions) => submitted.extend(transactions),
                GossipEvent::Wake => {}
                event => self.step(event),
            }
        }
        self.step(if submitted.is_empty() {
            GossipEvent::Wake
        } else {
            GossipEvent::Submitted(submitted)
        });
    }

    fn step(&mut self, event: GossipEvent) {
        let now_ms = self.context.clock.monotonic_ms();
        let outputs = self.gossip.step(now_ms, &*self.context, event);
        self.apply(outputs);
    }

    fn receive(&mut self, peer: &NodeId, payload: &Bytes) {
        self.round_cost += SINGLE_COST + payload.len() / BYTES_OF_COST;
        let now_ms = self.context.clock.monotonic_ms();
        match self.gossip.receive(now_ms, &*self.context, *peer, payload) {
            Ok(outputs) => self.apply(outputs),
            Err(error) => self.punish(peer, &error),
        }
    }

    fn apply(&mut self, outputs: Vec<GossipOutput>) {
        for output in outputs {
            match output {
                GossipOutput::Send { to: To::All, message } => self.context.group_sender.transactions_to_all(message),
                GossipOutput::Send {
                    to: To::One(peer),
                    message,
                } => self.context.group_sender.transactions_to(&peer, message),
                GossipOutput::Admit { peer, frame } => self.check(peer, frame),
            }
        }
    }

    /// Takes the waiting frames, verifies their signatures together, and inserts their transactions into the pool.
    fn run_round(&mut self) {
        let context = Arc::clone(&self.context);
        let inbox = Arc::clone(&self.inbox);
        let cpu = context.clock.cpu_timer();
        self.round_cost = 0;
        while self.round_cost < ROUND_COST_MAX && inbox.serve(&mut |peer, payload| self.receive(peer, payload)) {}
        let checking = cpu.seconds();
        self.handle_events();

        let round = std::mem::take(&mut self.round);
        let verifier = Verifier {
            admission: context.pool.admission(),
            clock: &*context.clock,
            threads: self.threads,
        };
        let all = round.iter().flat_map(|frame| &frame.clients).flat_map(|(_, all)| all);
        let verdicts = verifier.verify(all, || context.host.random().ok());
        let verifying: f64 = verdicts.iter().map(|verdict| verdict.seconds).sum();
        context.metrics.stage("admit", checking + verifying);

        let mut verdicts = verdicts.into_iter();
        let mut costs: BTreeMap<NodeId, Duration> = BTreeMap::new();
        for frame in round {
            *costs.entry(frame.peer).or_default() += self.insert(&frame, &mut verdicts);
        }
        costs.iter().for_each(|(peer, cost)| inbox.charge(peer, *cost));

        if self.round_cost < ROUND_COST_MAX {
            let pauses = (context.waiting_blocks() / BACKLOG_BLOCKS).min(BACKLOG_PAUSES_MAX);
            self.next_round_ms = context.clock.monotonic_ms() + BACKLOG_PAUSE_MS * pauses as u64;
        }
    }

    /// Adds a frame to the round, without the transactions that the pool would refuse whoever has signed them.
    fn check(&mut self, peer: NodeId, Frame { wanted, batches }: Frame) {
        let context = Arc::clone(&self.context);
        let mut clients = Vec::with_capacity(batches.len());
        for batch in batches {
            let client = batch.client;
            let origin = Origin::of_peer(peer, client);
            let mut checked = Vec::with_capacity(batch.transactions.len());
            for Carried { raw, hint, .. } in self.within_share(origin, batch.into_carried()) {
                let hint = if self.liars.contains(&peer) { Bytes::new() } else { hint };
                self.round_cost += if hint.is_empty() { SINGLE_COST } else { 1 };
                match context.pool.admission().check(raw, origin) {
                    Ok(transaction) => checked.push(Forwarded { transaction, hint }),
                    Err(PoolError::Decode(error)) => return self.punish(&peer, &error),
                    Err(refused) => context.metrics.pool_refused(refused.reason()),
                }
            }
            clients.push((client, checked));
        }
        self.round.push(Received { peer, wanted, clients });
    }

    /// Returns as many of a client's transactions as its share of the pool has room for, and counts the rest as refused.
    fn within_share<I: ExactSizeIterator>(&self, origin: Origin, transactions: I) -> std::iter::Take<I> {
        let room = self.context.pool.with(|pool| pool.room_for_gossip(origin));
        for _ in room..transactions.len() {
            self.context.metrics.pool_refused(PoolError::Full.reason());
        }
        transactions.take(room)
    }

    /// Inserts a frame's valid transactions into the pool. Takes their verdicts from `verdicts`, and returns the time
    /// that verifying and inserting them has cost.
    fn insert(&mut self, frame: &Received, verdicts: &mut impl Iterator<Item = Verdict>) -> Duration {
        let Received { peer, wanted, .. } = *frame;
        let context = Arc::clone(&self.context);
        let began = context.clock.monotonic();
        let mut seconds = 0.0;
        let mut offence = None;
        let mut transactions = Vec::new();
        for (client, forwarded) in &frame.clients {
            let mut valid = Vec::with_capacity(forwarded.len());
            for verdict in verdicts.by_ref().take(forwarded.len()) {
                seconds += verdict.seconds;
                match verdict.sender {
                    Ok(_) if verdict.has_false_hint => {
                        offence = Some(
                            "a forwarded transaction came with a wrong hint for checking its \
                        signature"
                                .to_owned(),
                        )
                    }
                    Ok(recovered) => valid.push(recovered),
                    Err(error) => offence = Some(error.to_string()),
                }
            }
            // Earlier frames of this round may have used the room that the check has found.
            let origin = Origin::of_peer(peer, *client);
            let valid: Vec<_> = self.within_share(origin, valid.into_iter()).collect();
            for some in valid.chunks(INSERTED_AT_ONCE) {
                let admitted = some.iter().map(|it| Ok(it.clone().into())).collect();
                for (recovered, answer) in some.iter().zip(context.pool.insert(admitted, origin, &context.ledger)) {
                    match answer {
                        Ok(_) => transactions.push(Carried::new(*client, recovered.transaction.raw().clone())),
                        Err(refused) => context.metrics.pool_refused(refused.reason()),
                    }
                }
            }
        }
        if let Some(offence) = offence {
            self.liars.insert(peer);
            self.punish(&peer, &offence);
        }
        self.step(GossipEvent::Admitted {
            peer,
            wanted,
            transactions,
        });
        context.clock.elapsed(began) + Duration::from_secs_f64(seconds)
    }

    /// Disconnects a peer for a frame that no honest node sends.
    fn punish(&self, peer: &NodeId, error: &dyn std::fmt::Display) {
        self.context.metrics.message_refused("malformed");
        warn!(peer = %peer.short(), "transactions of a peer are malformed: {error}");
        self.context.group_sender.network().punish(peer);
    }
}

pub(crate) fn carried(origin: Origin, recovered: &RecoveredTransaction) -> Carried {
    Carried::new(origin.number(), recovered.transaction.raw().clone())
}

impl GossipHost for Context {
    fn height(&self) -> u64 {
        self.ledger.head().height
    }

    fn sealers(&self) -> SealerSet {
        self.ledger.head().next_sealers.clone()
    }

    fn members(&self) -> Vec<NodeId> {
        let mut peers = self.group_sender.network().peers();
        peers.retain(|peer| self.group_sender.members().receives(peer));
        peers
    }

    fn uplink(&self) -> Option<NodeId> {
        self.view.load().uplink
    }

    fn queued_bytes(&self, peer: &NodeId) -> usize {
        self.group_sender.network().queued_bytes(peer)
    }

    fn is_pool_empty(&self) -> bool {
        self.pool.size().bytes == 0
    }

    fn waiting_blocks(&self) -> usize {
        let block = self.active_config.config().transactions as usize;
        self.pool.size().executable / block.max(1)
    }

    fn waiting(&self, limit: usize, is_due: &dyn Fn(bool, u64) -> bool) -> Vec<B256> {
        self.pool
            .waiting_hashes(limit, |origin, age_ms| is_due(origin.is_ours(), age_ms))
    }

    fn missing(&self, mut hashes: Vec<B256>) -> Vec<B256> {
        self.pool.with(|pool| hashes.retain(|hash| !pool.contains(hash)));
        hashes.retain(|hash| self.ledger.has_recent_transaction(hash) != Ok(true));
        hashes
    }

    fn requested(&self, hashes: &[B256], bytes: usize) -> Vec<Carried> {
        let found = self.pool.with(|pool| pool.requested(hashes, bytes));
        found.iter().map(|(origin, it)| carried(*origin, it)).collect()
    }
}
