//! Time to receipt on a group that does nothing else: of single transactions, and of one after another.

use std::time::{Duration, Instant};

use althing_e2e::{Account, Edition, Manifests, repository, token};
use anyhow::Context;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::chain::{Chain, SEALERS};
use crate::load;
use crate::options::{HsmOption, Options};
use crate::report::{self, milliseconds};

/// Transactions of one run.
const SAMPLES: u64 = 60;
/// The group is left alone for this long between two of them.
const IDLE: Duration = Duration::from_millis(300);

/// The time in which a group earns back its whole burst of blocks.
const REST: Duration = Duration::from_secs(11);
/// The transactions after which a client has used up the group's burst of blocks.
const BEYOND_BURST: u64 = 200;
/// The clients of `e2e/clients/js/latency.mjs`.
const LIBRARIES: [&str; 3] = ["viem", "viem-sync", "ethers"];

/// Runs the part.
pub(crate) async fn run(options: &Options, hsm: HsmOption) -> anyhow::Result<()> {
    let mut runs = Vec::new();
    for number in 1..=options.runs {
        let measured = measure(options, hsm).await;
        runs.push(measured.with_context(|| format!("idle, run {number}"))?);
    }
    report::line(&format!(
        "idle        each client sends {SAMPLES} transactions to a rested group, unless its row says otherwise"
    ))?;
    for (row, (what, _)) in runs.first().into_iter().flatten().enumerate() {
        let median = report::median(&Vec::from_iter(runs.iter().map(|run| run[row].1)));
        report::figure("idle", what, &median.map(milliseconds).unwrap_or_default(), "")?;
    }
    report::command("idle", &format!("--runs {}{}", options.runs, hsm.argument()))
}

/// Returns the median time to a receipt for each way of sending, with its description.
async fn measure(options: &Options, hsm: HsmOption) -> anyhow::Result<Vec<(String, Duration)>> {
    let manifests = Manifests {
        edition: options.edition,
        hsm: hsm.token()?,
        ..Manifests::uniform(SEALERS, 1)
    };
    let chain = Chain::from_manifests(&manifests, 4).await?;
    let median = |times: &[Duration]| report::median(times).context("at least one sample");
    let single = time_to_receipt(&chain, &chain.accounts[0], SAMPLES).await?;
    let polled = times(&chain, &chain.accounts[1], BEYOND_BURST + SAMPLES, Sending::Polled).await?;
    tokio::time::sleep(REST).await;
    let waited = times(&chain, &chain.accounts[2], SAMPLES, Sending::Synchronous).await?;
    let mut figures = vec![
        ("one transaction".to_owned(), single),
        (
            "one after another, polling".to_owned(),
            median(&polled[..SAMPLES as usize])?,
        ),
        (
            format!("the same after {BEYOND_BURST} without a pause"),
            median(&polled[BEYOND_BURST as usize..])?,
        ),
        ("one after another, synchronous".to_owned(), median(&waited)?),
    ];
    for library in LIBRARIES.into_iter().filter(|_| options.edition == Edition::Standard) {
        tokio::time::sleep(REST).await;
        let mut script = Command::new("node");
        script.args(["latency.mjs", library, chain.clients[0].url(), &SAMPLES.to_string()]);
        let printed = althing_e2e::run(script.current_dir(repository().join("e2e/clients/js")), 20 * REST).await?;
        let seconds: Vec<f64> =
            serde_json::from_str(&printed).with_context(|| format!("read the times of {library}"))?;
        let times = Vec::from_iter(seconds.into_iter().map(Duration::from_secs_f64));
        figures.push((format!("one after another, {library}"), median(&times)?));
    }
    Ok(figures)
}

/// How a client sends its transactions and gets their receipts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sending {
    /// Like `Polled`, with a pause before each transaction.
    Single,
    /// It asks for the receipt until there is one, and then sends the next transaction at once.
    Polled,
    /// It calls `eth_sendRawTransactionSync`, and then sends the next transaction at once.
    Synchronous,
}

/// The median of so many transfers of an account that has sent none before.
pub(crate) async fn time_to_receipt(chain: &Chain, from: &Account, samples: u64) -> anyhow::Result<Duration> {
    report::median(&times(chain, from, samples, Sending::Single).await?).context("at least one sample")
}

/// Returns the time to the receipt for each of so many transfers of an account that has sent none before.
async fn times(chain: &Chain, from: &Account, samples: u64, sending: Sending) -> anyhow::Result<Vec<Duration>> {
    let to = chain.accounts.last().context("an account")?.address();
    let mut times = Vec::new();
    for nonce in 0..samples {
        // Another node each time, so that leaders and others are asked alike.
        let node = &chain.clients[usize::try_from(nonce)? % chain.clients.len()];
        let (raw, hash) = token::transfer(from, nonce, chain.token, to, 1);
        if sending == Sending::Single {
            load::until(Instant::now() + IDLE).await;
        }
        let begin = Instant::now();
        if sending == Sending::Synchronous {
            node.call::<Value>("eth_sendRawTransactionSync", json!([raw])).await?;
        } else {
            node.send_raw(&raw).await?;
            while node.receipt(hash).await?.is_none() {
                anyhow::ensure!(begin.elapsed() < Duration::from_secs(30), "no receipt of {hash}");
                tokio::task::yield_now().await;
            }
        }
        times.push(begin.elapsed());
    }
    Ok(times)
}
