//! Sends and receives *compact messages*: consensus messages in which a block's transactions are replaced by short
//! identifiers.
//!
//! The receiver rebuilds the block from its own pool and requests the transactions that it lacks. The rules are in
//! [`althing_replication::compact`]; this module connects them to the pool, the network and message validation.

use althing_consensus::{MessageRefusal, Settings, Timer, To, open_envelope};
use althing_replication::compact::{Answer, Compact, Enclosed, Message, Named, Request, SAVING_MIN, Source, Step};
use althing_replication::rollback_check;
use althing_types::{Block, Bytes, DecodeError, NodeId};

use super::Driver;
use super::block_debts::Debtor;
use crate::env::CpuTimer;
use crate::halt_reason::HaltReason;

impl Driver {
    /// Returns the compact form of an outgoing message, with short identifiers in place of the block's transactions.
    /// Returns `None` if the message has no block or too little would be saved.
    pub(super) fn compact(&mut self, to: To, message: &Bytes) -> Option<Bytes> {
        if message.len() < SAVING_MIN {
            return None;
        }
        let cpu = self.context.clock.cpu_timer();
        let context = &self.context;
        let (_, inner) = open_envelope(message);
        let parsed = context.protocol.read_message(&inner, self.limits()).ok()?;
        let (role, (hash, bytes)) = parsed.block_role().zip(parsed.block())?;
        let block = context.blocks.get(&hash, bytes).ok()?;
        let mut enclosed = Enclosed {
            role,
            height: block.height(),
            hash,
            bytes,
            named: named(&block),
        };
        context
            .pool
            .with(|pool| enclosed.keep_shared(|hash| pool.contains(hash)));
        let compact = self.offers.compact(to, message, &enclosed, context.suite.hash_fn());
        context.metrics.stage("compact", cpu.seconds());
        compact
    }

    /// Decodes and dispatches a frame that a peer sent to the consensus task: a consensus message, a message of the
    /// compact block protocol, or a message that checks whether a sealer's external database has lost votes.
    pub(super) fn receive(&mut self, peer: &NodeId, payload: &Bytes) -> Result<(), HaltReason> {
        let taken = match Message::decode(payload) {
            Ok(None) => match rollback_check::Message::decode(payload) {
                Ok(None) => return self.message(peer, payload, None),
                Ok(Some(message)) => return self.receive_vote_sequence(peer, message),
                Err(error) => Err(malformed(error)),
            },
            Ok(Some(Message::Compact(compact))) => self.take_compact(peer, compact),
            Ok(Some(Message::Request(request))) => self.take_request(peer, request),
            Ok(Some(Message::Answer(answer))) => self.take_answer(peer, &answer),
            Err(error) => Err(malformed(error)),
        };
        if let Err(refusal) = taken {
            self.refuse(peer, &refusal);
        }
        self.rebuild()
    }

    fn take_compact(&mut self, peer: &NodeId, compact: Compact) -> Result<(), MessageRefusal> {
        let found = compact.bytes;
        let accepted = self.limits().block_bytes;
        if found > accepted {
            let what = "the block of a compact message";
            return Err(malformed(DecodeError::TooLong { what, found, accepted }));
        }
        if !compact.is_of_use_at(self.context.consensus.load().height) {
            return Ok(());
        }
        let peer = *peer;
        let role = compact.role();
        let sealers = self.next_sealers();
        self.admit_block(Debtor { peer, role }, &sealers)?;
        let source = Source {
            peer,
            role,
            is_sealer: sealers.contains(&peer),
        };
        let cpu = self.context.clock.cpu_timer();
        let times = self.rebuild_times();
        let decoded = self.context.blocks.cached(&compact.block);
        let decoded = decoded.as_deref().map(named).unwrap_or_default();
        self.context.pool.with(|pool| {
            self.rebuilds.begin(source, compact, decoded, times, &|id| {
                pool.only_with_prefix(&id).map(Named::from)
            });
        });
        self.charge_rebuild(source, &cpu);
        Ok(())
    }

    fn take_request(&mut self, peer: &NodeId, request: Request) -> Result<(), MessageRefusal> {
        let failed_rounds = self.context.consensus.load().failed_rounds;
        let group_sender = &self.context.group_sender;
        if let Some(answer) =
            self.offers
                .answer(*peer, request, failed_rounds, group_sender.network().queued_bytes(peer))?
        {
            group_sender.consensus_to(peer, answer);
        }
        Ok(())
    }

    fn take_answer(&mut self, peer: &NodeId, answer: &Answer) -> Result<(), MessageRefusal> {
        let cpu = self.context.clock.cpu_timer();
        let now_ms = self.context.clock.monotonic_ms();
        let awaited = self
            .rebuilds
            .answered(peer, answer, now_ms, self.context.suite.hash_fn());
        if let Some(source) = awaited.map_err(malformed)? {
            self.charge_rebuild(source, &cpu);
        }
        Ok(())
    }

    /// Advances the rebuilding of compact messages, whose blocks have short ids in place of transactions: passes
    /// complete messages to the consensus, and requests transactions that have been missing for too long.
    ///
    /// A sender's votes are not held back behind its incomplete proposal, because the votes of other sealers can
    /// overtake a proposal anyway.
    pub(super) fn rebuild(&mut self) -> Result<(), HaltReason> {
        if self.rebuilds.is_empty() {
            return Ok(());
        }
        self.rebuilds.retain(self.context.consensus.load().height);
        let now_ms = self.context.clock.monotonic_ms();
        self.context.pool.with(|pool| {
            self.rebuilds
                .look(now_ms, &|id| pool.only_with_prefix(&id).map(Named::from));
        });
        loop {
            let cpu = self.context.clock.cpu_timer();
            let Some((source, step)) = self.rebuilds.step(now_ms, self.context.suite.hash_fn()) else {
                return Ok(());
            };
            self.charge_rebuild(source, &cpu);
            match step {
                Step::Ask { request, misses } => {
                    self.context.metrics.compact(0, misses);
                    self.context.group_sender.consensus_to(&source.peer, request);
                }
                Step::Rebuilt { message, hits } => {
                    self.context.metrics.compact(hits, 0);
                    self.message(&source.peer, &message, Some(source.role))?;
                }
                Step::Failed(error) => self.refuse(&source.peer, &malformed(error)),
            }
        }
    }

    /// Returns the current monotonic time and the time left in the consensus round, both in milliseconds.
    fn rebuild_times(&self) -> (u64, u64) {
        let now_ms = self.context.clock.monotonic_ms();
        let left_ms = match self.timers.deadline(Timer::Round) {
            Some(end_ms) => end_ms.saturating_sub(now_ms),
            None => Settings::with_timeout_ms(self.timeout_ms).round_ms(self.context.consensus.load().failed_rounds),
        };
        (now_ms, left_ms)
    }

    fn charge_rebuild(&mut self, Source { peer, role, .. }: Source, cpu: &CpuTimer) {
        let seconds = cpu.seconds();
        let now_ms = self.context.clock.monotonic_ms();
        self.context.metrics.stage("compact", seconds);
        self.block_debts
            .add(Debtor { peer, role }, (seconds * 1e6) as u64, now_ms);
    }
}

fn named(block: &Block) -> Vec<Named> {
    block.transactions.iter().map(|it| it.as_ref().into()).collect()
}

fn malformed(error: DecodeError) -> MessageRefusal {
    MessageRefusal::Malformed(error.into())
}
