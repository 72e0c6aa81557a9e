//! Conversions of a chain in memory whose node lies, prunes, goes away or reorganises.

mod chain;
mod headers;
mod http;

use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use alloy_primitives::{U64, address};
use althing_execution::genesis_snapshot::{Entry, SourceIds};
use althing_types::{Address, B256, Bytes, U256};
use serde_json::{Value, json};

use self::chain::{Account, Answer, Chain, Shared, State, parse};
use super::node::Node;
use crate::state::builder::Builder;
use crate::state::write;

const ALICE: Address = Address::repeat_byte(0xa1);
const BOB: Address = Address::repeat_byte(0xb0);
/// An account of the genesis without balance, nonce and code.
const EMPTY: Address = Address::repeat_byte(0xe0);
const TOKEN: Address = Address::repeat_byte(0x70);
const TRACE: &str = "debug_traceBlockByHash";
const SLOT: &str = "eth_getStorageAt";

/// A chain, and a folder with its genesis file.
struct Fixture {
    chain: Shared,
    folder: tempfile::TempDir,
    genesis: Vec<PathBuf>,
}

impl Fixture {
    /// Creates a chain whose blocks 1 to 3 write slots of the token.
    fn new() -> Self {
        let token = Account {
            code: Bytes::from_static(&[0]),
            storage: [(U256::from(9000), U256::ONE)].into(),
            ..Account::default()
        };
        let mut state = State::from([(EMPTY, Account::default()), (TOKEN, token)]);
        pay(&mut state, ALICE);
        let mut chain = Chain::new(state);
        chain.store(TOKEN, 0..5, 1);
        chain.store(TOKEN, 3..8, 2);
        chain.store(TOKEN, [0], 0);
        let mut fixture = Self {
            chain: Shared(Arc::new(Mutex::new(chain))),
            folder: tempfile::tempdir().unwrap(),
            genesis: Vec::new(),
        };
        let token = json!({"storage": {"0x2328": "0x1"}});
        fixture.add_genesis(json!({ALICE.to_string(): {}, EMPTY.to_string(): {}, TOKEN.to_string(): token}));
        fixture
    }

    fn add_genesis(&mut self, accounts: Value) {
        let file = self.folder.path().join(format!("{}.json", self.genesis.len()));
        std::fs::write(&file, json!({"alloc": accounts}).to_string()).unwrap();
        self.genesis.push(file);
    }

    /// Lets `hook` replace the answers to `method`, and forgets the earlier calls.
    fn intercept(
        &self,
        method: &'static str,
        mut hook: impl FnMut(&mut Chain, &Value, Value) -> Answer + Send + 'static,
    ) {
        self.be_honest();
        self.chain.lock().hook = Some(Box::new(move |chain, called, parameters, result| {
            if called == method {
                hook(chain, parameters, result)
            } else {
                Answer::Result(result)
            }
        }));
    }

    /// Lets the node go away after `count` answers to `method`.
    fn go_away_after(&self, method: &'static str, count: usize) {
        self.intercept(method, move |chain, _, result| match chain.calls.get(method) {
            Some(calls) if *calls >= count => Answer::Gone,
            _ => Answer::Result(result),
        });
    }

    fn be_honest(&self) {
        let mut chain = self.chain.lock();
        chain.hook = None;
        chain.calls.clear();
    }

    fn calls(&self, method: &str) -> usize {
        self.chain.lock().calls.get(method).copied().unwrap_or_default()
    }

    fn builder(&self) -> Builder {
        Builder::new(self.folder.path(), &[])
    }

    async fn open(&self, builder: &mut Builder) -> anyhow::Result<super::Chain> {
        let node = Node(Box::new(self.chain.clone()));
        let folder = self.folder.path();
        super::Chain::open_with(node, &self.genesis, &folder.join("out"), folder, builder).await
    }

    async fn trace(&self) -> anyhow::Result<u64> {
        self.open(&mut self.builder()).await?.trace().await
    }

    fn snapshot_hash(&self, builder: Builder) -> B256 {
        let folder = tempfile::tempdir().unwrap();
        write(builder, &folder.path().join("out"), self.folder.path())
            .unwrap()
            .0
            .hash
    }

    async fn convert_block(&self, number: u64, hash: B256) -> Result<B256, String> {
        let mut builder = self.builder();
        let read = async {
            self.open(&mut builder)
                .await?
                .read_state(number, hash, &mut builder)
                .await
        };
        read.await.map_err(|error| format!("{error:#}"))?;
        Ok(self.snapshot_hash(builder))
    }

