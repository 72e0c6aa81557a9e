//! Commands that query nodes and ledgers.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, ResultFormat, RpcQuery, Section};

const BLOCK_HASH: Parameter = Parameter::new("blockHash", Kind::Hash);
const BLOCK_NUMBER: Parameter = Parameter::new("blockNumber", Kind::Number);
const INDEX: Parameter = Parameter::new("index", Kind::Number);
const TRANSACTION: Parameter = Parameter::new("transactionHash", Kind::Hash);
const FULL: Parameter = Parameter::optional("boolean", Kind::Boolean);
const END_POINT: Parameter = Parameter::optional("endPoint", Kind::EndPoint);
const FROM: Parameter = Parameter::optional("from", Kind::Number);
const COUNT: Parameter = Parameter::optional("count", Kind::Count);
const SIGNED_OR_NOT: &str = "boolean: true adds the sealers' signatures; the default is false.";
const RANGE: &str = "from is the index of the first receipt, by default 0. Without count, all from there on are shown.";
const NO_TRANSACTION: &str = "no block has a transaction of this hash";
const FULL_OR_HASHES: &str = "boolean: true shows whole transactions; the default, false, shows their hashes.";

/// Defines a command that calls the JSON-RPC method of the same name, with the current group as the first parameter.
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

/// Defines a command that queries a node itself, through a JSON-RPC method that takes no group.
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

/// Defines `addPeers` or `erasePeers`. Nodes reject both methods, with an error that explains where peers are declared.
const fn peer_change(name: &'static str) -> CommandSpec {
    const PEERS: &[Parameter] = &[
        Parameter::new("endPoint", Kind::EndPoint),
        Parameter::several("peer", Kind::Peer),
    ];
    CommandSpec {
        parameters: PEERS,
        ..node_query(
            name,
            name,
            ResultFormat::Json,
            "Not supported: the manifests determine the peers",
        )
    }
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
    node_query(
        "getNodeInfo",
        "getNodeInfo",
        ResultFormat::Json,
        "The node's nodeID, address, agency and name",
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
    node_query(
        "queryPeers",
        "queryPeers",
        ResultFormat::Json,
        "The addresses that the node dials",
    ),
    peer_change("addPeers"),
    peer_change("erasePeers"),
    group_query(
        "getGroupPeers",
        &[END_POINT],
        ResultFormat::Json,
        "The nodeIDs of all sealers and observers",
    ),
    group_query("getSealerList", &[], ResultFormat::Json, "The nodeIDs of the sealers"),
    group_query(
        "getObserverList",
        &[],
        ResultFormat::Json,
        "The nodeIDs of the observers",
    ),
    group_query(
        "getPbftView",
        &[],
        ResultFormat::Number,
        "A number that rises while the node and its group work, and is otherwise 0",
    ),
    group_query(
        "getConsensusStatus",
        &[],
        ResultFormat::Json,
        "The node's consensus state, and which sealers work",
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
        "getBlockHeaderByHash",
        &[BLOCK_HASH, FULL],
        ResultFormat::Json,
        "A block's header, by its hash",
    )
    .details(SIGNED_OR_NOT),
    group_query(
        "getBlockHeaderByNumber",
        &[BLOCK_NUMBER, FULL],
        ResultFormat::Json,
        "A block's header, by its number",
    )
    .details(SIGNED_OR_NOT),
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
    group_query(
        "getTransactionByHashWithProof",
        &[TRANSACTION],
        ResultFormat::OrNothing(NO_TRANSACTION),
        "A transaction, with a Merkle proof that it is in its block",
    ),
    group_query(
        "getTransactionReceiptByHashWithProof",
        &[TRANSACTION],
        ResultFormat::OrNothing(NO_TRANSACTION),
        "A receipt, with a Merkle proof that it is in its block",
    ),
    group_query(
        "getBatchReceiptsByBlockHashAndRange",
        &[BLOCK_HASH, FROM, COUNT],
        ResultFormat::Json,
        "The receipts of a block, by its hash",
    )
    .details(RANGE),
    group_query(
        "getBatchReceiptsByBlockNumberAndRange",
        &[BLOCK_NUMBER, FROM, COUNT],
        ResultFormat::Json,
        "The receipts of a block, by its number",
    )
    .details(RANGE),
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
