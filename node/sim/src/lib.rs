//! A deterministic, seeded simulator. It runs the node's consensus core and its rules for sync, abstention, gossip, compact messages and the pool's
//! report, in a simulated environment.
//!
//! ```text
//!  seed ─▶ plan ─▶ cluster: cores ◀─ inputs ── clock, network, disk, workload, adversity
//!                      │    └── outputs ──▶ (dropped, delayed, torn, forged by liars)
//!                      └─▶ oracle: invariants, one file each ─▶ first violation, with the seed
//!          chaos ─▶ everything heals ─▶ liveness: progress, or a violation
//! ```
//!
//! Invariant: a run is a function of its seed. Nothing reads a clock, the environment, or a hash map's order.

mod abstention;
mod adversity;
mod aura;
pub mod block;
pub mod byzantine;
mod clock;
mod cluster;
mod compact;
pub mod counts;
pub mod disk;
mod event;
mod gossip;
mod host;
pub mod invariants;
mod lines;
mod liveness;
pub mod network;
mod node;
mod old_rules;
mod options;
pub mod oracle;
mod outputs;
pub mod plan;
mod planted;
mod pool;
pub mod random;
mod scenario;
mod shell;
pub mod suite;
mod sync;
mod takeover;
mod trace;
mod transaction;
mod transport;
mod workload;

pub use counts::Counts;
pub use invariants::Violation;
pub use lines::Line;
pub use options::{OldRules, Options, PlantedBug};
pub use scenario::Scenario;
pub use suite::Crypto;
pub use takeover::Backup;

/// The result of running one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub seed: u64,
    /// The hash of everything that happened.
    pub trace_hash: u64,
    pub events: u64,
    /// The highest height an honest node reached.
    pub height: u64,
    /// Simulated milliseconds from healing to progress.
    pub healed_ms: u64,
    /// The faults that occurred.
    pub counts: Counts,
    /// The first violation of an invariant.
    pub violation: Option<Violation>,
    /// Empty unless [`Options::trace`] is set.
    pub lines: Vec<String>,
}

pub fn run(seed: u64, options: &Options) -> Report {
    let mut cluster = cluster::Cluster::new(seed, options);
    cluster.run();
    let height = cluster
        .honest_heights()
        .map(|(_, height)| height)
        .max()
        .unwrap_or_default();
    let healed_ms = cluster.clock.now_ms().saturating_sub(cluster.plan.chaos_ms);
    let (trace_hash, events) = (cluster.trace.hash(), cluster.trace.events());
    let (violation, mut counts) = (cluster.oracle.violation.take(), cluster.oracle.counts);
    counts.add(&cluster.network.counts);
    cluster.plan.count(&mut counts);
    Report {
        seed,
        trace_hash,
        events,
        height,
        healed_ms,
        counts,
        violation,
        lines: cluster.trace.into_lines(),
    }
}
