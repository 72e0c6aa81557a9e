//! Samples the memory, file descriptors and disk space that Althing's processes use.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fmt, fs};

use althing_e2e::cluster::Case;
use althing_e2e::operator::NodeProcess;
use anyhow::{Context, anyhow, ensure};

/// The time between two samples.
const INTERVAL: Duration = Duration::from_secs(20);
/// The most columns that a printed table has for samples.
const COLUMNS: usize = 13;
/// A process must have run this long before its memory is expected to level off.
const LONG_LIFE: Duration = Duration::from_secs(40 * 60);
/// The quantile of a quarter's samples that is its *baseline*. Growth is measured between baselines, because a leak raises
/// them, while temporary use does not. With a constant live heap, a node's resident memory still rises by 20 MiB and
/// more for minutes at a time, which moves the median.
const BASELINE: f64 = 0.1;
/// The growth of memory from the third to the last quarter of a process's life that still counts as level: a fraction,
/// plus MiB. The baseline of a node with a constant live heap has been measured to rise from 100 to 109 MiB.
const MEMORY_GROWTH: (f64, f64) = (0.08, 2.0);
/// The same for file descriptors: a fraction, plus a number.
const DESCRIPTOR_GROWTH: (f64, f64) = (0.05, 2.0);
/// The pods that the events leave alone after the start of a run, so that their memory can be judged.
const UNDISTURBED: [&str; 2] = ["bank-0-0", "operator"];
/// The exit codes of a panic, an abort and a segmentation fault. No event causes these.
const CRASH_CODES: [i64; 3] = [101, 134, 139];
/// The folder of a node's ledgers in its pod.
const DATA_FOLDER: &str = "var/lib/althing";
const MIB: f64 = 1024.0 * 1024.0;

/// The usage of one process at one time.
#[derive(Clone, Copy)]
struct Sample {
    process: u32,
    memory_mib: f64,
    /// The open file descriptors, apart from `table_files`.
    descriptors: f64,
    /// The open table files of RocksDB. Their number grows with the ledger, up to a limit that RocksDB enforces.
    table_files: f64,
    disk_mib: f64,
}

/// The samples of a run.
#[derive(Default)]
pub(super) struct Usage {
    /// The time of each round of samples, counted from the start.
    times: Vec<Duration>,
    /// The samples of each pod, by the number of their round.
    pods: BTreeMap<String, BTreeMap<usize, Sample>>,
}

