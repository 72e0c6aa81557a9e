//! Runs the same loads on two builds in alternation, and prints the ratios.
//!
//! The speed of a shared machine drifts by more than most changes gain, so only figures from neighbouring runs can be
//! compared. Both groups stay up throughout, and one is idle while the other is measured.

use std::path::PathBuf;

use althing_e2e::Manifests;
use anyhow::{Context, ensure};
use clap::Args;

use crate::chain::{Chain, SEALERS};
use crate::idle;
use crate::options::Options;
use crate::report;
use crate::token::Payees;
use crate::workload::{LoadedChain, Requests};

/// The number of single transactions in one run on an idle group.
const IDLE_SAMPLES: u64 = 20;

/// Options of the part `compare`.
#[derive(Clone, Debug, Args)]
pub(crate) struct Settings {
    /// The folder with althing and althing-node of the other build; `make bench BASE=commit` builds it
    #[arg(long, value_name = "FOLDER")]
    base: PathBuf,
}

/// Runs the part.
pub(crate) async fn run(options: &Options, settings: &Settings) -> anyhow::Result<()> {
    let folder = settings.base.display();
    ensure!(
        ["althing", "althing-node"]
            .iter()
            .all(|name| settings.base.join(name).is_file()),
        "{folder} is no folder with althing and althing-node; to compare with a commit, run: make bench PART=compare BASE={folder}"
    );
    let manifests = Manifests {
        edition: options.edition,
        // The loads need none, and older commits spell their names differently.
        predeploys: &[],
        ..Manifests::uniform(SEALERS, 1)
    };
    // Each run on the idle group takes a further account.
    let accounts = options.accounts + options.runs;
    let base = Chain::with_programs(&manifests, accounts, Some(&settings.base)).await;
    let mut chains = [
        base.context("the base")?,
        Chain::from_manifests(&manifests, accounts).await?,
    ];
    let mut times = Vec::new();
    for run in 0..options.runs {
        let mut pair = [0.0; 2];
        for side in order(run) {
            let from = chains[side].accounts.pop().context("an account")?;
            pair[side] = idle::time_to_receipt(&chains[side], &from, IDLE_SAMPLES)
                .await?
                .as_secs_f64()
                * 1e3;
        }
        times.push(pair);
    }
    show("idle group: ms to a receipt", 1, &times)?;

    let mut groups = chains.map(LoadedChain::new);
    let with = |payees| Options {
        payees,
        ..options.clone()
    };
    loads(
        &mut groups,
        "known holders, batches",
        &with(Payees::Known),
        Requests::Batched,
    )
    .await?;
    for group in &groups {
        group.chain.fill(options.slots).await?;
    }
    loads(
        &mut groups,
        "new holders, batches",
        &with(Payees::New),
        Requests::Batched,
    )
    .await?;
    loads(&mut groups, "new holders, single", &with(Payees::New), Requests::Single).await?;
    report::command("compare", &format!("--base {folder} {}", options.load_arguments()))
}

/// Returns the order of the base (0) and this build (1) in a run. It alternates, so that a steady drift favours neither.
const fn order(run: usize) -> [usize; 2] {
    [run % 2, 1 - run % 2]
}

async fn loads(groups: &mut [LoadedChain; 2], name: &str, options: &Options, requests: Requests) -> anyhow::Result<()> {
    let mut per_second = vec![[0.0; 2]; options.runs];
    let mut micros = per_second.clone();
    let mut bytes = per_second.clone();
    for run in 0..options.runs {
        for side in order(run) {
            let measured = groups[side].measure(options, requests).await;
            let measured = measured.with_context(|| format!("{name}, {}", ["the base", "this build"][side]))?;
            per_second[run][side] = measured.per_second;
            micros[run][side] = measured.node_micros;
            bytes[run][side] = measured.disk_bytes;
        }
    }
    show(&format!("{name}: transfers a second"), 0, &per_second)?;
    show(&format!("{name}: us of CPU for each"), 0, &micros)?;
    show(&format!("{name}: bytes on disk"), 0, &bytes)
}

fn show(what: &str, decimals: usize, pairs: &[[f64; 2]]) -> anyhow::Result<()> {
    let text = summary(decimals, pairs).context("--runs must be at least 1")?;
    report::line(&format!("compare     {what:<44} {text}"))
}

/// Describes the medians of both builds, and the median and the range of the ratios within each pair of runs.
fn summary(decimals: usize, pairs: &[[f64; 2]]) -> Option<String> {
    let median = |side: usize| report::median(&pairs.iter().map(|pair| pair[side]).collect::<Vec<_>>());
    let ratios: Vec<f64> = pairs.iter().map(|[base, own]| own / base).collect();
    let [least, most] = [0.0, 1.0].map(|part| report::quantile(&ratios, part));
    Some(format!(
        "base {:.decimals$}, this build {:.decimals$}: {:.2} times ({:.2} to {:.2})",
        median(0)?,
        median(1)?,
        report::median(&ratios)?,
        least?,
        most?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_are_those_of_neighbouring_runs() {
        let drifting = [[100.0, 150.0], [200.0, 280.0], [170.0, 272.0]];
        let expected = "base 170, this build 272: 1.50 times (1.40 to 1.60)";
        assert_eq!(summary(0, &drifting).unwrap(), expected);
        assert_eq!(summary(0, &[]), None);
    }
}
