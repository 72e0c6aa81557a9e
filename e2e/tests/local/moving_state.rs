//! docs/guides/import-state.md, with the state of a real geth and of a Raft group.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, U256, hex, keccak256};
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_e2e::{
    Account, BackupPlan, Consortium, Manifests, Page, Rpc, cache, repository, run, table, token, until, until_some,
};
use serde_json::{Value, json};
use tokio::process::{Child, Command};

use crate::java::TwoAgencies;
use crate::room;

const BOUND: Duration = Duration::from_secs(300);
const HOLDERS: u64 = 100_000;
/// The number of holders that one transaction pays, or one call reads. In this geth, a new holder costs 113,000 gas.
const BATCH: u64 = 125;
/// For the input `(token, first, end)`, gives each address from `first` up to `end` one more token than its last two bytes say.
const PAYER: &[u8] = &hex!(
    "63a9059cbb5f52 602035 5b 80602052 8061ffff16600101604052 5f5f6044601c5f5f355af150 600101 8060403511600a57 00"
);
/// For the same input, returns the balance of each address.
const READER: &[u8] = &hex!(
    "6370a082315f52 602035 5b 80602052 6020 816020359003602002604001 6024601c5f355afa50 600101 8060403511600a57 604059036040f3"
);

sol! {
    function delegateToSelf(address holder);
    function getPastVotes(address holder, uint256 block_number) returns (uint256);
    function getVotes(address holder) returns (uint256);
}

fn page(section: &str) -> Page {
    Page::read("guides/import-state.md").unwrap().section(section).unwrap()
}

/// Runs a command line that begins with `althing` in the consortium's scratch folder, and returns its standard output.
async fn althing(consortium: &Consortium, line: &str) -> anyhow::Result<String> {
    let mut command = consortium.althing()?;
    command.args(line.split_whitespace().skip(1));
    run(command.current_dir(consortium.scratch()), BOUND).await
}

/// Declares the page's Group under this name and number, with `fields` in the place of its snapshot.
async fn declare(consortium: &Consortium, name: &str, id: u32, fields: &str) {
    let manifest = page("## Declare the new Group").blocks("yaml").unwrap().concat();
    let manifest = manifest
        .replace("successor", name)
        .replace("  namespace: trade\n", "")
        .replace("groupId: 3", &format!("groupId: {id}"));
    let (start, _) = manifest.split_once("    snapshot:").unwrap();
    std::fs::write(
        consortium.manifests().join(format!("{name}.yaml")),
        [start, fields].concat(),
    )
    .unwrap();
    consortium.up().await.unwrap();
}

fn snapshot_of(fields: &str) -> Value {
    serde_yaml::from_str::<Value>(fields).unwrap()["snapshot"].take()
}

/// Copies `main.snapshot`, which these fields of a Group describe, to where a node with this backup target looks for it.
fn put_into_target(consortium: &Consortium, target: &Path, fields: &str) {
    let folder = target.join("snapshots");
    std::fs::create_dir_all(&folder).unwrap();
    let object = folder.join(snapshot_of(fields)["hash"].as_str().unwrap());
    std::fs::copy(consortium.scratch().join("main.snapshot"), object).unwrap();
}

/// A geth that seals a block for each transaction, and signs for one account.
struct Geth {
    process: Child,
    rpc: Rpc,
    account: Address,
}

impl Geth {
    fn command(folder: &Path) -> Command {
        let mut command = Command::new(cache().unwrap().join("bin/geth-1.17.12/geth"));
        command.current_dir(folder).args(["--datadir", "data"]);
        command
    }

