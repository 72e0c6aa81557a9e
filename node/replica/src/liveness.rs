//! Submits *liveness attestations*: signed transactions which state that this node is running, is in sync and may vote,
//! and which protocol versions and extensions it supports. They are sent while a pending change on the chain requires them
//! (spec/ledger.md 4).
//!
//! A node that abstains from voting (spec/ledger.md 3) sends no attestation. A change that relied on it could cost the
//! group its quorum, and the abstention would then never end. The node sends empty transactions instead, because an
//! idle group would not reach the height at which the abstention ends.
//!
//! A node also sends no attestation if its clock is so far behind that it refuses the other sealers' blocks.
//!
//! An empty transaction is also used to probe a group that appears to be stalled (`txpool/standstill.rs`).

use std::sync::Arc;

use althing_consensus::{ConsensusStatus, Settings};
use althing_execution::{GOVERNANCE, alive_call, alive_digest, governance};
use althing_governance::{BlockTime, PROOF_BLOCKS, Role};
use althing_types::extension::Extensions;
use althing_types::{B256, Bytes};
use anyhow::Context as _;
use tracing::{debug, warn};

use crate::context::Context;
use crate::txpool::Origin;

/// The normal interval between two liveness attestations, in milliseconds.
const PAUSE_MS: u64 = 10_000;
/// The initial retry interval, in milliseconds, while the chain lacks a valid liveness attestation from this node. It
/// doubles after each attempt.
const PAUSE_MS_MIN: u64 = 1_000;

/// Submits this node's liveness attestations and empty transactions to one group.
pub(crate) struct Liveness {
    context: Arc<Context>,
    /// Whether the chain requires proof that this node is running, cached with the ledger height at which
    /// `pending_change` computed it.
    checked_at: Option<(u64, PendingChange)>,
    sent_ms: Option<u64>,
    pause: Pause,
}

/// Whether a pending governance change requires this node to attest, in signed transactions, that it is running and in
/// sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PendingChange {
    Nothing,
    /// Liveness attestations are required, and this node's latest one is still valid.
    Proven,
    /// Liveness attestations are required, and the chain has no valid one from this node.
    Unproven,
}

/// The kind of transaction that the node submits on its own behalf.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Submission {
    /// A liveness attestation, which states that the node is running and may vote on the next block.
    Proof,
    /// A transaction without effect, whose only purpose is to make the group produce a block.
    EmptyTransaction,
}

