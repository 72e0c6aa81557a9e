//! Names, units and help texts of all node metrics. Labels are group ids or values from a fixed set, never identities.
//! The exceptions, with a bounded number of series, are in `faulty`, `links` and `slow_sealers`.

mod faulty;
mod links;
mod slow_sealers;
pub(crate) mod store;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use althing_consensus::{Evidence, Refusal};
use althing_types::status::{DiskStatus, GroupRole, GroupStatus};
use althing_types::{Address, B256, FaultModel, GroupId, NodeId, Snapshots};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

use self::faulty::FaultyTransactions;
use self::links::Links;
use self::slow_sealers::SlowSealers;
use crate::os::disk::file_system_of;

const DAY_SECONDS: f64 = 86_400.0;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct GroupLabel {
    group: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct StageLabel {
    group: u32,
    stage: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReasonLabel {
    group: u32,
    reason: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct UseLabel {
    r#use: &'static str,
}

type ByGroup<M> = Family<GroupLabel, M>;
type Seconds = Counter<f64, AtomicU64>;

#[derive(Clone, Debug)]
struct Families {
    halted: ByGroup<Gauge>,
    genesis_differs: ByGroup<Gauge>,
    recovery_refused: ByGroup<Gauge>,
    fork: ByGroup<Gauge>,
    faulty: FaultyTransactions,
    slow_sealers: SlowSealers,
    links: Links,
    height: ByGroup<Gauge>,
    highest: ByGroup<Gauge>,
    syncing: ByGroup<Gauge>,
    clock_offset: ByGroup<Gauge>,
    transactions: ByGroup<Counter>,
    commit: Family<GroupLabel, Histogram, fn() -> Histogram>,
    vote_sync: Family<GroupLabel, Histogram, fn() -> Histogram>,
    views: ByGroup<Counter>,
    pool_executable: ByGroup<Gauge>,
    pool_queued: ByGroup<Gauge>,
    pool_expired: ByGroup<Counter>,
    pool_refused: Family<ReasonLabel, Counter>,
    messages_refused: Family<ReasonLabel, Counter>,
    compact_hits: ByGroup<Counter>,
    compact_misses: ByGroup<Counter>,
    speculation_kept: ByGroup<Counter>,
    speculation_discarded: ByGroup<Counter>,
    blocks_overlapped: ByGroup<Counter>,
    snapshot_interval: ByGroup<Gauge>,
    next_snapshot: ByGroup<Gauge>,
    state_hash: ByGroup<Gauge<f64, AtomicU64>>,
    evidence: ByGroup<Counter>,
    block_time: ByGroup<Gauge<f64, AtomicU64>>,
    behind: ByGroup<Gauge>,
    oldest: ByGroup<Gauge>,
    view: ByGroup<Gauge>,
    sealers: ByGroup<Gauge>,
    sealers_live: ByGroup<Gauge>,
    quorum: ByGroup<Gauge>,
    sealing: ByGroup<Gauge>,
    peers: ByGroup<Gauge>,
    in_sync: ByGroup<Gauge>,
    abstaining: ByGroup<Gauge>,
    member: ByGroup<Gauge>,
    removed: ByGroup<Gauge>,
    standstill: ByGroup<Gauge>,
    ready: ByGroup<Gauge>,
    certificate_end: Family<UseLabel, Gauge>,
    data_free: Gauge,
    data_size: Gauge,
    data_growth: Gauge<f64, AtomicU64>,
    stages: Family<StageLabel, Seconds>,
}

fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

fn disk_histogram() -> Histogram {
    Histogram::new([0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 5.0])
}

/// The node's Prometheus metrics. `group` returns a handle to those of one group.
#[derive(Clone, Debug)]
pub struct NodeMetrics(Arc<Families>);

impl NodeMetrics {
    /// Creates the metrics and registers them with the prefix `althing`.
    pub fn register(registry: &mut Registry) -> Self {
        let families = Families::new();
        families.faulty.register(registry);
        families.slow_sealers.register(registry);
        families.links.register(registry);
        let registry = registry.sub_registry_with_prefix("althing");
        families.register_blocks(registry);
        families.register_sampled(registry);
        Self(Arc::new(families))
    }

    /// Sets the gauge for a certificate's expiry time. `use` names the port: `p2p`, `rpc` or `channel`.
    pub fn certificate_end(&self, r#use: &'static str, unix_seconds: u64) {
        let end = self.0.certificate_end.get_or_create(&UseLabel { r#use });
        end.set(signed(unix_seconds));
    }

    /// Measures the file system of the data folder, and sets the gauges for its free and total bytes.
    pub fn measure_disk(&self, folder: &Path) {
        if let Some(disk) = file_system_of(folder) {
            let bytes = |blocks: u64| signed(blocks.saturating_mul(disk.f_frsize));
            self.0.data_free.set(bytes(disk.f_bavail));
            // As in `df`, the blocks that are reserved for root do not count. An empty disk could otherwise seem almost full.
            let reserved = disk.f_bfree.saturating_sub(disk.f_bavail);
            self.0.data_size.set(bytes(disk.f_blocks.saturating_sub(reserved)));
        }
    }

    /// Returns the last measurements of the disk, or `None` before the first. It does not access the disk, which may
    /// hang.
    pub fn disk(&self) -> Option<DiskStatus> {
        let disk = DiskStatus {
            size_bytes: self.0.data_size.get().unsigned_abs(),
            free_bytes: self.0.data_free.get().unsigned_abs(),
            growth_bytes_per_day: (self.0.data_growth.get() * DAY_SECONDS) as u64,
        };
        (disk.size_bytes > 0).then_some(disk)
    }

    /// Sets the gauge for the growth rate of the data folder.
    pub fn data_growth(&self, bytes_per_second: f64) {
        self.0.data_growth.set(bytes_per_second);
    }

    /// Adds to a group's status what its tasks report only as metrics.
    pub fn complete(&self, group: GroupId, status: GroupStatus) -> GroupStatus {
        let label = self.group(group).label();
        let value = |family: &ByGroup<Gauge>| family.get(&label).map_or(0, |gauge| gauge.get());
        GroupStatus {
            clock_offset_ms: value(&self.0.clock_offset),
            recovery_refused: value(&self.0.recovery_refused) > 0,
            genesis_file_differs: value(&self.0.genesis_differs) > 0,
            faulty_transactions: self.0.faulty.latest(group.get()),
            ..status
        }
    }

    /// Returns a handle that records metrics with this group's label.
    pub fn group(&self, group: GroupId) -> Metrics {
        Metrics {
            group: group.get(),
            families: Arc::clone(&self.0),
        }
    }
}

impl Families {
    fn new() -> Self {
        Self {
            halted: Family::default(),
            genesis_differs: Family::default(),
            recovery_refused: Family::default(),
            fork: Family::default(),
            faulty: FaultyTransactions::default(),
            slow_sealers: SlowSealers::default(),
            links: Links::default(),
            height: Family::default(),
            highest: Family::default(),
            syncing: Family::default(),
            clock_offset: Family::default(),
            transactions: Family::default(),
            commit: Family::new_with_constructor(disk_histogram as fn() -> Histogram),
            vote_sync: Family::new_with_constructor(disk_histogram as fn() -> Histogram),
            views: Family::default(),
            pool_executable: Family::default(),
            pool_queued: Family::default(),
            pool_expired: Family::default(),
            pool_refused: Family::default(),
            messages_refused: Family::default(),
            compact_hits: Family::default(),
            compact_misses: Family::default(),
            speculation_kept: Family::default(),
            speculation_discarded: Family::default(),
            blocks_overlapped: Family::default(),
            snapshot_interval: Family::default(),
            next_snapshot: Family::default(),
            state_hash: Family::default(),
            evidence: Family::default(),
            block_time: Family::default(),
            behind: Family::default(),
            oldest: Family::default(),
            view: Family::default(),
            sealers: Family::default(),
            sealers_live: Family::default(),
            quorum: Family::default(),
            sealing: Family::default(),
            peers: Family::default(),
            in_sync: Family::default(),
            abstaining: Family::default(),
            member: Family::default(),
            removed: Family::default(),
            standstill: Family::default(),
            ready: Family::default(),
            certificate_end: Family::default(),
            data_free: Gauge::default(),
            data_size: Gauge::default(),
            data_growth: Gauge::default(),
            stages: Family::default(),
        }
    }

    fn register_blocks(&self, r: &mut Registry) {
        r.register(
            "group_halted",
            "1 when the group has halted on this node",
            self.halted.clone(),
        );
        r.register(
            "genesis_differs",
            "1 when the file group.N.genesis differs from the genesis stored in block 0",
            self.genesis_differs.clone(),
        );
        r.register(
            "recovery_refused",
            "1 when group.N.recovery is refused, or a peer offers a recovery that is not installed",
            self.recovery_refused.clone(),
        );
        r.register(
            "fork_height",
            "Height of a fork, where a quorum signed two different blocks; 0 if there is no fork, or it has been resolved",
            self.fork.clone(),
        );
        r.register(
            "block_height",
            "Height of the last committed block",
            self.height.clone(),
        );
        r.register(
            "block_height_highest",
            "Highest block announced by peers or held by this node",
            self.highest.clone(),
        );
        r.register("syncing", "1 while blocks are fetched from peers", self.syncing.clone());
        r.register(
            "clock_offset_milliseconds",
            "How far the median of the sealers' clocks is ahead of this node's clock; negative if it is behind",
            self.clock_offset.clone(),
        );
        r.register(
            "transactions",
            "Transactions committed since the node started",
            self.transactions.clone(),
        );
        r.register_with_unit(
            "commit",
            "Time to write a block durably",
            Unit::Seconds,
            self.commit.clone(),
        );
        r.register_with_unit(
            "vote_sync",
            "Time to write consensus votes durably to the vote log before they are sent",
            Unit::Seconds,
            self.vote_sync.clone(),
        );
        r.register(
            "view_changes",
            "Consensus rounds (views) that ended without a block, so that the leader changed",
            self.views.clone(),
        );
        self.register_traffic(r);
    }

    fn register_traffic(&self, r: &mut Registry) {
        r.register(
            "txpool_executable",
            "Pending transactions that could go into the next block",
            self.pool_executable.clone(),
        );
        r.register(
            "txpool_queued",
            "Transactions that wait for an earlier nonce",
            self.pool_queued.clone(),
        );
        r.register(
            "txpool_expired",
            "Transactions that waited too long and were dropped",
            self.pool_expired.clone(),
        );
        r.register(
            "txpool_refused",
            "Transactions refused by the pool, by reason",
            self.pool_refused.clone(),
        );
        r.register(
            "messages_refused",
            "Refused messages from peers, by reason",
            self.messages_refused.clone(),
        );
        r.register(
            "compact_hits",
            "Transactions that a consensus message listed by id and that this node already had",
            self.compact_hits.clone(),
        );
        r.register(
            "compact_misses",
            "Transactions that a consensus message listed by id and that this node had to fetch from a peer",
            self.compact_misses.clone(),
        );
        r.register(
            "speculation_kept",
            "Transactions that were executed speculatively in parallel, and whose result was kept",
            self.speculation_kept.clone(),
        );
        r.register(
            "speculation_discarded",
            "Transactions that were executed speculatively in parallel, and whose result had to be discarded",
            self.speculation_discarded.clone(),
        );
        r.register(
            "blocks_overlapped",
            "Blocks that were built or verified while their parent was being written",
            self.blocks_overlapped.clone(),
        );
        r.register(
            "evidence",
            "Proofs that a sealer signed conflicting messages",
            self.evidence.clone(),
        );
        r.register_with_unit(
            "stage_cpu",
            "CPU time spent on processing blocks, by stage, such as execute or commit",
            Unit::Seconds,
            self.stages.clone(),
        );
    }

    /// Registers the metrics that the [`Sampler`](crate::admin::sampler::Sampler) measures at scrape time.
    fn register_sampled(&self, r: &mut Registry) {
        r.register_with_unit(
            "block_timestamp",
            "Timestamp of the last committed block, in seconds since 1970",
            Unit::Seconds,
            self.block_time.clone(),
        );
        r.register(
            "blocks_behind",
            "How many blocks this node is behind the highest block that a peer has announced",
            self.behind.clone(),
        );
        r.register(
            "snapshot_interval_blocks",
            "Number of blocks between two snapshots. After a vote changes the interval, this shows the old value until the new one takes \
             effect",
            self.snapshot_interval.clone(),
        );
        r.register(
            "next_snapshot_height",
            "Height of the next snapshot",
            self.next_snapshot.clone(),
        );
        r.register(
            "state_hash_seconds",
            "Time taken to hash the whole state for the last snapshot, or 0 if there has been no snapshot since the node started",
            self.state_hash.clone(),
        );
        r.register(
            "oldest_block",
            "Height of the oldest block from which on this node has all transactions and receipts",
            self.oldest.clone(),
        );
        r.register(
            "view",
            "Number of the consensus round (view) for the block being decided; with Raft, the term",
            self.view.clone(),
        );
        r.register("sealers", "Number of sealers for the next block", self.sealers.clone());
        r.register(
            "sealers_live",
            "Sealers that are connected to this node and in sync, including this node if it is a sealer and in sync",
            self.sealers_live.clone(),
        );
        r.register("quorum", "Sealers that have to agree on a block", self.quorum.clone());
        r.register(
            "sealing",
            "1 when this node is a sealer of the group",
            self.sealing.clone(),
        );
        r.register(
            "group_peers",
            "Other members of the group that are connected to this node",
            self.peers.clone(),
        );
        r.register(
            "in_sync",
            "1 when this node has the newest block that its peers have announced and, if it is a sealer, is voting",
            self.in_sync.clone(),
        );
        r.register(
            "abstaining",
            "1 while this sealer does not vote because its votes may have been lost",
            self.abstaining.clone(),
        );
        r.register(
            "stalled_seconds",
            "For how long executable transactions have waited without a block",
            self.standstill.clone(),
        );
        r.register(
            "member",
            "1 while this node is a sealer or an observer of the group",
            self.member.clone(),
        );
        r.register(
            "removed",
            "1 when this node has been removed from the group",
            self.removed.clone(),
        );
        r.register(
            "group_ready",
            "1 when the group runs here, in sync and connected to a quorum",
            self.ready.clone(),
        );
        r.register_with_unit(
            "certificate_not_after",
            "Expiry time of a certificate in seconds since 1970, by its use: p2p, rpc or channel",
            Unit::Seconds,
            self.certificate_end.clone(),
        );
        r.register_with_unit(
            "data_free",
            "Free space in the file system of the data folder",
            Unit::Bytes,
            self.data_free.clone(),
        );
        r.register_with_unit(
            "data_size",
            "Size of the file system of the data folder, without reserved blocks",
            Unit::Bytes,
            self.data_size.clone(),
        );
        r.register(
            "data_growth_bytes_per_second",
            "Average growth rate of the data folder over the last day, or since the node started; 0 in the first ten minutes",
            self.data_growth.clone(),
        );
    }
}

/// The metrics of one group.
#[derive(Clone, Debug)]
pub struct Metrics {
    group: u32,
    families: Arc<Families>,
}

impl Metrics {
    const fn label(&self) -> GroupLabel {
        GroupLabel { group: self.group }
    }

    const fn reason(&self, reason: &'static str) -> ReasonLabel {
        ReasonLabel {
            group: self.group,
            reason,
        }
    }

    /// Sets the gauges that follow from the group's status.
    pub fn status(&self, status: &GroupStatus, fault_model: FaultModel, block_unix_ms: u64) {
        let f = &self.families;
        let label = self.label();
        let set = |family: &ByGroup<Gauge>, value: u64| {
            family.get_or_create(&label).set(signed(value));
        };
        f.block_time.get_or_create(&label).set(block_unix_ms as f64 / 1_000.0);
        set(&f.view, status.view);
        set(&f.oldest, status.past.as_ref().map_or(0, |past| past.oldest.receipt));
        set(&f.sealers, status.sealers.len() as u64);
        set(&f.sealers_live, status.live.len() as u64);
        set(&f.quorum, fault_model.quorum(status.sealers.len()) as u64);
        set(&f.sealing, u64::from(status.role == Some(GroupRole::Sealer)));
        set(&f.removed, u64::from(status.role == Some(GroupRole::Removed)));
        set(&f.peers, status.peers);
        set(&f.in_sync, u64::from(status.in_sync));
        set(&f.ready, u64::from(status.not_ready.is_none()));
        f.slow_sealers.set(self.group, &status.slow_sealers);
        f.links.set(self.group, &status.links);
    }

    /// Resets the gauges of a stopped or removed group.
    pub fn inactive(&self) {
        let f = &self.families;
        let label = self.label();
        for family in [
            &f.sealers_live,
            &f.sealing,
            &f.peers,
            &f.in_sync,
            &f.abstaining,
            &f.standstill,
            &f.ready,
        ] {
            family.get_or_create(&label).set(0);
        }
        f.slow_sealers.set(self.group, &[]);
        f.links.set(self.group, &[]);
    }

    /// Sets the gauge that shows whether this sealer casts no votes because it may have lost earlier ones.
    pub fn abstaining(&self, abstains: bool) {
        self.families
            .abstaining
            .get_or_create(&self.label())
            .set(i64::from(abstains));
    }

    /// Sets the gauge for how long executable transactions have waited without a new block.
    pub fn standstill(&self, seconds: u64) {
        let gauge = self.families.standstill.get_or_create(&self.label());
        gauge.set(signed(seconds));
    }

    /// Sets the gauge that shows whether this node is a sealer or an observer of the group.
    pub fn member(&self, is_member: bool) {
        let gauge = self.families.member.get_or_create(&self.label());
        gauge.set(i64::from(is_member));
    }

    /// Sets the gauges of the snapshots, given the schedule at the height `head` and the duration of the last state hash.
    pub fn snapshots(&self, schedule: Snapshots, head: u64, hashing: Duration) {
        let f = &self.families;
        let label = self.label();
        f.snapshot_interval
            .get_or_create(&label)
            .set(signed(schedule.interval()));
        f.next_snapshot.get_or_create(&label).set(signed(schedule.after(head)));
        f.state_hash.get_or_create(&label).set(hashing.as_secs_f64());
    }

    /// Sets the gauge for the number of blocks by which this node trails the highest announced one.
    pub fn behind(&self, blocks: u64) {
        self.families.behind.get_or_create(&self.label()).set(signed(blocks));
    }
}

impl althing_replica::env::Metrics for Metrics {
    fn halted(&self, halted: bool) {
        self.families.halted.get_or_create(&self.label()).set(i64::from(halted));
    }

    fn genesis_differs(&self, differs: bool) {
        self.families
            .genesis_differs
            .get_or_create(&self.label())
            .set(i64::from(differs));
    }

    fn recovery_refused(&self, refused: bool) {
        self.families
            .recovery_refused
            .get_or_create(&self.label())
            .set(i64::from(refused));
    }

    fn fork(&self, height: Option<u64>) {
        let gauge = self.families.fork.get_or_create(&self.label());
        gauge.set(height.map_or(0, signed));
    }

    fn height(&self, height: u64) {
        self.families.height.get_or_create(&self.label()).set(signed(height));
    }

    fn committed(&self, height: u64, transactions: usize, seconds: f64) {
        self.height(height);
        self.families
            .transactions
            .get_or_create(&self.label())
            .inc_by(transactions as u64);
        self.families.commit.get_or_create(&self.label()).observe(seconds);
    }

    fn view(&self, view: u64) {
        self.families.views.get_or_create(&self.label()).inc_by(view);
    }

    fn pool(&self, executable: usize, queued: usize) {
        self.families
            .pool_executable
            .get_or_create(&self.label())
            .set(executable as i64);
        self.families
            .pool_queued
            .get_or_create(&self.label())
            .set(queued as i64);
    }

    fn pool_expired(&self, count: usize) {
        self.families
            .pool_expired
            .get_or_create(&self.label())
            .inc_by(count as u64);
    }

    fn pool_refused(&self, reason: &'static str) {
        self.families.pool_refused.get_or_create(&self.reason(reason)).inc();
    }

    fn faulty_transaction(&self, hash: &B256, sender: &Address, cause: &'static str) {
        let now = jiff::Timestamp::now().as_second();
        self.families.faulty.record(self.group, hash, sender, cause, now);
    }

    fn message_refused(&self, reason: &'static str) {
        self.families.messages_refused.get_or_create(&self.reason(reason)).inc();
    }

    fn compact(&self, hits: usize, misses: usize) {
        let f = &self.families;
        let label = self.label();
        f.compact_hits.get_or_create(&label).inc_by(hits as u64);
        f.compact_misses.get_or_create(&label).inc_by(misses as u64);
    }

    fn speculated(&self, kept: usize, discarded: usize) {
        let f = &self.families;
        let label = self.label();
        f.speculation_kept.get_or_create(&label).inc_by(kept as u64);
        f.speculation_discarded.get_or_create(&label).inc_by(discarded as u64);
    }

    fn overlapped(&self, blocks: u64) {
        self.families
            .blocks_overlapped
            .get_or_create(&self.label())
            .inc_by(blocks);
    }

    fn evidence(&self, _: &Evidence) {
        self.families.evidence.get_or_create(&self.label()).inc();
    }

    fn sync(&self, syncing: bool, highest: u64) {
        self.families
            .syncing
            .get_or_create(&self.label())
            .set(i64::from(syncing));
        self.families.highest.get_or_create(&self.label()).set(signed(highest));
    }

    fn clock_offset(&self, milliseconds: i64) {
        self.families
            .clock_offset
            .get_or_create(&self.label())
            .set(milliseconds);
    }

    fn votes_synced(&self, seconds: f64) {
        self.families.vote_sync.get_or_create(&self.label()).observe(seconds);
    }

    fn stage(&self, stage: &'static str, seconds: f64) {
        self.families
            .stages
            .get_or_create(&StageLabel {
                group: self.group,
                stage,
            })
            .inc_by(seconds);
    }

    fn consensus_refused(&self, _: &NodeId, reason: Refusal) {
        self.message_refused(reason.name());
    }
}
