//! The governance transactions that the operator sends for an agency: votes and disruption leases. A
//! `GovernanceTransaction` describes one planned transaction, which can be simulated, shown to users and signed.

use std::collections::BTreeMap;
use std::fmt;

use alloy_primitives::Bytes;
use althing_governance::{
    BlockTime, Governance, GovernanceOutcome, GovernanceRefusal, LeaseRequest, Proposal, ProposalId, SeenBlock, abi,
};
use althing_types::{Address, B256, Genesis, NodeId};
use serde::{Serialize, Serializer};

use super::ChainView;
use crate::name::{AgencyName, GroupName};
use crate::pki::{PrivateKey, SignError};
use crate::transaction::{ChainTarget, SignedTransaction, UnsignedTransaction, sign};

/// The `reason` value that marks a lease (on-chain permission to take a node down) as about to be given back. The
/// operator gives a lease back only once the chain shows this mark. Otherwise a delayed transaction could end a lease
/// under which the node has just been taken down again (ADR 0015).
pub const RETURNING: &str = "Returning";

/// A planned governance transaction, to be signed by one agency's governance account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GovernanceTransaction {
    /// The group to which the transaction is sent.
    pub group: GroupName,
    /// The chain id, group id and block height for which the transaction was planned.
    pub chain: ChainTarget,
    /// The hash of the block at that height. The call names the block, and expires soon after it (ADR 0030).
    pub block_hash: B256,
    pub agency: AgencyName,
    pub call: Call,
    /// What the call concerns, for messages: the proposal of a vote, and otherwise the name of its subject.
    pub subject: String,
}

impl ChainTarget {
    /// Returns the parameters for building a group's transactions, from its genesis and its observed state.
    pub const fn of(genesis: &Genesis, view: &ChainView) -> Self {
        Self {
            chain_id: genesis.chain_id,
            group: genesis.group_id,
            height: view.now.height,
        }
    }
}

/// Groups planned transactions by their group and sending agency, preserving their order.
pub fn by_account(
    transactions: &[GovernanceTransaction],
) -> BTreeMap<(GroupName, AgencyName), Vec<GovernanceTransaction>> {
    let mut grouped: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for transaction in transactions {
        let account = (transaction.group.clone(), transaction.agency.clone());
        grouped.entry(account).or_default().push(transaction.clone());
    }
    grouped
}

/// Signs one account's planned transactions for one group with `key`. A group includes the same call, planned
/// at the same block, only once.
pub fn sign_transactions(
    transactions: &[GovernanceTransaction],
    key: &PrivateKey,
) -> Result<Vec<SignedTransaction>, SignError> {
    let messages = transactions.iter().map(|transaction| UnsignedTransaction {
        chain: transaction.chain,
        to: abi::ADDRESS,
        input: transaction.call.input(SeenBlock {
            height: transaction.chain.height,
            hash: transaction.block_hash,
        }),
    });
    messages.map(|message| sign(key, &message)).collect()
}

/// A call to the governance contract. A call that depends on the chain's state carries that precondition, and the chain
/// refuses it if the state has changed. A stale call therefore has no effect, however late or often it arrives (ADR
/// 0030).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Casts a vote for a proposal. The chain accepts it only if the change numbers are current, and neither the
    /// committee nor the account's vote on these subjects has changed since the block that the transaction names.
    Vote(Proposal),
    /// Withdraws all open votes of the account, and voids every call that it has signed so far.
    WithdrawAll,
    /// Withdraws the account's vote for a proposal.
    Withdraw {
        id: ProposalId,
        /// The block that recorded the vote to withdraw. It prevents withdrawing a newer vote that a person has cast
        /// since.
        voted_in: u64,
    },
    /// Resumes the role changes of a passed proposal that the chain had set aside because their next step was blocked.
    Advance(ProposalId),
    /// Requests or extends a lease to take a node down, or marks it for return. The request names the lease that it
    /// expects on the chain.
    RequestLease(LeaseRequest),
    /// Gives back the lease that allowed taking `node` down.
    ReturnLease {
        node: NodeId,
        /// The block in which the on-chain restart lease was requested. The chain refuses the call if the current lease
        /// is another one.
        asked_in: u64,
    },
}

impl Call {
    /// Returns the ABI-encoded call data for the governance contract at [`abi::ADDRESS`].
    fn input(&self, seen: SeenBlock) -> Bytes {
        match self {
            Self::Vote(proposal) => abi::vote(proposal, seen),
            Self::WithdrawAll => abi::withdraw_all(seen),
            Self::Withdraw { id, voted_in } => abi::withdraw(*id, *voted_in, seen),
            Self::Advance(id) => abi::advance(*id, seen),
            Self::RequestLease(request) => abi::ask_lease(request, seen),
            Self::ReturnLease { node, asked_in } => abi::return_lease(node, *asked_in, seen),
        }
    }

    /// Applies the call, as signed by `account` at height `seen`, to an in-memory copy of the governance state. It
    /// assumes that the call names the right hash and has neither expired nor been voided.
    ///
    /// # Errors
    ///
    /// Returns the refusal that the real chain would give.
    pub fn simulate(
        &self,
        chain: &mut Governance,
        now: BlockTime,
        account: Address,
        seen: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        match self {
            Self::Vote(proposal) => chain.vote(now, account, proposal, seen),
            Self::WithdrawAll => chain.withdraw_all(now, account),
            Self::Withdraw { id, voted_in } => chain.withdraw(now, account, *id, *voted_in),
            Self::Advance(id) => chain.advance(now, account, *id),
            Self::RequestLease(request) => chain.ask_lease(now, account, request),
            Self::ReturnLease { node, asked_in } => chain.return_lease(now, account, *node, *asked_in),
        }
    }
}

impl fmt::Display for GovernanceTransaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            group, agency, subject, ..
        } = self;
        match &self.call {
            Call::Vote(proposal) => match proposal.changes() {
                [change] => write!(f, "{agency} votes in {group}: {subject} (change {})", change.number),
                changes => write!(f, "{agency} votes in {group}: {subject} ({} changes)", changes.len()),
            },
            Call::Withdraw { .. } => write!(f, "{agency} takes its vote on {subject} in {group} back"),
            Call::WithdrawAll => write!(f, "{agency} withdraws all its votes in {group}"),
            Call::Advance(_) => write!(f, "{agency} resumes the change of {subject} in {group}"),
            Call::RequestLease(request) if request.reason == RETURNING => {
                write!(
                    f,
                    "{agency} tells {group} that {subject} no longer needs its turn to be down (the restart lease)"
                )
            }
            Call::RequestLease(_) => {
                write!(
                    f,
                    "{agency} asks {group} for a turn to take {subject} down, so that not too many sealers are down at once (the restart lease)"
                )
            }
            Call::ReturnLease { .. } => write!(
                f,
                "{agency} gives back the restart lease of {group} for {subject}, so other sealers may restart"
            ),
        }
    }
}

/// Serialises the planned transaction as its human-readable description.
impl Serialize for GovernanceTransaction {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
