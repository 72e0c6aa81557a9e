//! A deterministic simulator for one group, or for two linked ones. It runs the node's own [replicas](althing_replica), with the real ledger, governance and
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
mod linked;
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

/// One seed in this many runs two linked groups, unless the options name a feature. Such a run takes much longer.
const LINKED_SEEDS: u64 = 100;

/// Runs one seed on the calling thread.
pub fn run(seed: u64, options: &Options) -> Report {
    let start = |seed, options: &Options, number| {
        let mut random = Random::new(seed);
        let mut plan = plan::Plan::draw(&mut random, options);
        plan.genesis.evm_chain_id += number;
        cluster::Cluster::new(plan, random, options.verbosity)
    };
    let is_linked = options.features.is_empty() && seed % LINKED_SEEDS == LINKED_SEEDS - 1;
    if !is_linked && !options.features.contains(&Feature::Links) {
        let mut cluster = start(seed, options, 0);
        cluster.run();
        return Report::of(seed, cluster);
    }
    let mut options = options.clone();
    options.features.push(Feature::Links);
    let clusters = [start(seed, &options, 0), start(!seed, &options, 1)];
    let [mut first, second] = linked::run(clusters, Random::new(seed)).map(|cluster| Report::of(seed, cluster));
    first.trace_hash ^= second.trace_hash;
    first.counts.add(&second.counts);
    first.reached.features.extend(second.reached.features);
    first.reached.faults.extend(second.reached.faults);
    first.violation = first.violation.or(second.violation);
    first.lines.push("--- the second group".to_owned());
    first.lines.extend(second.lines);
    first
}

impl Report {
    fn of(seed: u64, mut cluster: cluster::Cluster) -> Self {
        cluster.counts.add(&cluster.network.counts);
        cluster.counts.runs_with_locks = cluster.counts.locks.min(1);
        cluster.counts.byzantine_runs = u64::from(!cluster.plan.has(Feature::Raft));
        Self {
            seed,
            trace_hash: cluster.trace.hash(),
            selected: cluster.plan.selected,
            reached: cluster.reached,
            counts: cluster.counts,
            violation: cluster.violation,
            lines: cluster.trace.into_lines(),
        }
    }
}
