//! The interface of the contract at 0x1100, shared by the node and its clients.

use alloy_primitives::Bytes;
use alloy_sol_types::{SolCall, sol};
use althing_types::{NodeId, Recovery};

use crate::{Ballot, ChangeId, ChangeRequest, LeaseRequest, Subject};

pub const ADDRESS: althing_types::Address = alloy_primitives::address!("0000000000000000000000000000000000001100");

sol! {
    #![sol(extra_derives(Debug))]
    /// The functions of the governance contract.
    interface Interface {
        /// Votes for a role: 0 free, 1 observer, 2 sealer. `number` is the number of the change among those of the node,
        /// `seen` the height of the newest block that was known when it was decided: where the account has voted on it or taken its vote back
        /// since, or the committee was changed, it is void. So are the next six.
        function voteRole(string node, uint8 role, uint64 number, bool force, uint64 seen) returns (int256 code, string reason);
        /// Votes for the weight of a seat; 0 takes it away.
        function voteWeight(address account, uint32 weight, uint64 number, uint64 seen) returns (int256 code, string reason);
        /// Votes for the percentage above which a change passes.
        function voteThreshold(uint32 percent, uint64 number, uint64 seen) returns (int256 code, string reason);
        /// Votes for a value of the system configuration.
        function voteSetting(string key, string value, uint64 number, uint64 seen) returns (int256 code, string reason);
        /// Votes for an account to be an operator, or to be none any more.
        function voteOperator(address account, bool operator, uint64 number, uint64 seen) returns (int256 code, string reason);
        /// Votes for an account to be frozen, or not to be any more.
        function voteAccount(address account, bool frozen, uint64 number, uint64 seen) returns (int256 code, string reason);
        /// Votes for all entries of `read`, `send` or `deploy`: with commas between them, or `nobody`.
        function votePermission(string permission, string entries, uint64 number, uint64 seen) returns (int256 code, string reason);
        /// Takes a vote on a node's role back: the one of the block of this height, and no other. So do the next six.
        function withdrawRole(string node, uint64 votedIn) returns (int256 code, string reason);
        /// Takes a vote on a seat's weight back.
        function withdrawWeight(address account, uint64 votedIn) returns (int256 code, string reason);
        /// Takes a vote on the threshold back.
        function withdrawThreshold(uint64 votedIn) returns (int256 code, string reason);
        /// Takes a vote on a value of the system configuration back.
        function withdrawSetting(string key, uint64 votedIn) returns (int256 code, string reason);
        /// Takes a vote on whether an account is an operator back.
        function withdrawOperator(address account, uint64 votedIn) returns (int256 code, string reason);
        /// Takes a vote on whether an account is frozen back.
        function withdrawAccount(address account, uint64 votedIn) returns (int256 code, string reason);
        /// Takes a vote on a permission back.
        function withdrawPermission(string permission, uint64 votedIn) returns (int256 code, string reason);
        /// Retries an approved change that was deferred.
        function advance(bytes32 id) returns (int256 code, string reason);
        /// Proves that a node lives, holds a block, and supports the protocol versions up to `version`.
        function alive(string node, uint64 height, bytes32 blockHash, uint32 version, bytes signature) returns (int256 code, string reason);
        /// Asks to disturb a node until then, milliseconds since 1970. `askedIn` is the height of the block in which the lease that is there
        /// was asked for, which only its holder may ask for anew; 0 for a new one. While it is another account's turn, the caller takes a place in line.
        function askLease(string node, string reason, uint64 untilMs, bool pause, uint64 askedIn) returns (int256 code, string reason);
        /// Gives that right back: the one that was asked for in the block of this height, and no other.
        function returnLease(string node, uint64 askedIn) returns (int256 code, string reason);
        /// Goes on after the quorum was lost for ever, as a [`althing_types::Recovery`] says. Only the first transaction of a block may
        /// call it, and it is the node that makes the block that does.
        function recover(bytes document) returns (int256 code, string reason);
        /// The governance state, as [`crate::Governance::encode`] has it.
        function state() view returns (bytes);
    }

    /// Althing's own functions at 0x1005, for the permissions `send` and `deploy`. A refused call reverts with a sentence.
    interface Lists {
        /// Puts accounts on the list of the caller, who must be an administrator. Returns how many were not on it.
        function addAccounts(string permission, address[] accounts) returns (uint256);
        /// Takes them off, and returns how many were on it.
        function removeAccounts(string permission, address[] accounts) returns (uint256);
        /// Up to [`LISTED_MAX`] accounts of a list, after its first `skip`.
        function listAccounts(string permission, address administrator, uint64 skip) view returns (address[]);
        /// Whether an account has the permission, by any entry or list.
        function isPermitted(string permission, address account) view returns (bool);
    }
}

