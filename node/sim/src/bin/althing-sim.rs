//! The simulator's command line. docs/contributing/simulator.md explains how to use it.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::Range;
use std::process::ExitCode;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant, SystemTime};

use althing_sim::{Counts, Coverage, Fault, Feature, Options, Report, Selection, Verbosity, run};
use clap::{Parser, ValueEnum};
use parking_lot::Mutex;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The lines of a failed run's trace that are printed without a replay.
const LAST_LINES: usize = 30;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// Runs groups of Althing nodes under random faults, and checks their invariants. Exits with 1 if one is violated.
#[derive(Debug, Parser)]
struct Arguments {
    /// The seeds to run, as FROM..TO without the last [default: new ones, counted from the present time]
    #[arg(long, value_parser = parse_range)]
    seeds: Option<Range<u64>>,
    /// Start no further seed after this many seconds [default: 60, or no limit with --seeds]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: Option<u64>,
    /// Run one seed and print its trace
    #[arg(long, value_name = "SEED", conflicts_with_all = ["seeds", "seconds"])]
    replay: Option<u64>,
    /// How much the trace of a replay shows
    #[arg(long, value_enum, default_value_t, requires = "replay", conflicts_with_all = ["seeds", "seconds"])]
    trace: Verbosity,
    /// Give every run these features, in addition to its random ones; of several protocols, a run draws one
    #[arg(long, value_enum, value_delimiter = ',')]
    features: Vec<Feature>,
    /// Give every run these faults and no others
    #[arg(long, value_enum, value_delimiter = ',')]
    faults: Vec<Fault>,
    /// Go on after a violation, and print one line for each
    #[arg(long)]
    keep_going: bool,
    /// The number of threads [default: one for each processor]
    #[arg(long)]
    threads: Option<std::num::NonZeroUsize>,
}

fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let range = text
        .split_once("..")
        .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    range.filter(|range: &Range<u64>| !range.is_empty()).ok_or_else(|| {
        "a range of seeds is FROM..TO with FROM below TO, as in 0..1000; for one seed, use --replay".to_owned()
    })
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let options = Options {
        features: arguments.features.clone(),
        faults: arguments.faults.clone(),
        verbosity: arguments.trace,
    };
    let is_clean = match arguments.replay {
        Some(seed) => {
            let report = run(seed, &options);
            print_report(&report, usize::MAX).map(|()| report.violation.is_none())
        }
        None => run_all(&arguments, &options),
    };
    match is_clean {
        Ok(true) => return ExitCode::SUCCESS,
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            eprintln!("althing-sim: cannot write the report: {error}")
        }
        Ok(false) | Err(_) => {}
    }
    ExitCode::FAILURE
}

/// Joins values as the command line takes them.
fn names<'a, T: ValueEnum + 'a>(values: impl IntoIterator<Item = &'a T>) -> String {
    let names: Vec<String> = values
        .into_iter()
        .filter_map(|it| Some(it.to_possible_value()?.get_name().to_owned()))
        .collect();
    names.join(",")
}

fn print_report(report: &Report, last_lines: usize) -> io::Result<()> {
    let mut out = io::stdout().lock();
    let Report {
        seed, selected, lines, ..
    } = report;
    if last_lines > 0 {
        writeln!(
            out,
            "features: {}\nfaults: {}",
            names(&selected.features),
            names(&selected.faults)
        )?;
        writeln!(out, "{}", lines[lines.len().saturating_sub(last_lines)..].join("\n"))?;
        print_unreached(&mut out, selected, &report.reached)?;
        writeln!(out, "trace hash: {:016x}", report.trace_hash)?;
    }
    match &report.violation {
        Some(violation) => writeln!(out, "seed {seed}: VIOLATION of {violation}"),
        None => writeln!(out, "seed {seed}: no violation"),
    }
}

fn print_unreached(out: &mut impl Write, wanted: &Selection, reached: &Selection) -> io::Result<()> {
    let features = names(wanted.features.difference(&reached.features));
    let faults = names(wanted.faults.difference(&reached.faults));
    for (kind, names) in [("features", features), ("faults", faults)] {
        if !names.is_empty() {
            writeln!(out, "{kind} that never occurred: {names}")?;
        }
    }
    Ok(())
}

/// The state that the threads share.
#[derive(Default)]
struct Totals {
    remaining: Range<u64>,
    runs: u64,
    counts: Counts,
    coverage: Coverage,
    reached: Selection,
    failed: Vec<u64>,
    /// The seeds that are running, each with the time at which it began.
    running: BTreeMap<u64, Instant>,
}

