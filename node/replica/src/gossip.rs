//! The gossip task of a group, which adds the transactions of other members to the pool and forwards those of this
//! node's clients. The state machine in [`althing_replication::gossip`] decides what to send and request.

use std::sync::Arc;

use althing_consensus::To;
use althing_replication::gossip::{Carried, ClientBatch, Frame, Gossip, GossipEvent, GossipHost, GossipOutput};
use althing_types::{B256, Bytes, NodeId, RecoveredTransaction, SealerSet};
use tracing::warn;

use crate::context::Context;
use crate::env::{Inbox, Module};
use crate::queue::Events;
use crate::task::{NextPoll, Task};
use crate::txpool::{Origin, PoolError};

/// The number of a peer's transactions that are verified in one batch. Local clients' transactions are forwarded
/// between batches, so they wait for about 2 ms at most.
const ADMITTED_AT_ONCE: usize = 32;

/// The task that exchanges pending transactions with the group's other members.
pub(crate) struct GossipTask {
    context: Arc<Context>,
    events: Events<GossipEvent>,
    inbox: Arc<dyn Inbox>,
    gossip: Gossip,
}

impl Task for GossipTask {
    fn poll(&mut self) -> NextPoll {
        if self.context.is_stopping() {
            return NextPoll::Never;
        }
        self.handle_events();
        Arc::clone(&self.inbox).serve(&mut |peer, payload| self.receive(peer, payload));
        NextPoll::new(!self.inbox.is_empty(), self.gossip.wake_ms())
    }
}

impl GossipTask {
    pub(crate) fn new(context: Arc<Context>, events: Events<GossipEvent>) -> Self {
        Self {
            inbox: context.group_sender.listen(Module::Transactions).into(),
            gossip: Gossip::new(context.own),
            context,
            events,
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
        let now_ms = self.context.clock.monotonic_ms();
        match self.gossip.receive(now_ms, &*self.context, *peer, payload) {
            Ok(outputs) => self.apply(outputs),
            Err(error) => self.punish(peer, &error.into()),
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
                GossipOutput::Admit { peer, frame } => self.admit(peer, frame),
            }
        }
    }

    fn admit(&mut self, peer: NodeId, Frame { wanted, batches }: Frame) {
        let mut transactions = Vec::new();
        let mut batches = batches.into_iter();
        if let Err(error) = batches.try_for_each(|batch| self.submit(peer, batch, &mut transactions)) {
            self.punish(&peer, &error);
        }
        self.step(GossipEvent::Admitted {
            peer,
            wanted,
            transactions,
        });
    }

    /// Submits a batch of a peer's transactions to the pool, and appends the accepted ones to `entered`. Fails only for
    /// a transaction that no honest node would forward: one that cannot be decoded or has no valid sender.
    fn submit(&mut self, peer: NodeId, mut batch: ClientBatch, entered: &mut Vec<Carried>) -> Result<(), PoolError> {
        let client = batch.client;
        let origin = Origin::of_peer(peer, batch.client);
        let room = self.context.pool.with(|pool| pool.room_for_gossip(origin));
        for _ in batch.transactions.drain(room.min(batch.transactions.len())..) {
            self.context.metrics.pool_refused(PoolError::Full.reason());
        }
        for some in batch.transactions.chunks(ADMITTED_AT_ONCE) {
            let answers = self.context.pool.submit(some.to_vec(), origin, &self.context.ledger);
            for (raw, answer) in some.iter().cloned().zip(answers) {
                match answer {
                    Ok(_) => entered.push(Carried { client, raw }),
                    Err(refused @ (PoolError::Decode(_) | PoolError::Sender(_))) => return Err(refused),
                    Err(refused) => self.context.metrics.pool_refused(refused.reason()),
                }
            }
            self.handle_events();
        }
        Ok(())
    }

    fn punish(&self, peer: &NodeId, error: &PoolError) {
        self.context.metrics.message_refused("malformed");
        warn!(peer = %peer.short(), "transactions of a peer are malformed: {error}");
        self.context.group_sender.network().punish(peer);
    }
}

pub(crate) fn carried(origin: Origin, recovered: &RecoveredTransaction) -> Carried {
    Carried {
        client: origin.number(),
        raw: recovered.transaction.raw().clone(),
    }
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
