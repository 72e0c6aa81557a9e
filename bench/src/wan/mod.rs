//! The transfer load with each sealer at a site of its own, behind a line with delay and a limited rate.

mod line;

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use althing_e2e::{Member, own_cpu, until};
use althing_types::config::parse_node_config;
use anyhow::{Context, ensure};
use clap::Args;
use serde_json::json;
use tokio::process::Child;
use tokio::task::JoinSet;

use self::line::{Line, Route, Site};
use crate::chain::{Chain, SEALERS};
use crate::load::{self, Counter, Senders, UNDER_WAY_MAX, WARM_UP, bodies};
use crate::options::Options;
use crate::{idle, report, token};

const PART: &str = "wan";
/// Single transactions that are timed.
const SAMPLES: u64 = 16;
const PATIENCE: Duration = Duration::from_secs(120);

/// The lines and the groups.
#[derive(Clone, Debug, Args)]
pub(crate) struct Settings {
    /// Milliseconds from one site to another and back
    #[arg(long, default_value_t = 50)]
    round_trip: u64,
    /// Mbit/s of each site, in each direction
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    megabits: u32,
    /// The sizes of the groups; the first also runs on loopback
    #[arg(long, value_delimiter = ',', default_value = "4,16", value_parser = clap::value_parser!(u8).range(2..=20))]
    sealers: Vec<u8>,
    /// Seconds for which each load is measured, in place of --seconds and --runs
    #[arg(long, default_value_t = 20)]
    measure: u64,
}

/// The figures of one group.
struct Run {
    per_second: f64,
    client_cores: f64,
    single: Duration,
    /// The mean bytes of a transfer.
    transfer_bytes: f64,
    /// The growth of each node's counters from before the load until its last transfer is included.
    counts: Vec<Counts>,
}

/// Runs the part.
pub(crate) async fn run(options: &Options, settings: &Settings) -> anyhow::Result<()> {
    let Settings {
        round_trip,
        megabits,
        sealers,
        measure: seconds,
    } = settings;
    let line = Line {
        round_trip: Duration::from_millis(*round_trip),
        bytes_per_second: f64::from(*megabits) * 1e6 / 8.0,
    };
    let measure = async |sealers: u8, line: Option<Line>| {
        let name = format!("{sealers} on {}", line.map_or("loopback", |_| "lines"));
        let run = measure(options, &name, sealers.into(), line, Duration::from_secs(*seconds)).await;
        let run = run.with_context(|| format!("wan, {name}"))?;
        show(&name, &run, line.is_some() && usize::from(sealers) == SEALERS)?;
        anyhow::Ok(run.per_second)
    };
    report::figure(
        PART,
        "round trip, rate of a site",
        &format!("{round_trip} ms, {megabits} Mbit/s"),
        "",
    )?;
    let (first, others) = sealers.split_first().context("--sealers names no size")?;
    let on_loopback = measure(*first, None).await?;
    let part = format!("{:.0} %", 100.0 * measure(*first, Some(line)).await? / on_loopback);
    report::figure(
        PART,
        &format!("{first} on lines: throughput by loopback's"),
        &part,
        "at least 70 %",
    )?;
    for sealers in others {
        measure(*sealers, Some(line)).await?;
    }
    let sealers: Vec<String> = sealers.iter().map(u8::to_string).collect();
    let sealers = sealers.join(",");
    let offered = options.offered;
    report::command(
        PART,
        &format!(
            "--round-trip {round_trip} --megabits {megabits} --sealers {sealers} --measure {seconds} --offered {offered}"
        ),
    )
}

async fn measure(
    options: &Options,
    name: &str,
    sealers: usize,
    line: Option<Line>,
    duration: Duration,
) -> anyhow::Result<Run> {
    let progress = |step: &str| report::line(&format!("{PART:<11} {name}: {step} …"));
    progress("starting")?;
    let mut chain = Chain::of(sealers, 0, options.edition, options.accounts + 1).await?;
    let _behind_lines = match line {
        Some(line) => Some(restart_behind(&chain, line).await?),
        None => None,
    };
    progress("single transactions")?;
    let lone = chain.accounts.pop().context("an account")?;
    let single = idle::time_to_receipt(&chain, &lone, SAMPLES).await?;

    progress("signing")?;
    // Every node executes every transfer on the same cores, so a larger group takes fewer.
    let offered = options.offered * SEALERS as u64 / sealers as u64;
    let count = offered * (WARM_UP + duration).as_secs() + UNDER_WAY_MAX;
    let signed = token::sign_all(&chain.accounts, count.div_ceil(options.accounts as u64), chain.token);
    let transfer_bytes = signed.iter().map(|one| one.raw.len() / 2 - 1).sum::<usize>() as f64 / signed.len() as f64;
    let queues = bodies(&signed, options.accounts, sealers, options.batch);
    drop(signed);

    progress("load")?;
    let before = Counts::of_all(&chain.members).await?;
    let counter = Counter::start(chain.clients.first().context("a node")?.clone()).await?;
    let senders = Senders::start(queues, &chain.clients, &counter)?;
    load::until(Instant::now() + WARM_UP).await;
    let began = Instant::now();
    let included = counter.included();
    let cpu = own_cpu()?;
    load::until(began + duration).await;
    let seconds = began.elapsed().as_secs_f64();
    let included = counter.included() - included;
    let cpu = own_cpu()? - cpu;
    ensure!(
        !senders.is_done(),
        "everything was sent before the time was over: raise --offered"
    );
    senders.stop().await?;
    counter.stop().await?;

    // The bytes of waiting transfers have crossed the lines, so these must be counted too.
    progress("including the rest")?;
    for member in &chain.members {
        let is_empty = || async { member.metric("althing_txpool_executable{group=\"1\"}").await == Some(0.0) };
        until(&format!("the pool of {} is empty", member.name), PATIENCE, is_empty).await?;
    }
    let after = Counts::of_all(&chain.members).await?;
    Ok(Run {
        per_second: included as f64 / seconds,
        client_cores: cpu.as_secs_f64() / seconds,
        single,
        transfer_bytes,
        counts: after
            .iter()
            .zip(&before)
            .map(|(after, before)| after.since(before))
            .collect(),
    })
}

