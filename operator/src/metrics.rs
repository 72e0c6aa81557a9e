//! The operator's Prometheus metrics. Object names are used as labels only where an alert must name the object, as for
//! certificates, conditions and blocked restarts.

use std::collections::{HashMap, HashSet};
use std::sync::Mutex;
use std::sync::PoisonError;

use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef};
use althing_planner::plan::{NamespacePlan, Observed, Process, ProcessState};
use althing_planner::restarts::{Disruption, Verdict};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use crate::apply::WriteError;
use crate::cache::Kind;
use crate::child::ChildKind;

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct ObjectLabels {
    namespace: String,
    kind: String,
    name: String,
}

/// The metric labels that identify one status condition of a manifest.
#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct ConditionLabels {
    namespace: String,
    kind: String,
    name: String,
    r#type: String,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct GroupLabels {
    namespace: String,
    group: String,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct NodeLabels {
    namespace: String,
    node: String,
}

/// The metric labels of a node whose restart or eviction is blocked, with the rule that blocks it.
#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct BlockedLabels {
    namespace: String,
    node: String,
    rule: String,
}

/// The labels of the reconciliation error counter: what failed, and why.
#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct ErrorLabels {
    kind: String,
    reason: String,
}

/// A failure that `althing_reconcile_errors_total` counts.
#[derive(Clone, Copy, Debug)]
pub enum Failure<'a> {
    Namespace(&'a WriteError),
    Step(&'a WriteError),
    Child(ChildKind, &'a WriteError),
    Pod(&'a WriteError),
    Status(&'a WriteError),
    ForbiddenNamespace,
    UnreadableManifest(Kind),
    UnsentVote,
    Panic,
}

impl Failure<'_> {
    fn labels(self) -> ErrorLabels {
        let labels = |kind: &str, reason: &str| ErrorLabels {
            kind: kind.to_owned(),
            reason: reason.to_owned(),
        };
        match self {
            Self::Namespace(error) => labels("Namespace", error.reason()),
            Self::Step(error) => labels("Step", error.reason()),
            Self::Child(kind, error) => labels(kind.kind(), error.reason()),
            Self::Pod(error) => labels("Pod", error.reason()),
            Self::Status(error) => labels("Status", error.reason()),
            Self::ForbiddenNamespace => labels("Namespace", "Forbidden"),
            Self::UnreadableManifest(kind) => labels(&kind.to_string(), "Unreadable"),
            Self::UnsentVote => labels("Vote", "Unsent"),
            Self::Panic => labels("Namespace", "Panic"),
        }
    }
}

/// The operator's Prometheus metrics.
#[derive(Debug)]
pub struct Metrics {
    expiry: Family<ObjectLabels, Gauge>,
    conditions: Family<ConditionLabels, Gauge>,
    quorum: Family<GroupLabels, Gauge>,
    tolerable: Family<GroupLabels, Gauge>,
    blocked: Family<BlockedLabels, Gauge>,
    running: Family<NodeLabels, Gauge>,
    errors: Family<ErrorLabels, Counter>,
    writes: Counter,
    seconds: Histogram,
    leader: Gauge,
    exported: Mutex<HashMap<String, ExportedSeries>>,
}

/// The label sets that are currently exported for one namespace. They are tracked so that the series of deleted objects
/// can be removed.
#[derive(Debug, Default)]
struct ExportedSeries {
    expiry: HashSet<ObjectLabels>,
    conditions: HashSet<ConditionLabels>,
    quorum: HashSet<GroupLabels>,
    blocked: HashSet<BlockedLabels>,
    running: HashSet<NodeLabels>,
}

impl Metrics {
    /// Creates all metrics and registers them with the prefix `althing`.
    pub fn register(registry: &mut Registry) -> Self {
        let registry = registry.sub_registry_with_prefix("althing");
        let metrics = Self {
            expiry: Family::default(),
            conditions: Family::default(),
            quorum: Family::default(),
            tolerable: Family::default(),
            blocked: Family::default(),
            running: Family::default(),
            errors: Family::default(),
            writes: Counter::default(),
            seconds: Histogram::new(exponential_buckets(0.001, 2.0, 16)),
            leader: Gauge::default(),
            exported: Mutex::default(),
        };
        registry.register(
            "certificate_not_after_seconds",
            "Expiry of the certificate of an object, in seconds since 1970",
            metrics.expiry.clone(),
        );
        registry.register(
            "object_condition",
            "1 when the condition of the object is True",
            metrics.conditions.clone(),
        );
        registry.register(
            "quorum_at_risk",
            "1 when one more failure stops the group",
            metrics.quorum.clone(),
        );
        registry.register(
            "group_faults_tolerated",
            "Sealers that can fail without stopping the group; if this is 0, the group's quorum is always at risk",
            metrics.tolerable.clone(),
        );
        registry.register(
            "disruption_blocked",
            "1 while a node waits for a rolling restart, by the rule that blocks it",
            metrics.blocked.clone(),
        );
        registry.register(
            "reconcile_errors",
            "Writes that failed, by kind and reason",
            metrics.errors.clone(),
        );
        registry.register(
            "writes",
            "Writes to the API server that succeeded",
            metrics.writes.clone(),
        );
        registry.register(
            "reconcile_seconds",
            "Duration of one reconciliation of a namespace",
            metrics.seconds.clone(),
        );
        registry.register(
            "node_running",
            "1 while the container of a local node runs",
            metrics.running.clone(),
        );
        registry.register("leader", "1 while this replica leads", metrics.leader.clone());
        metrics
    }

    /// Records whether this replica is the leader.
    pub fn set_leader(&self, is_leader: bool) {
        self.leader.set(i64::from(is_leader));
    }

    /// Records the duration of one reconciliation.
    pub fn record_duration(&self, seconds: f64) {
        self.seconds.observe(seconds);
    }

    /// Counts a successful write to the API server.
    pub fn count_write(&self) {
        self.writes.inc();
    }

    /// Counts a failure in `althing_reconcile_errors_total`. Objects that cannot be created because their namespace is
    /// being deleted are not counted.
    pub fn count_failure(&self, failure: Failure<'_>) {
        // Kubernetes deletes a namespace's objects in any order, so the operator tries to restore some. That needs no alert.
        if let Failure::Step(error) | Failure::Child(_, error) = failure
            && matches!(error, WriteError::NamespaceTerminating { .. })
        {
            return;
        }
        self.errors.get_or_create(&failure.labels()).inc();
    }

    /// Replaces the metric series of the plan's namespace with the plan's conditions, certificate expiry times, quorums
    /// and node states.
    pub fn export(&self, plan: &NamespacePlan, observed: &Observed) {
        let namespace = plan.namespace.as_str();
        let mut now = ExportedSeries::default();
        for status in &plan.statuses {
            let kind = status.object.kind();
            let name = status.object.name();
            if let Some(end) = status.details.certificate_not_after {
                let labels = ObjectLabels {
                    namespace: namespace.to_owned(),
                    kind: kind.to_owned(),
                    name: name.to_owned(),
                };
                self.expiry.get_or_create(&labels).set(end.as_second());
                now.expiry.insert(labels);
            }
            for condition in &status.conditions {
                let labels = ConditionLabels {
                    namespace: namespace.to_owned(),
                    kind: kind.to_owned(),
                    name: name.to_owned(),
                    r#type: condition_label(condition.kind),
                };
                self.conditions
                    .get_or_create(&labels)
                    .set(i64::from(condition.status == ConditionStatus::True));
                now.conditions.insert(labels);
            }
            if let ObjectRef::Group(group) = &status.object {
                let labels = GroupLabels {
                    namespace: namespace.to_owned(),
                    group: group.to_string(),
                };
                self.quorum
                    .get_or_create(&labels)
                    .set(i64::from(status.is(ConditionType::QuorumAtRisk)));
                if let Some(count) = status.details.faults_tolerated {
                    self.tolerable.get_or_create(&labels).set(i64::from(count));
                }
                now.quorum.insert(labels);
            }
        }
        for disruption in &plan.disruptions {
            if let Some(labels) = blocked(namespace, disruption) {
                self.blocked.get_or_create(&labels).set(1);
                now.blocked.insert(labels);
            }
        }
        let processes = plan.desired.processes.iter();
        for Process { node, .. } in processes.filter(|it| !plan.desired.suspended.contains(&it.node)) {
            let labels = NodeLabels {
                namespace: namespace.to_owned(),
                node: node.to_string(),
            };
            let runs = observed
                .nodes
                .processes
                .get(node)
                .is_some_and(|found| found.state != ProcessState::Stopped);
            self.running.get_or_create(&labels).set(i64::from(runs));
            now.running.insert(labels);
        }
        self.replace(namespace, Some(now));
    }

    /// Removes the metric series of a namespace's manifests, when the namespace is empty or no longer reconciled.
    pub fn forget(&self, namespace: &str) {
        self.replace(namespace, None);
    }

    fn replace(&self, namespace: &str, now: Option<ExportedSeries>) {
        let mut exported = self.exported.lock().unwrap_or_else(PoisonError::into_inner);
        let before = exported.remove(namespace).unwrap_or_default();
        let kept = now.unwrap_or_default();
        for old in before.expiry.difference(&kept.expiry) {
            self.expiry.remove(old);
        }
        for old in before.conditions.difference(&kept.conditions) {
            self.conditions.remove(old);
        }
        for old in before.quorum.difference(&kept.quorum) {
            self.quorum.remove(old);
            self.tolerable.remove(old);
        }
        for old in before.blocked.difference(&kept.blocked) {
            self.blocked.remove(old);
        }
        for old in before.running.difference(&kept.running) {
            self.running.remove(old);
        }
        exported.insert(namespace.to_owned(), kept);
    }
}

fn condition_label(kind: ConditionType) -> String {
    format!("{kind:?}")
}

fn blocked(namespace: &str, disruption: &Disruption) -> Option<BlockedLabels> {
    match &disruption.verdict {
        Verdict::Blocked { rule, .. } => Some(BlockedLabels {
            namespace: namespace.to_owned(),
            node: disruption.node.to_string(),
            rule: rule.id().to_owned(),
        }),
        Verdict::Allowed => None,
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::NodeName;
    use althing_planner::restarts::DisruptionReason;
    use althing_planner::restarts::Rule;

    use super::*;

    const ALERT_TESTS: [&str; 2] = [
        include_str!("../../deploy/monitoring/tests/alerts.yaml"),
        include_str!("../../deploy/monitoring/tests/certificates.yaml"),
    ];

    /// The labels of each input series of a metric.
    fn input_series(metric: &str) -> Vec<HashMap<&'static str, &'static str>> {
        let start = format!("althing_{metric}{{");
        let series = ALERT_TESTS.into_iter().flat_map(|file| file.split(&start).skip(1));
        let series = series.map(|rest| {
            let pairs = rest.split_once('}').unwrap().0.split(',');
            let pairs = pairs.map(|pair| pair.split_once('=').unwrap());
            pairs
                .map(|(key, value)| (key.trim(), value.trim_matches('"')))
                .collect()
        });
        let series: Vec<_> = series.collect();
        assert!(!series.is_empty(), "{metric}");
        series
    }

    #[test]
    fn alert_tests_feed_only_emitted_rules() {
        let emitted = Rule::ALL.map(|rule| {
            let disruption = Disruption {
                node: NodeName::new("node-3").unwrap(),
                reason: DisruptionReason::MachineDrained,
                verdict: Verdict::Blocked {
                    rule,
                    why: String::new(),
                },
            };
            blocked("trade", &disruption).unwrap().rule
        });
        for labels in input_series("disruption_blocked") {
            assert!(emitted.iter().any(|rule| rule == labels["rule"]), "{labels:?}");
        }
    }

    #[test]
    fn alert_tests_feed_only_emitted_kinds_and_conditions() {
        let conditions = input_series("object_condition");
        for labels in &conditions {
            let kind = serde_json::from_value(labels["type"].into()).unwrap();
            assert_eq!(condition_label(kind), labels["type"]);
        }
        let mut certificates = input_series("certificate_not_after_seconds");
        // Nodes emit a metric of the same name, with the label `use`.
        certificates.retain(|labels| !labels.contains_key("use"));
        for labels in conditions.iter().chain(&certificates) {
            let object = ObjectRef::new(labels["kind"], labels["name"]).unwrap();
            assert_eq!(object.kind(), labels["kind"]);
        }
    }

    #[test]
    fn alert_tests_feed_only_emitted_failures() {
        let conflict = WriteError::Conflict {
            what: String::new(),
            why: String::new(),
        };
        let emitted = Failure::Status(&conflict).labels();
        for labels in input_series("reconcile_errors_total") {
            assert_eq!(
                [labels["kind"], labels["reason"]],
                [emitted.kind.as_str(), emitted.reason.as_str()]
            );
        }
    }
}
