//! Caches the latest poll results of each namespace's nodes and bridge agents, and decides whether a new result
//! requires a reconciliation.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use althing_governance::logs::Removals;
use althing_planner::disk::is_short;
use althing_planner::governance::ChainView;
use althing_planner::health::diagnosis::is_clock_skewed;
use althing_planner::name::{GroupName, NodeName};
use althing_types::available_range::HistoryStatus;
use althing_types::backup::BackupStatus;
use althing_types::status::{GroupStatus, NodeStatus};
use althing_types::{B256, Checkpoint};

use super::agents::AgentAnswers;

/// The result of polling all nodes of a namespace once.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PollResult {
    pub reports: BTreeMap<NodeName, NodeStatus>,
    /// The governance state of each group, as read from its chain.
    pub chains: BTreeMap<GroupName, ChainView>,
    /// The votes that removed this namespace's nodes from each group. They are kept until the Group's status names the
    /// voters.
    pub removals: BTreeMap<GroupName, Removals>,
    /// The agencies' signed bundles of certificates and addresses that nodes have received by gossip and that are not
    /// stored in a ConfigMap yet.
    pub received: althing_planner::exchange::bundle_gossip::Received,
    /// The UID of the pod that last responded for each node, in this poll or an earlier one.
    pub pods: BTreeMap<NodeName, String>,
    /// The running nodes that did not respond to this poll.
    pub unanswered: BTreeSet<NodeName>,
    /// The nodes that count as down, because they responded neither to this poll nor to the previous one.
    pub unresponsive: BTreeSet<NodeName>,
}

/// How often the nodes of a namespace are polled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PollRate {
    /// Every 200 ms, because a pod has just started and its node is not yet known to be in sync.
    Starting,
    /// Nodes are polled every second, because a governance vote, a restart lease (permission to take a node down) or a
    /// status depends on the next response.
    Waiting,
    /// Every five seconds, because nothing is in progress.
    #[default]
    Idle,
}

/// The latest poll results of nodes and bridge agents, by namespace.
#[derive(Debug, Default)]
pub struct ReportCache {
    newest: Mutex<HashMap<String, Arc<PollResult>>>,
    poll_rates: Mutex<HashMap<String, PollRate>>,
    agents: Mutex<HashMap<String, Arc<AgentAnswers>>>,
}

fn locked<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ReportCache {
    /// Returns the latest poll result of a namespace's nodes, which is empty if they have not been polled.
    pub fn of(&self, namespace: &str) -> Arc<PollResult> {
        locked(&self.newest).get(namespace).cloned().unwrap_or_default()
    }

    /// Returns the votes that removed nodes from `group`, if the latest poll result has them.
    pub fn removals(&self, namespace: &str, group: &GroupName) -> Option<Removals> {
        locked(&self.newest).get(namespace)?.removals.get(group).cloned()
    }

    /// Returns whether a poll result is stored for the namespace.
    pub fn was_polled(&self, namespace: &str) -> bool {
        locked(&self.newest).contains_key(namespace)
    }

    /// Stores the result of a poll and computes its `unresponsive` set. Returns whether it differs from the previous
    /// result in a way that can change the plan.
    pub fn set(&self, namespace: &str, mut poll: PollResult) -> bool {
        let mut newest = locked(&self.newest);
        poll.unresponsive = match newest.get(namespace) {
            Some(before) => poll.unanswered.intersection(&before.unanswered).cloned().collect(),
            // These nodes have not answered since the operator started.
            None => poll.unanswered.clone(),
        };
        let poll = Arc::new(poll);
        let before = newest.insert(namespace.to_owned(), Arc::clone(&poll));
        drop(newest);
        before.is_none_or(|before| !is_equivalent(&before, &poll))
    }

    /// Marks the nodes that missed the latest poll as unresponsive. That normally takes two missed polls, but a
    /// decision to restart a node cannot wait for the second.
    pub fn mark_unresponsive(&self, namespace: &str) {
        if let Some(poll) = locked(&self.newest).get_mut(namespace) {
            let poll = Arc::make_mut(poll);
            poll.unresponsive.clone_from(&poll.unanswered);
        }
    }

    /// Returns the latest responses of a namespace's bridge agents, or `None` if they have not been polled yet.
    pub fn agents(&self, namespace: &str) -> Option<Arc<AgentAnswers>> {
        locked(&self.agents).get(namespace).cloned()
    }

    /// Stores the responses of a namespace's bridge agents. Returns whether they have changed.
    pub fn set_agents(&self, namespace: &str, answers: AgentAnswers) -> bool {
        let answers = Arc::new(answers);
        locked(&self.agents).insert(namespace.to_owned(), Arc::clone(&answers)) != Some(answers)
    }

    /// Removes the poll results and the poll rate of a namespace.
    pub fn forget(&self, namespace: &str) {
        locked(&self.newest).remove(namespace);
        locked(&self.poll_rates).remove(namespace);
        locked(&self.agents).remove(namespace);
    }

    /// Sets how often a namespace's nodes are polled.
    pub fn set_poll_rate(&self, namespace: &str, poll_rate: PollRate) {
        locked(&self.poll_rates).insert(namespace.to_owned(), poll_rate);
    }

    /// Returns how often a namespace's nodes are polled.
    pub fn poll_rate(&self, namespace: &str) -> PollRate {
        locked(&self.poll_rates).get(namespace).copied().unwrap_or_default()
    }
}

