//! A group with many sealers, which all run on this machine.

use std::time::Instant;

use althing_e2e::Manifests;
use anyhow::Context;
use clap::Args;

use crate::chain::Chain;
use crate::idle;
use crate::options::Options;
use crate::report;

/// The number of single transactions that are measured.
const SAMPLES: u64 = 9;

/// Options of the part `sealers`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Settings {
    /// The number of sealers
    #[arg(long, default_value_t = 100, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..=200))]
    sealers: usize,
    /// The group's round timeout in seconds; it must be longer than a block takes when all sealers share this machine
    #[arg(long, default_value_t = 30)]
    round_timeout: u32,
}

/// Runs the part.
pub(crate) async fn run(options: &Options, settings: Settings) -> anyhow::Result<()> {
    let Settings { sealers, round_timeout } = settings;
    let figure = |what: &str, value: String, target| report::figure("sealers", what, &value, target);
    report::line(&format!("sealers     starting {sealers} nodes"))?;
    let began = Instant::now();
    let manifests = Manifests {
        edition: options.edition,
        round_seconds: round_timeout,
        ..Manifests::uniform(sealers, 1)
    };
    let chain = Chain::from_manifests(&manifests, 2).await?;
    figure(
        "from the start until the token is shared",
        format!("{} s", began.elapsed().as_secs()),
        "",
    )?;

    let first = chain.clients.first().context("a node")?;
    let height = first.height().await?;
    let cpu = chain.cpu()?;
    let time = idle::time_to_receipt(&chain, &chain.accounts[0], SAMPLES).await?;
    let blocks = u32::try_from(first.height().await? - height)?.max(1);
    figure(
        "p50 to receipt of one transaction",
        report::milliseconds(time),
        "under 5 s",
    )?;
    let each = (chain.cpu()? - cpu) / blocks / u32::try_from(sealers)?;
    figure("CPU of one sealer for a block", report::milliseconds(each), "")?;

    let mut largest = 0;
    for member in &chain.members {
        largest = largest.max(member.resident_bytes()?);
    }
    figure("memory of the largest node", format!("{} MB", largest / 1_000_000), "")?;
    report::command(
        "sealers",
        &format!("--sealers {sealers} --round-timeout {round_timeout}"),
    )
}
