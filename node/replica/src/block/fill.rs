//! Fills a new block with transactions, and records what was tried, so that the attempt can be repeated.

use std::time::Duration;

use althing_execution::{BlockBuilder, InvalidReason, Limit, PushOutcome};
use althing_types::{Address, B256, RecoveredTransaction, StateReader};

use crate::block::error::AssembleError;
use crate::env::Clock;
use crate::txpool::{Offer, Origin};

/// Pool transactions that a newly built block could not include.
#[derive(Debug, Default)]
pub(crate) struct Exclusions {
    /// Transactions that can never be included: the pool drops them.
    pub(crate) unusable: Vec<B256>,
    /// The transaction that was still executing when the leader's time for building the block ran out, if any.
    pub(crate) interrupted: Option<InterruptedTransaction>,
}

/// A transaction that was left out of a block because the leader's time budget ran out during its execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct InterruptedTransaction {
    pub(crate) hash: B256,
    pub(crate) sender: Address,
    /// The CPU time that the transaction had used when it was interrupted, in microseconds.
    pub(crate) micros: u64,
    /// Whether the block was still empty, so that the transaction had the whole time budget to itself.
    pub(crate) was_alone: bool,
}

/// A pool transaction that the leader has tried to add to a block.
#[derive(Clone, Debug)]
pub(crate) struct Tried {
    pub(crate) origin: Origin,
    pub(crate) recovered: RecoveredTransaction,
    pub(crate) fate: Fate,
}

/// What became of a transaction that the leader has tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Its execution has not returned a result.
    Aborted,
    Included,
    /// It was invalid at its position, and was left out.
    Skipped,
    /// It did not fit into the block, and was left out.
    NoRoom,
}

/// The record of one attempt to fill a block. It outlives an error or a panic.
#[derive(Debug, Default)]
pub(crate) struct FillRecord {
    /// The transactions in the order in which they were tried. An interrupted transaction is not among them, because
    /// an interruption cannot be repeated.
    pub(crate) tried: Vec<Tried>,
    pub(crate) exclusions: Exclusions,
    /// Whether the filling came to its end, so that an error arose only when the block was sealed or checked.
    pub(crate) is_complete: bool,
}

/// The pool transactions for one attempt to fill a block.
pub(crate) struct Supply<'a> {
    /// Transactions of an earlier attempt, which come first. Their time has been granted and charged already.
    pub(crate) repeated: &'a [Tried],
    /// New transactions, which are taken while their clients and the block have time left.
    pub(crate) offer: &'a mut Offer,
}

impl FillRecord {
    /// Adds transactions to the block until it is full, none remain or `deadline` has passed.
    pub(crate) fn fill(
        &mut self,
        builder: &mut BlockBuilder<'_>,
        state: &dyn StateReader,
        supply: Supply<'_>,
        clock: &dyn Clock,
        deadline: Duration,
    ) -> Result<(), AssembleError> {
        let Supply { repeated, offer } = supply;
        let mut repeated = repeated.iter();
        while !self.is_complete {
            if let Some(tried) = repeated.next() {
                self.push(builder, state, clock, tried.origin, tried.recovered.clone())?;
                continue;
            }
            builder.speculate(offer.upcoming().take_while(|_| clock.monotonic() < deadline));
            if let Some((origin, recovered)) = offer.take()
                && clock.monotonic() < deadline
            {
                let micros = self.push(builder, state, clock, origin, recovered)?;
                offer.charge(origin, micros + builder.take_time_ahead().as_micros() as u64);
            } else {
                self.is_complete = true;
            }
        }
        Ok(())
    }

    /// Tries one transaction, and returns the CPU time that it took, in microseconds.
    fn push(
        &mut self,
        builder: &mut BlockBuilder<'_>,
        state: &dyn StateReader,
        clock: &dyn Clock,
        origin: Origin,
        recovered: RecoveredTransaction,
    ) -> Result<u64, AssembleError> {
        let hash = recovered.transaction.hash();
        let sender = recovered.sender;
        let index = self.tried.len();
        self.tried.push(Tried {
            origin,
            recovered,
            fate: Fate::Aborted,
        });
        let tried = &mut self.tried[index];
        let cpu = clock.cpu_timer();
        let pushed = builder.try_push(&tried.recovered)?;
        let micros = (cpu.seconds() * 1e6) as u64;
        tried.fate = match pushed {
            PushOutcome::Included { .. } => Fate::Included,
            PushOutcome::Skipped(_) => Fate::Skipped,
            PushOutcome::Full(_) => Fate::NoRoom,
        };
        self.is_complete = tried.fate == Fate::NoRoom;
        match pushed {
            PushOutcome::Skipped(InvalidReason::NonceTooHigh { .. }) => {}
            // A FISCO-format deployment, an authorisation or delegated code in this block used the nonce. The pool drops the transaction
            // only if the block is committed.
            PushOutcome::Skipped(InvalidReason::NonceTooLow { transaction, .. })
                if is_nonce_unused(state, &sender, transaction)? => {}
            PushOutcome::Skipped(_) => self.exclusions.unusable.push(hash),
            PushOutcome::Full(Limit::Time) => {
                self.tried.pop();
                self.exclusions.interrupted = Some(InterruptedTransaction {
                    hash,
                    sender,
                    micros,
                    was_alone: builder.transactions().is_empty(),
                });
            }
            PushOutcome::Included { .. } | PushOutcome::Full(_) => {}
        }
        Ok(micros)
    }
}

/// Returns whether `sender` has not yet used `nonce` in `state`.
fn is_nonce_unused(state: &dyn StateReader, sender: &Address, nonce: u64) -> Result<bool, AssembleError> {
    let account = state.account(sender)?;
    Ok(account.map_or(0, |account| account.nonce) <= nonce)
}
