//! The handlers of the JSON-RPC methods of FISCO BCOS 2.x, which read the ledger, submit transactions and manage
//! groups. Parameters are positional, and the first is usually the group id.

mod chain;
mod error;
mod lifecycle;
mod node;
mod objects;
mod parameters;
pub(crate) mod proofs;
mod pushed;
mod receipt_batches;
mod result;
mod status;
mod transaction;

pub(crate) use error::{group as unavailable, refused};
pub(crate) use node::FISCO_VERSION;
pub(crate) use parameters::{Decimal, group, named_group};
pub(crate) use pushed::Submitted;

use crate::work::Work::{self, Async, Compute, Now, Read};

/// The names and handlers of the FISCO methods that concern the node rather than a group.
pub(crate) static OF_NODE: &[(&str, Work)] = &[
    ("getClientVersion", Now(node::client_version)),
    ("getGroupList", Now(node::group_list)),
    ("getNodeIDList", Now(node::node_ids)),
    ("getPeers", Now(node::peers)),
    ("getNodeInfo", Now(node::own)),
    ("queryPeers", Now(node::configured_peers)),
    ("addPeers", Now(node::change_peers)),
    ("erasePeers", Now(node::change_peers)),
];

/// The names and handlers of the FISCO methods that take a group id as their first parameter.
pub(crate) static OF_GROUP: &[(&str, Work)] = &[
    ("getGroupPeers", Now(node::group_peers)),
    ("getSealerList", Now(node::sealers)),
    ("getEpochSealersList", Now(node::sealers)),
    ("getObserverList", Now(node::observers)),
    ("getPbftView", Now(status::pbft_view)),
    ("getConsensusStatus", Now(status::consensus)),
    ("getSyncStatus", Now(status::sync)),
    ("getSystemConfigByKey", Now(status::system_config)),
    ("getBlockNumber", Now(chain::number)),
    ("getBlockByNumber", Read(chain::by_number)),
    ("getBlockByHash", Read(chain::by_hash)),
    ("getBlockHeaderByNumber", Read(chain::header_by_number)),
    ("getBlockHeaderByHash", Read(chain::header_by_hash)),
    ("getBlockHashByNumber", Now(chain::hash_by_number)),
    ("getTotalTransactionCount", Now(chain::totals)),
    ("getCode", Read(chain::code)),
    ("getTransactionByHash", Read(transaction::by_hash)),
    (
        "getTransactionByBlockHashAndIndex",
        Read(transaction::by_block_hash_and_index),
    ),
    (
        "getTransactionByBlockNumberAndIndex",
        Read(transaction::by_block_number_and_index),
    ),
    ("getTransactionReceipt", Read(transaction::receipt)),
    ("getTransactionByHashWithProof", Read(proofs::transaction)),
    ("getTransactionReceiptByHashWithProof", Read(proofs::receipt)),
    (
        "getBatchReceiptsByBlockNumberAndRange",
        Read(receipt_batches::by_number),
    ),
    ("getBatchReceiptsByBlockHashAndRange", Read(receipt_batches::by_hash)),
    ("getPendingTransactions", Read(transaction::pending)),
    ("getPendingTxSize", Now(transaction::pending_size)),
    ("call", Compute(transaction::call)),
    ("sendRawTransaction", Async(transaction::send_raw)),
    ("sendRawTransactionAndGetProof", Async(transaction::send_raw)),
    ("queryGroupStatus", Read(lifecycle::status)),
];

/// The names and handlers of the FISCO methods that only administrators may call.
pub(crate) static ADMINISTRATIVE: &[(&str, Work)] = &[
    ("generateGroup", Read(lifecycle::generate)),
    ("startGroup", Read(lifecycle::start)),
    ("stopGroup", Read(lifecycle::stop)),
    ("removeGroup", Read(lifecycle::remove)),
    ("recoverGroup", Read(lifecycle::recover)),
];
