//! A source chain in memory that answers JSON-RPC. Its hashes, roots and proofs come from alloy.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use alloy_consensus::Header;
use alloy_primitives::{U64, keccak256};
use alloy_trie::proof::ProofRetainer;
use alloy_trie::root::{state_root_unhashed, storage_root_unhashed};
use alloy_trie::{HashBuilder, Nibbles, TrieAccount};
use althing_bridge::rpc::{Error, Transport};
use althing_types::{Address, B256, Bytes, U256};
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

#[derive(Clone, Default)]
pub(super) struct Account {
    pub(super) nonce: u64,
    pub(super) balance: u64,
    pub(super) code: Bytes,
    pub(super) storage: BTreeMap<U256, U256>,
}

impl Account {
    fn leaf(&self) -> TrieAccount {
        let slots = self.storage.iter().map(|(slot, value)| (B256::from(*slot), *value));
        let storage_root = storage_root_unhashed(slots);
        TrieAccount::new(
            self.nonce,
            U256::from(self.balance),
            storage_root,
            keccak256(&self.code),
        )
    }
}

pub(super) type State = BTreeMap<Address, Account>;

pub(super) struct Block {
    pub(super) header: Header,
    pub(super) state: State,
    /// The slots that each transaction writes, by account.
    transactions: Vec<(Address, Vec<U256>)>,
    pub(super) withdrawals: Vec<Address>,
    pub(super) uncles: Vec<Address>,
}

/// A function that replaces the true answer to a request. It gets the method and the parameters, and may change the chain.
pub(super) type Hook = Box<dyn FnMut(&mut Chain, &str, &Value, Value) -> Answer + Send>;

pub(super) enum Answer {
    Result(Value),
    Error(&'static str),
    TooLong,
    Gone,
}

pub(super) struct Chain {
    pub(super) id: u64,
    pub(super) blocks: Vec<Block>,
    /// The tracing method that the node has.
    pub(super) tracer: &'static str,
    pub(super) batch_max: usize,
    pub(super) hook: Option<Hook>,
    /// How often each method has been answered.
    pub(super) calls: BTreeMap<String, usize>,
}

impl Chain {
    pub(super) fn new(state: State) -> Self {
        let mut chain = Self {
            id: 1337,
            blocks: Vec::new(),
            tracer: "debug_traceBlockByHash",
            batch_max: 1000,
            hook: None,
            calls: BTreeMap::new(),
        };
        chain.seal(state, Vec::new());
        chain
    }

    pub(super) fn last(&mut self) -> &mut Block {
        self.blocks.last_mut().unwrap()
    }

    fn seal(&mut self, state: State, transactions: Vec<(Address, Vec<U256>)>) {
        let header = Header {
            number: self.blocks.len() as u64,
            parent_hash: self.blocks.last().map(|it| it.header.hash_slow()).unwrap_or_default(),
            state_root: state_root_unhashed(state.iter().map(|(address, account)| (*address, account.leaf()))),
            base_fee_per_gas: Some(7),
            ..Header::default()
        };
        self.blocks.push(Block {
            header,
            state,
            transactions,
            withdrawals: Vec::new(),
            uncles: Vec::new(),
        });
    }

    /// Adds a block without transactions, in which `change` happens.
    pub(super) fn mine(&mut self, change: impl FnOnce(&mut State)) -> &mut Block {
        let mut state = self.last().state.clone();
        change(&mut state);
        self.seal(state, Vec::new());
        self.last()
    }

    /// Adds a block with a transaction that sets these slots of `contract` to `value`.
    pub(super) fn store(&mut self, contract: Address, slots: impl IntoIterator<Item = u64>, value: u64) {
        let mut state = self.last().state.clone();
        let account = state.entry(contract).or_default();
        account.code = Bytes::from_static(&[0]);
        let slots: Vec<_> = slots.into_iter().map(U256::from).collect();
        account
            .storage
            .extend(slots.iter().map(|slot| (*slot, U256::from(value))));
        account.storage.retain(|_, value| !value.is_zero());
        self.seal(state, vec![(contract, slots)]);
    }

    /// Returns the block with this number or hash.
    fn find(&self, id: &Value) -> Option<&Block> {
        match serde_json::from_value::<B256>(id.clone()) {
            Ok(hash) => self.blocks.iter().find(|it| it.header.hash_slow() == hash),
            Err(_) => self.blocks.get(parse::<U64>(id).to::<usize>()),
        }
    }

