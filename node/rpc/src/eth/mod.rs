//! The handlers of Ethereum's JSON-RPC methods, which present one group as an Ethereum chain. The URL path selects the
//! group.

mod block;
mod by_nonce;
mod call;
mod configuration;
mod ethers;
mod fees;
mod fill;
mod filter_store;
mod filters;
mod listing;
mod logs;
mod node;
mod nonce_queries;
mod objects;
mod parity_trace;
mod pool;
mod proofs;
mod range_advice;
mod raw;
mod receipt_wait;
mod simulate;
mod state;
mod submit;
mod subscribe;
mod trace;
mod transaction;

pub(crate) use filter_store::FilterStore;
pub(crate) use logs::{PageLimits, next_logs};
pub(crate) use nonce_queries::{NonceQueries, may_cache};
pub(crate) use receipt_wait::{MissedHeads, ReceiptWaits};
pub(crate) use subscribe::{HexIds, subscriptions};

use crate::work::Work::{self, AsyncThenRead, Batched, Compute, Now, Read, ReadAfter, Trace, Transport};

/// The names and handlers of the Ethereum methods that concern the node rather than a group.
pub(crate) static OF_NODE: &[(&str, Work)] = &[
    ("web3_clientVersion", Now(node::client_version)),
    ("web3_sha3", Now(node::sha3)),
    ("net_listening", Now(node::listening)),
];

/// The names and handlers of the Ethereum methods that apply to the group in the URL path.
pub(crate) static OF_GROUP: &[(&str, Work)] = &[
    ("net_version", Now(node::net_version)),
    ("net_peerCount", Now(node::peer_count)),
    ("eth_chainId", Now(node::chain_id)),
    ("eth_protocolVersion", Now(node::protocol_version)),
    ("eth_syncing", Now(node::syncing)),
    ("eth_accounts", Now(node::accounts)),
    ("eth_coinbase", Now(node::coinbase)),
    ("eth_mining", Now(node::mining)),
    ("eth_hashrate", Now(node::hashrate)),
    ("eth_config", Now(configuration::config)),
    ("eth_capabilities", Now(configuration::capabilities)),
    ("eth_blockNumber", Now(block::number)),
    ("eth_getBlockByNumber", Read(block::by_selector)),
    ("eth_getBlockByHash", Read(block::by_selector)),
    ("eth_getHeaderByNumber", Read(block::header)),
    ("eth_getHeaderByHash", Read(block::header)),
    ("eth_getBlockTransactionCountByNumber", Read(block::transaction_count)),
    ("eth_getBlockTransactionCountByHash", Read(block::transaction_count)),
    ("eth_getUncleCountByBlockNumber", Now(block::uncle_count)),
    ("eth_getUncleCountByBlockHash", Now(block::uncle_count)),
    ("eth_getUncleByBlockNumberAndIndex", Now(block::uncle)),
    ("eth_getUncleByBlockHashAndIndex", Now(block::uncle)),
    ("eth_getBlockReceipts", Read(block::receipts)),
    ("debug_getRawHeader", Read(raw::header)),
    ("debug_getRawBlock", Read(raw::block)),
    ("debug_getRawReceipts", Read(raw::receipts)),
    ("debug_getRawTransaction", Read(transaction::raw_by_hash)),
    ("eth_fillTransaction", Compute(fill::fill)),
    ("eth_sendRawTransaction", Batched(submit::send_raw)),
    (
        "eth_sendRawTransactionSync",
        AsyncThenRead(submit::send_and_wait, transaction::receipt),
    ),
    ("eth_getTransactionByHash", Read(transaction::by_hash)),
    ("eth_getTransactionByBlockHashAndIndex", Read(transaction::by_index)),
    ("eth_getTransactionByBlockNumberAndIndex", Read(transaction::by_index)),
    ("eth_getTransactionBySenderAndNonce", Read(by_nonce::transaction)),
    ("eth_getRawTransactionByHash", Read(transaction::raw_by_hash)),
    (
        "eth_getRawTransactionByBlockHashAndIndex",
        Read(transaction::raw_by_index),
    ),
    (
        "eth_getRawTransactionByBlockNumberAndIndex",
        Read(transaction::raw_by_index),
    ),
    (
        "eth_getTransactionReceipt",
        ReadAfter(transaction::wait_for_receipts, transaction::receipt),
    ),
    ("althing_getReceiptProof", Compute(proofs::of_receipt)),
    ("althing_getBlockProof", Compute(proofs::of_block)),
    ("althing_getTransactions", Compute(listing::transactions)),
    ("eth_getBalance", Now(state::balance)),
    ("eth_getTransactionCount", Now(state::transaction_count)),
    ("eth_getCode", Read(state::code)),
    ("eth_getStorageAt", Now(state::storage_at)),
    ("eth_getStorageValues", Read(state::storage_values)),
    ("eth_getProof", Compute(state::proof)),
    ("eth_call", Compute(call::call)),
    ("eth_simulateV1", Compute(simulate::simulate)),
    ("eth_estimateGas", Compute(call::estimate)),
    ("eth_createAccessList", Compute(call::create_access_list)),
    ("debug_traceTransaction", Trace(trace::transaction)),
    ("debug_traceBlockByNumber", Trace(trace::block)),
    ("debug_traceBlockByHash", Trace(trace::block)),
    ("debug_traceCall", Trace(trace::call)),
    ("trace_transaction", Trace(parity_trace::transaction)),
    ("trace_get", Trace(parity_trace::get)),
    ("trace_block", Trace(parity_trace::block)),
    ("trace_filter", Trace(parity_trace::filter)),
    ("trace_replayTransaction", Trace(parity_trace::replay_transaction)),
    ("trace_replayBlockTransactions", Trace(parity_trace::replay_block)),
    ("trace_call", Trace(parity_trace::call)),
    ("eth_gasPrice", Now(fees::zero)),
    ("eth_maxPriorityFeePerGas", Now(fees::zero)),
    ("eth_baseFee", Now(fees::zero)),
    ("eth_blobBaseFee", Now(fees::blob_base_fee)),
    ("eth_feeHistory", Read(fees::history)),
    ("eth_getLogs", Compute(logs::logs)),
    ("eth_newFilter", Now(filters::new_filter)),
    ("eth_newBlockFilter", Now(filters::new_block_filter)),
    ("eth_newPendingTransactionFilter", Now(filters::new_pending_filter)),
    ("eth_getFilterChanges", Compute(filters::changes)),
    ("eth_getFilterLogs", Compute(filters::logs)),
    ("eth_uninstallFilter", Now(filters::uninstall)),
    ("eth_subscribe", Transport),
    ("eth_unsubscribe", Transport),
    ("txpool_status", Now(pool::status)),
    ("txpool_content", Read(pool::content)),
    ("txpool_contentFrom", Read(pool::content_from)),
    ("txpool_inspect", Read(pool::inspect)),
];