    fn last_block(&self) -> (u64, B256) {
        let mut chain = self.chain.lock();
        (chain.last().header.number, chain.last().header.hash_slow())
    }

    /// Checks that converting the last block gives a snapshot of exactly its state.
    async fn assert_converts(&self) {
        let mut builder = self.builder();
        builder.record_source(SourceIds::Evm(1337)).unwrap();
        let state = self.chain.lock().last().state.clone();
        for (address, account) in state {
            let entry = Entry::Account {
                address,
                nonce: account.nonce,
                balance: U256::from(account.balance),
                code: account.code,
            };
            builder.add(0, &entry).unwrap();
            for (slot, value) in account.storage {
                builder.add(0, &Entry::Slot { address, slot, value }).unwrap();
            }
        }
        let (number, hash) = self.last_block();
        assert_eq!(self.convert_block(number, hash).await, Ok(self.snapshot_hash(builder)));
    }

    async fn assert_refused(&self, words: &[&str]) {
        let (number, hash) = self.last_block();
        assert_says(&self.convert_block(number, hash).await.unwrap_err(), words);
    }
}

fn pay(state: &mut State, address: Address) {
    state.entry(address).or_default().balance += 5;
}

#[track_caller]
fn assert_says(message: &str, words: &[&str]) {
    assert!(words.iter().all(|it| message.contains(it)), "{message}");
}

#[tokio::test]
async fn both_tracers_give_the_state_whatever_batches_the_node_accepts() {
    for (tracer, batch_max) in [(TRACE, 1000), ("trace_replayBlockTransactions", 3), (TRACE, 0)] {
        let fixture = Fixture::new();
        fixture.chain.lock().tracer = tracer;
        fixture.chain.lock().batch_max = batch_max;
        fixture.assert_converts().await;
    }
}

#[tokio::test]
async fn what_the_protocol_writes_outside_transactions_is_found() {
    let fixture = Fixture::new();
    let [miner, uncle, validator] = [1, 2, 3].map(Address::repeat_byte);
    {
        let mut chain = fixture.chain.lock();
        chain.mine(|state| pay(state, miner)).header.beneficiary = miner;
        chain.mine(|state| pay(state, uncle)).uncles.push(uncle);
        chain.mine(|state| pay(state, validator)).withdrawals.push(validator);
        chain.mine(|state| {
            let queue = state
                .entry(address!("0x00000961Ef480Eb55e80D19ad83579A64c007002"))
                .or_default();
            queue.code = Bytes::from_static(&[0]);
            queue.storage.insert(U256::from(3), U256::ONE);
        });
    }
    fixture.assert_converts().await;
}

#[tokio::test]
async fn missing_slots_and_accounts_are_explained_and_a_second_file_supplies_them() {
    let mut fixture = Fixture::new();
    fixture.chain.lock().mine(|state| {
        pay(state, BOB);
        state
            .get_mut(&TOKEN)
            .unwrap()
            .storage
            .insert(U256::from(0x77), U256::ONE);
    });
    fixture
        .assert_refused(&[&format!("in the storage of {TOKEN:#x}. "), "second --genesis"])
        .await;
    fixture.add_genesis(json!({TOKEN.to_string(): {"storage": {"0x77": "0x0"}}}));
    fixture
        .assert_refused(&["whole accounts are missing", "second --genesis"])
        .await;
    fixture.add_genesis(json!({BOB.to_string(): {}}));
    fixture.assert_converts().await;
}

#[tokio::test]
async fn false_values_are_refused_and_not_kept_for_the_next_run() {
    let fixture = Fixture::new();
    for method in ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"] {
        fixture.intercept(method, |_, parameters, result| {
            Answer::Result(if parse::<Address>(&parameters[0]) == ALICE {
                json!("0x11")
            } else {
                result
            })
        });
        fixture
            .assert_refused(&[&format!("answers about {ALICE:#x} contradict"), "another node"])
            .await;
    }
    fixture.intercept(SLOT, |_, _, _| Answer::Result(json!("0x11")));
    fixture
        .assert_refused(&[&format!("wrong in the storage of {TOKEN:#x}")])
        .await;
    fixture.be_honest();
    fixture.assert_converts().await;
}

#[tokio::test]
async fn a_header_with_the_root_of_another_state_is_refused() {
    let fixture = Fixture::new();
    let (number, hash) = fixture.last_block();
    {
        let mut chain = fixture.chain.lock();
        chain.blocks.pop();
        chain.store(TOKEN, [0], 1_000_000);
    }
    assert_says(
        &fixture.convert_block(number, hash).await.unwrap_err(),
        &["check --height and --block-hash"],
    );
    fixture.intercept("eth_getBlockByNumber", move |_, parameters, mut block| {
        if parse::<U64>(&parameters[0]) == U64::from(number) {
            block["hash"] = json!(hash);
        }
        Answer::Result(block)
    });
    assert_says(
        &fixture.convert_block(number, hash).await.unwrap_err(),
        &["does not hash to"],
    );
    assert_says(&fixture.trace().await.unwrap_err().to_string(), &["does not hash to"]);
}

