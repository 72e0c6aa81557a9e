//! A deterministic simulator for one group. It runs the node's own [replicas](althing_replica), with the real ledger, governance and
//! execution, on simulated disks, clocks and links.
//!
//! A seed selects a random subset of [features](Feature) and [faults](Fault), which is known as swarm testing. A run has three phases:
//!
//! 1. **Setup.** The founders make blocks, and the committee admits further nodes by votes.
//! 2. **Faults.** Clients and committee go on while the selected faults strike.
//! 3. **Healing.** The faults end, and administrators follow the manual. Every honest member must then make progress.
//!
//! The last two may repeat. The safety invariants are checked all the time.
//! A run is a function of its seed and its [`Options`]. A [`Scenario`] follows a script
//! instead.

pub mod byzantine;
mod cluster;
mod counts;
mod env;
mod genesis_snapshot;
mod invariants;
mod plan;
mod random;
mod scenario;
mod swarm;
mod trace;

pub use cluster::node::OldCopy;
pub use counts::Counts;
pub use env::lines::Line;
pub use env::suite::Crypto;
pub use invariants::Violation;
pub use plan::Options;
pub use random::Random;
pub use scenario::{Scenario, Setup};
pub use swarm::{Coverage, Fault, Feature, Selection};
pub use trace::Verbosity;

/// The result of running one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub seed: u64,
    /// A hash of all events and messages, which is equal for two runs of one seed.
    pub trace_hash: u64,
    /// The features and faults that the seed has selected.
    pub selected: Selection,
    /// Those that have really occurred. For example, a retention counts only if a node has pruned blocks.
    pub reached: Selection,
    pub counts: Counts,
    /// The first violation of an invariant.
    pub violation: Option<Violation>,
    /// The trace, as detailed as [`Options::verbosity`] says.
    pub lines: Vec<String>,
}

/// Runs one seed on the calling thread.
pub fn run(seed: u64, options: &Options) -> Report {
    let mut random = Random::new(seed);
    let plan = plan::Plan::draw(&mut random, options);
    let mut cluster = cluster::Cluster::new(plan, random, options.verbosity);
    cluster.run();
    cluster.counts.add(&cluster.network.counts);
    cluster.counts.runs_with_locks = cluster.counts.locks.min(1);
    cluster.counts.byzantine_runs = u64::from(!cluster.plan.has(Feature::Raft));
    Report {
        seed,
        trace_hash: cluster.trace.hash(),
        selected: cluster.plan.selected,
        reached: cluster.reached,
        counts: cluster.counts,
        violation: cluster.violation,
        lines: cluster.trace.into_lines(),
    }
}
