//! Deletes the blocks that are older than the configured retention, and reports which history this node and its peers
//! hold (spec/ledger.md 9).
//!
//! The prune task regularly computes the oldest block to keep, and then *sweeps* the storage to delete older data. It
//! postpones this while too few other members keep those blocks, a joining node needs them, or the group has halted or
//! forked.

use std::sync::Arc;
use std::time::Duration;

use althing_ledger::LedgerError;
use althing_replication::retention::{Member, keepers};
use althing_types::available_range::HistoryStatus;
use althing_types::available_range::PastStatus;
use althing_types::config::{GroupConfig, Retention, StorageEngine};
use althing_types::{AvailableRange, Genesis, NodeId, Part, Snapshots};
use tracing::{info, warn};

use crate::context::Context;
use crate::latest::Latest;
use crate::sync::{STATUS_AGE_MS_MAX, Status};
use crate::task::Timer;

const DAY_MS: u64 = 86_400_000;
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// Pruning starts again once the prunable blocks amount to `1 / DUE_SHARE` of those kept, or after `REST_FACTOR` times
/// the duration of the last pass. Passes are spaced out because each reads all data that are kept.
const DUE_SHARE: u64 = 10;
const REST_FACTOR: u32 = 100;

/// A group's settings for keeping old blocks, and the status of pruning.
pub(crate) struct Pruning {
    /// How many blocks or days of history to keep. It is never set with an external database, which keeps everything.
    retention: Retention,
    has_store: bool,
    is_archive: bool,
    /// The reason why blocks older than the retention period have not been pruned yet, if any. The prune task updates
    /// it.
    waits: Latest<Option<String>>,
}

impl Pruning {
    pub(crate) fn new(config: &GroupConfig) -> Self {
        let is_local = config.store.connection.is_empty();
        Self {
            retention: if is_local {
                config.retention
            } else {
                Retention::default()
            },
            has_store: config.storage != StorageEngine::RocksDb,
            is_archive: config.archive,
            waits: Latest::default(),
        }
    }

    pub(crate) const fn is_on(&self) -> bool {
        self.retention.is_set()
    }
}

impl Context {
    pub(crate) fn available(&self) -> AvailableRange {
        AvailableRange {
            oldest: self.ledger.oldest(),
            is_pruning: self.pruning.is_on(),
            has_store: self.pruning.has_store,
            is_archive: self.pruning.is_archive && self.ledger.oldest().is_whole(),
        }
    }

    /// Returns which old blocks this node lacks and which members keep them, or `None` if the ledger is complete and
    /// pruning is off.
    pub(crate) fn past(&self) -> Option<PastStatus> {
        let oldest = self.ledger.oldest();
        let first_sealed = self.ledger.genesis().first_sealed();
        (self.pruning.is_on() || !oldest.is_whole()).then(|| PastStatus {
            oldest,
            kept_by: self.members_that(|status| has_all_before(status, first_sealed, oldest.receipt)),
            waits: Option::clone(&self.pruning.waits.load()),
        })
    }

    /// Returns the members that announce that they hold the given part of the block at `height`. A node that is still
    /// joining does not know the members, and falls back on any peers that announce it.
    pub(crate) fn holders(&self, part: Part, height: u64) -> Vec<NodeId> {
        let members = self.members_that(|status| has(status, part, height));
        if !members.is_empty() || (self.group_sender.members().includes_own() && self.awaited_checkpoint().is_none()) {
            return members;
        }
        let view = self.view.load();
        view.peers
            .iter()
            .filter(|(_, status)| has(status, part, height))
            .map(|(peer, _)| *peer)
            .collect()
    }

