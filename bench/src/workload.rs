//! Runs loads on a group, one after the other, and measures each.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use althing_e2e::{Account, own_cpu};
use anyhow::{Context, ensure};
use serde_json::json;

use crate::chain::{Chain, LIMIT_AHEAD};
use crate::load::{self, Counter, Senders, WARM_UP, bodies};
use crate::options::{Length, Options};
use crate::token;

/// The number of connections to each node that send one request for each transaction. Each waits for its answer.
const SINGLE_CONNECTIONS: usize = 10;
/// The length of the intervals into which a load is divided to find its slowest part.
const WINDOW: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(100);

/// The way in which the client sends its transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requests {
    /// JSON-RPC batches over HTTP.
    Batched,
    /// One HTTP request for each transaction, as ethers and web3j send them.
    Single,
}

/// The figures of one load. Times are microseconds of processor time for each transfer, summed over the sealers.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) per_second: f64,
    /// The transfers a second in the slowest [`WINDOW`], or `None` if the load was shorter.
    pub(crate) slowest_per_second: Option<f64>,
    pub(crate) per_block: f64,
    /// The growth of one sealer's data folder for each transfer, including rows that wait for a compaction.
    pub(crate) disk_bytes: f64,
    pub(crate) client_cores: f64,
    pub(crate) node_micros: f64,
    pub(crate) threads: BTreeMap<String, f64>,
    pub(crate) stages: BTreeMap<String, f64>,
    pub(crate) refused: u64,
}

/// A group that takes several loads.
pub(crate) struct LoadedChain {
    pub(crate) chain: Chain,
    /// The number of transactions that each account has signed so far.
    signed: u64,
}

impl LoadedChain {
    pub(crate) const fn new(chain: Chain) -> Self {
        Self { chain, signed: 0 }
    }

    /// Runs one load beyond what the group takes, and waits until the group is idle again.
    pub(crate) async fn measure(&mut self, options: &Options, requests: Requests) -> anyhow::Result<Run> {
        let each = options.transfers_per_account(options.long_load());
        let (accounts, nonces) = self.reserve(each).await?;
        let chain = &self.chain;
        let signed = token::sign_from(&accounts, &nonces, each, chain.token, options.payees);
        let nodes = chain.clients.len();
        let queues = match requests {
            Requests::Batched => bodies(&signed, accounts.len(), nodes, options.batch),
            Requests::Single => bodies(&signed, accounts.len(), nodes * SINGLE_CONNECTIONS, 1),
        };
        drop(signed);
        let sealer = chain.members.first().context("a node")?;
        let bytes_before = sealer.disk_bytes()?;
        let counter = Counter::start(chain.clients.first().context("a node")?.clone()).await?;
        let senders = Senders::start(queues, &chain.clients, &counter)?;
        load::until(Instant::now() + WARM_UP).await;

        let before = Snapshot::take(chain, &counter).await?;
        let slowest_per_second = sustain(options.long_load(), &counter, &before).await?;
        let after = Snapshot::take(chain, &counter).await?;
        ensure!(
            !senders.is_done(),
            "everything was sent before the time was over: raise --offered"
        );
        let refused = senders.stop().await?;
        chain.settle().await?;
        let included = counter.stop().await?;
        let disk_bytes = (sealer.disk_bytes()? as f64 - bytes_before as f64) / included.max(1) as f64;
        Ok(difference(&before, &after, slowest_per_second, disk_bytes, refused))
    }

    /// Returns the accounts, and for each the first of `count` unused nonces.
    async fn reserve(&mut self, count: u64) -> anyhow::Result<(Vec<Account>, Vec<u64>)> {
        let rpc = self.chain.clients.first().context("a node")?;
        let height = rpc.height().await?;
        let mut nonces = Vec::new();
        for account in &self.chain.accounts {
            // A load ends before it has sent all that was signed. FISCO's format allows gaps, and Ethereum's does not.
            nonces.push(if account.has_nonces() {
                rpc.quantity("eth_getTransactionCount", json!([account.address(), "latest"]))
                    .await?
            } else {
                self.signed
            });
        }
        self.signed += count;
        let accounts = self.chain.accounts.iter().map(|it| it.at(height + LIMIT_AHEAD));
        Ok((accounts.collect(), nonces))
    }
}