#[tokio::test]
async fn answers_that_contradict_the_genesis_file_or_a_header_are_refused() {
    let fixture = Fixture::new();
    let (number, hash) = fixture.last_block();
    fixture.chain.lock().mine(|_| {});
    fixture.intercept("eth_getBlockByNumber", move |_, _, mut block| {
        if block["number"] == json!(format!("{:#x}", number + 1)) {
            block["gasUsed"] = json!("0x5208");
        }
        Answer::Result(block)
    });
    let refusal = fixture.convert_block(number, hash).await.unwrap_err();
    assert_says(&refusal, &["stop all writes"]);

    fixture.be_honest();
    let genesis = json!({"config": {"chainId": 7}, "alloc": {}});
    std::fs::write(&fixture.genesis[0], genesis.to_string()).unwrap();
    fixture
        .assert_refused(&["the chain id 7, but the source reports 1337"])
        .await;
}

#[tokio::test]
async fn only_empty_blocks_may_follow_the_last_block() {
    let fixture = Fixture::new();
    let (number, hash) = fixture.last_block();
    fixture.chain.lock().mine(|_| {});
    fixture.convert_block(number, hash).await.unwrap();
    // The transaction arrives while the values are read.
    fixture.intercept(SLOT, |chain, _, result| {
        if chain.blocks.len() == 5 {
            chain.store(TOKEN, [1], 3);
        }
        Answer::Result(result)
    });
    assert_says(
        &fixture.convert_block(number, hash).await.unwrap_err(),
        &["transactions in block 5", "stop all writes"],
    );
    fixture.be_honest();
    assert_says(
        &fixture.convert_block(number, hash).await.unwrap_err(),
        &["transactions in block 5"],
    );
    assert_eq!(fixture.calls(SLOT), 0);
    assert_says(&fixture.convert_block(6, hash).await.unwrap_err(), &["its newest is 5"]);
    fixture.intercept("eth_syncing", |_, _, _| {
        Answer::Result(json!({"currentBlock": "0x5", "highestBlock": "0x9"}))
    });
    fixture.assert_refused(&["only 5 of the chain's 9 blocks"]).await;
}

#[tokio::test]
async fn a_node_that_prunes_or_answers_nonsense_is_refused_with_the_remedy() {
    let withdrawals = |mut block: Value| {
        block["withdrawals"] = json!(vec![json!({"address": BOB}); 5000]);
        Answer::Result(block)
    };
    type Lie = fn(Value) -> Answer;
    let cases: [(_, Lie, _); 11] = [
        (
            TRACE,
            |_| Answer::Error("historical state is not available"),
            "state is not available",
        ),
        (TRACE, |_| Answer::Result(json!([])), "block 1 cannot be traced"),
        (
            TRACE,
            |_| Answer::Result(json!([{"error": "execution timeout"}])),
            "incomplete",
        ),
        (
            TRACE,
            |_| Answer::Result(json!([{"result": {"structLogs": []}}])),
            "malformed",
        ),
        (TRACE, |_| Answer::TooLong, "exceeds 32 MiB"),
        (
            SLOT,
            |_| Answer::Error("missing trie node\x1b[2J"),
            "(missing trie node?[2J)",
        ),
        (SLOT, |_| Answer::Result(Value::Null), "pruned the state of block 3"),
        (
            "eth_getCode",
            |_| Answer::Result(json!(Bytes::from(vec![0; 513 << 10]))),
            "eth_getCode is incomplete",
        ),
        ("eth_getBlockByNumber", |_| Answer::Result(Value::Null), "lacks block 0"),
        ("eth_getBlockByNumber", |_| Answer::Result(json!([1])), "malformed"),
        ("eth_getBlockByNumber", withdrawals, "malformed"),
    ];
    for (method, answer, words) in cases {
        let fixture = Fixture::new();
        fixture.intercept(method, move |_, parameters, result| {
            // Code at the addresses of the system contracts would only make the test slow.
            let is_spared = method == "eth_getCode" && parse::<Address>(&parameters[0]) != TOKEN;
            if is_spared {
                Answer::Result(result)
            } else {
                answer(result)
            }
        });
        fixture.assert_refused(&[words, "use an archive node"]).await;
    }
}

