//! The agent's decision logic, which performs no I/O.
//!
//! Each step takes what has been read from both chains and runs the safety checks. It then decides which transfers and
//! pauses to sign, and which of them it is this agent's turn to submit. The result is a list of calls for
//! each chain and a status report.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use alloy_primitives::{Address, B256};
use althing_bridge_types::{Cause, Config, Side, Sides, Status};

use super::audit::Audit;
use super::budget::{self, Budget};
use super::history::{self, History, View};
use super::outbox::{Failure, Job, Outbox, Purpose};
use super::reading::{Arrival, Sent};
use super::report::Report;
use super::signature_pool::{self, SignaturePool};
use crate::abi::{Call, Hook};
use crate::deployment::Deployment;
use crate::key::{Key, Signature, Unsigned};

/// The maximum delay before a contract call is retried after its first failure, in milliseconds.
const RETRY_MS_MAX: u64 = 30_000;
/// How often that delay doubles for transactions that fail in a block. It then is about a day and a half.
const DOUBLINGS_MAX: u32 = 12;
/// How many transfers whose simulation has failed keep their place in the queue. They are those that have waited longest.
const RETRIES_IN_PLACE: usize = 4;

/// The maximum number of signatures published in one transaction. That many cost about a million gas.
const ENTRIES_MAX: usize = 200;
/// The maximum number of signatures in pending transactions. Some nodes return only 10,000 events of one block, and the other
/// agents ignore a signer that has more there.
const PENDING_ENTRIES_MAX: usize = 2000;

/// The bridge agent's state machine: its knowledge of both chains, the published signatures and its pending
/// transactions.
#[derive(Debug)]
pub(super) struct Core {
    pub deployment: Deployment,
    pub key: Key,
    pub histories: Sides<History>,
    pub signature_pool: SignaturePool,
    pub outboxes: Sides<Outbox>,
    pub audit: Audit,
    budgets: Sides<Budget>,
    /// The higher of the bridge epochs in the two chains' contracts, as of the last call of `step`. The epoch is a
    /// counter that is raised to invalidate all earlier signatures of transfers.
    epoch: u64,
    /// The most recent transfers whose dispatch and delivery are both final, newest first, each with its origin chain.
    settled: VecDeque<(Side, Sent, Arrival)>,
    /// The time at which each undelivered transfer was first seen to be final, by message id.
    final_ms: BTreeMap<B256, u64>,
    ready_ms: BTreeMap<Purpose, u64>,
    /// The failures of the actions that are still needed.
    failures: BTreeMap<Purpose, Failure>,
}

/// The output of one run of the bridge agent's decision logic: the new status and the transactions to send.
#[derive(Debug)]
pub(super) struct Step {
    pub status: Status,
    pub longest_wait_ms: u64,
    /// New contract calls to simulate on each chain. The caller passes each to [`Core::submit`] with its gas
    /// estimate, or to [`Core::refuse`] if the simulation fails.
    pub jobs: Sides<Vec<Job>>,
    /// Transactions to broadcast on each chain without simulation: resends, replacements and fillers for nonce gaps.
    pub again: Sides<Vec<Unsigned>>,
}

impl Core {
    pub(super) fn new(deployment: Deployment, key: Key) -> Self {
        Self {
            outboxes: Sides::from_fn(|side| Outbox::new(deployment.sides[side].chain_id, key.address())),
            deployment,
            key,
            histories: Sides::default(),
            signature_pool: SignaturePool::default(),
            audit: Audit::default(),
            budgets: Sides::default(),
            epoch: 0,
            settled: VecDeque::new(),
            final_ms: BTreeMap::new(),
            ready_ms: BTreeMap::new(),
            failures: BTreeMap::new(),
        }
    }

    /// Discards the transfers and signatures read so far, so that both chains are read again. Rereading only one would
    /// not work, because a completed transfer is removed from both histories.
    pub(super) fn forget(&mut self) {
        self.histories.foreign.forget();
        self.histories.home.forget();
        self.signature_pool = SignaturePool::default();
        self.settled.clear();
    }

    /// Records that the chain `side` has lost a block that was read as final, and discards what was read. Transfers
    /// stop until the block returns or the owners have resumed the bridge in a new epoch.
    pub(super) fn rewind(&mut self, side: Side) {
        if let Some(anchor) = self.histories[side].anchor.take() {
            self.audit.lost[side].get_or_insert((anchor, self.epoch));
        }
        self.forget();
    }

