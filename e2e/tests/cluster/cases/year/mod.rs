//! Long runs of random events on a cluster of four machines, which must lose no acknowledged transaction.
//!
//! `make year` runs the scenario in [`mistakes`], and `make soak` that in [`soak`]. A seed determines the sequence of
//! events, but not their timing.

mod machines;
pub(super) mod mistakes;
pub(super) mod soak;

use std::fmt::Debug;
use std::time::{Duration, Instant};

use althing_e2e::SeededRng;
use althing_e2e::cluster::Case;
use anyhow::{Context, ensure};

use super::mistakes::number;

/// The variable with the duration of a run. The cases exist only if it is set.
pub(super) const MINUTES: &str = "ALTHING_YEAR_MINUTES";
const SEED: &str = "ALTHING_YEAR_SEED";

/// A consortium, with the events that can happen to it.
trait Scenario {
    type Event: Copy + Debug;

    /// Returns the events from which the next one is drawn. `progress` rises from 0 to 1 during the run.
    fn events(&self, progress: f64) -> Vec<Self::Event>;

    /// Causes the event with this sequence number, and waits until the consortium is healthy again.
    async fn happens(&mut self, event: Self::Event, number: u64, random: &mut SeededRng) -> anyhow::Result<()>;
}

/// The duration and the seed of a run.
#[derive(Clone, Copy)]
struct Run {
    duration: Duration,
    seed: u64,
}

impl Run {
    fn from_environment(case: &Case) -> anyhow::Result<Self> {
        ensure!(
            case.target().cluster().is_some(),
            "this case cuts the power of machines, so it needs a cluster of its own; unset ALTHING_E2E_KUBECONFIG"
        );
        Ok(Self {
            duration: Duration::from_secs(60 * number(MINUTES, 60)?),
            seed: number(SEED, 1)?,
        })
    }

    /// Causes one random event after the other until the time is up.
    async fn endure(self, scenario: &mut impl Scenario) -> anyhow::Result<()> {
        let mut random = SeededRng::of(self.seed);
        let begun = Instant::now();
        let mut number = 0;
        while begun.elapsed() < self.duration {
            let events = scenario.events(begun.elapsed().div_duration_f64(self.duration));
            let event = *events.get(random.index(events.len())).context("an event")?;
            let started = Instant::now();
            let happened = scenario.happens(event, number, &mut random).await;
            happened.with_context(|| format!("{SEED}={}, event {number}: {event:?}", self.seed))?;
            let minute = begun.elapsed().as_secs() / 60;
            eprintln!(
                "    minute {minute}, event {number}: {event:?}, {:.1?}",
                started.elapsed()
            );
            number += 1;
        }
        Ok(())
    }
}
