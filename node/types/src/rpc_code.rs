//! The codes and causes of the node's JSON-RPC errors (docs/reference/json-rpc.md).
//!
//! Ethereum's JSON-RPC uses one code for many different failures. Where a client has to tell them apart, the node puts a
//! cause, one of the strings below, into the error's `data`. Clients match on codes and causes, never on the message.

/// The request is not a valid JSON-RPC request.
pub const INVALID_REQUEST: i32 = -32600;
/// The method does not exist, or is switched off on this node.
pub const METHOD_NOT_FOUND: i32 = -32601;
/// The parameters are invalid.
pub const INVALID_PARAMS: i32 = -32602;
/// The node failed internally.
pub const INTERNAL: i32 = -32603;
/// Ethereum's code for all other errors. Ethereum's tools match the message.
pub const SERVER: i32 = -32000;
/// The requested resource does not exist (EIP-1474).
pub const NOT_FOUND: i32 = -32001;
/// The resource is not available now, or the request timed out (EIP-1474).
pub const UNAVAILABLE: i32 = -32002;
/// The group does not support the request (EIP-1474).
pub const UNSUPPORTED: i32 = -32004;
/// The request exceeds a limit (EIP-1474).
pub const LIMIT_EXCEEDED: i32 = -32005;
/// The request is too long.
pub const OVERSIZED: i32 = -32007;
/// The response would exceed `rpc.max_response_bytes`.
pub const RESPONSE_TOO_LARGE: i32 = -32008;
/// The client is not permitted to make the request (EIP-1193).
pub const UNAUTHORIZED: i32 = 4100;
/// go-ethereum's code for blocks and receipts that were pruned. The data is the number of the node's oldest block.
pub const PRUNED: i32 = 4444;
/// The call reverted. The data is the revert data.
pub const REVERTED: i32 = 3;
/// The transaction is in the pool, but was not committed within the time that the client waits (EIP-7966).
pub const NO_RECEIPT_YET: i32 = 4;

/// FISCO's code for a group that the node does not have.
pub const GROUP_MISSING: i32 = -40001;
/// FISCO's code for a node that is not a member of the group.
pub const NOT_IN_GROUP: i32 = -40009;
/// FISCO's code for a group that is not ready on this node.
pub const NOT_READY: i32 = -40010;
/// FISCO's code for a request that exceeds `flow_control.limit_req`. Ethereum's methods return it too.
pub const OVER_RATE: i32 = -40011;
/// FISCO's code for a client that is not on a group's `sdk_allowlist`. Ethereum's methods return it too.
pub const NOT_ON_ALLOWLIST: i32 = -40012;

/// The cause, in an error's `data`, for state that the node does not have. It is shorter than a hex-encoded Solidity
/// selector, so that no client mistakes it for revert data.
pub const NO_STATE: &str = "NoState";
/// The cause, in an error's `data`, for a nonce that is used although the node cannot show a transaction with it.
pub const NONCE_USED: &str = "NonceUsed";
/// The cause, in an error's `data`, for a block that the node does not have yet.
pub const SYNCING: &str = "Syncing";
/// The cause, in an error's `data`, for the results of a block that is at or above an unsettled fork.
pub const FORKED: &str = "Forked";
/// The cause, in an error's `data`, for a transaction whose hash or randomid is already in the pool or in a block.
pub const DUPLICATE: &str = "Duplicate";

/// The error that marks a transaction's trace as incomplete. In a top call that has failed, it follows the call's own error.
pub const INCOMPLETE_TRACE: &str = "trace is incomplete: it is too large for rpc.max_trace_bytes";
