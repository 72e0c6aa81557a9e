//! A relayer's access to one group over JSON-RPC, which a folder of files describes (docs/guides/links.md).

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use alloy_primitives::U64;
use alloy_sol_types::SolCall;
use althing_client::http::{Client, Limits, Request, json_request};
use althing_client::{jsonrpc, tls};
use althing_governance::abi::Lists::isPermittedCall;
use althing_governance::fisco_abi::PERMISSION;
use althing_link::abi::GATEWAY;
use althing_link::relay::{Group, Obstacle};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::KeyPurpose;
use althing_planner::plan::relayer::{self, TOKEN_FILE, URLS_FILE};
use althing_planner::sdk;
use althing_planner::transaction::{ChainTarget, UnsignedTransaction, sign};
use althing_proof::BlockProof;
use althing_types::genesis::Cryptography;
use althing_types::permissions::Permission;
use althing_types::{Address, B256, Bytes, GroupId, NodeId, SealerSet};
use anyhow::{Context, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::fisco_console::account::Account;
use crate::{describe_error, key_file};

const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(20),
    connect_timeout: Some(Duration::from_secs(3)),
    response_bytes_max: 16 << 20,
};
/// The number of requests in one batch.
const BATCH: usize = 128;
/// How long a transaction may take to get into a block.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(20);
/// How long one node is used, and how long the next may take to show that it answers.
const TURN: Duration = Duration::from_secs(10);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const RECEIPT_INTERVAL: Duration = Duration::from_millis(25);

/// The nodes of a group, and the credentials for them.
#[derive(Debug)]
pub(super) struct Nodes {
    folder: PathBuf,
    group: GroupId,
    urls: Vec<String>,
    /// Counts the changes of the node. It selects the URL in use.
    turn: AtomicUsize,
    client: Client,
}

/// A group, and the account with which the relayer sends in it.
#[derive(Debug)]
pub(super) struct Access {
    nodes: Nodes,
    /// The consortium's chain id, which transactions in FISCO's format name.
    fisco_chain_id: u64,
    evm_chain_id: u64,
    key: PrivateKey,
    pub(super) account: Address,
}

#[derive(Deserialize)]
struct Version {
    #[serde(rename = "FISCO-BCOS Version")]
    fisco: String,
    #[serde(rename = "Chain Id")]
    chain_id: String,
}

#[derive(Deserialize)]
struct Receipt {
    status: U64,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Header {
    sealer_list: Vec<NodeId>,
}

/// Reads a file of `folder` as text, or returns `None` if it does not exist.
fn read(folder: &Path, name: &str) -> anyhow::Result<Option<String>> {
    let path = folder.join(name);
    match key_file::beginning(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        bytes => {
            let bytes = bytes.with_context(|| format!("read {}", path.display()))?;
            Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
        }
    }
}

impl Nodes {
    /// Reads a folder, without contacting a node.
    pub(super) fn of(folder: &Path) -> anyhow::Result<Self> {
        let urls = read(folder, URLS_FILE)?.unwrap_or_default();
        let urls: Vec<String> = urls.split_whitespace().map(str::to_owned).collect();
        let group_of = |url: &String| GroupId::try_from(url.rsplit_once("/group/")?.1.parse::<u32>().ok()?).ok();
        let group = urls.first().and_then(group_of);
        let group = group.filter(|first| urls.iter().all(|url| group_of(url) == Some(*first)));
        let group = group.with_context(|| {
            format!(
                "{} must list nodes of one group, with a URL such as https://node-0.example:8545/group/1 on each line",
                folder.join(URLS_FILE).display()
            )
        })?;
        let trusted = read(folder, sdk::TRUST)?.unwrap_or_default();
        let own = read(folder, sdk::CERTIFICATE)?.zip(read(folder, sdk::KEY)?);
        let config = tls::trusting_as(
            &trusted,
            own.as_ref().map(|(chain, key)| (chain.as_str(), key.as_str())),
        );
        let config = config.with_context(|| format!("use the certificates in {}", folder.display()))?;
        Ok(Self {
            folder: folder.to_owned(),
            group,
            urls,
            turn: AtomicUsize::new(0),
            client: Client::new(config, LIMITS),
        })
    }

    /// Returns the contents of the files that [`Self::of`] reads, so that a change can be noticed.
    pub(super) fn description(folder: &Path) -> [Option<String>; 4] {
        [URLS_FILE, sdk::TRUST, sdk::CERTIFICATE, sdk::KEY].map(|name| read(folder, name).ok().flatten())
    }

    /// Turns to the next node that answers. A node that is cut off or lies would otherwise keep the relayer for ever.
    async fn move_on(&self) {
        let turn = self.turn.load(Ordering::Relaxed);
        let probe = jsonrpc::request("eth_blockNumber", json!([]));
        for next in turn + 1..turn + self.urls.len() {
            if let Ok(Ok(_)) = tokio::time::timeout(PROBE_TIMEOUT, self.post_to(next, &probe)).await {
                return self.turn.store(next, Ordering::Relaxed);
            }
        }
    }

