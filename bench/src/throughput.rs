//! Transfers included a second, under a load beyond what the group takes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use althing_e2e::{BackupPlan, Edition, Manifests, Member, own_cpu};
use anyhow::{Context, ensure};
use clap::{Args, ValueEnum};

use crate::chain::{Chain, SEALERS};
use crate::channel;
use crate::load::{self, Counter, Senders, WARM_UP, bodies, bodies_as};
use crate::options::Options;
use crate::report::{self, Figures};
use crate::token;

/// In transactions per second.
const TARGET: &str = "at least 3000";
const DAG_TARGET: &str = "at least 6000";

/// The group of the part `throughput`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Settings {
    /// The group's consensus
    #[arg(long, value_enum, default_value_t = Consensus::Pbft)]
    consensus: Consensus,
    /// The number of its sealers
    #[arg(long, default_value_t = SEALERS, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..=16))]
    sealers: usize,
    /// Sends over FISCO's channel in place of HTTP, and reads every pushed receipt
    #[arg(long)]
    channel: bool,
    /// Every sealer encrypts its disk
    #[arg(long)]
    encrypted: bool,
    /// So many sealers write one full backup after the other, to a folder
    #[arg(long, default_value_t = 0, value_name = "SEALERS")]
    backed_up: usize,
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
        let channel = if self.channel { " --channel" } else { "" };
        let encrypted = if self.encrypted { " --encrypted" } else { "" };
        let backups = (self.backed_up > 0).then(|| format!(" --backed-up {}", self.backed_up));
        let backups = backups.unwrap_or_default();
        format!(
            "--consensus {consensus} --sealers {}{channel}{encrypted}{backups}",
            self.sealers
        )
    }
}

#[derive(Clone, Debug)]
struct Run {
    per_second: f64,
    per_block: f64,
    client_cores: f64,
    node_micros: f64,
    threads: BTreeMap<String, f64>,
    stages: BTreeMap<String, f64>,
    refused: u64,
}

/// Runs the part on four PBFT sealers; gives the medians.
pub(crate) async fn run(options: &Options) -> anyhow::Result<Figures> {
    let settings = Settings {
        consensus: Consensus::Pbft,
        sealers: SEALERS,
        channel: false,
        encrypted: false,
        backed_up: 0,
    };
    run_with(options, settings).await
}

/// The same on another group.
pub(crate) async fn run_with(options: &Options, settings: Settings) -> anyhow::Result<Figures> {
    let mut runs = Vec::new();
    for number in 1..=options.runs {
        let one = measure(options, settings)
            .await
            .with_context(|| format!("throughput, run {number}"))?;
        report::line(&format!("throughput  run {number}: {:.0} transfers/s", one.per_second))?;
        runs.push(one);
    }
    show(options, settings, &runs)
}

/// Target throughput of an SM group relative to a standard group on the same machine.
const PART_OF_STANDARD: &str = "at least 60 %";

/// Runs the part in both editions.
pub(crate) async fn editions(options: &Options) -> anyhow::Result<()> {
    let of = |edition| Options {
        edition,
        ..options.clone()
    };
    let standard = run(&of(Edition::Standard)).await?;
    let sm = run(&of(Edition::Sm)).await?;
    let ratio = |ours: f64, theirs: f64| format!("{:.0} %", 100.0 * ours / theirs.max(f64::EPSILON));
    let throughput = ratio(sm.per_second, standard.per_second);
    report::figure(
        "editions",
        "SM by standard: transfers a second",
        &throughput,
        PART_OF_STANDARD,
    )?;
    let cost = ratio(sm.node_micros, standard.node_micros);
    report::figure("editions", "SM by standard: CPU for a transfer", &cost, "")
}

async fn measure(options: &Options, settings: Settings) -> anyhow::Result<Run> {
    let target = tempfile::tempdir()?;
    let mut manifests = settings.manifests(options.edition);
    let mut plan = BackupPlan::to_folder(target.path());
    plan.spec["schedule"]["every"] = "1s".into();
    plan.spec["schedule"]["fullEvery"] = "1s".into();
    manifests.backups = (0..settings.backed_up).map(|node| (node, plan.clone())).collect();
    let chain = Chain::from_manifests(&manifests, options.accounts).await?;
    let signed = if options.dag_transfer {
        token::sign_dag_transfers(&chain.accounts, options.transfers_per_account())
    } else {
        token::sign_all(&chain.accounts, 0, options.transfers_per_account(), chain.token)
    };
    let accounts = options.accounts;
    let nodes = chain.clients.len();
    let queues = if settings.channel {
        bodies_as(channel::frames, &signed, accounts, nodes, options.batch)
    } else {
        bodies(&signed, accounts, nodes, options.batch)
    };
    drop(signed);
    let reader = chain.clients.first().context("a node")?.clone();
    let counter = Counter::start(reader).await?;
    let senders = if settings.channel {
        Senders::start_on_channel(queues, &chain).await?
    } else {
        Senders::start(queues, &chain.clients, &counter)?
    };
    load::until(Instant::now() + WARM_UP).await;

    let before = Snapshot::take(&chain.members, &counter).await?;
    load::until(before.at + options.duration()).await;
    let after = Snapshot::take(&chain.members, &counter).await?;
    ensure!(
        !senders.is_done(),
        "everything was sent before the time was over: raise --offered"
    );
    let refused = senders.stop().await?;
    counter.stop().await?;
    Ok(difference(&before, &after, refused))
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
    async fn take(members: &[Member], counter: &Counter) -> anyhow::Result<Self> {
        let mut nodes = Duration::ZERO;
        let mut threads = BTreeMap::new();
        let mut stages = BTreeMap::new();
        for member in members {
            nodes += member.cpu()?;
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
            nodes,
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

fn difference(before: &Snapshot, after: &Snapshot, refused: u64) -> Run {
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
        per_block: included / ((after.blocks - before.blocks) as f64).max(1.0),
        client_cores: (after.client - before.client).as_secs_f64() / seconds,
        node_micros: micros((after.nodes - before.nodes).as_secs_f64()),
        threads: each(&before.threads, &after.threads),
        stages: each(&before.stages, &after.stages),
        refused,
    }
}

fn show(options: &Options, settings: Settings, runs: &[Run]) -> anyhow::Result<Figures> {
    let of = |pick: fn(&Run) -> f64| report::median(&runs.iter().map(pick).collect::<Vec<_>>()).unwrap_or(0.0);
    let part = match options.edition {
        Edition::Standard => "throughput",
        Edition::Sm => "throughput SM",
    };
    let per_second = of(|run| run.per_second);
    let node_micros = of(|run| run.node_micros);
    let target = if options.dag_transfer { DAG_TARGET } else { TARGET };
    report::figure(part, "transfers included a second", &format!("{per_second:.0}"), target)?;
    report::figure(
        part,
        "transfers in a block",
        &format!("{:.0}", of(|run| run.per_block)),
        "",
    )?;
    report::figure(
        part,
        "client: cores, batch size",
        &format!("{:.2}, {}", of(|run| run.client_cores), options.batch),
        "",
    )?;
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
    let arguments = format!("{} {}", settings.arguments(), options.load_arguments());
    report::command("throughput", &arguments)?;
    Ok(Figures {
        per_second,
        node_micros,
    })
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