    /// Starts geth with its data in `folder`, and with the `further` options.
    async fn start(folder: &Path, further: &[&str]) -> Self {
        let log = folder.join("geth.log");
        let options = "--dev --dev.gaslimit 100000000 --ipcdisable --http --http.port 0 --authrpc.port 0";
        let mut command = Self::command(folder);
        command
            .args(options.split(' '))
            .args(further)
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let process = command.stderr(std::fs::File::create(&log).unwrap()).spawn().unwrap();
        let endpoint = || async {
            // geth answers requests before its start is complete, and handles signals only afterwards.
            let text = std::fs::read_to_string(&log)
                .ok()
                .filter(|it| it.contains("Started log indexer"))?;
            let line = text
                .lines()
                .find(|it| it.contains("HTTP server started") && it.contains("auth=false"))?;
            Some(line.split_once("endpoint=")?.1.split(' ').next()?.to_owned())
        };
        let endpoint = until_some("geth to listen", BOUND, endpoint).await.unwrap();
        let rpc = Rpc::new(format!("http://{endpoint}")).unwrap();
        let [account] = rpc.call("eth_accounts", json!([])).await.unwrap();
        Self { process, rpc, account }
    }

    /// Executes a transaction, and returns the contract that it has created, if any.
    async fn send(&self, to: Option<Address>, input: impl Into<Bytes>) -> Option<Address> {
        let request = json!([{"from": self.account, "to": to, "input": input.into(), "gas": "0xffffff"}]);
        let hash: B256 = self.rpc.call("eth_sendTransaction", request).await.unwrap();
        let receipt = self.rpc.mined(hash, BOUND).await.unwrap();
        assert_eq!(receipt.status, "0x1");
        receipt.contract_address
    }

    async fn deploy(&self, code: &[u8]) -> Address {
        let creation = [&[0x60, code.len() as u8][..], &hex!("8060095f395ff3"), code].concat();
        self.send(None, creation).await.unwrap()
    }

    async fn stop(mut self) {
        let id = rustix::process::Pid::from_raw(self.process.id().unwrap().cast_signed()).unwrap();
        // A test that runs in the background inherits an ignored SIGINT.
        rustix::process::kill_process(id, rustix::process::Signal::TERM).unwrap();
        self.process.wait().await.unwrap();
    }
}

/// Returns the input of [`PAYER`] and [`READER`] for `count` addresses from `first` on.
fn range(token: Address, first: Address, count: u64) -> Bytes {
    let first = U256::from_be_slice(first.as_slice());
    (token, first, first + U256::from(count)).abi_encode().into()
}

/// Returns what [`READER`] answers to each input.
async fn balances(rpc: &Rpc, reader: Address, inputs: &[Bytes]) -> Vec<U256> {
    let mut balances = Vec::new();
    for input in inputs {
        let request = json!([{"to": reader, "input": input}, "latest"]);
        let output: Bytes = rpc.call("eth_call", request).await.unwrap();
        balances.extend(output.chunks(32).map(U256::from_be_slice));
    }
    balances
}

#[tokio::test(flavor = "multi_thread")]
async fn token_of_geth_with_100_000_holders_continues_in_a_group_of_four() {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await.unwrap();
    let folder = consortium.scratch();
    let geth = Geth::start(folder, &["--cache.preimages"]).await;
    let payer = geth.deploy(PAYER).await;
    let reader = geth.deploy(READER).await;
    let creation = token::creation(payer, "TRD", U256::from(u64::MAX)).unwrap();
    let token = geth.send(None, creation).await.unwrap();
    let holder = Account::of("a holder", 0).unwrap().address();
    let first_of = |batch: u64| Address::left_padding_from(&((1 << 60) + batch * BATCH).to_be_bytes());
    let mut inputs: Vec<_> = (0..HOLDERS / BATCH)
        .map(|batch| range(token, first_of(batch), BATCH))
        .collect();
    inputs.push(range(token, holder, 1));
    for input in &inputs {
        geth.send(Some(payer), input.clone()).await;
    }
    let expected = balances(&geth.rpc, reader, &inputs).await;
    assert_eq!(expected.iter().filter(|it| !it.is_zero()).count() as u64, HOLDERS + 1);
    let block = geth.rpc.height().await.unwrap();
    let block_hash = geth.rpc.block_hash(block).await.unwrap().unwrap();
    geth.stop().await;

    let dump = run(Geth::command(folder).args(["dump", &block.to_string()]), BOUND).await;
    std::fs::write(folder.join("dump.json"), dump.unwrap()).unwrap();
    let commands = page("## Make a snapshot of another chain")
        .blocks("text")
        .unwrap()
        .concat();
    let import = commands.lines().last().unwrap().replace("1200", &block.to_string());
    let fields = althing(&consortium, &import.replace("0x…", &block_hash.to_string())).await;
    declare(&consortium, "successor", 3, &fields.unwrap()).await;
    let load = page("## Load the snapshot").commands().unwrap();
    althing(&consortium, &load).await.unwrap();

    let members = consortium.members().unwrap();
    consortium.ledgers_are_equal(3, &members, BOUND).await.unwrap();
    let rpc = members[3].rpc(3).unwrap();
    assert!(balances(&rpc, reader, &inputs).await == expected);
    assert_eq!(rpc.genesis_height().await.unwrap(), block + 1);
    let account = consortium.account("a holder", &rpc).await.unwrap();
    let (raw, hash) = token::transfer(&account, 0, token, first_of(0), 1);
    rpc.send_raw(&raw).await.unwrap();
    assert_eq!(rpc.mined(hash, BOUND).await.unwrap().status, "0x1");
    let after = balances(&rpc, reader, &[range(token, first_of(0), 1)]).await;
    assert_eq!(after, [expected[0] + U256::ONE]);
}