/// The accounts in one answer of `listAccounts`.
pub const LISTED_MAX: u64 = 1_000;

pub use Interface::*;

/// The signatures of its functions.
pub const FUNCTIONS: &[&str] = InterfaceCalls::SIGNATURES;

/// Encodes a vote. `seen` is the newest height that the voter had read.
pub fn vote(ballot: &Ballot, seen: u64) -> Bytes {
    let number = ballot.number;
    let call = match &ballot.request {
        ChangeRequest::Role(node, role) => voteRoleCall {
            node: node.to_string(),
            role: *role as u8,
            number,
            force: ballot.force,
            seen,
        }
        .abi_encode(),
        ChangeRequest::Weight(account, weight) => voteWeightCall {
            account: *account,
            weight: *weight,
            number,
            seen,
        }
        .abi_encode(),
        ChangeRequest::Threshold(percent) => voteThresholdCall {
            percent: *percent,
            number,
            seen,
        }
        .abi_encode(),
        ChangeRequest::Config(key, value) => voteSettingCall {
            key: key.clone(),
            value: value.clone(),
            number,
            seen,
        }
        .abi_encode(),
        ChangeRequest::Operator(account, operator) => voteOperatorCall {
            account: *account,
            operator: *operator,
            number,
            seen,
        }
        .abi_encode(),
        ChangeRequest::Frozen(account, frozen) => voteAccountCall {
            account: *account,
            frozen: *frozen,
            number,
            seen,
        }
        .abi_encode(),
        ChangeRequest::Permission(permission, grantees) => votePermissionCall {
            permission: permission.to_string(),
            entries: grantees.to_string(),
            number,
            seen,
        }
        .abi_encode(),
    };
    call.into()
}

/// Encodes the withdrawal of the vote that was cast at height `voted_in`.
pub fn withdraw(subject: &Subject, voted_in: u64) -> Bytes {
    let call = match subject {
        Subject::Node(node) => withdrawRoleCall {
            node: node.to_string(),
            votedIn: voted_in,
        }
        .abi_encode(),
        Subject::Seat(account) => withdrawWeightCall {
            account: *account,
            votedIn: voted_in,
        }
        .abi_encode(),
        Subject::Threshold => withdrawThresholdCall { votedIn: voted_in }.abi_encode(),
        Subject::Config(key) => withdrawSettingCall {
            key: key.clone(),
            votedIn: voted_in,
        }
        .abi_encode(),
        Subject::Operator(account) => withdrawOperatorCall {
            account: *account,
            votedIn: voted_in,
        }
        .abi_encode(),
        Subject::Permission(permission) => withdrawPermissionCall {
            permission: permission.to_string(),
            votedIn: voted_in,
        }
        .abi_encode(),
        Subject::Account(account) => withdrawAccountCall {
            account: *account,
            votedIn: voted_in,
        }
        .abi_encode(),
    };
    call.into()
}

/// Encodes the retry of a deferred change.
pub fn advance(id: ChangeId) -> Bytes {
    advanceCall { id }.abi_encode().into()
}

/// The call that asks to disturb a node.
pub fn ask_lease(request: &LeaseRequest) -> Bytes {
    let call = askLeaseCall {
        node: request.node.to_string(),
        reason: request.reason.clone(),
        untilMs: request.until_ms,
        pause: request.pause,
        askedIn: request.asked_in,
    };
    call.abi_encode().into()
}

/// Encodes the return of the lease that was requested at height `asked_in`.
pub fn return_lease(node: &NodeId, asked_in: u64) -> Bytes {
    let call = returnLeaseCall {
        node: node.to_string(),
        askedIn: asked_in,
    };
    call.abi_encode().into()
}

/// The document in a call of `recover`, with the selector of either edition.
pub fn decode_recover(input: &[u8]) -> Option<Recovery> {
    let call = recoverCall::abi_decode_raw(input.get(4..)?).ok()?;
    Recovery::decode(&call.document).ok()
}

/// Encodes the query for the whole governance state.
pub fn state() -> Bytes {
    stateCall {}.abi_encode().into()
}

/// The bytes in the answer to [`state`]; none when it is no such answer.
pub fn decode_state(answer: &[u8]) -> Option<Bytes> {
    stateCall::abi_decode_returns(answer).ok()
}
