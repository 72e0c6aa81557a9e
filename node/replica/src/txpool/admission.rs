//! Validates a transaction before it enters the pool, as far as that is possible without the pool's lock and the
//! account state.

use std::sync::Arc;

use alloy_consensus::Transaction as _;
use althing_crypto::Suite;
use althing_execution::{
    ChainIds, InvalidReason, Rules, SenderError, calls_recover, check_stateless, is_replay_protected, recover,
    signed_digest,
};
use althing_types::transaction::Envelope;
use althing_types::{Bytes, DecodeError, RecoveredTransaction, Transaction, U256};

use super::scheduler::Origin;
use super::senders::Senders;
use crate::block::active_config::ActiveConfig;
use crate::block::used_ids::UsedIds;

/// The minimum number of encoded bytes that a transaction must have per EIP-7702 authorisation.
///
/// A signed authorisation has about 92 bytes. An unsigned one has 27 but takes five times that in memory, which the
/// pool does not count.
const AUTHORIZATION_BYTES_MIN: usize = 64;

/// The reason why the pool refuses a transaction. Ethereum tools match the beginnings of these texts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PoolError {
    #[error("already known")]
    AlreadyKnown,
    /// The nonce is too far ahead of the account's.
    #[error(
        "nonce too high: next nonce {next}, tx nonce {found}; the pool accepts a nonce at most {ahead} ahead of the next"
    )]
    NonceTooFar {
        /// The account's next nonce.
        next: u64,
        found: u64,
        /// How far a transaction's nonce may be ahead of the account's next nonce.
        ahead: u64,
    },
    /// A pending transaction with this nonce offers at least the same tip.
    #[error("replacement transaction underpriced")]
    ReplacementUnderpriced,
    /// The sender has another pending transaction with this randomid (FISCO's random nonce).
    #[error(
        "randomid already used: another transaction of the account with randomid {0} is already in this node's pool"
    )]
    RandomIdWaits(U256),
    /// The transaction is valid on any chain (it lacks EIP-155 protection, or has an authorisation for chain id 0), so
    /// it could be replayed in another group.
    #[error(
        "only replay-protected (EIP-155) transactions are accepted; sign the transaction and its authorisations for chain id {accepted}, or set [tx_pool] allow_unprotected_txs on this node"
    )]
    Unprotected {
        /// The group's chain id.
        accepted: u64,
    },
    /// The transaction's priority fee exceeds its maximum fee, which EIP-1559 forbids.
    #[error("max priority fee per gas higher than max fee per gas")]
    TipAboveCap,
    /// Executing the transaction has repeatedly exceeded a block's time budget.
    #[error("transaction takes longer than a block may; split its work into several transactions")]
    TooLong,
    /// The transaction has made the execution of a block fail on this node.
    #[error(
        "transaction triggers a fault in block execution; tell the node's administrator, and send a different transaction"
    )]
    Faulty,
    /// The transaction calls the governance contract's `recover()`. Only a block's leader may make that call, from its
    /// installed quorum-recovery file.
    #[error("recover() is not called by a transaction; install the recovery on the nodes (althing recover)")]
    Recovery,
    #[error("txpool is full")]
    Full,
    /// The group is not accepting transactions at the moment, for the given reason.
    #[error("{0}")]
    NotReady(String),
    /// The transaction breaks a validity rule, so no block could include it now.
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
    /// Returns a stable name of the error for use as a metric label.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::AlreadyKnown => "already_known",
            Self::NonceTooFar { .. } => "nonce_too_high",
            Self::ReplacementUnderpriced => "underpriced",
            Self::RandomIdWaits(_) => "randomid_used",
            Self::Unprotected { .. } => "unprotected",
            Self::TipAboveCap => "tip_above_cap",
            Self::TooLong => "too_long",
            Self::Faulty => "faulty",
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

