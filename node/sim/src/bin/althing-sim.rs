//! Runs seeds of the simulator: `althing-sim --seeds 0..20000`, or one with its trace: `althing-sim --replay 4711`.

use std::collections::BTreeSet;
use std::io::Write;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use althing_consensus::{PROTOCOLS, Protocol};
use althing_sim::{Counts, Options, PlantedBug, Report, run};
use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, ValueEnum};

/// Runs the consensus with seeded faults and Byzantine nodes, and checks its invariants.
#[derive(Debug, Parser)]
struct Arguments {
    /// The seeds to run, the last excluded.
    #[arg(long, value_parser = range, default_value = "0..1000")]
    seeds: std::ops::Range<u64>,
    /// Run one seed and print its trace.
    #[arg(long)]
    replay: Option<u64>,
    /// The consensus, such as pbft or raft.
    #[arg(long, value_parser = protocol, default_value = "pbft")]
    protocol: &'static dyn Protocol,
    /// Inject a bug, to check that the simulator detects it.
    #[arg(long, value_enum)]
    planted: Option<BugName>,
    /// Threads to run on; by default one for each processor.
    #[arg(long)]
    threads: Option<usize>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum BugName {
    QuorumTooSmall,
    LockNotPersisted,
    SignatureUnchecked,
    StaleView,
    SecondProposal,
    UnjustifiedView,
    BodyUnchecked,
    SecondVoteInTerm,
}

impl From<BugName> for PlantedBug {
    fn from(bug: BugName) -> Self {
        match bug {
            BugName::QuorumTooSmall => Self::QuorumTooSmall,
            BugName::LockNotPersisted => Self::LockNotPersisted,
            BugName::SignatureUnchecked => Self::SignatureUnchecked,
            BugName::StaleView => Self::StaleView,
            BugName::SecondProposal => Self::SecondProposal,
            BugName::UnjustifiedView => Self::UnjustifiedView,
            BugName::BodyUnchecked => Self::BodyUnchecked,
            BugName::SecondVoteInTerm => Self::SecondVoteInTerm,
        }
    }
}

fn name_of(protocol: &dyn Protocol) -> String {
    format!("{:?}", protocol.kind()).to_lowercase()
}

fn protocol(text: &str) -> Result<&'static dyn Protocol, String> {
    let names: Vec<String> = PROTOCOLS.iter().copied().map(name_of).collect();
    let index = names.iter().position(|name| name.eq_ignore_ascii_case(text));
    index
        .map(|index| PROTOCOLS[index])
        .ok_or_else(|| format!("accepted are {}", names.join(", ")))
}

fn range(text: &str) -> Result<std::ops::Range<u64>, String> {
    let parts = text
        .split_once("..")
        .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    parts
        .filter(|range: &std::ops::Range<u64>| !range.is_empty())
        .ok_or_else(|| format!("a range of seeds is FROM..TO with FROM below TO, as in 0..20000; found {text:?}"))
}

/// A bug without an effect would end in "no violation", as if the simulator had missed it.
fn check_planted(arguments: &Arguments) -> Result<(), String> {
    let fits = |bug: &BugName| PlantedBug::from(*bug).fits(arguments.protocol.kind());
    if arguments.planted.as_ref().is_none_or(fits) {
        return Ok(());
    }
    let fitting = BugName::value_variants().iter().filter(|bug| fits(bug));
    let names: Vec<String> = fitting
        .filter_map(|bug| Some(bug.to_possible_value()?.get_name().to_owned()))
        .collect();
    let (protocol, names) = (name_of(arguments.protocol), names.join(", "));
    Err(format!(
        "this --planted has no effect in {protocol}; accepted are {names}"
    ))
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Err(why) = check_planted(&arguments) {
        Arguments::command().error(ErrorKind::ArgumentConflict, why).exit();
    }
    let options = Options {
        protocol: arguments.protocol,
        planted: arguments.planted.map(Into::into),
        ..Options::toy()
    };
    let outcome = match arguments.replay {
        Some(seed) => replay(seed, &arguments, &Options { trace: true, ..options }),
        None => run_all(&arguments, &options),
    };
    outcome.unwrap_or_else(|error| {
        eprintln!("althing-sim: cannot write its report: {error}");
        ExitCode::FAILURE
    })
}