    pub(crate) fn history(&self) -> HistoryStatus {
        // An empty ledger lacks nothing, but it does not have the states that this node lacks either.
        let first_sealed = self.ledger.genesis().first_sealed();
        let needed = self
            .ledger
            .oldest()
            .state
            .max(self.ledger.head().height.min(first_sealed));
        let nodes_that = |is_meant: fn(&AvailableRange) -> bool| {
            let mut nodes = self.members_that(|status| status.height >= needed && is_meant(&status.available));
            let counts = self.group_sender.members().includes_own() && self.awaited_checkpoint().is_none();
            nodes.extend((counts && is_meant(&self.available())).then_some(self.own));
            nodes.sort_unstable();
            nodes
        };
        let trusted_checkpoint = self.trusted.lock().checkpoint.clone();
        let latest_checkpoint = self.latest_checkpoint();
        HistoryStatus {
            common_checkpoint: latest_checkpoint.as_ref().and_then(|it| self.common_checkpoint(it)),
            latest_checkpoint,
            trusted_checkpoint,
            unconfirmed: self.is_unconfirmed(),
            archive_nodes: nodes_that(|available| available.is_archive),
            with_all_states: nodes_that(|available| available.oldest.is_whole()),
        }
    }

    fn members_that(&self, is_meant: impl Fn(&Status) -> bool) -> Vec<NodeId> {
        let members = self.member_statuses().into_iter();
        members.filter(|(_, it)| is_meant(it)).map(|(id, _)| id).collect()
    }

    /// Returns the recently announced sync status of each member. Other peers are ignored, because an agency can issue
    /// certificates for any number of nodes.
    fn member_statuses(&self) -> Vec<(NodeId, Status)> {
        let view = self.view.load();
        let now_ms = self.clock.monotonic_ms();
        let recent = |id: &NodeId| Some((*id, view.recent_status(id, now_ms, STATUS_AGE_MS_MAX)?));
        let members = self.group_sender.members().ids();
        members.iter().filter_map(recent).collect()
    }
}

fn has(status: &Status, part: Part, height: u64) -> bool {
    (status.available.oldest.of(part)..=status.height).contains(&height)
}

/// Returns whether a peer with this status holds all blocks below `first`. Holding `first_sealed` is not enough, because the
/// peer's ledger may end long before `first`.
fn has_all_before(status: &Status, first_sealed: u64, first: u64) -> bool {
    has(status, Part::Receipt, first_sealed) && status.height >= first.saturating_sub(1)
}

/// The task that deletes the blocks and states that are older than the configured retention period.
pub(crate) struct PruneTask {
    context: Arc<Context>,
    /// The monotonic time at which the pause after the last pruning pass ends. It is `None` at start-up and after an
    /// error, which forces a pass that deletes any leftovers.
    rests_until: Option<Duration>,
    timer: Timer,
}

impl PruneTask {
    pub(crate) const fn new(context: Arc<Context>, timer: Timer) -> Self {
        Self {
            context,
            rests_until: None,
            timer,
        }
    }

    /// Prunes periodically until the group stops. An error is retried and does not halt the group, because a failing
    /// disk is noticed when the next block is written.
    pub(crate) async fn run(mut self) {
        let mut rest = LOOK_INTERVAL;
        while self.pause(rest).await {
            rest = LOOK_INTERVAL;
            if let Err(error) = self.look().await {
                warn!("old blocks cannot be pruned, which is tried again in a minute: {error}");
                self.context.pruning.waits.store(Arc::new(Some(error.to_string())));
                rest = RETRY_INTERVAL;
                self.rests_until = None;
            }
        }
    }

    /// Waits for this long, and returns whether the group still runs.
    async fn pause(&self, duration: Duration) -> bool {
        let clock = &self.context.clock;
        let end_ms = clock.monotonic_ms() + (duration.as_millis() as u64).max(1);
        while !self.context.is_stopping() && clock.monotonic_ms() < end_ms {
            self.timer.wait_until(end_ms).await;
        }
        !self.context.is_stopping()
    }

