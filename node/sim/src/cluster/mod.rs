//! The state of a run, and its event loop.

mod administration;
mod checkpoints;
mod checks;
mod committee;
mod committee_calls;
pub(crate) mod event;
mod false_backups;
pub(crate) mod faults;
mod held_messages;
mod hostile_clients;
mod lease_calls;
mod liars;
pub(crate) mod linked_group;
mod lone_commit;
pub(crate) mod node;
pub(crate) mod phases;
mod planted_bugs;
mod process;
mod recorded_votes;
mod recovery;
mod sources;
mod transport;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Arguments;
use std::sync::Arc;

use althing_governance::Role;
use althing_types::{Address, B256, NodeId, Recovery};
use parking_lot::Mutex;

use self::event::Event;
use self::node::Node;
use crate::counts::Counts;
use crate::env::clock::Clock;
use crate::env::disk::Disk;
use crate::env::hsm::Hsm;
use crate::env::lines::{Line, Lines};
use crate::env::network::{LinkQuality, Network};
use crate::invariants::committee::{Call, Tallies};
use crate::invariants::history::History;
use crate::invariants::justified_votes::Justifications;
use crate::invariants::{NoDoubleVote, OneVoteATerm, Verdict, Violation};
use crate::plan::Plan;
use crate::random::Random;
use crate::swarm::Selection;
use crate::trace::{Trace, Verbosity};

/// The phases of a run, which the crate's documentation describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Setup,
    Faults,
    Healing,
}

/// A group with its environment, its users and the observer that checks it. The other files of this module implement its methods.
pub(crate) struct Cluster {
    pub(crate) plan: Plan,
    pub(crate) random: Random,
    pub(crate) clock: Clock<Event>,
    pub(crate) network: Network,
    pub(crate) lines: Arc<Mutex<Lines>>,
    pub(crate) nodes: Vec<Node>,
    phase: Phase,
    /// The node that the last fault has struck.
    victim: usize,
    lone_commit: Option<lone_commit::LoneCommit>,
    /// Determines which consensus messages are held back, if any are.
    hold_salt: Option<u64>,
    /// How far all wall clocks are ahead.
    clock_jump_ms: i64,
    /// The farthest that any wall clock has been ahead.
    greatest_clock_offset_ms: i64,

    /// Copies of the disks of nodes without a database, each with the number of its node.
    backups: Vec<(usize, Disk)>,
    /// The change of a role that the committee is voting for.
    wanted_role: Option<(usize, Role)>,
    /// The seat that is removed by the same proposal as the wanted role.
    expelled_seat: Option<Address>,
    /// The recoveries that the committee has signed and not withdrawn, oldest first.
    recoveries: Vec<Arc<Recovery>>,
    /// The height at the end of the setup.
    setup_height: u64,
    /// The contracts that clients have deployed.
    contracts: Vec<Address>,

    pub(crate) history: History,
    /// The votes of honest nodes, by the digest of the recovery under which they were cast.
    votes: BTreeMap<Option<B256>, (NoDoubleVote, OneVoteATerm)>,
    justifications: Justifications,
    /// The calls of the governance contract that the committee has signed.
    committee_calls: Vec<Call>,
    tallies: Tallies,
    /// The blocks that the replica of each identity has proposed.
    proposals: BTreeSet<(usize, B256)>,
    /// Each recovery that a majority of the committee has ever signed, by its digest.
    signed_recoveries: BTreeMap<B256, Arc<Recovery>>,
    pub(crate) violation: Option<Violation>,
    pub(crate) reached: Selection,
    pub(crate) counts: Counts,
    pub(crate) trace: Trace,
}