/// Compiles `e2e/clients/js/Shares.sol`, and returns the code that creates the token with its whole supply at `owner`.
async fn shares(owner: Address, folder: &Path) -> Vec<u8> {
    let mut solc = Command::new("node");
    solc.current_dir(repository().join("e2e/clients/js")).args(
        "node_modules/solc/solc.js Shares.sol --bin --optimize --base-path . --include-path node_modules -o".split(' '),
    );
    run(solc.arg(folder.join("compiled")), BOUND).await.unwrap();
    let code = std::fs::read(folder.join("compiled/Shares_sol_Shares.bin")).unwrap();
    [hex::decode(code).unwrap(), owner.abi_encode()].concat()
}

async fn number(rpc: &Rpc, contract: Address, call: impl SolCall) -> U256 {
    let request = json!([{"to": contract, "input": Bytes::from(call.abi_encode())}, "latest"]);
    rpc.call("eth_call", request).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn token_of_geth_without_preimages_is_moved_over_rpc_with_the_votes_of_10_000_holders() {
    // The holders take 200 blocks, and geth keeps the states of only the last 128.
    const PER_BLOCK: u64 = 50;
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await.unwrap();
    let folder = consortium.scratch();
    Geth::start(folder, &[]).await.stop().await;
    let genesis = run(Geth::command(folder).arg("dumpgenesis"), BOUND).await;
    std::fs::write(folder.join("genesis.json"), genesis.unwrap()).unwrap();
    let geth = Geth::start(folder, &["--http.api", "eth,debug"]).await;
    let commands = page("## Make a snapshot of a running chain").blocks("text").unwrap();
    let [trace, convert] = [0, 1].map(|index| commands[index].replace("http://besu:8545", geth.rpc.url()));

    let payer = geth.deploy(PAYER).await;
    let reader = geth.deploy(READER).await;
    let token = geth.send(None, shares(payer, folder).await).await.unwrap();
    let first_of = |batch: u64| Address::left_padding_from(&((1 << 60) + batch * PER_BLOCK).to_be_bytes());
    let mut inputs: Vec<_> = (0..10_000 / PER_BLOCK)
        .map(|batch| range(token, first_of(batch), PER_BLOCK))
        .collect();
    let holder = Account::of("a holder", 0).unwrap().address();
    inputs.push(range(token, holder, 1));
    for part in inputs.chunks(101) {
        for input in part {
            geth.send(Some(payer), input.clone()).await;
        }
        assert_eq!(althing(&consortium, &trace).await.unwrap(), "");
    }
    let too_late = althing(&consortium, &trace.replace("main.", "late."))
        .await
        .unwrap_err();
    assert!(too_late.to_string().contains("use an archive node"), "{too_late}");

    let convert_newest_block = async || {
        let block = geth.rpc.height().await.unwrap();
        let hash = geth.rpc.block_hash(block).await.unwrap().unwrap();
        convert
            .replace("1200", &block.to_string())
            .replace("0x…", &hash.to_string())
    };
    let too_early = convert_newest_block().await;
    geth.send(Some(token), delegateToSelfCall { holder }.abi_encode()).await;
    let refusal = althing(&consortium, &too_early).await.unwrap_err();
    assert!(refusal.to_string().contains("stop all writes"), "{refusal}");
    assert!(!folder.join("main.snapshot").exists());

    let fields = althing(&consortium, &convert_newest_block().await).await.unwrap();
    let block = geth.rpc.height().await.unwrap();
    let expected = balances(&geth.rpc, reader, &inputs).await;
    assert_eq!(expected.iter().filter(|it| !it.is_zero()).count(), 10_001);
    let votes = number(&geth.rpc, token, getVotesCall { holder }).await;
    assert_eq!(Some(&votes), expected.last());
    let position = json!([format!("{block:#x}"), "0x0"]);
    let old: String = geth
        .rpc
        .call("eth_getRawTransactionByBlockNumberAndIndex", position)
        .await
        .unwrap();
    let preimage = geth
        .rpc
        .call::<Bytes>("debug_preimage", json!([keccak256(token)]))
        .await;
    assert!(preimage.unwrap_err().to_string().contains("unknown preimage"));
    geth.stop().await;

    // With geth's chain id, only the nonces that have moved keep an old transaction from running again.
    declare(
        &consortium,
        "successor",
        3,
        &format!("{fields}      sourceStopped: true\n    evmChainId: 1337\n"),
    )
    .await;
    let load = page("## Load the snapshot").commands().unwrap();
    althing(&consortium, &load).await.unwrap();
    let members = consortium.members().unwrap();
    consortium.ledgers_are_equal(3, &members, BOUND).await.unwrap();
    let rpc = members[3].rpc(3).unwrap();
    assert!(balances(&rpc, reader, &inputs).await == expected);
    let refusal = rpc.send_raw(&old).await.unwrap_err().to_string();
    assert!(refusal.contains("nonce too low"), "{refusal}");

    let account = consortium.account("a holder", &rpc).await.unwrap();
    let transfer = token::transferCall {
        to: first_of(0),
        value: U256::ONE,
    };
    let (raw, hash) = account.sign(0, token.into(), transfer.abi_encode().into(), 500_000);
    rpc.send_raw(&raw).await.unwrap();
    let status = rpc.mined(hash, BOUND).await.unwrap().status;
    assert_eq!(status, "0x1", "the transfer of a holder who delegated in block {block}");
    assert_eq!(number(&rpc, token, getVotesCall { holder }).await, votes - U256::ONE);
    let block_number = U256::from(block);
    assert_eq!(
        number(&rpc, token, getPastVotesCall { holder, block_number }).await,
        votes
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn raft_group_with_tables_continues_as_a_pbft_group() {
    let _room = room::enter().await;
    let backups = tempfile::tempdir().unwrap();
    let mut manifests = Manifests::uniform(4, 1);
    manifests.groups[0].consensus = "type: Raft";
    manifests.backups.insert(2, BackupPlan::to_folder(backups.path()));
    let TwoAgencies { consortium, nodes, .. } =
        &TwoAgencies::start(&manifests.render().replace("group-1", "main")).await;
    let old = nodes[0].rpc(1).unwrap();
    let account = consortium.account("a shop", &old).await.unwrap();
    table::create(&account, &old).await.unwrap();
    for name in ["tea", "rice"] {
        table::add(&account, &old, name).await.unwrap();
    }

    let export = page("## Make a snapshot of a group").commands().unwrap();
    let fields = althing(consortium, &export).await.unwrap();
    let snapshot = snapshot_of(&fields);
    // The other agency exports the same block after the group has gone on.
    table::add(&account, &old, "too late").await.unwrap();
    consortium.ledgers_are_equal(1, nodes, BOUND).await.unwrap();
    let again = format!("{export} --node node-1 --height {}", snapshot["sourceBlock"]).replace("main.", "other.");
    assert_eq!(althing(consortium, &again).await.unwrap(), fields);
    althing(consortium, &export.replace("main.", "late.")).await.unwrap();

    declare(consortium, "successor", 3, &fields).await;
    let new = nodes[1].rpc(3).unwrap();
    let account = consortium.account("a shop", &new).await.unwrap();
    let refusals = [
        table::names(&new).await.unwrap_err().to_string(),
        new.send_raw(&account.nothing(0).0).await.unwrap_err().to_string(),
        format!("{:#}", althing(consortium, "althing doctor").await.unwrap_err()),
    ];
    for refusal in refusals {
        assert!(refusal.contains("state load"), "{refusal}");
    }
    let load = page("## Load the snapshot").commands().unwrap();
    let other_file = althing(consortium, &load.replace("main.", "late.")).await.unwrap_err();
    assert!(
        other_file.to_string().contains("use the file with that hash"),
        "{other_file}"
    );
    // This node gets the state from the blocks of the others.
    nodes[3].stop().await.unwrap();
    for _ in 0..2 {
        althing(consortium, &load).await.unwrap();
    }

    // A node cannot know that the source of a snapshot in its backup target is a group of its own consortium.
    put_into_target(consortium, backups.path(), &fields);
    declare(consortium, "with-trie", 4, &format!("    state: MPT\n{fields}")).await;
    let is_refused = || async {
        let findings = althing(consortium, "althing doctor").await;
        findings.is_err_and(|error| format!("{error:#}").contains("has the same chainId"))
    };
    until("the refusal of the snapshot", BOUND, is_refused).await.unwrap();
    althing(consortium, &load.replace("successor", "with-trie"))
        .await
        .unwrap();
    for id in [3, 4] {
        let rpc = nodes[3].rpc(id).unwrap();
        let is_loaded = || async { table::names(&rpc).await.is_ok() };
        until("the snapshot to be loaded", BOUND, is_loaded).await.unwrap();
        let account = consortium.account("a shop", &rpc).await.unwrap();
        table::add(&account, &rpc, "salt").await.unwrap();
        assert_eq!(table::names(&rpc).await.unwrap(), ["tea", "rice", "salt"]);
        consortium.ledgers_are_equal(id, nodes, BOUND).await.unwrap();
    }

    // A node loads a snapshot without a source from its backup target by itself.
    let lines = [
        json!({"format": "althing-state/1"}),
        json!({"type": "account", "address": account.address(), "balance": "7"}),
        json!({"type": "end", "records": 1}),
    ];
    std::fs::write(
        consortium.scratch().join("state.jsonl"),
        lines.map(|it| format!("{it}\n")).concat(),
    )
    .unwrap();
    std::fs::remove_file(consortium.scratch().join("main.snapshot")).unwrap();
    let fields = althing(
        consortium,
        "althing state convert state.jsonl --out main.snapshot --no-source",
    )
    .await
    .unwrap();
    put_into_target(consortium, backups.path(), &fields);
    declare(consortium, "converted", 5, &fields).await;
    let rpc = nodes[3].rpc(5).unwrap();
    let is_loaded = || async {
        let balance = rpc
            .call::<U256>("eth_getBalance", json!([account.address(), "latest"]))
            .await;
        balance.is_ok_and(|it| it == U256::from(7))
    };
    until("the snapshot to be loaded", BOUND, is_loaded).await.unwrap();

    // A node without its peers cannot know the newest block.
    for node in &consortium.members().unwrap()[1..] {
        node.stop().await.unwrap();
    }
    let alone = export.replace("main.", "alone.");
    let is_refused = || async {
        let _ = std::fs::remove_file(consortium.scratch().join("alone.snapshot"));
        let outcome = althing(consortium, &alone).await;
        outcome.is_err_and(|error| error.to_string().contains("may lack the newest blocks"))
    };
    until("the export to be refused", BOUND, is_refused).await.unwrap();
}
