//! Builds JSON-RPC errors with the codes and messages that FISCO's clients expect.

use althing_types::rpc_code::{GROUP_MISSING, INTERNAL, NOT_IN_GROUP, NOT_ON_ALLOWLIST, NOT_READY};
use althing_types::text::shortened;

use crate::backend::{BackendError, GroupUnavailable, SubmitError};
use crate::error::RpcError;
use crate::fisco::result::{refusal_status, status_name};

/// FISCO's error code for an unknown block hash.
const BLOCK_HASH_MISSING: i32 = -40003;
/// FISCO's error code for a block number above the head.
const BLOCK_NUMBER_MISSING: i32 = -40004;
/// FISCO's error code for a transaction index that is out of range.
const TRANSACTION_INDEX: i32 = -40005;
/// FISCO's error code for a `call` without a `from` address.
const CALL_WITHOUT_FROM: i32 = -40006;
/// FISCO's error code for `getPbftView` in a group whose consensus has no views.
const NO_VIEW: i32 = -40007;
/// FISCO's error code for an unknown system configuration key.
const SYSTEM_CONFIG: i32 = -40008;
/// The error code for a range of receipts that starts after a block's last receipt.
const RECEIPT_INDEX: i32 = -40099;

/// The error code for an attempt to change groups by RPC when that is disabled, or to change peers, which is never
/// allowed.
const NO_DYNAMIC_GROUPS: i32 = -100_001;

pub(super) fn no_dynamic_groups() -> RpcError {
    let message = "config.ini [rpc] disable_dynamic_group=true: the groups of this node are changed by its files only";
    RpcError::new(NO_DYNAMIC_GROUPS, message)
}

pub(super) fn no_dynamic_peers() -> RpcError {
    let message = "peers are not changed by RPC: they follow from the manifests. On a node that is configured by hand, edit nodes.json, \
                   which it reads again while it runs";
    RpcError::new(NO_DYNAMIC_GROUPS, message)
}

pub(crate) fn group(error: GroupUnavailable) -> RpcError {
    let code = match error {
        GroupUnavailable::Missing(_) => GROUP_MISSING,
        GroupUnavailable::NotMember(_) => NOT_IN_GROUP,
        GroupUnavailable::NotReady(_) => NOT_READY,
        GroupUnavailable::NotOnAllowlist(_) => NOT_ON_ALLOWLIST,
        GroupUnavailable::NotPermitted(_)
        | GroupUnavailable::AgencyNotPermitted(_)
        | GroupUnavailable::NotInToken(_) => return error.into(),
    };
    RpcError::new(code, error.to_string())
}

pub(super) fn no_group(found: u64) -> RpcError {
    RpcError::new(
        GROUP_MISSING,
        format!("GroupID does not exist: a group id is 1 to 32767, found {found}"),
    )
}

pub(super) fn backend(error: BackendError) -> RpcError {
    match error {
        BackendError::NotReady(why) => RpcError::new(NOT_READY, why),
        temporary @ (BackendError::Syncing { .. } | BackendError::Forked { .. }) => RpcError {
            code: NOT_READY,
            ..temporary.into()
        },
        BackendError::UnknownBlock(height) => no_block_number(height),
        other => other.into(),
    }
}

/// Converts the pool's rejection of a transaction to a FISCO error. The message starts with FISCO's status name, and
/// `data` is the status number.
pub(crate) fn refused(why: &SubmitError) -> RpcError {
    match refusal_status(why) {
        None => RpcError::new(NOT_READY, why.to_string()),
        Some(status) => RpcError {
            code: INTERNAL,
            message: format!("{}: {why}", status_name(status)),
            data: Some(status.to_string()),
            is_timeout: false,
        },
    }
}

pub(super) fn no_block_hash(hash: impl std::fmt::Display) -> RpcError {
    RpcError::new(BLOCK_HASH_MISSING, format!("BlockHash does not exist: {hash}"))
}

pub(super) fn no_block_number(height: u64) -> RpcError {
    RpcError::new(BLOCK_NUMBER_MISSING, format!("BlockNumber does not exist: {height}"))
}

pub(super) fn no_transaction_index(index: u64, count: usize) -> RpcError {
    RpcError::new(
        TRANSACTION_INDEX,
        format!("TransactionIndex is out of range: {index}, the block has {count} transactions"),
    )
}

pub(super) fn no_receipt_index(from: u64, count: u64) -> RpcError {
    RpcError::new(
        RECEIPT_INDEX,
        format!("from is out of range: {from}, the block has {count} receipts"),
    )
}

pub(super) fn call_without_from() -> RpcError {
    RpcError::new(CALL_WITHOUT_FROM, "Call needs the 'from' field")
}

pub(super) fn no_view() -> RpcError {
    RpcError::new(NO_VIEW, "Only pbft consensus supports the view property")
}

pub(super) fn no_system_config(key: &str) -> RpcError {
    let key = shortened(key, 64);
    RpcError::new(
        SYSTEM_CONFIG,
        format!(
            "Invalid System Config {key:?}; tx_count_limit, tx_gas_limit, consensus_timeout, heartbeat, snapshot_interval and protocol_version are accepted"
        ),
    )
}
