//! The checks before a transaction enters the pool: all that need neither the lock nor chain state.

use std::sync::Arc;

use alloy_consensus::Transaction as _;
use althing_crypto::Suite;
use althing_execution::{
    ChainIds, InvalidReason, Rules, SenderError, calls_recover, check_stateless, is_replay_protected, recover,
};
use althing_types::transaction::Envelope;
use althing_types::{Bytes, DecodeError, RecoveredTransaction, Transaction, U256};

use super::scheduler::Origin;
use super::senders::Senders;
use crate::block::active_config::ActiveConfig;
use crate::block::used_ids::UsedIds;

/// Bytes that a transaction needs for each of its authorisations. A signed one has about 92. One without a signature has 27, and would take
/// five times that in memory, which the pool does not count.
const AUTHORIZATION_BYTES_MIN: usize = 64;

/// The reason why the pool refuses a transaction. Ethereum tools match the beginnings of these texts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PoolError {
    #[error("already known")]
    AlreadyKnown,
    /// The nonce is too far ahead of the account's.
    #[error("nonce too high: next nonce {next}, tx nonce {found}; at most {ahead} ahead are kept")]
    NonceTooFar {
        /// The account's next nonce.
        next: u64,
        found: u64,
        /// The maximum distance.
        ahead: u64,
    },
    /// A pending transaction with this nonce offers at least the same tip.
    #[error("replacement transaction underpriced")]
    ReplacementUnderpriced,
    /// The sender has another pending transaction with this randomid.
    #[error("randomid already used: another transaction of the account with randomid {0} waits here")]
    RandomIdWaits(U256),
    /// Signed for any chain (before EIP-155, or an authorisation for chain id 0), so that it could be replayed in another group.
    #[error(
        "only replay-protected (EIP-155) transactions are accepted; sign the transaction and its authorisations for chain id {accepted}, or set [tx_pool] allow_unprotected_txs on this node"
    )]
    Unprotected {
        /// The group's chain id.
        accepted: u64,
    },
    /// A tip above the fee cap: no client may sign that (EIP-1559).
    #[error("max priority fee per gas higher than max fee per gas")]
    TipAboveCap,
    /// Its execution repeatedly exceeded a block's time budget.
    #[error("transaction takes longer than a block may; divide its work")]
    TooLong,
    /// Only a leader makes this call, from its recovery file.
    #[error("recover() is not called by a transaction; install the recovery on the nodes (althing recover)")]
    Recovery,
    #[error("txpool is full")]
    Full,
    /// The group takes no transactions now.
    #[error("{0}")]
    NotReady(String),
    /// No block could include it now.
    #[error(transparent)]
    Invalid(#[from] InvalidReason),
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// No sender can be recovered from the signature.
    #[error(transparent)]
    Sender(#[from] SenderError),
    /// The state could not be read.
    #[error("{0}")]
    State(String),
}

impl PoolError {
    /// A stable identifier for metric labels.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::AlreadyKnown => "already_known",
            Self::NonceTooFar { .. } => "nonce_too_high",
            Self::ReplacementUnderpriced => "underpriced",
            Self::RandomIdWaits(_) => "randomid_used",
            Self::Unprotected { .. } => "unprotected",
            Self::TipAboveCap => "tip_above_cap",
            Self::TooLong => "too_long",
            Self::Recovery => "recovery",
            Self::Full => "full",
            Self::NotReady(_) => "not_ready",
            Self::Invalid(InvalidReason::RandomIdUsed(_)) => "randomid_used",
            Self::Invalid(InvalidReason::BlockLimit { .. }) => "block_limit",
            Self::Invalid(InvalidReason::NotPermitted(_)) => "not_permitted",
            Self::Invalid(_) => "invalid",
            Self::Decode(_) => "malformed",
            Self::Sender(_) => "signature",
            Self::State(_) => "state",
        }
    }
}

/// A group's requirements for every transaction.
#[derive(Debug)]
pub struct Admission {
    /// The edition.
    pub suite: Arc<dyn Suite>,
    pub rules: Rules,
    /// The limits of the next block.
    pub active_config: ActiveConfig,
    /// The randomids of the last blocks.
    pub used: UsedIds,
    /// The chain and group identifiers that transactions must carry.
    pub ids: ChainIds,
    /// A cache of recovered senders.
    pub senders: Senders,
    /// Whether this node's clients may send transactions without a chain id. Gossiped ones are accepted: the first node's setting applies.
    pub allow_unprotected: bool,
}

impl Admission {
    /// Decodes, checks and recovers the sender. This is the costly part, free of locks.
    pub fn admit(&self, raw: Bytes, origin: Origin) -> Result<RecoveredTransaction, PoolError> {
        let transaction = Transaction::decode(raw, self.suite.hash_fn())?;
        let config = self.active_config.config();
        // Under an unknown version the group has halted, and nothing in the pool is executed.
        let raised = self.rules.at(config.protocol_version);
        let rules = raised.as_ref().unwrap_or(&self.rules);
        check_stateless(rules, &self.active_config.limits_of(&config), &self.ids, &transaction)?;
        if origin.is_ours() && !self.allow_unprotected && !is_replay_protected(&transaction) {
            return Err(PoolError::Unprotected { accepted: self.ids.evm });
        }
        if transaction.raw().len() < transaction.authorizations().len() * AUTHORIZATION_BYTES_MIN {
            return Err(
                InvalidReason::Other("its authorisations are too short to be signed; sign them".to_owned()).into(),
            );
        }
        if calls_recover(&transaction) {
            return Err(PoolError::Recovery);
        }
        match transaction.envelope() {
            Envelope::Ethereum(envelope) => {
                let tip = envelope.max_priority_fee_per_gas();
                if tip.is_some_and(|tip| tip > envelope.max_fee_per_gas()) {
                    return Err(PoolError::TipAboveCap);
                }
            }
            Envelope::Fisco(fisco) => self.used.check_limit(fisco, 0)?,
        }
        Ok(self.sender(Arc::new(transaction))?)
    }

    /// The sender of a transaction, whose signature is verified once.
    ///
    /// # Errors
    /// The signature is invalid or is for another chain.
    pub fn sender(&self, transaction: Arc<Transaction>) -> Result<RecoveredTransaction, SenderError> {
        let recover = |transaction| recover(self.suite.as_ref(), self.ids.evm, transaction);
        self.senders.find(transaction, recover)
    }

    /// Checks that the block limit can be met with `before` transactions ahead. A client that is refused now can sign again, whereas it
    /// would keep waiting for a transaction that is dropped later.
    pub fn check_room(&self, transaction: &Transaction, before: impl FnOnce() -> usize) -> Result<(), PoolError> {
        let Some(fisco) = transaction.fisco() else {
            return Ok(());
        };
        let blocks = before() as u64 / u64::from(self.active_config.config().transactions.max(1));
        Ok(self.used.check_limit(fisco, blocks)?)
    }
}