/// A transaction that has passed all checks of [`Admission`].
#[derive(Clone, Debug)]
pub struct Admitted {
    pub recovered: RecoveredTransaction,
    /// The hint with which peers can verify the signature in a batch. It is empty unless this node has just computed it.
    pub hint: Bytes,
}

impl From<RecoveredTransaction> for Admitted {
    fn from(recovered: RecoveredTransaction) -> Self {
        let hint = Bytes::new();
        Self { recovered, hint }
    }
}

/// Validates transactions against a group's rules before they enter the pool.
#[derive(Debug)]
pub struct Admission {
    /// The hash and signature algorithms of the consortium's cryptographic edition (standard or SM).
    pub suite: Arc<dyn Suite>,
    pub rules: Rules,
    /// The group's current configuration, which provides the limits of the next block.
    pub active_config: ActiveConfig,
    /// The randomids (FISCO's replacement for nonces) used in recent blocks, for rejecting replays.
    pub used: UsedIds,
    /// The chain and group identifiers that transactions must carry.
    pub ids: ChainIds,
    /// A cache of the sender addresses that were recovered from signatures.
    pub senders: Senders,
    /// Whether this node's clients may submit transactions without a chain id. Such transactions are always accepted
    /// from peers, because the setting of the node that first received them applies.
    pub allow_unprotected: bool,
}

impl Admission {
    /// Decodes a transaction, validates it and recovers its sender. This is the expensive part of admission, and does
    /// not need the pool's lock.
    ///
    /// # Errors
    ///
    /// Fails if the transaction is malformed, has an invalid signature, or breaks a rule of the group or the pool.
    pub fn admit(&self, raw: Bytes, origin: Origin) -> Result<Admitted, PoolError> {
        let transaction = self.check(raw, origin)?;
        match self.senders.get(&transaction.hash()) {
            Some(sender) => Ok(RecoveredTransaction { transaction, sender }.into()),
            None => Ok(self.recover_with_hint(transaction)?),
        }
    }

    /// Decodes a transaction and validates everything but its signature.
    pub(crate) fn check(&self, raw: Bytes, origin: Origin) -> Result<Arc<Transaction>, PoolError> {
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
            return Err(InvalidReason::Other(
                "its EIP-7702 authorisations are too short to be signed; sign them".to_owned(),
            )
            .into());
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
        Ok(Arc::new(transaction))
    }

    /// Verifies a signature even if its sender is cached, and returns the transaction with its sender and hint.
    pub(super) fn recover_with_hint(&self, transaction: Arc<Transaction>) -> Result<Admitted, SenderError> {
        let (digest, signature) = signed_digest(self.suite.as_ref(), self.ids.evm, &transaction)?;
        let (sender, hint) = self.suite.recover_account_with_hint(&digest, &signature)?;
        let recovered = RecoveredTransaction { transaction, sender };
        self.senders.insert(&recovered);
        Ok(Admitted { recovered, hint })
    }

    /// Returns the transaction with its sender, recovering the sender from the signature unless it is cached.
    ///
    /// # Errors
    ///
    /// Fails if the signature is invalid or is for another chain.
    pub fn sender(&self, transaction: Arc<Transaction>) -> Result<RecoveredTransaction, SenderError> {
        let recover = |transaction| recover(self.suite.as_ref(), self.ids.evm, transaction);
        self.senders.find(transaction, recover)
    }

    /// Checks that a FISCO transaction can be included before its expiry height (block limit) passes, given `before`
    /// transactions ahead of it. A client that is refused now can sign again, whereas it would keep waiting for a
    /// transaction that is dropped later.
    pub fn check_room(&self, transaction: &Transaction, before: impl FnOnce() -> usize) -> Result<(), PoolError> {
        let Some(fisco) = transaction.fisco() else {
            return Ok(());
        };
        let blocks = before() as u64 / u64::from(self.active_config.config().transactions.max(1));
        Ok(self.used.check_limit(fisco, blocks)?)
    }
}
