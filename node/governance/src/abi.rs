//! The Solidity interface of the governance contract at 0x1100, and functions that encode calls to it. The node and its
//! clients share both.

use alloy_primitives::Bytes;
use alloy_sol_types::{SolCall, sol};
use althing_types::{NodeId, Recovery};

use crate::{Ballot, ChangeId, ChangeRequest, LeaseRequest, SeenBlock, Subject};

/// The address of the governance system contract.
pub const ADDRESS: althing_types::Address = alloy_primitives::address!("0000000000000000000000000000000000001100");

sol! {
    #![sol(extra_derives(Debug))]
    /// The functions of the governance contract. Those for seats end with `seen` and `seenHash`, the height and the hash
    /// of the newest block that the signer knew.
    interface Interface {
        /// Votes to give a node a role: 0 non-member, 1 observer, 2 sealer. `force` skips the liveness checks.
        ///
        /// In every voting function, `number` is the sequence number of the change among those of its subject (the
        /// node, account or setting voted on). The vote is refused if, after block `seen`, the account has voted on the
        /// subject or withdrawn its vote, or the committee has changed.
        function voteRole(string node, uint8 role, uint64 number, bool force, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to set an account's voting weight in the committee. A weight of 0 removes its seat.
        function voteWeight(address account, uint32 weight, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to set the percentage of the committee's weight that a change must exceed to pass.
        function voteThreshold(uint32 percent, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to set a key of the system configuration to `value`.
        function voteSetting(string key, string value, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to grant or revoke an account's operator status, which lets it deploy contracts where that is
        /// restricted.
        function voteOperator(address account, bool operator, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to freeze or unfreeze an account.
        function voteAccount(address account, bool frozen, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to replace all entries of the permission `read`, `send` or `deploy`. `entries` is a comma-separated
        /// list, or `nobody`.
        function votePermission(string permission, string entries, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Votes to set or clear an access rule: `frozen/CONTRACT`, `manager/CONTRACT/ACCOUNT` or
        /// `writer/TABLE/ACCOUNT`.
        function voteAccess(string rule, bool isSet, uint64 number, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on a node's role, if it was cast in block `votedIn`.
        function withdrawRole(string node, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on an account's committee weight, if it was cast in block `votedIn`.
        function withdrawWeight(address account, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on the voting threshold, if it was cast in block `votedIn`.
        function withdrawThreshold(uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on a key of the system configuration, if it was cast in block `votedIn`.
        function withdrawSetting(string key, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on an account's operator status (the permission to deploy contracts), if it was
        /// cast in block `votedIn`.
        function withdrawOperator(address account, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on freezing or unfreezing an account, if it was cast in block `votedIn`.
        function withdrawAccount(address account, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on a permission, if it was cast in block `votedIn`.
        function withdrawPermission(string permission, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws the caller's vote on an access rule, if it was cast in block `votedIn`.
        function withdrawAccess(string rule, uint64 votedIn, uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Withdraws all open votes of the caller, and voids every call that it has signed before the current block.
        function withdrawAll(uint64 seen, bytes32 seenHash) returns (int256 code, string reason);
        /// Retries an approved change of a node's role that was set aside after being blocked for too long, for example
        /// by too few live sealers.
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

/// Encodes the governance contract call that casts a vote.
pub fn vote(ballot: &Ballot, seen: SeenBlock) -> Bytes {
    let number = ballot.number;
    let call = match &ballot.request {
        ChangeRequest::Role(node, role) => voteRoleCall {
            node: node.to_string(),
            role: *role as u8,
            number,
            force: ballot.force,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Weight(account, weight) => voteWeightCall {
            account: *account,
            weight: *weight,
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Threshold(percent) => voteThresholdCall {
            percent: *percent,
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Config(key, value) => voteSettingCall {
            key: key.clone(),
            value: value.clone(),
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Operator(account, operator) => voteOperatorCall {
            account: *account,
            operator: *operator,
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Frozen(account, frozen) => voteAccountCall {
            account: *account,
            frozen: *frozen,
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Access(rule, is_set) => voteAccessCall {
            rule: rule.to_string(),
            isSet: *is_set,
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        ChangeRequest::Permission(permission, grantees) => votePermissionCall {
            permission: permission.to_string(),
            entries: grantees.to_string(),
            number,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
    };
    call.into()
}

/// Encodes the withdrawal of the vote that was cast at height `voted_in`.
pub fn withdraw(subject: &Subject, voted_in: u64, seen: SeenBlock) -> Bytes {
    let call = match subject {
        Subject::Node(node) => withdrawRoleCall {
            node: node.to_string(),
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Seat(account) => withdrawWeightCall {
            account: *account,
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Threshold => withdrawThresholdCall {
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Config(key) => withdrawSettingCall {
            key: key.clone(),
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Operator(account) => withdrawOperatorCall {
            account: *account,
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Permission(permission) => withdrawPermissionCall {
            permission: permission.to_string(),
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Access(rule) => withdrawAccessCall {
            rule: rule.to_string(),
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
        Subject::Account(account) => withdrawAccountCall {
            account: *account,
            votedIn: voted_in,
            seen: seen.height,
            seenHash: seen.hash,
        }
        .abi_encode(),
    };
    call.into()
}

/// Encodes the call that withdraws all open votes of its signer, and voids the signer's earlier calls.
pub fn withdraw_all(seen: SeenBlock) -> Bytes {
    withdrawAllCall::new((seen.height, seen.hash)).abi_encode().into()
}

/// Encodes the call that retries an approved change of a node's role, which was set aside after being blocked for too
/// long.
pub fn advance(id: ChangeId, seen: SeenBlock) -> Bytes {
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
    let result = voteAccessCall::abi_decode_returns(answer).ok()?;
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
