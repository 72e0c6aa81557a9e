//! Commands that query nodes and ledgers.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, ResultFormat, RpcQuery, Section};

const BLOCK_HASH: Parameter = Parameter::new("blockHash", Kind::Hash);
const BLOCK_NUMBER: Parameter = Parameter::new("blockNumber", Kind::Number);
const INDEX: Parameter = Parameter::new("index", Kind::Number);
const TRANSACTION: Parameter = Parameter::new("transactionHash", Kind::Hash);
const FULL: Parameter = Parameter::optional("boolean", Kind::Boolean);
const END_POINT: Parameter = Parameter::optional("endPoint", Kind::EndPoint);
const NO_TRANSACTION: &str = "no block has a transaction of this hash";
const FULL_OR_HASHES: &str = "boolean: true shows whole transactions; the default, false, shows their hashes.";

/// About the group.
const fn group_query(
    name: &'static str,
    parameters: &'static [Parameter],
    shape: ResultFormat,
    summary: &'static str,
) -> CommandSpec {
    let request = RpcQuery {
        method: name,
        takes_group: true,
        shape,
    };
    CommandSpec::new(Section::Chain, name, parameters, Action::Query(request), summary)
}

/// About the node, whatever the group.
const fn node_query(
    name: &'static str,
    method: &'static str,
    shape: ResultFormat,
    summary: &'static str,
) -> CommandSpec {
    let request = RpcQuery {
        method,
        takes_group: false,
        shape,
    };
    CommandSpec::new(Section::Chain, name, &[END_POINT], Action::Query(request), summary)
}

pub(super) const ROWS: &[CommandSpec] = &[
    group_query(
        "getBlockNumber",
        &[],
        ResultFormat::Number,
        "The number of the newest block",
    ),
    node_query(
        "getNodeVersion",
        "getClientVersion",
        ResultFormat::Json,
        "The node's version and chain ID",
    ),
    group_query(
        "getNodeIDList",
        &[],
        ResultFormat::Json,
        "The nodeIDs of the node and of its peers",
    ),
    group_query(
        "getPeers",
        &[END_POINT],
        ResultFormat::Json,
        "The nodes connected to the node, with address, agency and name",
    ),
    group_query(
        "getGroupPeers",
        &[END_POINT],
        ResultFormat::Json,
        "The connected nodes that take part in the group",
    ),
    group_query("getSealerList", &[], ResultFormat::Json, "The nodeIDs of the sealers"),
    group_query(
        "getObserverList",
        &[],
        ResultFormat::Json,
        "The nodeIDs of the observers",
    ),
    group_query("getPbftView", &[], ResultFormat::Number, "The node's current PBFT view"),
    group_query(
        "getConsensusStatus",
        &[],
        ResultFormat::Json,
        "The node's consensus state and each sealer's last known view",
    ),
    group_query(
        "getSyncStatus",
        &[],
        ResultFormat::Json,
        "The node's newest block and those that its peers announced",
    ),
    node_query(
        "getGroupList",
        "getGroupList",
        ResultFormat::Line,
        "The groups that the node runs",
    ),
    CommandSpec::new(
        Section::Chain,
        "getAvailableConnections",
        &[],
        Action::Connections,
        "The nodes that can be named as endPoint",
    ),
    CommandSpec::new(
        Section::Chain,
        "getCryptoType",
        &[],
        Action::CryptoType,
        "The edition of the consortium's cryptography",
    ),
    group_query(
        "getBlockByHash",
        &[BLOCK_HASH, FULL],
        ResultFormat::Json,
        "A block, by its hash",
    )
    .details(FULL_OR_HASHES),
    group_query(
        "getBlockByNumber",
        &[BLOCK_NUMBER, FULL],
        ResultFormat::Json,
        "A block, by its number",
    )
    .details(FULL_OR_HASHES),
    group_query(
        "getBlockHashByNumber",
        &[BLOCK_NUMBER],
        ResultFormat::Line,
        "The hash of a block",
    ),
    group_query(
        "getTransactionByHash",
        &[TRANSACTION],
        ResultFormat::OrNothing(NO_TRANSACTION),
        "A transaction",
    ),
    group_query(
        "getTransactionByBlockHashAndIndex",
        &[BLOCK_HASH, INDEX],
        ResultFormat::Json,
        "A transaction, by its block's hash and its index",
    ),
    group_query(
        "getTransactionByBlockNumberAndIndex",
        &[BLOCK_NUMBER, INDEX],
        ResultFormat::Json,
        "A transaction, by its block's number and its index",
    ),
    group_query(
        "getTransactionReceipt",
        &[TRANSACTION],
        ResultFormat::OrNothing(NO_TRANSACTION),
        "The receipt of a transaction",
    ),
    CommandSpec::new(
        Section::Chain,
        "trace",
        &[TRANSACTION],
        Action::Trace,
        "The calls that a transaction made, and why it failed",
    ),
    group_query(
        "getPendingTransactions",
        &[],
        ResultFormat::Json,
        "The transactions that wait for a block",
    ),
    group_query(
        "getPendingTxSize",
        &[],
        ResultFormat::Number,
        "How many transactions wait for a block",
    ),
    group_query(
        "getTotalTransactionCount",
        &[],
        ResultFormat::Totals,
        "How many transactions the ledger has, and how many of them failed",
    ),
    group_query(
        "getCode",
        &[Parameter::new("address", Kind::Contract)],
        ResultFormat::OrNothing("there is no contract at this address"),
        "The code of a contract",
    ),
];
