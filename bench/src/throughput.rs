//! Transfers included a second, under a load beyond what the group takes.

use althing_e2e::{Edition, Manifests};
use anyhow::Context;
use clap::{Args, ValueEnum};

use crate::chain::{Chain, SEALERS};
use crate::options::{HsmOption, Options};
use crate::report::{self, Figures};
use crate::workload::{LoadedChain, Requests, Run};

/// In transactions per second.
const TARGET: &str = "at least 5000";

/// The group of the part `throughput`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Settings {
    /// The group's consensus
    #[arg(long, value_enum, default_value_t = Consensus::Pbft)]
    consensus: Consensus,
    /// The number of its sealers
    #[arg(long, default_value_t = SEALERS, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..=16))]
    sealers: usize,
    /// Every sealer encrypts its disk
    #[arg(long)]
    encrypted: bool,
    #[command(flatten)]
    hsm: HsmOption,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Consensus {
    Pbft,
    Raft,
    /// With steps of 200 ms, which hold 5,000 transfers a second
    Aura,
}

impl Settings {
    fn manifests(self, edition: Edition) -> Manifests {
        let mut manifests = Manifests::uniform(self.sealers, 1);
        manifests.edition = edition;
        if self.encrypted {
            let secret = |node| (node, serde_json::json!({"key": "a".repeat(64)}));
            manifests.encryption = (0..self.sealers).map(secret).collect();
        }
        manifests.groups[0].consensus = match self.consensus {
            Consensus::Pbft => "type: PBFT",
            Consensus::Raft => "type: Raft",
            Consensus::Aura => "type: Aura, stepDuration: 200ms",
        };
        manifests
    }

    fn arguments(self) -> String {
        let consensus = format!("{:?}", self.consensus).to_lowercase();
        let encrypted = if self.encrypted { " --encrypted" } else { "" };
        format!(
            "--consensus {consensus} --sealers {}{encrypted}{}",
            self.sealers,
            self.hsm.argument()
        )
    }
}

/// Runs the part on four PBFT sealers; gives the medians.
pub(crate) async fn run(options: &Options) -> anyhow::Result<Figures> {
    let settings = Settings {
        consensus: Consensus::Pbft,
        sealers: SEALERS,
        encrypted: false,
        hsm: HsmOption::default(),
    };
    run_with(options, settings).await
}

/// The same on another group.
pub(crate) async fn run_with(options: &Options, settings: Settings) -> anyhow::Result<Figures> {
    let mut manifests = settings.manifests(options.edition);
    manifests.hsm = settings.hsm.token()?;
    let mut group = LoadedChain::new(Chain::from_manifests(&manifests, options.accounts).await?);
    // The empty blocks of Aura never let the sealers come to rest.
    group.chain.is_never_idle = matches!(settings.consensus, Consensus::Aura);
    group.chain.fill(options.slots).await?;

    let mut runs = Vec::new();
    let mut singles = Vec::new();
    for number in 1..=options.runs {
        let title = || format!("throughput, run {number}");
        let one = group.measure(options, Requests::Batched).await.with_context(title)?;
        let single = group.measure(options, Requests::Single).await.with_context(title)?;
        report::line(&format!(
            "throughput  run {number}: {:.0} transfers/s; {:.0} with one request for each",
            one.per_second, single.per_second
        ))?;
        runs.push(one);
        singles.push(single);
    }
    let part = match options.edition {
        Edition::Standard => "throughput",
        Edition::Sm => "throughput SM",
    };
    let figures = show(part, TARGET, &runs)?;
    let single = show("single", "", &singles)?;
    let ratio = format!("{:.2}", single.node_micros / figures.node_micros);
    report::figure(
        "single",
        "CPU for a transfer, relative to the above",
        &ratio,
        "at most 1.5",
    )?;
    let arguments = format!("{} {}", settings.arguments(), options.load_arguments());
    report::command("throughput", &arguments)?;
    Ok(figures)
}

/// Prints the medians of the runs, and the details of the last.
fn show(part: &str, target: &str, runs: &[Run]) -> anyhow::Result<Figures> {
    let of = |pick: fn(&Run) -> f64| report::median(&runs.iter().map(pick).collect::<Vec<_>>()).unwrap_or(0.0);
    let per_second = of(|run| run.per_second);
    let node_micros = of(|run| run.node_micros);
    report::figure(part, "transfers included a second", &format!("{per_second:.0}"), target)?;
    if let Some(slowest) = runs.iter().filter_map(|run| run.slowest_per_second).reduce(f64::min) {
        report::figure(part, "the same in the slowest 10 s", &format!("{slowest:.0}"), "")?;
    }
    report::figure(
        part,
        "bytes on disk for a transfer",
        &format!("{:.0}", of(|run| run.disk_bytes)),
        "",
    )?;
    report::figure(
        part,
        "transfers in a block",
        &format!("{:.0}", of(|run| run.per_block)),
        "",
    )?;
    report::figure(part, "client: cores", &format!("{:.2}", of(|run| run.client_cores)), "")?;
    report::figure(
        part,
        "nodes: CPU of all sealers for a transfer",
        &format!("{node_micros:.0} us"),
        "",
    )?;
    if let Some(last) = runs.last() {
        let micros = |kind: &str, (name, micros): (&String, &f64)| match micros {
            ..0.05 => Ok(()),
            _ => report::figure(part, &format!("  {kind} {name}"), &format!("{micros:.1} us"), ""),
        };
        for thread in &last.threads {
            micros("threads", thread)?;
        }
        for stage in &last.stages {
            micros("stage", stage)?;
        }
        report::figure(part, "refused by a pool, last run", &last.refused.to_string(), "")?;
    }
    Ok(Figures {
        per_second,
        node_micros,
    })
}