impl Cluster {
    /// Creates the machines, with empty disks. No node runs yet.
    pub(crate) fn new(plan: Plan, mut random: Random, verbosity: Verbosity) -> Self {
        keep_parallel_work_on_this_thread();
        // Each identity may get a twin.
        let machines = 2 * plan.ids.len();
        let clock = Clock::default();
        Self {
            network: Network::new(machines, LinkQuality::reliable(), random.fork()),
            lines: Arc::new(Mutex::new(Lines::new(vec![Line::FAST; machines]))),
            nodes: (0..plan.ids.len())
                .map(|identity| {
                    Node::new(
                        identity,
                        Disk::new(random.fork()),
                        Arc::new(Hsm::new(&plan.crypto, identity, clock.time.clone())),
                    )
                })
                .collect(),
            clock,
            plan,
            random,
            phase: Phase::Setup,
            victim: 0,
            lone_commit: None,
            hold_salt: None,
            clock_jump_ms: 0,
            greatest_clock_offset_ms: 0,
            backups: Vec::new(),
            wanted_role: None,
            expelled_seat: None,
            recoveries: Vec::new(),
            setup_height: 0,
            contracts: Vec::new(),
            history: History::default(),
            votes: BTreeMap::new(),
            justifications: Justifications::default(),
            committee_calls: Vec::new(),
            tallies: Tallies::default(),
            proposals: BTreeSet::new(),
            signed_recoveries: BTreeMap::new(),
            violation: None,
            reached: Selection::default(),
            counts: Counts::default(),
            trace: Trace::new(verbosity),
        }
    }

    pub(crate) fn id(&self, node: usize) -> NodeId {
        self.plan.ids[self.nodes[node].identity]
    }

    /// Adds a line to the trace.
    pub(crate) fn say(&mut self, text: Arguments<'_>) {
        self.trace.line(self.clock.now_ms(), text);
    }

    /// Keeps the first violation. `subject` says what was checked.
    pub(crate) fn judge(&mut self, subject: Arguments<'_>, verdict: Verdict) {
        if let (Err(mut violation), None) = (verdict, &self.violation) {
            violation.what = format!("{subject}: {}", violation.what);
            self.violation = Some(violation);
        }
    }

    pub(crate) fn handle(&mut self, event: Event) {
        self.counts.events += 1;
        self.trace.record(self.clock.now_ms());
        match event {
            Event::Poll { node, task } => self.poll_if_due(node, task),
            Event::Arrive { from, to, start, frame } => self.arrive(from, to, start, frame),
            Event::Release { from, to, frame } => self.transmit(from, to, &frame),
            Event::CommitteeCall => self.call_at_random(),
            Event::LeaseCall => self.call_about_lease(),
            Event::CutPowerAfterVote(node) => self.cut_power_after_vote(node),
            Event::UpdateLinks => self.update_links(),
            Event::Start(node) => self.start(node),
            Event::Upgrade(node) => self.upgrade(node),
            Event::Strike(fault) => self.strike(fault),
            Event::EndPartition => self.end_partition(),
            Event::EndClockJump => self.jump_clocks(0),
            Event::FreeSpace(node) => self.nodes[node].disk.state().is_full = false,
            Event::Submit => self.submit_any(),
            Event::Replace {
                node,
                account,
                tip,
                last_tip,
            } => self.replace(node, account, tip, last_tip),
            Event::HandOver(node) => self.hand_over(node),
            Event::RollBack(node) => self.roll_back(node),
            Event::ExtendFalseChain(node) => self.extend_false_chain(node),
            Event::Administer => self.administer(),
            Event::SignRecovery if self.phase == Phase::Faults => self.recover_slowly(),
            Event::Install(node, recovery) if self.recoveries.last() == Some(&recovery) => {
                self.install(node, Some(recovery))
            }
            Event::SignRecovery | Event::Install(..) => {}
        }
    }
}

/// Makes this thread a rayon pool of its own. Handing the roots of tiny blocks to other threads would take most of a run's time.
fn keep_parallel_work_on_this_thread() {
    thread_local! {
        static POOL: Option<rayon::ThreadPool> = rayon::ThreadPoolBuilder::new().num_threads(1).use_current_thread().build().ok();
    }
    POOL.with(|_| ());
}