/// Returns whether two poll results are equal for the purpose of planning, ignoring the fields that change with every
/// block. It avoids copying the whole results, which can take 48 MiB.
fn is_equivalent(old: &PollResult, new: &PollResult) -> bool {
    let PollResult {
        reports,
        chains,
        removals,
        received,
        pods,
        unanswered: _,
        unresponsive,
    } = new;
    (&old.removals, &old.pods, &old.unresponsive) == (removals, pods, unresponsive)
        && old.received.keys().eq(received.keys())
        && is_equal_by(&old.reports, reports, is_equivalent_report)
        && is_equal_by(&old.chains, chains, |old, new| old.governance == new.governance)
}

fn is_equivalent_report(old: &NodeStatus, new: &NodeStatus) -> bool {
    let NodeStatus {
        version,
        protocol_version,
        extensions,
        node_id: _,
        started_at: _,
        tls,
        access_digest,
        groups,
        stores,
        backups,
        encryption,
        disk,
        signer_problem,
        reload_failure,
        refused_peers: _,
        was_refused: _,
    } = new;
    let stable = |group: &GroupStatus| GroupStatus {
        // Only the change from the genesis block matters: the first block is recorded, so that the group never starts without
        // it.
        height: u64::from(group.has_blocks()),
        block_hash: None,
        peers: 0,
        view: 0,
        leader: None,
        past: None,
        blocks_behind: 0,
        block_time_ms: 0,
        clock_offset_ms: i64::from(is_clock_skewed(group)),
        faulty_transactions: vec![],
        // New sealers or recoveries need a new checkpoint at once. The periodic reconciliation is enough for the hourly one.
        history: HistoryStatus {
            latest_checkpoint: group.history.latest_checkpoint.clone().map(|it| Checkpoint {
                height: 0,
                hash: B256::ZERO,
                unix_ms: 0,
                ..it
            }),
            ..HistoryStatus::default()
        },
        ..group.clone()
    };
    // A busy ledger is backed up twice a minute. The periodic reconciliation is enough for the time of the last backup.
    let health = |it: &BackupStatus| {
        let is_late = it.unsaved.is_some_and(|it| it.is_late);
        (it.error.clone(), it.missing_height, it.last_good.is_some(), is_late)
    };
    (&old.version, &old.protocol_version, &old.tls) == (version, protocol_version, tls)
        && old.extensions == *extensions
        && old.access_digest == *access_digest
        && old.stores == *stores
        && is_equal_by(&old.backups, backups, |old, new| health(old) == health(new))
        && old.encryption == *encryption
        && old.signer_problem == *signer_problem
        && old.reload_failure == *reload_failure
        // The free space changes with every write, and on some file systems so does the size.
        && old.disk.map(is_short) == disk.map(is_short)
        && is_equal_by(&old.groups, groups, |old, new| stable(old) == stable(new))
}

