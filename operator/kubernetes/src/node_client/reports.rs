//! The latest reports of the nodes.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use althing_governance::logs::Removals;
use althing_operator::governance::ChainView;
use althing_operator::name::{GroupName, NodeName};
use althing_types::available_range::HistoryStatus;
use althing_types::status::{GroupStatus, NodeStatus};
use althing_types::{B256, Checkpoint};

use super::agents::AgentAnswers;

/// The responses of a namespace's nodes in one round.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PollResult {
    pub reports: BTreeMap<NodeName, NodeStatus>,
    /// The state of each group's chain.
    pub chains: BTreeMap<GroupName, ChainView>,
    /// The removals in the ledgers of nodes that were voted out, until a status names the voters.
    pub removals: BTreeMap<GroupName, Removals>,
    /// The bundles that nodes hold and no ConfigMap does.
    pub received: althing_operator::bundle_gossip::Received,
    /// The uid of the pod that answered last for each node, in this round or an earlier one.
    pub pods: BTreeMap<NodeName, String>,
    /// Nodes that were polled and did not answer in this round.
    pub unanswered: BTreeSet<NodeName>,
    /// Those of them that did not answer in the round before either.
    pub unresponsive: BTreeSet<NodeName>,
}

/// How often the nodes of a namespace are polled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PollRate {
    /// A pod has just started, and its node is not known to be in sync.
    Starting,
    /// A vote, a lease or a status waits for the next answer.
    Waiting,
    /// Nothing is under way.
    #[default]
    Idle,
}

/// The newest answers, by namespace.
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
    /// The answers of a namespace's nodes.
    pub fn of(&self, namespace: &str) -> Arc<PollResult> {
        locked(&self.newest).get(namespace).cloned().unwrap_or_default()
    }

    /// The removals that the last round had for one group.
    pub fn removals(&self, namespace: &str, group: &GroupName) -> Option<Removals> {
        locked(&self.newest).get(namespace)?.removals.get(group).cloned()
    }

    /// Whether a namespace's nodes were polled since the operator began.
    pub fn was_polled(&self, namespace: &str) -> bool {
        locked(&self.newest).contains_key(namespace)
    }

    /// Stores the result of one round. Returns whether it can change the plan.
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

    /// Counts a node as unresponsive after a single missed poll. A restart that is decided now cannot wait for the second.
    pub fn mark_unresponsive(&self, namespace: &str) {
        if let Some(poll) = locked(&self.newest).get_mut(namespace) {
            let poll = Arc::make_mut(poll);
            poll.unresponsive.clone_from(&poll.unanswered);
        }
    }

    /// The answers of a namespace's agents; none if they were not polled since the operator began.
    pub fn agents(&self, namespace: &str) -> Option<Arc<AgentAnswers>> {
        locked(&self.agents).get(namespace).cloned()
    }

    /// Stores them. Returns whether they have changed.
    pub fn set_agents(&self, namespace: &str, answers: AgentAnswers) -> bool {
        let answers = Arc::new(answers);
        locked(&self.agents).insert(namespace.to_owned(), Arc::clone(&answers)) != Some(answers)
    }

    /// Forgets a namespace.
    pub fn forget(&self, namespace: &str) {
        locked(&self.newest).remove(namespace);
        locked(&self.poll_rates).remove(namespace);
        locked(&self.agents).remove(namespace);
    }

    /// Sets how often a namespace's nodes are polled.
    pub fn set_poll_rate(&self, namespace: &str, poll_rate: PollRate) {
        locked(&self.poll_rates).insert(namespace.to_owned(), poll_rate);
    }

    /// How often a namespace's nodes are polled.
    pub fn poll_rate(&self, namespace: &str) -> PollRate {
        locked(&self.poll_rates).get(namespace).copied().unwrap_or_default()
    }
}

/// Ignores the fields that change with every block. Compares in place, because a tenant's responses can take 48 MiB.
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
        node_id: _,
        started_at: _,
        tls,
        groups,
        stores,
        backups,
        encryption,
    } = new;
    let stable = |group: &GroupStatus| GroupStatus {
        // The first block is recorded, so that the group never starts without it.
        height: group.height.min(1),
        block_hash: None,
        peers: 0,
        view: 0,
        leader: None,
        past: None,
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
    (&old.version, &old.protocol_version, &old.tls) == (version, protocol_version, tls)
        && old.stores == *stores
        && old.backups == *backups
        && old.encryption == *encryption
        && is_equal_by(&old.groups, groups, |old, new| stable(old) == stable(new))
}

fn is_equal_by<K: Eq, V>(old: &BTreeMap<K, V>, new: &BTreeMap<K, V>, is_same: impl Fn(&V, &V) -> bool) -> bool {
    old.keys().eq(new.keys()) && old.values().zip(new.values()).all(|(old, new)| is_same(old, new))
}

#[cfg(test)]
mod tests {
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