impl Liveness {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        Self {
            context,
            checked_at: None,
            sent_ms: None,
            pause: Pause::default(),
        }
    }

    /// Submits a liveness attestation or an empty transaction if one is due. `behind_ms` is how far this node's clock
    /// lags behind the median of the sealers' clocks.
    pub(crate) fn tick(&mut self, consensus: &ConsensusStatus, behind_ms: i64, now_ms: u64) {
        let pending_change = self.pending_change();
        let pause_ms = self.pause.next_ms(pending_change);
        if self.sent_ms.is_some_and(|at| now_ms.saturating_sub(at) < pause_ms) {
            return;
        }
        let due = due(consensus, pending_change != PendingChange::Nothing, behind_ms);
        let Some(submission) = due.or_else(|| self.probe()) else {
            return;
        };
        self.sent_ms = Some(now_ms);
        self.pause.sent(pending_change);
        self.send(submission);
    }

    /// Submits a *barrier*, an empty transaction with a fresh random number, and returns its hash. The block that
    /// includes it must be newer than the loss of a vote log, so a node that has lost its log uses it to determine when
    /// it may vote again.
    ///
    /// # Errors
    ///
    /// Fails if the system provides no random number or the pool refuses the transaction.
    pub(crate) fn submit_barrier(&self) -> anyhow::Result<B256> {
        let Context {
            account, pool, ledger, ..
        } = &*self.context;
        // With a salt that an earlier process could have used too, a block from before the loss would end the abstention.
        let salt = self.context.host.random()?;
        let raw = account.call(
            account.address(),
            Bytes::new(),
            &salt,
            ledger.head().height + PROOF_BLOCKS,
        );
        Ok(pool.submit(vec![raw], Origin::OWN, ledger).remove(0)?)
    }

    fn probe(&self) -> Option<Submission> {
        let Context {
            pool,
            ledger,
            group_sender,
            halt,
            ..
        } = &*self.context;
        let is_needed = pool.with(|pool| pool.standstill()).needs_probe(ledger.head().height);
        (is_needed && halt.reason().is_none() && group_sender.members().includes_own())
            .then_some(Submission::EmptyTransaction)
    }

    /// Returns whether the chain requires a liveness attestation from this node, and whether it has one. The result is
    /// cached until the next block.
    fn pending_change(&mut self) -> PendingChange {
        let head = self.context.ledger.head();
        if let Some((checked_at, pending_change)) = self.checked_at
            && checked_at == head.height
        {
            return pending_change;
        }
        let found = governance(&self.context.ledger.state_latest());
        let found = found.inspect_err(|error| warn!("the governance state cannot be read: {error}"));
        let now = BlockTime {
            height: head.height,
            unix_ms: head.section.unix_ms,
        };
        let wanted = found
            .ok()
            .flatten()
            .filter(|found| found.needs_proofs() && found.role(&self.context.own) != Role::Free);
        let pending_change = match wanted {
            None => PendingChange::Nothing,
            Some(found) if found.has_current_proof(&self.context.own, self.context.versions.newest(), now) => {
                PendingChange::Proven
            }
            Some(_) => PendingChange::Unproven,
        };
        self.checked_at = Some((head.height, pending_change));
        pending_change
    }

    fn send(&self, submission: Submission) {
        let address = self.context.account.address();
        if self.context.pool.with(|pool| pool.has_of(&address)) {
            debug!("the previous liveness transaction is still pending");
            return;
        }
        let head = self.context.ledger.head();
        let (to, input) = match submission {
            Submission::Proof => match self.proof(head.height, head.hash) {
                Ok(proof) => (GOVERNANCE, proof),
                Err(error) => return debug!("a liveness attestation is not signed: {error}"),
            },
            Submission::EmptyTransaction => (address, Bytes::new()),
        };
        // The attestation would be too old for any block above this limit.
        let raw = self
            .context
            .account
            .call(to, input, &head.hash, head.height + PROOF_BLOCKS);
        let answers = self.context.pool.submit(vec![raw], Origin::OWN, &self.context.ledger);
        for refused in answers.into_iter().filter_map(Result::err) {
            debug!("the pool refused a liveness attestation: {refused}");
        }
    }

    /// Returns the extensions that an attestation covers: those in force, with the awaited one if this program has it.
    fn attested_extensions(&self) -> anyhow::Result<Extensions> {
        let state = governance(&self.context.ledger.state_latest())?.context("there is no governance state")?;
        let has_all = |list: &Extensions| list.active().all(|it| self.context.versions.extension(it).is_ok());
        anyhow::ensure!(
            has_all(state.extensions()),
            "this program lacks an extension of the group"
        );
        Ok(state
            .next_extensions()
            .filter(has_all)
            .unwrap_or_else(|| *state.extensions()))
    }

    fn proof(&self, height: u64, block: B256) -> anyhow::Result<Bytes> {
        let genesis = self.context.ledger.genesis_hash();
        let digest = alive_digest(
            self.context.suite.hash_fn(),
            &genesis,
            &self.context.own,
            height,
            &block,
            self.context.versions.newest(),
            &self.attested_extensions()?,
        );
        let signature = self.context.key.try_sign(digest.as_slice())?;
        Ok(alive_call(
            &self.context.own,
            height,
            block,
            self.context.versions.newest(),
            &signature,
        ))
    }
}

/// The interval between this node's on-chain attestations that it is running. It starts short while the chain lacks a
/// valid one, initially or after a planned restart, and backs off so that a rejected attestation is not resent every
/// second.
struct Pause {
    /// The current retry interval, in milliseconds, while the chain has no valid liveness attestation from this node.
    unproven_ms: u64,
}

impl Default for Pause {
    fn default() -> Self {
        Self {
            unproven_ms: PAUSE_MS_MIN,
        }
    }
}

