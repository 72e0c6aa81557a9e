//! Time from sending a transfer to its receipt, under half the load the group takes.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use alloy_primitives::B256;
use althing_client::jsonrpc;
use althing_e2e::Rpc;
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::chain::Chain;
use crate::load;
use crate::options::Options;
use crate::report::{self, milliseconds, quantile};
use crate::token::{self, Signed};

/// Assumed throughput when it was not measured before.
const THROUGHPUT: f64 = 3000.0;
/// How often the load is topped up.
const TICK: Duration = Duration::from_millis(10);
/// How often blocks are looked for; the figures are this much too high at most.
const GLANCE: Duration = Duration::from_millis(3);

/// Runs the part.
pub(crate) async fn run(options: &Options, throughput: Option<f64>) -> anyhow::Result<()> {
    let half = throughput.unwrap_or(THROUGHPUT) / 2.0;
    let rate = options.rate.unwrap_or(half as u64);
    let mut medians = Vec::new();
    let mut tails = Vec::new();
    for number in 1..=options.runs {
        let times = measure(options, rate)
            .await
            .with_context(|| format!("latency, run {number}"))?;
        medians.extend(quantile(&times, 0.5));
        tails.extend(quantile(&times, 0.99));
    }
    let part = "latency";
    let of = |values: &[Duration]| report::median(values).map(milliseconds).unwrap_or_default();
    report::figure(
        part,
        &format!("p50 to receipt at {rate}/s"),
        &of(&medians),
        "under 400 ms",
    )?;
    report::figure(part, &format!("p99 to receipt at {rate}/s"), &of(&tails), "")?;
    report::command(
        part,
        &format!("--rate {rate} --seconds {} --runs {}", options.seconds, options.runs),
    )
}

async fn measure(options: &Options, rate: u64) -> anyhow::Result<Vec<Duration>> {
    let chain = Chain::start(options.edition, options.accounts).await?;
    let load = under_load(&chain, rate, options.seconds).await?;
    ensure!(load.lost == 0, "{} transfers did not come into a block", load.lost);
    Ok(load.times)
}

/// Latencies and losses measured under one load.
pub(crate) struct Load {
    /// The time from sending to the receipt of each transfer that came into a block.
    pub(crate) times: Vec<Duration>,
    /// How many did not.
    pub(crate) lost: usize,
}

/// Sends so many transfers a second, to all nodes in turn.
pub(crate) async fn under_load(chain: &Chain, rate: u64, seconds: u64) -> anyhow::Result<Load> {
    let each = (rate * seconds).div_ceil(chain.accounts.len() as u64);
    let signed = token::sign_all(&chain.accounts, each, chain.token);
    let per_tick = (rate as f64 * TICK.as_secs_f64()).round().max(1.0) as usize;
    let count = signed.len();
    let reader = chain.clients.last().context("a node")?.clone();
    let first = reader.height().await? + 1;
    let wanted = signed.iter().map(|one| one.hash).collect();
    let seen = tokio::spawn(watch(reader, first, wanted));

    let mut sent = HashMap::with_capacity(count);
    let mut posts = JoinSet::new();
    let begin = Instant::now();
    for (tick, chunk) in signed.chunks(per_tick).enumerate() {
        load::until(begin + TICK * u32::try_from(tick)?).await;
        let now = Instant::now();
        sent.extend(chunk.iter().map(|one| (one.hash, now)));
        // An account's transfers may reach the group in another order than they were sent in; pools hold them until then.
        let node = chain.clients[tick % chain.clients.len()].clone();
        let body = batch(chunk);
        posts.spawn(async move { node.post(&body).await });
        while posts.try_join_next().is_some() {}
    }
    posts.join_all().await;
    let seen = seen.await.context("the watcher of blocks")??;
    let since = |(hash, at): (&B256, &Instant)| Some(at.saturating_duration_since(*sent.get(hash)?));
    let times: Vec<Duration> = seen.iter().filter_map(since).collect();
    let lost = count - times.len();
    Ok(Load { times, lost })
}

fn batch(chunk: &[Signed]) -> Value {
    let call = |one: &Signed| jsonrpc::request("eth_sendRawTransaction", json!([one.raw]));
    Value::Array(chunk.iter().map(call).collect())
}

/// When each of these transactions was first seen in a block; others are in the blocks as well.
async fn watch(reader: Rpc, first: u64, mut wanted: HashSet<B256>) -> anyhow::Result<HashMap<B256, Instant>> {
    let mut seen = HashMap::with_capacity(wanted.len());
    let mut height = first;
    let mut last_news = Instant::now();
    while !wanted.is_empty() && last_news.elapsed() < Duration::from_secs(20) {
        let asked = reader.call("eth_getBlockByNumber", json!([format!("{height:#x}"), false]));
        let block: Value = asked.await.unwrap_or_default();
        let Some(hashes) = block["transactions"].as_array() else {
            tokio::time::sleep(GLANCE).await;
            continue;
        };
        let now = Instant::now();
        for hash in hashes {
            let hash = serde_json::from_value(hash.clone())?;
            if wanted.remove(&hash) {
                seen.insert(hash, now);
                last_news = now;
            }
        }
        height += 1;
    }
    Ok(seen)
}
