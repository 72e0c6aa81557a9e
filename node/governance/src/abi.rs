//! The Solidity interface of the governance contract at 0x1100, and functions that encode calls to it. The node and its
//! clients share both.

use alloy_primitives::Bytes;
use alloy_sol_types::{SolCall, sol};
use althing_types::{NodeId, Recovery};

use crate::{LeaseRequest, Proposal, ProposalId, SeenBlock};

/// The address of the governance system contract.
pub const ADDRESS: althing_types::Address = alloy_primitives::address!("0000000000000000000000000000000000001100");

sol! {
    #![sol(extra_derives(Debug))]
    /// The functions of the governance contract. Those for seats end with `seen` and `seenHash`, the height and the hash
    /// of the newest block that the signer knew.
    interface Interface {
        /// Votes for a proposal, and opens it if it has no vote yet. `changes` is the whole list, in the form that
        /// [`crate::Proposal::parse`] reads.
        ///
        /// The vote is refused if, after block `seen`, the committee has changed, or the account has voted for a proposal
        /// with the same subjects or withdrawn such a vote.
        function vote(string title, string changes, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote for the proposal `id`, if it was cast in block `votedIn`.
        function withdraw(bytes32 id, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws all open votes of the caller, and voids every call that it has signed before the current block.
        function withdrawAll(uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Retries the role changes of a passed proposal that were set aside after being blocked for too long, for
        /// example by too few live sealers.
        function advance(bytes32 id, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Submits a liveness attestation: a node's signed statement that it is running, has the given block, and
        /// supports the protocol versions up to `version`.
        function alive(string node, uint64 height, bytes32 blockHash, uint32 version, bytes signature) returns (int256 code, string reason);
        /// Requests a lease to take a node down until `untilMs`, in milliseconds since 1970.
        ///
        /// `askedIn` is 0 for a new lease. To renew a lease, its holder passes the height of the block in which it was
        /// requested. If another account holds the lease or is next, the caller joins the queue.
        function askLease(string node, string reason, uint64 untilMs, bool pause, uint64 askedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Releases the caller's node-restart lease on a node, if it was requested in block `askedIn`.
        function returnLease(string node, uint64 askedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Restarts a group that has permanently lost its quorum, as the encoded [`althing_types::Recovery`] specifies.
        /// Only the first transaction of a block may call it, and the node that builds the block adds that transaction.
        function recover(bytes document) returns (int256 code, string reason);
        /// Returns the whole governance state, in the format of [`crate::Governance::encode`].
        function state() view returns (bytes);
    }

    /// Althing's additional functions at 0x1005, with which administrators manage their lists of accounts for the
    /// permissions `send` and `deploy`. A refused call reverts with an error message.
    interface Lists {
        /// Adds accounts to the caller's list for a permission, and returns how many were new. The caller must be an
        /// administrator of that permission.
        function addAccounts(string permission, address[] accounts) returns (uint256);
        /// Removes accounts from the caller's list for a permission, and returns how many had been on it.
        function removeAccounts(string permission, address[] accounts) returns (uint256);
        /// Returns up to [`LISTED_MAX`] accounts of an administrator's list for a permission, skipping the first
        /// `skip`.
        function listAccounts(string permission, address administrator, uint64 skip) view returns (address[]);
        /// Returns whether an account has the permission, either by a committee vote or through an administrator's list
        /// of accounts.
        function isPermitted(string permission, address account) view returns (bool);
    }
}

/// The maximum number of accounts that one call of `listAccounts` returns.
pub const LISTED_MAX: u64 = 1_000;

pub use Interface::*;

/// The Solidity signatures of the governance contract's functions.
pub const FUNCTIONS: &[&str] = InterfaceCalls::SIGNATURES;

/// Encodes the governance contract call that casts a vote for `proposal`.
pub fn vote(proposal: &Proposal, seen: SeenBlock) -> Bytes {
    let call = voteCall {
        title: proposal.title().to_owned(),
        changes: proposal.changes_text(),
        seen: seen.height,
        seenHash: seen.hash,
    };
    call.abi_encode().into()
}

/// Encodes the withdrawal of the vote for the proposal `id` that was cast at height `voted_in`.
pub fn withdraw(id: ProposalId, voted_in: u64, seen: SeenBlock) -> Bytes {
    withdrawCall::new((id, voted_in, seen.height, seen.hash))
        .abi_encode()
        .into()
}

/// Encodes the call that withdraws all open votes of its signer, and voids the signer's earlier calls.
pub fn withdraw_all(seen: SeenBlock) -> Bytes {
    withdrawAllCall::new((seen.height, seen.hash)).abi_encode().into()
}

/// Encodes the call that retries the deferred role changes of the proposal `id`.
pub fn advance(id: ProposalId, seen: SeenBlock) -> Bytes {
    advanceCall::new((id, seen.height, seen.hash)).abi_encode().into()
}

/// Encodes the request for a lease to take a node down.
pub fn ask_lease(request: &LeaseRequest, seen: SeenBlock) -> Bytes {
    let call = askLeaseCall {
        node: request.node.to_string(),
        reason: request.reason.clone(),
        untilMs: request.until_ms,
        pause: request.pause,
        askedIn: request.asked_in,
        seen: seen.height,
        seenHash: seen.hash,
    };
    call.abi_encode().into()
}

/// Encodes the call that releases the node-restart lease that was requested at height `asked_in`.
pub fn return_lease(node: &NodeId, asked_in: u64, seen: SeenBlock) -> Bytes {
    let call = returnLeaseCall {
        node: node.to_string(),
        askedIn: asked_in,
        seen: seen.height,
        seenHash: seen.hash,
    };
    call.abi_encode().into()
}

/// Extracts the quorum-recovery document from the input of a `recover` call, or returns `None` if it is malformed. The
/// function selector is not checked, because it differs between the cryptographic editions (standard and SM).
pub fn decode_recover(input: &[u8]) -> Option<Recovery> {
    let call = recoverCall::abi_decode_raw(input.get(4..)?).ok()?;
    Recovery::decode(&call.document).ok()
}

/// Extracts the code and the reason from the return data of a vote or a withdrawal, or returns `None` if that is malformed.
pub fn decode_result(answer: &[u8]) -> Option<(i64, String)> {
    let result = voteCall::abi_decode_returns(answer).ok()?;
    Some((result.code.try_into().ok()?, result.reason))
}

/// Encodes the query for the whole governance state.
pub fn state() -> Bytes {
    stateCall {}.abi_encode().into()
}

/// Extracts the encoded governance state from the return data of the [`state`] call, or returns `None` if that is
/// malformed.
pub fn decode_state(answer: &[u8]) -> Option<Bytes> {
    stateCall::abi_decode_returns(answer).ok()
}
