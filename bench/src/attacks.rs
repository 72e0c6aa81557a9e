//! Honest clients beside one attacker: how long their transfers take, what the nodes need, and what they say of themselves.

use std::time::Duration;

use althing_e2e::hostile::{Attack, Attacker, MEMORY_MAX};
use althing_e2e::{Edition, Member};
use anyhow::{Context, ensure};
use clap::{Args, ValueEnum};

use crate::chain::Chain;
use crate::latency::{Load, under_load};
use crate::options::Options;
use crate::report::{self, milliseconds, quantile};

/// Honest transfers a second.
const RATE: u64 = 200;
/// The p99 from sending to the receipt that honest clients are promised.
const P99_MAX: Duration = Duration::from_secs(1);
/// How often memory is read.
const GLANCE: Duration = Duration::from_millis(250);

/// Options of the attack benchmark.
#[derive(Clone, Debug, Args)]
pub(crate) struct Settings {
    /// The attacks to measure; all when none is named
    #[arg(long, value_enum)]
    attack: Vec<Attack>,
}

/// Runs the part: a group of its own for each attack.
pub(crate) async fn run(options: &Options, settings: &Settings) -> anyhow::Result<()> {
    let all = Attack::value_variants();
    let attacks = if settings.attack.is_empty() {
        all
    } else {
        &settings.attack
    };
    report::line(&format!(
        "attacks     {:<21}{:>10}{:>10}{:>7}{:>9}  {}",
        "", "p50", "p99", "lost", "memory", "nodes"
    ))?;
    let mut missed = vec![];
    for attack in std::iter::once(None).chain(attacks.iter().copied().map(Some)) {
        let name = attack.and_then(|attack| attack.to_possible_value());
        let name = name.map_or_else(|| "none".to_owned(), |value| value.get_name().to_owned());
        let seen = measure(options, attack).await.with_context(|| name.clone())?;
        let of = |part| quantile(&seen.load.times, part).map(milliseconds).unwrap_or_default();
        let p50 = of(0.5);
        let p99 = of(0.99);
        let lost = seen.load.lost;
        let memory = seen.memory >> 20;
        report::line(&format!(
            "attacks     {name:<21}{p50:>10}{p99:>10}{lost:>7}{memory:>6} MiB  {}",
            seen.health
        ))?;
        let is_prompt = quantile(&seen.load.times, 0.99).is_some_and(|p99| p99 < P99_MAX);
        if !is_prompt || lost > 0 || seen.memory >= MEMORY_MAX || seen.health != "ready" {
            missed.push(name);
        }
    }
    report::command("attacks", &format!("--seconds {}", options.seconds))?;
    ensure!(missed.is_empty(), "the target is missed under: {}", missed.join(", "));
    Ok(())
}

struct Measurement {
    load: Load,
    /// The most that a node had, bytes.
    memory: u64,
    health: String,
}

async fn measure(options: &Options, attack: Option<Attack>) -> anyhow::Result<Measurement> {
    let mut chain = Chain::beside(1, Edition::Standard, options.accounts).await?;
    let mut attacker = Attacker::new(&chain.consortium).await?;
    if let Some(attack) = attack {
        attacker.start(attack).await?;
    }
    chain.members = attacker.honest().to_vec();
    chain.clients.truncate(chain.members.len());
    // Receipts are read from the last node, and the first is the attacked one.
    chain.clients.reverse();
    let mut memory = 0;
    let load = {
        let load = under_load(&chain, RATE, options.seconds);
        tokio::pin!(load);
        loop {
            tokio::select! {
                load = &mut load => break load?,
                () = tokio::time::sleep(GLANCE) => memory = memory.max(largest(&chain.members)),
            }
        }
    };
    attacker.ensure_running().await?;
    let mut health = vec![];
    for member in &chain.members {
        health.push(match (member.is_alive(), member.page("/readyz").await) {
            (false, _) => "dead",
            (true, None) => "not ready",
            (true, Some(_)) => "ready",
        });
    }
    for finding in attacker.diagnosis().await? {
        report::line(&format!("    doctor: {finding}"))?;
        if finding["severity"] == "problem" {
            health.push("a problem for doctor");
        }
    }
    health.dedup();
    Ok(Measurement {
        load,
        memory,
        health: health.join(", "),
    })
}

fn largest(members: &[Member]) -> u64 {
    members
        .iter()
        .filter_map(|member| member.resident_bytes().ok())
        .max()
        .unwrap_or_default()
}
