//! Carries out the outputs of the consensus state machine: writes the vote log, sends messages, sets timers and queues
//! jobs for the executor.

use std::sync::atomic::Ordering;

use althing_consensus::{Input, Output, PersistId, Record, To};
use althing_types::{Bytes, HaltCause};
use tracing::{debug, error};

use super::Driver;
use crate::halt_reason::HaltReason;
use crate::job::Job;
use crate::sync::SyncEvent;

impl Driver {
    /// Applies outputs in order. The records of one step share a disk sync, and dependent messages are sent after it.
    pub(super) fn apply(&mut self, outputs: Vec<Output>) -> Result<(), HaltReason> {
        let mut persisted: Option<PersistId> = None;
        let mut unsynced = false;
        for output in outputs {
            match output {
                Output::Persist { id, height, record } => {
                    if height < Record::FORGOTTEN && !std::mem::replace(&mut self.has_voted, true) {
                        let renewed = self.context.incarnation.renew(&*self.context.host);
                        renewed
                            .map_err(|error| HaltReason::storage(error).context("renew the vote log's incarnation"))?;
                    }
                    if self.start_log.persisted(height, &record) {
                        self.vote_log.supersede(height, &record)?;
                    } else {
                        self.vote_log.append(height, &record)?;
                    }
                    if self.abstention.persisted(height) {
                        self.context.voted.store(true, Ordering::Relaxed);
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
                other => self.apply_one(other)?,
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
        let started = self.context.clock.monotonic();
        self.vote_log.sync()?;
        self.context
            .metrics
            .votes_synced(self.context.clock.elapsed(started).as_secs_f64());
        Ok(())
    }

    fn send(&mut self, to: To, message: Bytes) {
        let message = self.compact(to, &message).unwrap_or(message);
        match to {
            To::All => self.context.group_sender.consensus_to_all(message),
            To::One(peer) => self.context.group_sender.consensus_to(&peer, message),
        }
    }

    fn apply_one(&mut self, output: Output) -> Result<(), HaltReason> {
        match output {
            Output::Timer { timer, after_ms } => {
                self.timers.set(timer, self.context.clock.monotonic_ms() + after_ms);
            }
            Output::Cancel { timer } => self.timers.cancel(timer),
            Output::Build {
                slot,
                parent,
                may_be_empty,
            } => {
                let period_ms = self.context.active_config.config().heartbeat_ms;
                let now_ms = self.context.clock.monotonic_ms();
                let may_be_empty = may_be_empty || self.heartbeat.is_due(period_ms, now_ms);
                self.job(Job::Build {
                    slot,
                    parent,
                    may_be_empty,
                });
            }
            Output::Execute { parent, candidate } => self.job(Job::Execute { parent, candidate }),
            Output::Discard(hash) => {
                self.context.execution.cancel(&hash);
                self.job(Job::Discard(hash));
            }
            Output::Commit {
                hash,
                candidate,
                certificate,
            } => {
                self.block_debts.forgive(hash);
                self.decided = candidate.height;
                self.heartbeat.restart(self.context.clock.monotonic_ms());
                self.context.metrics.view(self.context.consensus.load().failed_rounds);
                self.job(Job::Commit { candidate, certificate });
            }
            // The block is being rebuilt from a compact message. If the missing transactions do not arrive, sync soon
            // fetches the block by itself.
            Output::Fetch { hash: Some(hash), .. } if self.rebuilds.awaits(&hash) => {}
            Output::Fetch { height, hash: _, from } => {
                debug!(height, peers = from.len(), "consensus asks for blocks");
                self.context.sync.try_send(SyncEvent::Fetch);
            }
            Output::Evidence(evidence) => {
                self.context.metrics.evidence(&evidence);
                if self
                    .accusations
                    .admits(evidence.offender, self.context.clock.monotonic_ms())
                {
                    error!(alarm = "equivocation", offender = %evidence.offender, "a sealer signed two conflicting messages: {evidence:?}");
                }
            }
            Output::Refused { sender, reason } => {
                self.context.metrics.consensus_refused(&sender, reason);
                debug!(sender = %sender.short(), reason = reason.name(), "the consensus refused a message");
            }
            Output::Halt { height, hash, reason } => {
                let refused = self.refused.filter(|(refused, _)| *refused == hash);
                return Err(HaltReason::new(
                    refused.map_or(HaltCause::Divergence, |(_, cause)| cause),
                    format!("block {height} {hash} is certified, and this node computes a different result: {reason}"),
                ));
            }
            Output::Persist { .. } | Output::Send { .. } => {}
        }
        Ok(())
    }
}