fn replay(seed: u64, arguments: &Arguments, options: &Options) -> std::io::Result<ExitCode> {
    let report = run(seed, options);
    let mut out = std::io::stdout().lock();
    for line in &report.lines {
        writeln!(out, "{line}")?;
    }
    print(&mut out, &report, arguments)?;
    Ok(if report.violation.is_some() {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

fn print(out: &mut impl Write, report: &Report, arguments: &Arguments) -> std::io::Result<()> {
    let Report {
        seed,
        trace_hash,
        events,
        height,
        healed_ms,
        ..
    } = report;
    writeln!(
        out,
        "seed {seed}: trace {trace_hash:016x}, {events} events, height {height}, healed in {healed_ms} ms"
    )?;
    if let Some(violation) = &report.violation {
        writeln!(
            out,
            "seed {seed}: VIOLATION of {}: {}",
            violation.invariant, violation.what
        )?;
        let planted = arguments.planted.and_then(|bug| bug.to_possible_value());
        let planted = planted.map_or_else(String::new, |value| format!(" --planted {}", value.get_name()));
        let protocol = name_of(arguments.protocol);
        writeln!(
            out,
            "seed {seed}: to see it: althing-sim --protocol {protocol} --replay {seed}{planted}"
        )?;
    }
    Ok(())
}

/// Totals across all threads.
#[derive(Default)]
struct Totals {
    runs: u64,
    events: u64,
    blocks: u64,
    counts: Counts,
    /// The longest time from healing to progress, and its seed.
    slowest: (u64, u64),
    /// The wrapping sum of the trace hashes, which a refactoring must leave equal.
    traces: u64,
    /// The seeds that violated an invariant.
    violations: BTreeSet<u64>,
}

fn run_all(arguments: &Arguments, options: &Options) -> std::io::Result<ExitCode> {
    let began = Instant::now();
    let next = AtomicU64::new(arguments.seeds.start);
    let sum = Mutex::new(Totals::default());
    let available = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let threads = arguments.threads.unwrap_or(available).max(1);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= arguments.seeds.end {
                        break;
                    }
                    add(&sum, &run(seed, options), arguments);
                }
            });
        }
    });
    let sum = sum.into_inner().unwrap_or_else(PoisonError::into_inner);
    summary(
        &mut std::io::stdout().lock(),
        &sum,
        threads,
        began.elapsed().as_secs_f64(),
    )?;
    Ok(if sum.violations.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn summary(out: &mut impl Write, sum: &Totals, threads: usize, seconds: f64) -> std::io::Result<()> {
    let Totals {
        runs, events, blocks, ..
    } = *sum;
    let (rate, slowest) = (runs as f64 / seconds, sum.slowest.0 as f64 / 1_000.0);
    writeln!(
        out,
        "{runs} seeds of up to 7 sealers on {threads} threads in {seconds:.1} s ({rate:.0} a second)"
    )?;
    for (what, count) in [("events", events), ("heights decided", blocks)]
        .into_iter()
        .chain(sum.counts.rows())
    {
        writeln!(out, "{count:>12}  {what}")?;
    }
    writeln!(out, "sum of trace hashes: {:016x}", sum.traces)?;
    writeln!(
        out,
        "slowest healing: {slowest:.1} s of simulated time, seed {}",
        sum.slowest.1
    )?;
    match sum.violations.first() {
        None => writeln!(out, "no violation"),
        Some(first) => writeln!(
            out,
            "{} seeds with a violation, the first {first}",
            sum.violations.len()
        ),
    }
}

fn add(sum: &Mutex<Totals>, report: &Report, arguments: &Arguments) {
    let mut sum = sum.lock().unwrap_or_else(PoisonError::into_inner);
    sum.runs += 1;
    sum.traces = sum.traces.wrapping_add(report.trace_hash);
    sum.events += report.events;
    sum.blocks += report.height;
    sum.counts.add(&report.counts);
    sum.slowest = sum.slowest.max((report.healed_ms, report.seed));
    if report.violation.is_some() {
        sum.violations.insert(report.seed);
        // Printed at once, because a run can be long. A closed pipe does not stop the run.
        let _ = print(&mut std::io::stdout().lock(), report, arguments);
    }
}