    /// Stops tracking the transfers whose dispatch and delivery are both final. Also discards the collected signatures
    /// if the signers or the bridge epoch (the period in which transfer signatures stay valid) have changed. Call this
    /// after reading the chains and before reading the published signatures.
    pub(super) fn settle(&mut self) {
        let Some(view) = View::of(&self.histories) else { return };
        self.signature_pool.follow(view, self.key.address());
        for origin in Side::BOTH {
            for (sent, arrival) in history::settle(&mut self.histories, origin) {
                self.settled.push_front((origin, sent, arrival));
                self.settled.truncate(Status::TRANSFERS_MAX);
            }
        }
    }

    /// Records that the simulation of `job` has failed. The job is retried after `Timing::turn_ms` or [`RETRY_MS_MAX`],
    /// whichever is shorter.
    pub(super) fn refuse(&mut self, job: &Job, reason: &str, now_ms: u64) {
        for purpose in &job.purposes {
            let failure = self.failures.entry(*purpose).or_default();
            failure.at_ms = now_ms;
            failure.reason = Some(reason.to_owned());
        }
    }

    /// Turns a job whose simulation needs `gas` into a pending transaction. Returns `None` if that costs too much.
    pub(super) fn submit(&mut self, config: &Config, side: Side, job: Job, gas: u64, now_ms: u64) -> Option<Unsigned> {
        let costs_gas = self.outboxes[side].costs_gas();
        let gas_max = budget::gas_max(&job.purposes);
        if costs_gas && gas > gas_max {
            let reason = format!("it would need {gas} gas, and an agent pays for at most {gas_max}");
            self.refuse(&job, &reason, now_ms);
            return None;
        }
        let is_delivery = matches!(job.purposes[..], [Purpose::Deliver(_)]);
        let transaction = self.outboxes[side].submit(job, gas, now_ms)?;
        if costs_gas && is_delivery {
            self.budgets[side].spend(config.paid_deliveries_per_day, now_ms);
        }
        Some(transaction)
    }

    /// Returns how many more deliveries the budget allows on `side`.
    fn deliveries_left(&self, config: &Config, side: Side, now_ms: u64) -> usize {
        if self.outboxes[side].costs_gas() {
            self.budgets[side].available(config.paid_deliveries_per_day, now_ms)
        } else {
            usize::MAX
        }
    }

    /// Runs the safety checks and decides what to sign and send. Returns `None` until both chains have been read.
    ///
    /// The caller must first fetch the signatures that bridge agents have published on the group's chain, up to the
    /// newest block read from it.
    pub(super) fn step(&mut self, config: &Config, now_ms: u64) -> Option<Step> {
        let view = View::of(&self.histories)?;
        let own = self.key.address();
        self.epoch = view.epochs().home.max(view.epochs().foreign);
        self.signature_pool.review(&self.deployment, view, now_ms);
        let verdict = self.audit.check(view, &self.signature_pool, config, own, now_ms);
        for side in Side::BOTH {
            let snapshot = view.snapshots[side];
            // If an action is still needed after its nonce was used, its transaction has failed. Publishing signatures
            // costs nothing, so it is retried without a delay.
            let used = self.outboxes[side].advance(snapshot.nonce, snapshot.balance);
            for purpose in used.into_iter().filter(|it| !matches!(it, Purpose::Publish(_))) {
                let failure = self.failures.entry(purpose).or_default();
                *failure = Failure {
                    at_ms: now_ms,
                    reason: None,
                    paid: failure.paid + u32::from(self.outboxes[side].costs_gas()),
                };
            }
        }

        let carried: BTreeSet<_> = Side::BOTH.iter().flat_map(|it| self.outboxes[*it].carried()).collect();
        let pending_entries = carried.iter().filter(|it| matches!(it, Purpose::Publish(_))).count();
        let mut plan = Plan {
            core: self,
            view,
            now_ms,
            turn_ms: config.timing.turn_ms.max(1),
            carried,
            entries_max: PENDING_ENTRIES_MAX.saturating_sub(pending_entries),
            wanted: BTreeSet::new(),
            ready_ms: BTreeMap::new(),
            entries: Vec::new(),
            jobs: Sides::default(),
        };
        let is_unsafe = verdict.problems.iter().any(|it| it.cause == Cause::UnsafeGroup);
        let wants_pause = config.settings.paused || is_unsafe;
        if wants_pause {
            Side::BOTH.into_iter().for_each(|side| plan.pause(side));
        }
        let deliveries_left = Sides::from_fn(|side| self.deliveries_left(config, side, now_ms));
        if !verdict.problems.iter().any(|problem| problem.cause.stops()) {
            for origin in Side::BOTH {
                plan.transfers(origin, deliveries_left[origin.other()]);
            }
        }
        plan.publish();
        for side in &verdict.unconfirmed {
            plan.cause_block(*side);
        }
        let wanted = plan.wanted;
        let jobs = plan.jobs;
        let turn_ms = plan.turn_ms;
        self.ready_ms = plan.ready_ms;
        self.failures.retain(|purpose, _| wanted.contains(purpose));
        let again = Sides::from_fn(|side| self.outboxes[side].due(&wanted, now_ms, turn_ms));

        let waiting = |origin| view.under_way(origin).filter(move |sent| view.is_final(origin, sent));
        let since = |sent: &Sent| (sent.id, self.final_ms.get(&sent.id).copied().unwrap_or(now_ms));
        self.final_ms = Side::BOTH.into_iter().flat_map(waiting).map(since).collect();
        let report = Report {
            config,
            deployment: &self.deployment,
            own,
            view,
            signature_pool: &self.signature_pool,
            outboxes: &self.outboxes,
            failures: &self.failures,
            settled: &self.settled,
            deliveries_left,
            now_ms,
        };
        Some(Step {
            status: report.status(verdict, wants_pause),
            longest_wait_ms: self.final_ms.values().min().map_or(0, |it| now_ms.saturating_sub(*it)),
            jobs,
            again,
        })
    }
}