/// Waits until the load that is measured from `start` has its length. Returns the transfers a second in its slowest window.
async fn sustain(length: Length, counter: &Counter, start: &Snapshot) -> anyhow::Result<Option<f64>> {
    let is_over = || match length {
        Length::Transfers(transfers) => counter.included() - start.included >= transfers,
        Length::Time(time) => start.at.elapsed() >= time,
    };
    let mut rates = Vec::new();
    let (mut began, mut included) = (start.at, start.included);
    while !is_over() {
        tokio::time::sleep(POLL).await;
        if began.elapsed() >= WINDOW {
            rates.push((counter.included() - included) as f64 / began.elapsed().as_secs_f64());
            (began, included) = (Instant::now(), counter.included());
            ensure!(
                !rates.ends_with(&[0.0; 6]),
                "the group has included no transfer for a minute"
            );
        }
    }
    Ok(rates.into_iter().reduce(f64::min))
}

/// Clocks and counters at one moment.
struct Snapshot {
    at: Instant,
    included: u64,
    blocks: u64,
    client: Duration,
    nodes: Duration,
    threads: BTreeMap<String, f64>,
    stages: BTreeMap<String, f64>,
}

impl Snapshot {
    async fn take(chain: &Chain, counter: &Counter) -> anyhow::Result<Self> {
        let mut threads = BTreeMap::new();
        let mut stages = BTreeMap::new();
        for member in &chain.members {
            for (thread, used) in member.cpu_by_thread()? {
                *threads.entry(thread).or_default() += used.as_secs_f64();
            }
            let page = member
                .page("/metrics")
                .await
                .with_context(|| format!("metrics of {}", member.name))?;
            for (stage, seconds) in stage_seconds(&page) {
                *stages.entry(stage).or_default() += seconds;
            }
        }
        let at = Instant::now();
        let included = counter.included();
        let blocks = counter.blocks();
        Ok(Self {
            at,
            included,
            blocks,
            client: own_cpu()?,
            nodes: chain.cpu()?,
            threads,
            stages,
        })
    }
}

/// The lines of `althing_stage_cpu_seconds_total`, all groups added up.
fn stage_seconds(page: &str) -> Vec<(String, f64)> {
    let one = |line: &str| {
        let (labels, value) = line
            .strip_prefix("althing_stage_cpu_seconds_total{")?
            .split_once("} ")?;
        let stage = labels
            .split(',')
            .find_map(|label| label.strip_prefix("stage=\"")?.strip_suffix('"'))?;
        Some((stage.to_owned(), value.trim().parse().ok()?))
    };
    page.lines().filter_map(one).collect()
}

fn difference(
    before: &Snapshot,
    after: &Snapshot,
    slowest_per_second: Option<f64>,
    disk_bytes: f64,
    refused: u64,
) -> Run {
    let seconds = (after.at - before.at).as_secs_f64();
    let included = (after.included - before.included) as f64;
    let micros = |seconds: f64| seconds * 1e6 / included.max(1.0);
    let each = |before: &BTreeMap<String, f64>, after: &BTreeMap<String, f64>| {
        let one = |(name, seconds): (&String, &f64)| {
            let spent = seconds - before.get(name).copied().unwrap_or(0.0);
            (name.clone(), micros(spent))
        };
        after.iter().map(one).collect()
    };
    Run {
        per_second: included / seconds,
        slowest_per_second,
        disk_bytes,
        per_block: included / ((after.blocks - before.blocks) as f64).max(1.0),
        client_cores: (after.client - before.client).as_secs_f64() / seconds,
        node_micros: micros((after.nodes - before.nodes).as_secs_f64()),
        threads: each(&before.threads, &after.threads),
        stages: each(&before.stages, &after.stages),
        refused,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_are_read_whatever_the_order_of_labels() {
        let page = "althing_stage_cpu_seconds_total{group=\"1\",stage=\"execute\"} 1.5\nalthing_stage_cpu_seconds_total{stage=\"commit\",group=\"1\"} 2\nother 3\n";
        assert_eq!(
            stage_seconds(page),
            [("execute".to_owned(), 1.5), ("commit".to_owned(), 2.0)]
        );
    }
}