    async fn post(&self, body: &Value) -> anyhow::Result<Value> {
        let turn = self.turn.load(Ordering::Relaxed);
        let answer = self.post_to(turn, body).await;
        if answer.is_err() {
            // Other requests may have failed at the same node, and must not skip the following ones.
            let _ = self
                .turn
                .compare_exchange(turn, turn + 1, Ordering::Relaxed, Ordering::Relaxed);
        }
        answer
    }

    async fn post_to(&self, turn: usize, body: &Value) -> anyhow::Result<Value> {
        let position = turn % self.urls.len();
        let mut head = Request::builder().uri(&self.urls[position]);
        // It is read for each request, so that a new one needs no restart.
        let of_node = read(&self.folder, &relayer::node_token_file(position))?;
        if let Some(token) = of_node.or(read(&self.folder, TOKEN_FILE)?) {
            head = head.header("authorization", format!("Bearer {}", token.trim()));
        }
        let exchange = async {
            let response = self.client.send(json_request(head, Some(body))?).await?;
            let status = response.status();
            serde_json::from_slice(response.body())
                .with_context(|| format!("the answer is not JSON, and has the status {status}"))
        };
        let answer = exchange.await;
        // A URL can have a password.
        let server = self.urls[position].rsplit('@').next().unwrap_or_default();
        answer.with_context(|| format!("ask {server}"))
    }

    async fn ask<T: DeserializeOwned>(&self, method: &str, params: Value) -> anyhow::Result<T> {
        Ok(jsonrpc::result(&self.post(&jsonrpc::request(method, params)).await?)?)
    }

    /// Calls `method` with each of `all` as its parameters, and returns the results in that order.
    async fn ask_each<T: DeserializeOwned>(
        &self,
        method: &str,
        all: &[Value],
    ) -> anyhow::Result<Vec<Result<T, jsonrpc::Error>>> {
        let mut results = Vec::new();
        for batch in all.chunks(BATCH) {
            let responses = self
                .post(&jsonrpc::batch(batch.iter().map(|params| (method, params))))
                .await?;
            for id in 0..batch.len() {
                results.push(jsonrpc::result(jsonrpc::find(&responses, id)?));
            }
        }
        Ok(results)
    }

    /// Asks the nodes which group they serve, and reads the account's key. A missing key is generated.
    pub(super) async fn identify(&self) -> anyhow::Result<(u64, u64, PrivateKey)> {
        let ask = async || {
            let version: Version = self.ask("getClientVersion", json!([])).await?;
            anyhow::Ok((version, self.ask::<U64>("eth_chainId", json!([])).await?))
        };
        let mut answer = ask().await;
        for _ in 1..self.urls.len() {
            if answer.is_err() {
                self.move_on().await;
                answer = ask().await;
            }
        }
        let (version, evm_chain_id) = answer?;
        let edition = Cryptography::of_sm_crypto(version.fisco.ends_with(" gm"));
        let file = self.folder.join(relayer::key_file(edition));
        if !file.exists() {
            Account::generate(edition)?.save(Some(&file))?;
        }
        let key = key_file::read(KeyPurpose::Account, &file).with_context(|| format!("read {}", file.display()))?;
        ensure!(
            key.kind().cryptography() == edition,
            "{} is a key of the other edition than its group; remove it to get a new one",
            file.display()
        );
        Ok((
            version.chain_id.parse().context("read the chain id")?,
            evm_chain_id.to(),
            key,
        ))
    }
}

impl Access {
    /// Combines `nodes` with what [`Nodes::identify`] has returned.
    pub(super) fn new(
        nodes: Nodes,
        (fisco_chain_id, evm_chain_id, key): (u64, u64, PrivateKey),
    ) -> anyhow::Result<Self> {
        Ok(Self {
            account: key.public().account().context("the key is not that of an account")?,
            nodes,
            fisco_chain_id,
            evm_chain_id,
            key,
        })
    }

    /// Uses the group's nodes in turn, each for a few seconds. It never returns.
    pub(super) async fn take_turns(&self) -> anyhow::Result<()> {
        loop {
            tokio::time::sleep(TURN).await;
            self.nodes.move_on().await;
        }
    }

    async fn checked<T>(&self, work: impl Future<Output = anyhow::Result<T>>) -> Result<T, Obstacle> {
        work.await
            .map_err(|error| Obstacle::unavailable(self, describe_error(&error)))
    }