/// Runs the seeds, prints the summary, and returns whether all were clean.
fn run_all(arguments: &Arguments, options: &Options) -> io::Result<bool> {
    let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
    let seeds = arguments.seeds.clone().unwrap_or(now_ms..u64::MAX);
    let limit_seconds = arguments
        .seconds
        .unwrap_or_else(|| if arguments.seeds.is_some() { u64::MAX } else { 60 });
    let threads = arguments
        .threads
        .or_else(|| std::thread::available_parallelism().ok())
        .map_or(1, usize::from);
    let totals = Mutex::new(Totals {
        remaining: seeds.clone(),
        ..Totals::default()
    });
    eprintln!("running the seeds from {} on", seeds.start);
    let began = Instant::now();
    let next_seed = || {
        let mut totals = totals.lock();
        let goes_on = began.elapsed().as_secs() < limit_seconds && (arguments.keep_going || totals.failed.is_empty());
        let seed = goes_on.then(|| totals.remaining.next()).flatten()?;
        totals.running.insert(seed, Instant::now());
        Some(seed)
    };
    std::thread::scope(|scope| {
        // Nothing is sent. The channel closes when the last thread has ended.
        let (sender, receiver) = mpsc::channel::<()>();
        for sender in std::iter::repeat_n(sender, threads) {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let report = std::panic::catch_unwind(|| run(seed, options));
                    let mut totals = totals.lock();
                    totals.running.remove(&seed);
                    match report {
                        Ok(report) => totals.add(&report, arguments),
                        Err(_) => totals.failed.push(seed),
                    }
                }
                drop(sender);
            });
        }
        while receiver.recv_timeout(PROGRESS_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            totals.lock().print_progress(began.elapsed());
        }
    });
    let totals = totals.into_inner();
    let mut out = io::stdout().lock();
    if totals.failed.is_empty() || arguments.keep_going {
        totals.print_statistics(&mut out, options)?;
    }
    write!(
        out,
        "{} seeds from {} on, in {:.1} s on {threads} threads: ",
        totals.runs,
        seeds.start,
        began.elapsed().as_secs_f64()
    )?;
    let Some(first) = totals.failed.iter().min() else {
        return writeln!(out, "no violation").map(|()| true);
    };
    let mut program = std::env::args().next().unwrap_or_default();
    // scripts/check/mutants.py compiles this program with bugs, of which the variable selects one.
    if let Ok(mutant) = std::env::var("ALTHING_MUTANT") {
        program = format!("ALTHING_MUTANT={mutant} {program}");
    }
    write!(
        out,
        "{} FAILED\nTo see the first: {program} --replay {first}",
        totals.failed.len()
    )?;
    for (option, values) in [
        ("features", names(&options.features)),
        ("faults", names(&options.faults)),
    ] {
        if !values.is_empty() {
            write!(out, " --{option} {values}")?;
        }
    }
    writeln!(out).map(|()| false)
}

impl Totals {
    fn add(&mut self, report: &Report, arguments: &Arguments) {
        self.runs += 1;
        self.counts.add(&report.counts);
        self.coverage.add(&report.reached);
        self.reached.features.extend(&report.reached.features);
        self.reached.faults.extend(&report.reached.faults);
        if report.violation.is_some() {
            self.failed.push(report.seed);
            // An error of the output shows again at the summary.
            let _ = print_report(report, if arguments.keep_going { 0 } else { LAST_LINES });
        }
    }

    /// Prints the totals so far, and names the slow seeds, so that one that never ends can be replayed.
    fn print_progress(&self, elapsed: Duration) {
        let (runs, failed) = (self.runs, self.failed.len());
        eprintln!("{runs} seeds after {} s, {failed} failed", elapsed.as_secs());
        for (seed, began) in &self.running {
            if began.elapsed() > PROGRESS_INTERVAL {
                eprintln!("seed {seed} has been running for {} s", began.elapsed().as_secs());
            }
        }
    }

    fn print_statistics(&self, out: &mut impl Write, options: &Options) -> io::Result<()> {
        for (what, count) in self.counts.rows() {
            writeln!(out, "{count:>12}  {what}")?;
        }
        let faults = if options.faults.is_empty() {
            Fault::value_variants()
        } else {
            &options.faults
        };
        let wanted = Selection {
            features: Feature::value_variants().iter().copied().collect(),
            faults: faults.iter().copied().collect(),
        };
        print_unreached(out, &wanted, &self.reached)?;
        let mut pairs = 0;
        for feature in &self.reached.features {
            let mut missing = self.coverage.missing(*feature);
            missing.retain(|fault| self.reached.faults.contains(fault));
            pairs += missing.len();
            if !missing.is_empty() {
                writeln!(
                    out,
                    "{} never occurred together with: {}",
                    names([feature]),
                    names(&missing)
                )?;
            }
        }
        writeln!(
            out,
            "of the features and faults that occurred, {pairs} possible pairs were not reached"
        )
    }
}