impl Usage {
    /// Samples the pods of these namespaces until a container crashes or runs out of memory, and returns that failure.
    pub(super) async fn record_until_crash(&mut self, namespaces: &[Case]) -> anyhow::Error {
        let begun = Instant::now();
        loop {
            let round = self.times.len();
            self.times.push(begun.elapsed());
            for namespace in namespaces {
                // A fault may hide a pod or end its process. That leaves a gap in the table.
                for pod in namespace.list("pods").await.unwrap_or_default() {
                    if let Some(crash) = crashes(&pod).next() {
                        return anyhow!(crash);
                    }
                    if let Some((name, sample)) = sample_pod(&pod) {
                        self.pods.entry(name).or_default().insert(round, sample);
                    }
                }
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Prints a table for each resource, with a row for each pod and a column for each of a few times.
    pub(super) fn print(&self) {
        let step = self.times.len().div_ceil(COLUMNS).max(1);
        let mut rounds: Vec<usize> = (0..self.times.len()).rev().step_by(step).collect();
        rounds.reverse();
        let table = |title: &str, value: fn(&Sample) -> f64| {
            let minutes = rounds
                .iter()
                .map(|round| format!("{:6}", self.times[*round].as_secs() / 60));
            eprintln!("\n    {title:32}{}", minutes.collect::<String>());
            for (pod, samples) in &self.pods {
                let cell = |round| {
                    samples
                        .get(round)
                        .map_or_else(|| format!("{:>6}", "-"), |it| format!("{:6.0}", value(it)))
                };
                if samples.values().any(|sample| value(sample) > 0.0) {
                    eprintln!("    {pod:32}{}", rounds.iter().map(cell).collect::<String>());
                }
            }
        };
        table("heap and stacks (MiB), at minute", |sample| sample.memory_mib);
        table("open table files, at minute", |sample| sample.table_files);
        table("other descriptors, at minute", |sample| sample.descriptors);
        table("disk (MiB), at minute", |sample| sample.disk_mib);
    }

    /// Fails if the memory or the file descriptors of a long-lived process still grow at the end of its samples, or if
    /// the process of an undisturbed pod did not live long in a run of an hour.
    pub(super) fn levels_off(&self) -> anyhow::Result<()> {
        let mut judged = vec![];
        let mut growing = vec![];
        for (pod, samples) in &self.pods {
            let last = samples.values().last().context("a sample")?.process;
            let life: Vec<Sample> = samples.values().copied().filter(|it| it.process == last).collect();
            if INTERVAL * u32::try_from(life.len())? < LONG_LIFE {
                continue;
            }
            judged.push(pod.as_str());
            let (third, fourth) = life[life.len() / 2..].split_at(life.len() / 4);
            let mut check = |what: &str, value: fn(&Sample) -> f64, (fraction, amount): (f64, f64)| {
                let before = Distribution::of(third.iter().map(value));
                let after = Distribution::of(fourth.iter().map(value));
                let report = format!("{pod}: {what} went from {before} in the third quarter to {after} in the last");
                eprintln!("    {report}");
                if after.quantile(BASELINE) > before.quantile(BASELINE) * (1.0 + fraction) + amount {
                    growing.push(report);
                }
            };
            check("memory (MiB)", |sample| sample.memory_mib, MEMORY_GROWTH);
            check("file descriptors", |sample| sample.descriptors, DESCRIPTOR_GROWTH);
        }
        ensure!(growing.is_empty(), growing.join("; "));
        if let Some(pod) = UNDISTURBED.iter().find(|pod| !judged.contains(pod)) {
            let elapsed = self.times.last().copied().unwrap_or_default();
            ensure!(
                elapsed < LONG_LIFE.mul_f64(1.4),
                "the process of {pod} did not live for {LONG_LIFE:?}"
            );
            eprintln!("    the run was too short to show whether memory levels off");
        }
        Ok(())
    }
}

/// Runs `work`, and fails if a container in these namespaces crashes or runs out of memory meanwhile.
pub(super) async fn without_crash(
    namespaces: &[Case],
    work: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let mut usage = Usage::default();
    tokio::select! {
        done = Box::pin(work) => done,
        crash = usage.record_until_crash(namespaces) => Err(crash),
    }
}

/// Describes the containers of a pod whose last process crashed or ran out of memory.
fn crashes(pod: &serde_json::Value) -> impl Iterator<Item = String> {
    let containers = pod["status"]["containerStatuses"].as_array().into_iter().flatten();
    containers.filter_map(|container| {
        let ended = &container["lastState"]["terminated"];
        let has_crashed = ended["reason"] == "OOMKilled" || CRASH_CODES.contains(&ended["exitCode"].as_i64()?);
        has_crashed.then(|| format!("{} crashed: {ended}", pod["metadata"]["name"]))
    })
}

/// The values of one resource in some samples, in ascending order. There is at least one.
struct Distribution(Vec<f64>);

impl Distribution {
    fn of(values: impl Iterator<Item = f64>) -> Self {
        let mut values: Vec<f64> = values.collect();
        values.sort_by(f64::total_cmp);
        Self(values)
    }

    /// Returns the value below which this share of the values lies. A share of 1 gives the greatest.
    fn quantile(&self, share: f64) -> f64 {
        let index = (self.0.len() as f64 * share) as usize;
        self.0[index.min(self.0.len() - 1)]
    }
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [baseline, median, peak] = [BASELINE, 0.5, 1.0].map(|share| self.quantile(share));
        write!(f, "{baseline:.0} (median {median:.0}, peak {peak:.0})")
    }
}

/// Returns the name under which a pod is reported, and the usage of its process. Pods that run only once are left out.
fn sample_pod(pod: &serde_json::Value) -> Option<(String, Sample)> {
    if pod["spec"]["restartPolicy"] != "Always" {
        return None;
    }
    let process = NodeProcess::in_pod(pod["metadata"]["uid"].as_str()?, "althing-")
        .ok()?
        .id();
    let folder = Path::new("/proc").join(process.to_string());
    // The mapped program file is left out, because the kernel can drop those pages at any time.
    let status = fs::read_to_string(folder.join("status")).ok()?;
    let anonymous = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?;
    let kib: f64 = anonymous.split_whitespace().next()?.parse().ok()?;
    let descriptors = fs::read_dir(folder.join("fd")).ok()?.flatten();
    // The link to a deleted file ends in " (deleted)", so a leaked table file counts among the others.
    let (table_files, others): (Vec<_>, Vec<_>) = descriptors
        .filter_map(|entry| fs::read_link(entry.path()).ok())
        .partition(|file| file.extension().is_some_and(|extension| extension == "sst"));
    let sample = Sample {
        process,
        memory_mib: kib / 1024.0,
        descriptors: others.len() as f64,
        table_files: table_files.len() as f64,
        disk_mib: size(&folder.join("root").join(DATA_FOLDER)) as f64 / MIB,
    };
    let name = pod["metadata"]["name"].as_str()?;
    let name = if name.starts_with("althing-operator") {
        "operator"
    } else {
        name
    };
    Some((name.to_owned(), sample))
}

/// Returns the bytes in the files below `folder`. Files that vanish meanwhile count as empty.
fn size(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(found) if found.is_dir() => size(&entry.path()),
        Ok(found) => found.len(),
        Err(_) => 0,
    });
    sizes.sum()
}
