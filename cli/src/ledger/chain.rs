//! A JSON-RPC client for one group, and the types of the responses. Method names are always string
//! literals, and never come from a browser's request.

use std::fmt;
use std::str::FromStr;

use crate::fisco_console::decoding::{HASH_PROBE, HashFn, Log, hashes, system_contract};
use crate::status::{GroupState, NamespaceStatus};
use althing_planner::name::NodeName;
use althing_types::{Address, B256, Bytes, NodeId, U256};
use anyhow::Context;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use super::answers::{Answers, Request};
use super::reader::Reader;

/// The position of a transaction or event in the ledger: a block height and an index within that block. URLs write it
/// as `42-7`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub struct Position {
    #[serde(rename = "blockNumber", deserialize_with = "quantity")]
    pub height: u64,
    #[serde(rename = "transactionIndex", deserialize_with = "quantity")]
    pub index: u64,
}

impl Position {
    /// Returns the first position in the block at `height`.
    pub const fn start_of(height: u64) -> Self {
        Self { height, index: 0 }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.height, self.index)
    }
}

impl FromStr for Position {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (height, index) = text.split_once('-').unwrap_or((text, "0"));
        Ok(Self {
            height: height.parse()?,
            index: index.parse()?,
        })
    }
}

/// One page of transactions as returned by `althing_getTransactions`, with the position at which the next page starts.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Listing {
    pub transactions: Vec<Summary>,
    pub next: Option<Position>,
    pub indexed_from: Option<U256>,
    /// Whether the list ends early, because no reachable node has its older blocks.
    #[serde(skip)]
    pub is_pruned: bool,
}

/// The summary of one transaction in a response of `althing_getTransactions`.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    pub hash: B256,
    #[serde(flatten)]
    pub position: Position,
    #[serde(deserialize_with = "quantity")]
    pub timestamp_ms: u64,
    pub from: Address,
    pub to: Option<Address>,
    pub contract_address: Option<Address>,
    pub value: U256,
    pub selector: Bytes,
    #[serde(deserialize_with = "quantity")]
    pub input_bytes: u64,
    /// The number of its EIP-7702 authorisations.
    #[serde(deserialize_with = "quantity")]
    pub authorizations: u64,
    #[serde(deserialize_with = "quantity")]
    pub gas_used: u64,
    #[serde(deserialize_with = "quantity")]
    pub fisco_status: u64,
}

/// A block header as returned by FISCO's `getBlockHeaderByNumber`.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Header {
    pub number: u64,
    pub hash: B256,
    pub parent_hash: B256,
    pub state_root: B256,
    pub transactions_root: B256,
    pub receipts_root: B256,
    #[serde(deserialize_with = "quantity")]
    pub timestamp: u64,
    pub gas_used: U256,
    #[serde(deserialize_with = "quantity")]
    pub sealer: u64,
    pub sealer_list: Vec<NodeId>,
    #[serde(default)]
    pub signature_list: Vec<Signature>,
}

/// One signature of a block, reduced to the signer's index in the header's `sealer_list`.
#[derive(Clone, Debug, Deserialize)]
pub struct Signature {
    #[serde(deserialize_with = "quantity")]
    pub index: u64,
}

/// A transaction receipt in FISCO's format. Also used for the response to `call`, which has only a status and an
/// output.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Receipt {
    #[serde(deserialize_with = "quantity")]
    pub block_number: u64,
    #[serde(deserialize_with = "quantity")]
    pub transaction_index: u64,
    #[serde(deserialize_with = "quantity")]
    pub status: u64,
    pub status_msg: String,
    pub gas_used: U256,
    pub input: Bytes,
    pub output: Bytes,
    pub logs: Vec<Log>,
}

pub fn quantity<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    U256::deserialize(deserializer).map(|number| number.saturating_to())
}

/// Builds the request whose response is a [`Listing`].
pub(super) fn list_request(account: Option<Address>, before: Option<Position>, limit: u64) -> Request {
    let before = before.map(|it| json!({"blockNumber": it.height, "transactionIndex": it.index}));
    let query = json!([{"account": account, "before": before, "limit": limit}]);
    ("althing_getTransactions", query)
}

/// A client for reading one group's ledger through the namespace's nodes.
#[derive(Clone, Copy)]
pub struct Chain<'a> {
    pub backend: &'a Reader,
    pub status: &'a NamespaceStatus,
    pub group: &'a GroupState,
}