/// Collects the signatures and contract calls that the bridge agent decides on during one call of `Core::step`.
struct Plan<'a> {
    core: &'a Core,
    view: View<'a>,
    now_ms: u64,
    turn_ms: u64,
    /// The actions (such as delivering a transfer) for which this bridge agent already has a pending transaction.
    carried: BTreeSet<Purpose>,
    /// All actions (such as delivering a transfer) that are still needed, whether this bridge agent or another is to
    /// perform them.
    wanted: BTreeSet<Purpose>,
    ready_ms: BTreeMap<Purpose, u64>,
    entries: Vec<Hook::Entry>,
    /// The number of signatures that this step may make.
    entries_max: usize,
    jobs: Sides<Vec<Job>>,
}

impl Plan<'_> {
    /// Records that an action, such as delivering a transfer, is still needed. Returns whether a new transaction may be
    /// sent for it: none is pending, and none has failed recently.
    fn want(&mut self, purpose: Purpose) -> bool {
        self.wanted.insert(purpose);
        // An endpoint can fail a simulation by chance, which must not delay a transfer for a whole long turn. A recipient that
        // passes simulations and fails in blocks must not use up the agent's coins, so the pause doubles each time.
        let is_due = |failure: &Failure| {
            let pause_ms = self.turn_ms.min(RETRY_MS_MAX) << failure.paid.saturating_sub(1).min(DOUBLINGS_MAX);
            self.now_ms.saturating_sub(failure.at_ms) >= pause_ms
        };
        !self.carried.contains(&purpose) && self.core.failures.get(&purpose).is_none_or(is_due)
    }

    /// Signs `digest` and queues the signature for publication, unless `signed` already contains this bridge agent's
    /// signature. `entry` holds the kind, nonce and id of the transfer or pause.
    fn sign(&mut self, signed: &[(Address, Signature)], entry: (u8, u32, B256), digest: impl FnOnce() -> B256) {
        let (kind, nonce, subject) = entry;
        let key = &self.core.key;
        let is_missing = signed.iter().all(|it| it.0 != key.address());
        if is_missing && self.want(Purpose::Publish(subject)) && self.entries.len() < self.entries_max {
            let epoch = self.view.epochs().home;
            // The status reports the fault of an HSM, and a later step signs.
            let Ok(Signature { r, s, v }) = key.sign(digest()) else {
                return;
            };
            self.entries.push(Hook::Entry {
                subject,
                kind,
                nonce,
                epoch,
                r,
                s,
                v,
            });
        }
    }

    /// Returns whether a delivery or a pause has the `needed` signatures and this
    /// bridge agent should submit it now. Also returns false if its own attempt is pending or failed recently.
    ///
    /// The agents that have signed, and so are known to have been running, take turns of `turn_ms` each. The first
    /// `needed` signers go first, because every agent sees the same ones. `salt` selects which of them starts, to
    /// spread the gas cost.
    fn has_turn(&mut self, purpose: Purpose, signed: &[(Address, Signature)], needed: u8, salt: u64) -> bool {
        let needed = usize::from(needed).max(1);
        if signed.len() < needed {
            return false;
        }
        let since_ms = self.core.ready_ms.get(&purpose).copied().unwrap_or(self.now_ms);
        self.ready_ms.insert(purpose, since_ms);
        let turn = (self.now_ms.saturating_sub(since_ms) / self.turn_ms) as usize % signed.len();
        let first = salt as usize % needed;
        let position = if turn < needed { (first + turn) % needed } else { turn };
        self.want(purpose) && signed[position].0 == self.core.key.address()
    }

    fn has_room(&self, side: Side) -> bool {
        self.jobs[side].len() < self.core.outboxes[side].room()
    }

    fn push(&mut self, side: Side, purpose: Purpose, call: Option<Call>) {
        let purposes = vec![purpose];
        self.jobs[side].extend(call.map(|call| Job { purposes, call }));
    }

    /// Signs a pause of `side` unless it is paused, and executes the pause in turn.
    fn pause(&mut self, side: Side) {
        let core = self.core;
        let settings = &self.view.snapshots[side].settings;
        if settings.paused || !settings.validators.contains(&core.key.address()) {
            return;
        }
        let digest = core.deployment.pause_digest(side, settings);
        let signed = core.signature_pool.pauses(digest, &settings.validators);
        self.sign(&signed, (signature_pool::PAUSE, 0, digest), || digest);
        let purpose = Purpose::Pause(digest);
        if self.has_turn(purpose, &signed, settings.threshold, settings.epoch) && self.has_room(side) {
            let call = core.deployment.pause(side, settings, &signed.into_iter().collect());
            self.push(side, purpose, call);
        }
    }

    /// Signs the final transfers from `origin`, and delivers at most `deliveries_left` of them.
    fn transfers(&mut self, origin: Side, mut deliveries_left: usize) {
        let core = self.core;
        let view = self.view;
        let side = origin.other();
        let deployment = &core.deployment;
        let settings = &view.snapshots[side].settings;
        // A resumption begins a new epoch, so a signature that is made during a pause would never count.
        if settings.paused || !settings.validators.contains(&core.key.address()) {
            return;
        }
        // Each delivery is simulated alone, so several could pass that together exceed the daily limit, and be paid for in vain.
        let mut left = view.snapshots[side].left;
        let mut is_first = true;
        // The largest transfers come first, so that dust keeps none waiting. Failed ones come last for the same reason, except
        // a few that have cost nothing: one refusal by an endpoint must not put a transfer behind all dust.
        let mut queue: Vec<_> = view
            .under_way(origin)
            .filter(|sent| view.is_final(origin, sent))
            .collect();
        let failure = |sent: &Sent| core.failures.get(&Purpose::Deliver(sent.id));
        let unpaid = |sent: &&Sent| failure(sent).filter(|it| it.paid == 0).map(|it| (it.at_ms, sent.id));
        let unpaid: BTreeSet<_> = queue.iter().filter_map(unpaid).collect();
        let retried: Vec<_> = unpaid.into_iter().take(RETRIES_IN_PLACE).map(|(_, id)| id).collect();
        queue.sort_by_cached_key(|sent| {
            let failed_ms = if retried.contains(&sent.id) {
                None
            } else {
                failure(sent).map(|it| it.at_ms)
            };
            let is_pending = self.carried.contains(&Purpose::Deliver(sent.id));
            (!is_pending, failed_ms, Reverse(sent.message.amount))
        });
        for sent in queue {
            let message = &sent.message;
            let purpose = Purpose::Deliver(sent.id);
            let signed = core.signature_pool.signatures(origin, sent, settings);
            let entry = (signature_pool::kind(origin), message.nonce, sent.id);
            self.sign(&signed, entry, || deployment.digest(origin, message, settings));
            let is_due = self.has_turn(purpose, &signed, settings.threshold, message.nonce.into())
                && self.has_room(side)
                && deliveries_left > 0
                && (is_first || message.amount <= left);
            if is_due {
                let call = deployment.delivery(origin, message, settings, &signed.into_iter().collect());
                self.push(side, purpose, call);
                deliveries_left -= 1;
            }
            if is_due || self.carried.contains(&purpose) {
                left = left.saturating_sub(message.amount);
                is_first = false;
            }
        }
    }

    /// Sends a call without effect, because an idle group makes no block by itself.
    fn cause_block(&mut self, side: Side) {
        let purpose = Purpose::Publish(B256::with_last_byte(side as u8));
        if self.want(purpose) && self.has_room(side) {
            let call = Call::new(self.core.deployment.sides[side].hook, &Hook::publishCall::default());
            self.push(side, purpose, Some(call));
        }
    }

    /// Turns the queued signatures into calls that publish them on the group's chain. These calls go ahead of
    /// deliveries, because other bridge agents are waiting for them.
    fn publish(&mut self) {
        let hook = self.core.deployment.sides.home.hook;
        let job = |entries: &[Hook::Entry]| {
            let purposes = entries.iter().map(|it| Purpose::Publish(it.subject)).collect();
            let entries = entries.to_vec();
            let call = Call::new(hook, &Hook::publishCall { entries });
            Job { purposes, call }
        };
        self.jobs.home.splice(0..0, self.entries.chunks(ENTRIES_MAX).map(job));
        self.jobs.home.truncate(self.core.outboxes.home.room());
    }
}