    /// Returns the true answer, or `None` if the node lacks the method or the block.
    fn result(&self, method: &str, parameters: &Value) -> Option<Value> {
        let state = || Some(&self.find(parameters.as_array()?.last()?)?.state);
        let account = || {
            Some(
                state()?
                    .get(&parse::<Address>(&parameters[0]))
                    .cloned()
                    .unwrap_or_default(),
            )
        };
        Some(match method {
            "eth_chainId" => json!(U64::from(self.id)),
            "eth_syncing" => json!(false),
            "eth_blockNumber" => json!(U64::from(self.blocks.len() - 1)),
            "eth_getBlockByNumber" => json!(self.find(&parameters[0]).map(Block::to_json)),
            "eth_getUncleByBlockHashAndIndex" => {
                json!({"miner": self.find(&parameters[0])?.uncles[parse::<U64>(&parameters[1]).to::<usize>()]})
            }
            "eth_getTransactionCount" => json!(U64::from(account()?.nonce)),
            "eth_getBalance" => json!(U64::from(account()?.balance)),
            "eth_getCode" => json!(account()?.code),
            "eth_getStorageAt" => {
                let storage = state()?.get(&parse::<Address>(&parameters[0])).map(|it| &it.storage);
                let value = storage.and_then(|it| it.get(&parse::<U256>(&parameters[1])));
                json!(B256::from(value.copied().unwrap_or_default()))
            }
            "eth_getProof" => proof(state()?, parse(&parameters[0])),
            _ if method == self.tracer => self.find(&parameters[0])?.trace(method),
            _ => return None,
        })
    }

    fn respond(&mut self, request: &Value) -> Result<Value, Error> {
        let method = request["method"].as_str().unwrap();
        let mut answer = self
            .result(method, &request["params"])
            .map_or(Answer::Error("not found"), Answer::Result);
        if let Some(mut hook) = self.hook.take() {
            if let Answer::Result(result) = answer {
                answer = hook(self, method, &request["params"], result);
            }
            self.hook = Some(hook);
        }
        let endpoint = String::new();
        match answer {
            Answer::Result(result) => {
                *self.calls.entry(method.to_owned()).or_default() += 1;
                Ok(json!({"id": request["id"], "result": result}))
            }
            Answer::Error(message) => Ok(json!({"id": request["id"], "error": {"code": -32000, "message": message}})),
            Answer::TooLong => Err(Error::TooLong { endpoint }),
            Answer::Gone => Err(Error::Unreachable {
                endpoint,
                why: "connection refused".to_owned(),
            }),
        }
    }
}

impl Block {
    fn to_json(&self) -> Value {
        let mut block = json!(self.header);
        block["hash"] = json!(self.header.hash_slow());
        block["transactions"] = json!(vec![B256::ZERO; self.transactions.len()]);
        block["uncles"] = json!(vec![B256::ZERO; self.uncles.len()]);
        block["withdrawals"] = self.withdrawals.iter().map(|it| json!({"address": it})).collect();
        block
    }

    fn trace(&self, method: &str) -> Value {
        let trace = |(address, slots): &(Address, Vec<U256>)| {
            let storage = |value: Value| BTreeMap::from_iter(slots.iter().map(|it| (B256::from(*it), value.clone())));
            let address = address.to_string();
            if method == "debug_traceBlockByHash" {
                json!({"result": {"pre": {}, "post": {address: {"storage": storage(json!(B256::ZERO))}}}})
            } else {
                json!({"stateDiff": {address: {"nonce": "=", "storage": storage(json!({"+": B256::ZERO}))}}})
            }
        };
        self.transactions.iter().map(trace).collect()
    }
}

fn proof(state: &State, address: Address) -> Value {
    let path = Nibbles::unpack(keccak256(address));
    let mut builder = HashBuilder::default().with_proof_retainer(ProofRetainer::new(vec![path]));
    for (hash, account) in BTreeMap::from_iter(state.iter().map(|(address, account)| (keccak256(address), account))) {
        builder.add_leaf(Nibbles::unpack(hash), &alloy_rlp::encode(account.leaf()));
    }
    builder.root();
    let nodes = builder.take_proof_nodes().into_nodes_sorted();
    let leaf = state.get(&address).map(Account::leaf).unwrap_or_default();
    json!({
        "accountProof": Vec::from_iter(nodes.into_iter().map(|(_, node)| node)),
        "nonce": U64::from(leaf.nonce),
        "balance": leaf.balance,
        "storageHash": leaf.storage_root,
        "codeHash": leaf.code_hash,
    })
}

pub(super) fn parse<T: DeserializeOwned>(value: &Value) -> T {
    serde_json::from_value(value.clone()).unwrap()
}

/// A handle through which a test and a conversion share a chain.
#[derive(Clone)]
pub(super) struct Shared(pub(super) Arc<Mutex<Chain>>);

impl Shared {
    pub(super) fn lock(&self) -> MutexGuard<'_, Chain> {
        self.0.lock().unwrap()
    }
}

impl Transport for Shared {
    fn name(&self) -> &str {
        "the chain"
    }

    fn post<'a>(&'a self, request: &'a Value) -> BoxFuture<'a, Result<Value, Error>> {
        let mut chain = self.lock();
        let response = match request.as_array() {
            Some(batch) if batch.len() > chain.batch_max => Ok(json!({"error": {"message": "batch too large"}})),
            // A node may answer a batch in any order.
            Some(batch) => batch.iter().rev().map(|it| chain.respond(it)).collect(),
            None => chain.respond(request),
        };
        Box::pin(std::future::ready(response))
    }
}