    async fn look(&mut self) -> Result<(), LedgerError> {
        let ledger = self.context.ledger.clone();
        let (first, waits) = self.first_kept()?;
        self.context.pruning.waits.store(Arc::new(waits));
        let before = ledger.oldest();
        let due = first.saturating_sub(before.body);
        let kept = ledger.head().height.saturating_sub(first);
        let is_resting = self
            .rests_until
            .is_some_and(|until| self.context.clock.monotonic() < until);
        if is_resting && due < kept / DUE_SHARE {
            return Ok(());
        }
        let oldest = ledger.prune_below(first)?;
        if oldest.is_whole() || (oldest == before && self.rests_until.is_some()) {
            return Ok(());
        }
        let mut sweep = ledger.sweep();
        let mut worked = Duration::ZERO;
        loop {
            let began = self.context.clock.monotonic();
            let is_more = sweep.step()?;
            worked += self.context.clock.elapsed(began);
            if !is_more {
                break;
            }
            // Pause for as long as the step took, so that new blocks have the disk for half of the time.
            if !self.pause(self.context.clock.elapsed(began)).await {
                return Ok(());
            }
        }
        let rest = worked * if oldest == before { 0 } else { REST_FACTOR };
        self.rests_until = Some(self.context.clock.monotonic() + rest);
        info!(
            seconds = worked.as_secs(),
            "the blocks before {} are pruned", oldest.body
        );
        Ok(())
    }

    /// Returns the height of the oldest block that must be kept, and an explanation if that is older than the retention
    /// setting asks for.
    fn first_kept(&self) -> Result<(u64, Option<String>), LedgerError> {
        let context = &*self.context;
        let ledger = &context.ledger;
        let retention = context.pruning.retention;
        let head = ledger.head();
        let oldest = ledger.oldest();
        let by_blocks = retention.blocks.map(|blocks| (head.height + 1).saturating_sub(blocks));
        // Use the earlier time, so that neither a clock jump nor a block dated in the future makes blocks appear old.
        let now_ms = context.clock.unix_ms().min(head.unix_ms());
        let since = |days| ledger.first_since(now_ms.saturating_sub(u64::from(days) * DAY_MS));
        let by_days = retention.days.map(since).transpose()?;
        let wanted = by_blocks.into_iter().chain(by_days).min().unwrap_or(0);
        let member = |(id, status): (NodeId, Status)| {
            let agency = context.group_sender.network().agency_of(&id)?;
            Some(Member { status, agency })
        };
        let members: Vec<Member> = context.member_statuses().into_iter().filter_map(member).collect();
        let others = keepers(retention.copies, &oldest, &members);
        let needed = ledger.first_needed();
        let is_troubled = context.halt.reason().is_some() || context.forks.height().is_some();
        let waits = if wanted <= ledger.oldest_sealed(Part::Body) {
            None
        } else if is_troubled {
            Some("the group has halted or forked".to_owned())
        } else if others.below == 0 {
            Some(format!(
                "connected members that keep all blocks: {} of {} required, counting each known other agency once; start a \
                 member without a retention setting, add its Agency manifest (or its key to [agencies] in config.ini), or lower \
                 retention.copies",
                others.count, retention.copies
            ))
        } else if others.below < wanted.min(needed) {
            Some("the members that keep all blocks are behind".to_owned())
        } else if needed < wanted {
            why_needed(ledger.genesis(), ledger.snapshots(), head.height, needed)
        } else {
            None
        };
        let first = if is_troubled {
            0
        } else {
            wanted.min(needed).min(others.below)
        };
        Ok((first, waits))
    }
}

/// Explains why a ledger keeps the blocks from `needed` on, beyond its retention. Returns `None` if they belong to its newest
/// snapshot, which is the normal state.
fn why_needed(genesis: &Genesis, snapshots: Snapshots, head: u64, needed: u64) -> Option<String> {
    let Some(newest) = snapshots.newest(head) else {
        let first = snapshots.pending(head).unwrap_or_else(|| snapshots.after(head));
        let certified = first + snapshots.delay();
        return Some(format!(
            "nothing is pruned until block {certified} certifies the first snapshot"
        ));
    };
    (needed < genesis.first_needed_with(newest))
        .then(|| format!("a joining node or a backup needs the blocks from {needed} on"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_keeps_the_past_only_if_it_leaves_no_gap() {
        for (oldest, height, is_keeper) in [(0, 150, true), (1, 900, true), (0, 149, false), (2, 900, false)] {
            let mut status = Status {
                height,
                hash: Default::default(),
                begun: true,
                unix_ms: 0,
                abstains_through: 0,
                can_sign: true,
                available: AvailableRange::default(),
                distance: None,
            };
            status.available.oldest.receipt = oldest;
            assert_eq!(has_all_before(&status, 1, 151), is_keeper, "{oldest} to {height}");
        }
    }
}