fn is_equal_by<K: Eq, V>(old: &BTreeMap<K, V>, new: &BTreeMap<K, V>, is_same: impl Fn(&V, &V) -> bool) -> bool {
    old.keys().eq(new.keys()) && old.values().zip(new.values()).all(|(old, new)| is_same(old, new))
}

#[cfg(test)]
mod tests {
    use althing_types::status::DiskStatus;

    use super::*;

    #[test]
    fn missing_report_is_a_change_and_a_new_block_is_not() {
        let node = NodeName::new("n").unwrap();
        let report = |height| PollResult {
            reports: BTreeMap::from([(node.clone(), node_report(height))]),
            ..PollResult::default()
        };
        let reports = ReportCache::default();
        assert!(reports.set("a", report(1)));
        assert!(!reports.set("a", report(2)));
        assert!(reports.set("a", PollResult::default()));
    }

    #[test]
    fn disk_is_a_change_only_when_a_shortage_begins_or_ends() {
        let report = |size_bytes, free_bytes| NodeStatus {
            disk: Some(DiskStatus {
                size_bytes,
                free_bytes,
                growth_bytes_per_day: 0,
            }),
            ..NodeStatus::default()
        };
        assert!(is_equivalent_report(&report(100, 90), &report(101, 30)));
        assert!(!is_equivalent_report(&report(100, 30), &report(100, 19)));
        assert!(is_equivalent_report(&report(100, 19), &report(100, 5)));
        assert!(!is_equivalent_report(&report(100, 5), &report(150, 55)));
    }

    #[test]
    fn node_is_unresponsive_after_two_missed_polls() {
        let node = NodeName::new("n").unwrap();
        let unanswered = || PollResult {
            unanswered: BTreeSet::from([node.clone()]),
            ..PollResult::default()
        };
        let reports = ReportCache::default();
        reports.set("a", unanswered());
        assert!(reports.of("a").unresponsive.contains(&node), "nobody has ever heard it");
        reports.set("a", PollResult::default());
        reports.set("a", unanswered());
        assert!(reports.of("a").unresponsive.is_empty(), "one question may be lost");
        reports.mark_unresponsive("a");
        assert!(
            reports.of("a").unresponsive.contains(&node),
            "whoever decides now cannot ask again"
        );
        reports.set("a", PollResult::default());
        reports.set("a", unanswered());
        assert!(reports.set("a", unanswered()), "and this is news");
        assert!(reports.of("a").unresponsive.contains(&node));
        reports.set("a", PollResult::default());
        assert!(reports.of("a").unresponsive.is_empty());
    }

    #[test]
    fn poll_rate_is_dropped_when_its_namespace_is_forgotten() {
        let reports = ReportCache::default();
        reports.set_poll_rate("a", PollRate::Starting);
        reports.set_poll_rate("b", PollRate::Waiting);
        reports.forget("a");
        assert_eq!(
            [reports.poll_rate("a"), reports.poll_rate("b")],
            [PollRate::Idle, PollRate::Waiting]
        );
    }

    fn node_report(height: u64) -> NodeStatus {
        NodeStatus {
            groups: BTreeMap::from([(
                althing_types::GroupId::try_from(1).unwrap(),
                GroupStatus {
                    height,
                    in_sync: true,
                    history: HistoryStatus {
                        latest_checkpoint: Some(Checkpoint {
                            height,
                            hash: B256::left_padding_from(&height.to_be_bytes()),
                            unix_ms: height,
                            sealers: vec![].into(),
                            recoveries: vec![],
                        }),
                        ..HistoryStatus::default()
                    },
                    block_hash: Some(B256::with_last_byte(height.to_le_bytes()[0])),
                    ..GroupStatus::default()
                },
            )]),
            ..NodeStatus::default()
        }
    }
}
