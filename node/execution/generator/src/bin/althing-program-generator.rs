//! Runs generated cases for a range of seeds or for some time, or prints one case.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use althing_program_generator::{Counts, Options, Report, bytes_of_seed, run, shrink};
use clap::Parser;

/// The stack of a thread that runs cases. A call trace is as deep as the EVM's 1,024 frames, and is read recursively.
const STACK_BYTES: usize = 16 << 20;

/// Checks execution on generated programs.
#[derive(Debug, Parser)]
struct Arguments {
    /// Run these seeds, such as 0..1000 [default: new ones, taken from the clock]
    #[arg(long, value_parser = parse_range)]
    seeds: Option<Range<u64>>,
    /// Stop after this many seconds [default: 60, or no limit with --seeds]
    #[arg(long)]
    seconds: Option<u64>,
    /// Go on after a failure, and list each kind of failure with the first seed that has it
    #[arg(long)]
    keep_going: bool,
    /// Print the case of this seed. If it fails, it is simplified first
    #[arg(long, conflicts_with_all = ["seeds", "seconds", "keep_going"])]
    seed: Option<u64>,
    /// Like --seed, for a file that the fuzzer has saved
    #[arg(long, conflicts_with_all = ["seed", "seeds", "seconds", "keep_going"])]
    file: Option<PathBuf>,
    /// Of several failures of a case, keep the first whose kind contains this text while simplifying
    #[arg(long, default_value = "", hide_default_value = true)]
    kind: String,
    /// Print the case as it was drawn, without simplifying it
    #[arg(long)]
    no_shrink: bool,
    /// Draw only what Ethereum has too, and print a line of JSON for each transaction that its specification can judge
    #[arg(long)]
    for_specification: bool,
    /// The number of threads [default: one for each core]
    #[arg(long)]
    threads: Option<usize>,
}

fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let bounds = text.split_once("..");
    let range = bounds.and_then(|(start, end)| Some(start.parse().ok()?..end.parse().ok()?));
    range.ok_or_else(|| "expected two numbers, such as 0..1000".to_owned())
}

/// The progress of a search, which its threads share.
#[derive(Debug, Default)]
struct Search {
    /// The seeds that no thread has taken yet.
    seeds: Range<u64>,
    cases: u64,
    counts: Counts,
    /// The seeds that have each kind of failure.
    failures: BTreeMap<String, Vec<u64>>,
}

impl Search {
    fn add(&mut self, seed: u64, report: &Report) {
        self.cases += 1;
        self.counts += report.counts;
        for failure in &report.failures {
            let seeds = self.failures.entry(failure.kind()).or_default();
            if seeds.last() != Some(&seed) {
                seeds.push(seed);
            }
        }
    }
}

impl Arguments {
    const fn options(&self) -> Options {
        Options {
            for_specification: self.for_specification,
        }
    }

    /// Prints one case, and returns whether it passes.
    fn replay(&self, bytes: Vec<u8>) -> io::Result<bool> {
        let run = |bytes: &[u8]| run(bytes, self.options());
        let mut report = run(&bytes);
        let mut kinds = report.failures.iter().map(|failure| failure.kind());
        if !self.no_shrink
            && let Some(kind) = kinds.find(|kind| kind.contains(&self.kind))
        {
            // The first run has shown the message of a panic already.
            std::panic::set_hook(Box::new(|_| {}));
            let still_fails = |bytes: &[u8]| run(bytes).failures.iter().any(|failure| failure.kind() == kind);
            report = run(&shrink(bytes, still_fails));
        }
        write!(io::stdout(), "{report}")?;
        Ok(report.failures.is_empty())
    }

    /// Runs many cases, prints a summary, and returns whether all pass.
    fn search(&self) -> io::Result<bool> {
        let since_1970 = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let fresh_seeds = since_1970.as_millis() as u64..u64::MAX;
        let seeds = self.seeds.clone().unwrap_or(fresh_seeds);
        let first_seed = seeds.start;
        let seconds = self.seconds.or_else(|| self.seeds.is_none().then_some(60));
        let deadline = seconds.map(|seconds| Instant::now() + Duration::from_secs(seconds));
        let search = Mutex::new(Search {
            seeds,
            ..Search::default()
        });
        let cores = thread::available_parallelism()?.get();
        thread::scope(|scope| {
            let spawn = |_| large_thread().spawn_scoped(scope, || self.work(&search, deadline));
            let threads: io::Result<Vec<_>> = (0..self.threads.unwrap_or(cores)).map(spawn).collect();
            threads?.into_iter().try_for_each(|thread| joined(thread.join()))
        })?;

        let search = search.into_inner().unwrap_or_else(PoisonError::into_inner);
        eprintln!("{} cases from seed {first_seed}: {:?}", search.cases, search.counts);
        let mode = if self.for_specification {
            " --for-specification"
        } else {
            ""
        };
        for (kind, seeds) in &search.failures {
            let seed = seeds.iter().min().unwrap_or(&first_seed);
            eprintln!("FAILED in {} cases: {kind}", seeds.len());
            eprintln!("  replay the first with: cargo run --package althing-program-generator -- --seed {seed}{mode}");
        }
        Ok(search.failures.is_empty())
    }

    /// Runs cases on one thread until the search ends.
    fn work(&self, search: &Mutex<Search>, deadline: Option<Instant>) -> io::Result<()> {
        let lock = || search.lock().unwrap_or_else(PoisonError::into_inner);
        while deadline.is_none_or(|deadline| Instant::now() < deadline) {
            let Some(seed) = lock().seeds.next() else { break };
            let report = run(&bytes_of_seed(seed), self.options());
            for record in &report.records {
                writeln!(io::stdout().lock(), "{seed} {record}")?;
            }
            let mut search = lock();
            search.add(seed, &report);
            if !search.failures.is_empty() && !self.keep_going {
                break;
            }
        }
        Ok(())
    }

    fn execute(&self) -> io::Result<bool> {
        match (self.seed, &self.file) {
            (Some(seed), _) => self.replay(bytes_of_seed(seed)),
            (_, Some(file)) => self.replay(std::fs::read(file)?),
            _ => self.search(),
        }
    }
}

fn large_thread() -> thread::Builder {
    thread::Builder::new().stack_size(STACK_BYTES)
}

fn joined<T>(result: thread::Result<io::Result<T>>) -> io::Result<T> {
    result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn main() -> io::Result<ExitCode> {
    let arguments = Arguments::parse();
    let has_passed = joined(large_thread().spawn(move || arguments.execute())?.join())?;
    Ok(if has_passed {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
