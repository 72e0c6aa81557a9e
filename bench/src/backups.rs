//! What continuous backups cost in throughput, and how long the restore of a large ledger takes.

use std::time::{Duration, Instant};

use althing_e2e::{BackupPlan, Manifests};
use anyhow::Context;
use clap::Args;

use crate::chain::{Chain, SEALERS};
use crate::options::Options;
use crate::report;
use crate::workload::{LoadedChain, Requests};

/// The longest time for one backup or restore.
const PATIENCE: Duration = Duration::from_hours(1);

/// The options of the part `backups`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Settings {
    /// The size on disk, in MB, to which the ledger grows before it is restored
    #[arg(long, default_value_t = 1_000)]
    ledger_mb: u64,
}

/// Runs the part.
pub(crate) async fn run(options: &Options, settings: Settings) -> anyhow::Result<()> {
    let target = tempfile::tempdir()?;
    let mut manifests = Manifests::uniform(SEALERS, 1);
    manifests.edition = options.edition;
    let mut plain = LoadedChain::new(Chain::from_manifests(&manifests, options.accounts).await?);
    let plan = BackupPlan::to_folder(target.path());
    manifests.backups = (0..SEALERS).map(|node| (node, plan.clone())).collect();
    let mut backed_up = LoadedChain::new(Chain::from_manifests(&manifests, options.accounts).await?);

    let mut percentages = Vec::new();
    for number in 1..=options.runs {
        let without = plain.measure(options, Requests::Batched).await?.per_second;
        let with = backed_up.measure(options, Requests::Batched).await?.per_second;
        // The last increment must not fall into the other group's load.
        althing(&backed_up.chain, "backup now").await?;
        report::line(&format!(
            "backups  run {number}: {with:.0} transfers/s; {without:.0} without backups"
        ))?;
        percentages.push(100.0 * with / without.max(f64::EPSILON));
    }
    drop(plain);
    let percentage = format!("{:.1} %", report::median(&percentages).unwrap_or(0.0));
    report::figure(
        "backups",
        "throughput, relative to no backups",
        &percentage,
        "at least 95 %",
    )?;

    let ledger_mb = |chain: &Chain| anyhow::Ok(chain.members.first().context("a node")?.disk_bytes()? / 1_000_000);
    while ledger_mb(&backed_up.chain)? < settings.ledger_mb {
        backed_up.measure(options, Requests::Batched).await?;
    }
    let chain = &backed_up.chain;
    let what = format!("restore of a ledger of {} MB", ledger_mb(chain)?);
    althing(chain, "backup now node-0 --full").await?;
    chain.consortium.down().await?;
    chain.members.first().context("a node")?.lose_disk()?;
    let began = Instant::now();
    althing(chain, "backup restore node-0").await?;
    report::figure("backups", &what, &format!("{:.0} s", began.elapsed().as_secs_f64()), "")?;
    let arguments = format!("--ledger-mb {} {}", settings.ledger_mb, options.load_arguments());
    report::command("backups", &arguments)
}

async fn althing(chain: &Chain, line: &str) -> anyhow::Result<()> {
    althing_e2e::run(chain.consortium.althing()?.args(line.split(' ')), PATIENCE).await?;
    Ok(())
}