    /// Fails unless the relayer's account may send in the group.
    pub(super) async fn check_send_permission(&self) -> anyhow::Result<()> {
        let account = self.account;
        let input = Bytes::from(isPermittedCall::new((Permission::Send.to_string(), account)).abi_encode());
        let output: Bytes = self
            .nodes
            .ask("eth_call", json!([{"to": PERMISSION, "data": input}, "latest"]))
            .await?;
        ensure!(
            isPermittedCall::abi_decode_returns(&output)?,
            "the relayer's account may not send; have a member run `althing console addPermittedAccounts send {account:#x}`"
        );
        Ok(())
    }

    async fn height(&self) -> anyhow::Result<u64> {
        Ok(self.nodes.ask::<U64>("eth_blockNumber", json!([])).await?.to())
    }

    async fn send(&self, inputs: &[Vec<u8>]) -> anyhow::Result<Vec<B256>> {
        let chain = ChainTarget {
            chain_id: self.fisco_chain_id,
            group: self.nodes.group,
            height: self.height().await?,
        };
        let mut hashes = Vec::new();
        let mut requests = Vec::new();
        for input in inputs {
            let input = Bytes::copy_from_slice(input);
            let signed = sign(
                &self.key,
                &UnsignedTransaction {
                    chain,
                    to: GATEWAY,
                    input,
                },
            )?;
            hashes.push(signed.hash);
            requests.push(json!([signed.raw]));
        }
        for answer in self.nodes.ask_each::<B256>("eth_sendRawTransaction", &requests).await? {
            // The same call at the same height is the same transaction, which a relayer with this key may have sent before.
            if !matches!(&answer, Err(jsonrpc::Error::Refused(error)) if error.data == "Duplicate") {
                answer?;
            }
        }
        Ok(hashes)
    }

    /// Waits for the receipts of transactions, and returns the hash of each that has succeeded.
    async fn outcomes(&self, hashes: &[B256]) -> anyhow::Result<Vec<Option<B256>>> {
        let mut outcomes = Vec::new();
        let mut last_progress = Instant::now();
        while let Some(next) = hashes.get(outcomes.len()) {
            ensure!(
                last_progress.elapsed() < COMMIT_TIMEOUT,
                "the transaction {next} has got into no block"
            );
            tokio::time::sleep(RECEIPT_INTERVAL).await;
            // Polling for all of them would mostly be wasted.
            if self
                .nodes
                .ask::<Option<Receipt>>("eth_getTransactionReceipt", json!([next]))
                .await?
                .is_none()
            {
                continue;
            }
            let rest = &hashes[outcomes.len()..];
            let requests = Vec::from_iter(rest.iter().map(|hash| json!([hash])));
            let receipts = self
                .nodes
                .ask_each::<Option<Receipt>>("eth_getTransactionReceipt", &requests)
                .await?;
            for (hash, receipt) in rest.iter().zip(receipts) {
                let Some(receipt) = receipt? else { break };
                outcomes.push((receipt.status == U64::ONE).then_some(*hash));
                last_progress = Instant::now();
            }
        }
        Ok(outcomes)
    }
}

impl Group for Access {
    fn evm_chain_id(&self) -> u64 {
        self.evm_chain_id
    }

    async fn simulate(&self, inputs: &[Vec<u8>]) -> Result<Vec<Result<Bytes, String>>, Obstacle> {
        let call = |input: &Vec<u8>| json!([{"from": self.account, "to": GATEWAY, "data": Bytes::copy_from_slice(input)}, "pending"]);
        let requests = Vec::from_iter(inputs.iter().map(call));
        let results = self.checked(self.nodes.ask_each("eth_call", &requests)).await?;
        Ok(results
            .into_iter()
            .map(|it| it.map_err(|error| error.to_string()))
            .collect())
    }

    async fn commit(&self, inputs: &[Vec<u8>]) -> Result<Vec<Option<B256>>, Obstacle> {
        if inputs.is_empty() {
            return Ok(Vec::new());
        }
        self.checked(async { self.outcomes(&self.send(inputs).await?).await })
            .await
    }

    async fn block_proof(&self, height: Option<u64>, after: u64) -> Result<BlockProof, Obstacle> {
        self.checked(async {
            let height = match height {
                Some(height) => height,
                None => self.height().await?,
            };
            let params = json!([U64::from(height), U64::from(after)]);
            let encoded: Bytes = self.nodes.ask("althing_getBlockProof", params).await?;
            alloy_rlp::decode_exact(encoded).map_err(|error| anyhow::anyhow!("the node's proof is malformed: {error}"))
        })
        .await
    }

    async fn receipt_proof(&self, transaction: B256, after: u64) -> Result<Bytes, Obstacle> {
        let params = json!([transaction, U64::from(after)]);
        self.checked(self.nodes.ask("althing_getReceiptProof", params)).await
    }

    async fn sealers(&self, height: u64) -> Result<SealerSet, Obstacle> {
        let params = json!([self.nodes.group.get(), U64::from(height), false]);
        let header: Header = self.checked(self.nodes.ask("getBlockHeaderByNumber", params)).await?;
        Ok(SealerSet::new(header.sealer_list))
    }
}