#[tokio::test]
async fn proofs_are_needed_only_for_empty_accounts() {
    let fixture = Fixture::new();
    fixture.intercept("eth_getProof", |_, _, _| Answer::Error("no such method"));
    fixture.assert_refused(&["use a node that has eth_getProof"]).await;
    fixture.chain.lock().mine(|state| drop(state.remove(&EMPTY)));
    fixture.assert_converts().await;
}

#[tokio::test(start_paused = true)]
async fn tracing_and_reading_continue_after_the_source_has_gone_away() {
    let fixture = Fixture::new();
    fixture.chain.lock().store(TOKEN, 100..600, 1);
    fixture.go_away_after(TRACE, 2);
    fixture
        .assert_refused(&[
            "block 3 cannot be traced",
            "connection refused",
            "continue where it stopped",
        ])
        .await;
    // The process was killed in the middle of a record.
    let traces = fixture.folder.path().join("out.work/traces");
    std::fs::write(
        &traces,
        std::fs::read_to_string(&traces).unwrap() + "{\"checkpoint\":[3,",
    )
    .unwrap();

    fixture.go_away_after(SLOT, 450);
    fixture.assert_refused(&["continue where it stopped"]).await;
    assert_eq!(fixture.calls(TRACE), 2);

    fixture.be_honest();
    fixture.assert_converts().await;
    assert_eq!(fixture.calls(TRACE), 0);
    assert!(fixture.calls(SLOT) < 120, "{}", fixture.calls(SLOT));
}

#[tokio::test(start_paused = true)]
async fn values_of_an_earlier_block_are_not_reused() {
    let fixture = Fixture::new();
    fixture.chain.lock().store(TOKEN, 100..600, 1);
    fixture.go_away_after(SLOT, 450);
    fixture.assert_refused(&["gives no answer"]).await;
    fixture.chain.lock().store(TOKEN, 100..600, 2);
    fixture.be_honest();
    fixture.assert_converts().await;
}

#[tokio::test]
async fn tracing_returns_to_the_last_common_block_after_a_reorganisation() {
    let fixture = Fixture::new();
    assert_eq!(fixture.trace().await.unwrap(), 3);
    fixture.chain.lock().store(TOKEN, [40], 1);
    fixture.chain.lock().store(TOKEN, [50], 1);
    assert_eq!(fixture.trace().await.unwrap(), 5);
    {
        let mut chain = fixture.chain.lock();
        chain.blocks.truncate(4);
        chain.store(BOB, [41], 1);
        chain.store(TOKEN, [51], 1);
    }
    fixture.be_honest();
    fixture.assert_converts().await;
    assert_eq!(fixture.calls(TRACE), 2);
}

#[tokio::test]
async fn tracing_survives_a_reorganisation_while_it_runs() {
    let fixture = Fixture::new();
    let mut is_reorganised = false;
    fixture.intercept(TRACE, move |chain, _, result| {
        if !std::mem::replace(&mut is_reorganised, true) {
            chain.blocks.truncate(2);
            chain.store(BOB, [20], 1);
            chain.store(BOB, [30], 1);
        }
        Answer::Result(result)
    });
    assert_eq!(fixture.trace().await.unwrap(), 3);
    fixture.be_honest();
    fixture.assert_converts().await;
    assert_eq!(fixture.calls(TRACE), 0);
}

#[tokio::test]
async fn blocks_that_form_no_chain_are_refused() {
    let fixture = Fixture::new();
    fixture.intercept("eth_getBlockByNumber", |_, _, mut block| {
        if block["number"] == "0x2" {
            block["parentHash"] = json!(B256::ZERO);
        }
        Answer::Result(block)
    });
    fixture.assert_refused(&["do not form a chain"]).await;
}

#[tokio::test]
async fn work_of_another_chain_or_of_a_running_conversion_is_refused_and_kept() {
    let fixture = Fixture::new();
    fixture.trace().await.unwrap();
    let running = fixture.open(&mut fixture.builder()).await.unwrap();
    fixture.assert_refused(&["another conversion is using"]).await;
    drop(running);

    fixture.chain.lock().id = 5;
    fixture
        .assert_refused(&["the work of another chain", "another --out"])
        .await;
    fixture.chain.lock().id = 1337;
    fixture.chain.lock().blocks[0].header.timestamp = 1;
    fixture.assert_refused(&["the work of another chain"]).await;
    fixture.chain.lock().blocks[0].header.timestamp = 0;

    fixture.be_honest();
    fixture.assert_converts().await;
    assert_eq!(fixture.calls(TRACE), 0);
}