impl Pause {
    fn next_ms(&mut self, pending_change: PendingChange) -> u64 {
        match pending_change {
            PendingChange::Unproven => self.unproven_ms,
            PendingChange::Nothing | PendingChange::Proven => {
                *self = Self::default();
                PAUSE_MS
            }
        }
    }

    fn sent(&mut self, pending_change: PendingChange) {
        if pending_change == PendingChange::Unproven {
            self.unproven_ms = (2 * self.unproven_ms).min(PAUSE_MS);
        }
    }
}

/// Decides whether the node should submit a liveness attestation, an empty transaction or nothing. `is_waited_for` is
/// true if the chain requires an attestation.
///
/// A node that may not vote, because it may have lost votes, sends at most empty transactions, which advance the chain
/// to the height where it may vote again. The result is `None` while that height is unknown. A node also sends no
/// attestation if its clock is so far off that it would reject the others' blocks because of their time.
fn due(consensus: &ConsensusStatus, is_waited_for: bool, behind_ms: i64) -> Option<Submission> {
    let limits = Settings::default();
    let accepts_timestamps =
        (-limits.behind_ms_max.cast_signed()..=limits.ahead_ms_max.cast_signed()).contains(&behind_ms);
    match consensus
        .abstaining_through
        .filter(|through| *through >= consensus.height)
    {
        None => (is_waited_for && accepts_timestamps).then_some(Submission::Proof),
        Some(u64::MAX) => None,
        Some(_) => (consensus.sealing || is_waited_for).then_some(Submission::EmptyTransaction),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    fn consensus(sealing: bool, abstaining_through: Option<u64>) -> ConsensusStatus {
        ConsensusStatus {
            sealing,
            abstaining_through,
            ..testing::consensus()
        }
    }

    #[test]
    fn voter_sends_proof_when_one_is_awaited() {
        for through in [None, Some(0), Some(10)] {
            for sealing in [false, true] {
                assert_eq!(due(&consensus(sealing, through), true, 0), Some(Submission::Proof));
                assert_eq!(due(&consensus(sealing, through), false, 0), None);
            }
        }
    }

    #[test]
    fn proof_interval_doubles_while_no_proof_is_valid() {
        let mut pause = Pause::default();
        let pauses = std::array::from_fn(|_| {
            let before = pause.next_ms(PendingChange::Unproven);
            pause.sent(PendingChange::Unproven);
            before
        });
        assert_eq!(pauses, [1_000, 2_000, 4_000, 8_000, 10_000, 10_000]);
        // A valid proof resets the back-off.
        assert_eq!(pause.next_ms(PendingChange::Proven), PAUSE_MS);
        pause.sent(PendingChange::Proven);
        assert_eq!(pause.next_ms(PendingChange::Unproven), PAUSE_MS_MIN);
    }

    #[test]
    fn abstaining_node_advances_group_and_sends_no_proof() {
        for through in [11, 12] {
            assert_eq!(
                due(&consensus(true, Some(through)), false, 0),
                Some(Submission::EmptyTransaction)
            );
            assert_eq!(
                due(&consensus(false, Some(through)), true, 0),
                Some(Submission::EmptyTransaction)
            );
            assert_eq!(due(&consensus(false, Some(through)), false, 0), None);
        }
        assert_eq!(due(&consensus(true, Some(u64::MAX)), true, 0), None);
    }

    #[test]
    fn node_sends_no_proof_when_its_clock_makes_it_refuse_blocks() {
        for (behind_ms, submission) in [
            (15_000, Some(Submission::Proof)),
            (15_001, None),
            (300_000, None),
            (i64::MAX, None),
            // A node with a fast clock has its own blocks rejected but still votes for the others', up to an hour.
            (-3_600_000, Some(Submission::Proof)),
            (-3_600_001, None),
        ] {
            for sealing in [false, true] {
                assert_eq!(
                    due(&consensus(sealing, None), true, behind_ms),
                    submission,
                    "{behind_ms}"
                );
            }
        }
        // An abstaining node still sends empty transactions, for the other sealers to include.
        assert_eq!(
            due(&consensus(true, Some(11)), false, 300_000),
            Some(Submission::EmptyTransaction)
        );
    }
}