impl Chain<'_> {
    pub fn id(&self) -> u32 {
        self.group.id.get()
    }

    /// Sends a batch to the group's preferred node (`source`), and retries on the namespace's other members any request
    /// for blocks or state that it lacks. Fails only if the preferred node does not answer the batch at all.
    pub async fn batch(&self, requests: Vec<Request>) -> anyhow::Result<Answers> {
        let id = self.group.id;
        let mut answers = Answers::new(requests);
        if let Some(body) = answers.open_requests() {
            answers.accept(self.backend.read(self.status, id, &body).await?)?;
        }
        for node in self.other_members() {
            let Some(body) = answers.open_requests() else { break };
            // If this member fails, the earlier error remains, which names the nodes that have the data.
            let response = self.backend.read_at(node, id, &body).await;
            let _ = response.and_then(|response| answers.accept(response));
        }
        Ok(answers)
    }

    /// Returns the nodes to fall back on: the group's running members in this namespace other than the preferred node,
    /// the most up-to-date first.
    pub(super) fn other_members(&self) -> Vec<&NodeName> {
        let mut hosts: Vec<_> = self.status.hosts(self.group.id).collect();
        hosts.retain(|(_, member)| member.height.is_some() && !member.is_outside() && !member.halted);
        hosts.sort_by_key(|(_, member)| member.lag);
        let names = hosts.into_iter().map(|(node, _)| &node.name);
        names.filter(|name| self.group.source.as_ref() != Some(name)).collect()
    }

    pub async fn ask<T: DeserializeOwned>(&self, request: Request) -> anyhow::Result<T> {
        let method = request.0;
        self.batch(vec![request])
            .await?
            .take()
            .with_context(|| format!("call {method}"))
    }

    /// Lists up to `limit` transactions, newest first, optionally only those of `account` and those before the position
    /// `before`.
    pub async fn list(
        &self,
        account: Option<Address>,
        before: Option<Position>,
        limit: u64,
    ) -> anyhow::Result<Listing> {
        self.ask(list_request(account, before, limit)).await
    }

    /// Returns the encoded proof of a transaction, or `None` if it is in no block. `after` is the height of the verifier's
    /// checkpoint, or 0.
    pub async fn receipt_proof(&self, hash: B256, after: u64) -> anyhow::Result<Option<Bytes>> {
        self.ask(("althing_getReceiptProof", json!([hash, format!("{after:#x}")])))
            .await
    }

    /// Returns the hashes of the transactions in the block at `height`, in order.
    pub async fn transaction_hashes(&self, height: u64) -> anyhow::Result<Vec<B256>> {
        #[derive(Deserialize)]
        struct Block {
            transactions: Vec<B256>,
        }
        let block: Block = self
            .ask(("eth_getBlockByNumber", json!([format!("{height:#x}"), false])))
            .await?;
        Ok(block.transactions)
    }

    /// Returns the heights of the group's blocks, from its genesis block up to `head`.
    pub const fn blocks_up_to(&self, head: u64) -> std::ops::Range<u64> {
        self.group.genesis_height..head.saturating_add(1)
    }

    /// Returns the height of the newest block.
    pub async fn head(&self) -> anyhow::Result<u64> {
        Ok(self.ask::<U256>(("eth_blockNumber", json!([]))).await?.saturating_to())
    }

    /// Returns the hash function with which the group's contracts compute selectors and topics (`evmHash`).
    pub async fn evm_hash(&self) -> anyhow::Result<HashFn> {
        let probe = Address::repeat_byte(0xee).to_string();
        let call = json!([{"to": probe}, "latest", {probe.as_str(): {"code": HASH_PROBE}}]);
        let found: B256 = self.ask(("eth_call", call)).await?;
        let hash = hashes().into_iter().find(|hash| hash(&[]) == found);
        hash.context("the group's evmHash is unknown")
    }

    /// Builds the JSON-RPC request for a read-only contract call. Its response deserialises to a [`Receipt`].
    pub fn call(&self, from: Address, to: Address, input: Vec<u8>) -> Request {
        (
            "call",
            json!([self.id(), {"from": from, "to": to, "data": Bytes::from(input)}]),
        )
    }

    /// Makes read-only calls of system contracts in one batch, each given as address, function name and arguments.
    /// Returns each call's decoded results, which are empty if that call failed.
    pub async fn system<const N: usize>(
        &self,
        calls: [(Address, &'static str, Vec<String>); N],
    ) -> anyhow::Result<[Vec<Value>; N]> {
        let mut asked = Vec::new();
        let mut requests = Vec::new();
        for (to, function, words) in calls {
            let interface = system_contract(to).context("no system contract is at that address")?;
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            // System contracts accept both Keccak-256 and SM3 selectors, so either hash function works.
            let input = interface.encode(function, &words, hashes()[0])?;
            requests.push(self.call(Address::ZERO, to, input.clone()));
            asked.push((interface, input));
        }
        let mut answers = self.batch(requests).await?;
        let mut results = [const { Vec::new() }; N];
        for (result, (interface, input)) in results.iter_mut().zip(asked) {
            let receipt: Receipt = answers.take()?;
            if receipt.status == 0
                && let Some(fields) = interface.result(&input, &receipt.output)
            {
                result.extend(fields.into_iter().map(|field| field.value));
            }
        }
        Ok(results)
    }
}

/// Deserialises the JSON string that a system contract returned as its first result. Returns `None` if it is missing or
/// malformed.
pub fn inner_json<T: DeserializeOwned>(values: &[Value]) -> Option<T> {
    serde_json::from_str(values.first()?.as_str()?).ok()
}