/// Starts the nodes again, with a route in place of each peer's address. They end with the result.
async fn restart_behind(chain: &Chain, line: Line) -> anyhow::Result<(Vec<Child>, JoinSet<()>)> {
    let mut sites = Vec::new();
    for member in &chain.members {
        member.stop().await?;
        let config = parse_node_config(
            "config.ini",
            &std::fs::read_to_string(member.folder.join("config.ini"))?,
        )?;
        ensure!(config.p2p.nodes.is_empty(), "{} would dial past the lines", member.name);
        sites.push((
            Site::new(),
            SocketAddr::from((Ipv4Addr::LOCALHOST, config.p2p.listen_port)),
        ));
    }
    let mut nodes = Vec::new();
    let mut routes = JoinSet::new();
    for (index, member) in chain.members.iter().enumerate() {
        // Each dials those that run already, so that no connection is replaced by one from the other end.
        let open = |(to, node): &(_, SocketAddr)| {
            let from = sites[index].0.clone();
            let to = Clone::clone(to);
            let node = *node;
            Ok(Route { line, from, to, node }.open(&mut routes)?.to_string())
        };
        let peers = sites[..index].iter().map(open).collect::<anyhow::Result<Vec<_>>>()?;
        std::fs::write(member.folder.join("nodes.json"), json!({"nodes": peers}).to_string())?;
        nodes.push(member.start_as_it_is()?);
    }
    for member in &chain.members {
        let has_all = || async { member.metric("althing_network_peers").await == Some((sites.len() - 1) as f64) };
        until(&format!("{} has all peers", member.name), PATIENCE, has_all).await?;
        chain.consortium.ready(member, PATIENCE).await?;
    }
    Ok((nodes, routes))
}

/// Counters of one node.
#[derive(Clone, Copy, Debug)]
struct Counts {
    transactions: f64,
    sent: f64,
    received: f64,
    /// The part of `received` that is proposals, votes and statuses.
    of_consensus: f64,
    misses: f64,
    view_changes: f64,
}

impl Counts {
    async fn of_all(members: &[Member]) -> anyhow::Result<Vec<Self>> {
        let mut all = Vec::new();
        for member in members {
            let page = member.page("/metrics").await;
            let page = page.with_context(|| format!("metrics of {}", member.name))?;
            let sum = |series: &str| {
                let values = page
                    .lines()
                    .filter_map(|line| line.strip_prefix(series)?.rsplit_once(' '));
                values.filter_map(|(_, value)| value.parse::<f64>().ok()).sum()
            };
            all.push(Self {
                transactions: sum("althing_transactions_total{"),
                sent: sum("althing_network_bytes_total{direction=\"sent\""),
                received: sum("althing_network_bytes_total{direction=\"received\""),
                of_consensus: sum("althing_network_bytes_total{direction=\"received\",lane=\"consensus\""),
                misses: sum("althing_compact_misses_total{"),
                view_changes: sum("althing_view_changes_total{"),
            });
        }
        Ok(all)
    }

    fn since(&self, before: &Self) -> Self {
        Self {
            transactions: self.transactions - before.transactions,
            sent: self.sent - before.sent,
            received: self.received - before.received,
            of_consensus: self.of_consensus - before.of_consensus,
            misses: self.misses - before.misses,
            view_changes: self.view_changes - before.view_changes,
        }
    }
}

fn show(name: &str, run: &Run, has_targets: bool) -> anyhow::Result<()> {
    let figure = |what: &str, value: String, target: &str| {
        report::figure(
            PART,
            &format!("{name}: {what}"),
            &value,
            if has_targets { target } else { "" },
        )
    };
    let most = |pick: fn(&Counts) -> f64| run.counts.iter().map(pick).fold(0.0, f64::max);
    let each = |pick| most(pick) / most(|counts| counts.transactions);
    let bytes = |bytes: f64| format!("{bytes:.0} B, {:.2} x", bytes / run.transfer_bytes);
    figure("transfers a second", format!("{:.0}", run.per_second), "")?;
    figure(
        "p50 of one transaction",
        report::milliseconds(run.single),
        "under 150 ms",
    )?;
    figure("bytes of a transfer", format!("{:.0} B", run.transfer_bytes), "")?;
    figure("a node sends for it", bytes(each(|counts| counts.sent)), "")?;
    figure(
        "a node receives for it",
        bytes(each(|counts| counts.received)),
        "at most 1.5 x",
    )?;
    figure(
        "of that for the consensus",
        bytes(each(|counts| counts.of_consensus)),
        "",
    )?;
    figure(
        "requested from leaders",
        format!("{:.1} %", 100.0 * each(|counts| counts.misses)),
        "",
    )?;
    figure("view changes", format!("{:.0}", most(|counts| counts.view_changes)), "")?;
    figure("cores of client and lines", format!("{:.2}", run.client_cores), "")
}
