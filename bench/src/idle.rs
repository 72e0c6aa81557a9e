//! Time to receipt of a single transaction on a group that does nothing else.

use std::time::{Duration, Instant};

use althing_e2e::{Account, Manifests, token};
use anyhow::Context;

use crate::chain::{Chain, SEALERS};
use crate::load;
use crate::options::{HsmOption, Options};
use crate::report::{self, milliseconds};

/// Transactions of one run.
const SAMPLES: u64 = 60;
/// The group is left alone for this long between two of them.
const IDLE: Duration = Duration::from_millis(300);

/// Runs the part.
pub(crate) async fn run(options: &Options, hsm: HsmOption) -> anyhow::Result<()> {
    let mut medians = Vec::new();
    for number in 1..=options.runs {
        medians.push(
            measure(options, hsm)
                .await
                .with_context(|| format!("idle, run {number}"))?,
        );
    }
    let median = report::median(&medians).map(milliseconds).unwrap_or_default();
    report::figure("idle", "p50 to receipt of one transaction", &median, "under 30 ms")?;
    report::command("idle", &format!("--runs {}{}", options.runs, hsm.argument()))
}

async fn measure(options: &Options, hsm: HsmOption) -> anyhow::Result<Duration> {
    let manifests = Manifests {
        edition: options.edition,
        hsm: hsm.token()?,
        ..Manifests::uniform(SEALERS, 1)
    };
    let chain = Chain::from_manifests(&manifests, 2).await?;
    time_to_receipt(&chain, &chain.accounts[0], SAMPLES).await
}

/// The median of so many transfers of an account that has sent none before.
pub(crate) async fn time_to_receipt(chain: &Chain, from: &Account, samples: u64) -> anyhow::Result<Duration> {
    let to = chain.accounts.last().context("an account")?.address();
    let mut times = Vec::new();
    for nonce in 0..samples {
        // Another node each time, so that leaders and others are asked alike.
        let node = &chain.clients[usize::try_from(nonce)? % chain.clients.len()];
        let (raw, hash) = token::transfer(from, nonce, chain.token, to, 1);
        load::until(Instant::now() + IDLE).await;
        let begin = Instant::now();
        node.send_raw(&raw).await?;
        while node.receipt(hash).await?.is_none() {
            anyhow::ensure!(begin.elapsed() < Duration::from_secs(30), "no receipt of {hash}");
            tokio::task::yield_now().await;
        }
        times.push(begin.elapsed());
    }
    report::median(&times).context("at least one sample")
}
