//! Resident memory of a node that takes part in two groups and has nothing to do, and the cost of each further empty group.

use std::time::{Duration, Instant};

use althing_e2e::{Consortium, Manifests, Member};
use anyhow::Context;

use crate::options::Options;
use crate::{load, report};

/// How long the groups have been idle when memory is read.
const IDLE: Duration = Duration::from_secs(15);
/// The groups that are added to the two.
const MORE_GROUPS: u32 = 30;
const MIB: f64 = (1 << 20) as f64;

/// Of the node that has most of each.
struct Usage {
    memory_bytes: f64,
    disk_bytes: f64,
    cores: f64,
}

/// Runs the part.
pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let mut runs = Vec::new();
    for number in 1..=options.runs {
        let context = || format!("memory, run {number}");
        let two = measure(2).await.with_context(context)?;
        runs.push((two, measure(2 + MORE_GROUPS).await.with_context(context)?));
    }
    let node: Vec<_> = runs.iter().map(|(two, _)| two.memory_bytes).collect();
    let megabytes = report::median(&node).context("at least one run")? / 1e6;
    report::figure(
        "memory",
        "a node with two idle groups, largest of four",
        &format!("{megabytes:.0} MB"),
        "under 120 MB",
    )?;
    let per_group = |pick: fn(&Usage) -> f64| {
        let added: Vec<_> = runs.iter().map(|(two, more)| pick(more) - pick(two)).collect();
        report::median(&added).unwrap_or_default() / f64::from(MORE_GROUPS)
    };
    let memory = format!("{:.2} MiB", per_group(|usage| usage.memory_bytes) / MIB);
    report::figure("memory", "an empty group: memory", &memory, "1 MiB")?;
    let disk = format!("{:.2} MiB", per_group(|usage| usage.disk_bytes) / MIB);
    report::figure("memory", "an empty group: disk", &disk, "2 MiB")?;
    let processor = format!("{:.2} ms", per_group(|usage| usage.cores) * 1000.0);
    report::figure("memory", "an empty group: processor time a second", &processor, "")?;
    report::command("memory", &format!("--runs {}", options.runs))
}

async fn measure(groups: u32) -> anyhow::Result<Usage> {
    let consortium = Consortium::start(&Manifests::uniform(4, groups)).await?;
    let members = consortium.members()?;
    let before = members.iter().map(Member::cpu).collect::<anyhow::Result<Vec<_>>>()?;
    load::until(Instant::now() + IDLE).await;
    let mut memory_bytes = 0;
    let mut disk_bytes = 0;
    let mut cpu = Duration::ZERO;
    for (member, before) in members.iter().zip(before) {
        cpu = cpu.max(member.cpu()?.saturating_sub(before));
        memory_bytes = memory_bytes.max(member.resident_bytes()?);
        disk_bytes = disk_bytes.max(member.disk_bytes()?);
    }
    Ok(Usage {
        memory_bytes: memory_bytes as f64,
        disk_bytes: disk_bytes as f64,
        cores: cpu.div_duration_f64(IDLE),
    })
}
