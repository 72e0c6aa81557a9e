//! Publishes Kubernetes Events on manifests: when an important condition changes, when a node is restarted, and when a
//! namespace is not reconciled. An unchanged condition produces no Event.

use std::time::Duration;

use althing_planner::health::status::{Condition, ConditionStatus, ConditionType, ObjectRef, ObjectStatus, Reason};
use k8s_openapi::api::core::v1::ObjectReference;
use kube::Client;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use tracing::warn;

use crate::names::MANAGER;

/// The maximum length of an Event's note in bytes. Kubernetes allows 1,024.
const NOTE_BYTES_MAX: usize = 1000;
/// The timeout for publishing one Event.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Publishes Kubernetes Events on manifests.
#[derive(Clone)]
pub struct Events {
    client: Client,
    reporter: Reporter,
}

impl std::fmt::Debug for Events {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Events")
    }
}

impl Events {
    /// Creates a publisher whose Events name the operator replica `replica` as their source.
    pub fn new(client: Client, replica: &str) -> Self {
        let reporter = Reporter {
            controller: MANAGER.to_owned(),
            instance: Some(replica.to_owned()),
        };
        Self { client, reporter }
    }

    /// Publishes Events for the conditions that changed between two statuses of a manifest. A failure is only logged,
    /// because the status has the same information.
    pub async fn publish_transitions(
        &self,
        namespace: &str,
        uid: &str,
        before: Option<&ObjectStatus>,
        after: &ObjectStatus,
    ) {
        let reference = reference(namespace, uid, &after.object);
        for event in transitions(before, after) {
            self.publish(&event, &reference, &after.object).await;
        }
    }

    /// Publishes one Event, and logs a failure. A timeout keeps an unresponsive API server from blocking the
    /// reconciliation.
    async fn publish(&self, event: &Event, reference: &ObjectReference, object: &ObjectRef) {
        // Use a new recorder each time. A recorder treats Events with the same reason as repetitions and keeps the
        // first note, which may name another node.
        let recorder = Recorder::new(self.client.clone(), self.reporter.clone());
        match tokio::time::timeout(TIMEOUT, recorder.publish(event, reference)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => warn!(%object, "an event is lost: {error}"),
            Err(_) => warn!(%object, "an event is lost: no answer within {} s", TIMEOUT.as_secs()),
        }
    }

    /// Publishes a warning Event on `object` that explains why its namespace is not reconciled.
    pub async fn publish_not_reconciled(
        &self,
        namespace: &str,
        uid: &str,
        object: &ObjectRef,
        reason: &str,
        why: &str,
    ) {
        let event = Event {
            type_: EventType::Warning,
            reason: reason.to_owned(),
            note: Some(truncate(why)),
            action: "Reconcile".to_owned(),
            secondary: None,
        };
        self.publish(&event, &reference(namespace, uid, object), object).await;
    }

    /// Publishes an Event that explains why a node is being restarted.
    pub async fn publish_restart(&self, namespace: &str, uid: &str, object: &ObjectRef, why: String) {
        let event = Event {
            type_: EventType::Normal,
            reason: "Restarting".to_owned(),
            note: Some(truncate(&why)),
            action: "Restart".to_owned(),
            secondary: None,
        };
        self.publish(&event, &reference(namespace, uid, object), object).await;
    }
}

fn reference(namespace: &str, uid: &str, object: &ObjectRef) -> ObjectReference {
    ObjectReference {
        api_version: Some(althing_crds::API_VERSION.to_owned()),
        kind: Some(object.kind().to_owned()),
        name: Some(object.name().to_owned()),
        namespace: Some(namespace.to_owned()),
        uid: Some(uid.to_owned()),
        ..ObjectReference::default()
    }
}

/// The conditions whose changes are published as Events. `Reconciling` is omitted, because it would repeat `Ready` and
/// `Stalled`.
const PUBLISHED_CONDITIONS: [ConditionType; 14] = [
    ConditionType::Ready,
    ConditionType::Stalled,
    ConditionType::Disturbed,
    ConditionType::InSync,
    ConditionType::QuorumAtRisk,
    ConditionType::CertificatesValid,
    ConditionType::RestartPending,
    ConditionType::RenewalNeeded,
    ConditionType::VotedOut,
    ConditionType::Forked,
    ConditionType::WellKnownKey,
    ConditionType::KeysBackedUp,
    ConditionType::Suspended,
    ConditionType::LedgersBackedUp,
];

/// Returns the Events to publish when a status changes from `before` to `after`. `before` is `None` for a manifest's
/// first status.
fn transitions(before: Option<&ObjectStatus>, after: &ObjectStatus) -> Vec<Event> {
    let changed = |condition: &&Condition| {
        let old = before.and_then(|before| before.condition(condition.kind));
        match old {
            // Compare messages, because the voters are added to the message only after the removal was first reported.
            Some(old) if condition.kind == ConditionType::VotedOut => old.message != condition.message,
            Some(old) => old.status != condition.status || (is_abnormal(condition) && old.reason != condition.reason),
            // A new object gets events only for faults and for being ready.
            None => {
                (is_abnormal(condition) && condition.reason != Reason::Progressing)
                    || condition.kind == ConditionType::Suspended
                    || (condition.kind == ConditionType::Ready && condition.status == ConditionStatus::True)
            }
        }
    };
    let published = after
        .conditions
        .iter()
        .filter(|condition| PUBLISHED_CONDITIONS.contains(&condition.kind))
        .filter(changed);
    // A stalled object is reported as stalled, not as unready too.
    let is_stalled = after.is(ConditionType::Stalled);
    // A node that becomes ready and in sync at once gets one event.
    let became_ready = after.is(ConditionType::Ready) && !before.is_some_and(|it| it.is(ConditionType::Ready));
    let published = published.filter(|condition| match condition.kind {
        ConditionType::InSync => !(became_ready && condition.status == ConditionStatus::True),
        ConditionType::Ready => !is_stalled,
        ConditionType::Stalled => is_stalled,
        _ => true,
    });
    published.map(event).collect()
}

fn is_abnormal(condition: &Condition) -> bool {
    match condition.kind {
        ConditionType::Stalled
        | ConditionType::Disturbed
        | ConditionType::QuorumAtRisk
        | ConditionType::RestartPending
        | ConditionType::RenewalNeeded
        | ConditionType::Forked
        | ConditionType::WellKnownKey
        | ConditionType::CrashLoop
        | ConditionType::VotedOut => condition.status == ConditionStatus::True,
        ConditionType::Ready
        | ConditionType::CertificatesValid
        | ConditionType::LedgersBackedUp
        | ConditionType::KeysBackedUp => condition.status == ConditionStatus::False,
        ConditionType::InSync | ConditionType::Reconciling | ConditionType::Suspended => false,
    }
}

fn event(condition: &Condition) -> Event {
    let is_usual = matches!(condition.kind, ConditionType::Ready | ConditionType::RestartPending)
        && !matches!(condition.reason, Reason::UpgradeStopped | Reason::RestoreFailed);
    let type_ = if is_abnormal(condition) && !is_usual {
        EventType::Warning
    } else {
        EventType::Normal
    };
    Event {
        type_,
        reason: condition.reason.as_str().to_owned(),
        note: Some(truncate(&format!(
            "{:?}={:?}: {}",
            condition.kind, condition.status, condition.message
        ))),
        action: "Reconcile".to_owned(),
        secondary: None,
    }
}

/// Truncates `text` at a character boundary to fit into an Event's note (1,000 bytes).
pub(crate) fn truncate(text: &str) -> String {
    let mut end = text.len().min(NOTE_BYTES_MAX);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.get(..end).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use althing_planner::health::status::{NotReadyCause, Progress, StatusDetails, conditions, progress_conditions};
    use althing_planner::name::NodeName;
    use jiff::Timestamp;

    use super::*;

    fn status(progress: &Progress) -> ObjectStatus {
        ObjectStatus {
            object: ObjectRef::Node(NodeName::new("n").unwrap()),
            conditions: conditions(&progress_conditions(progress), &[], Some(1), Timestamp::UNIX_EPOCH),
            details: StatusDetails::default(),
        }
    }

    fn published(before: Option<&Progress>, after: &Progress) -> Vec<String> {
        let before = before.map(status);
        transitions(before.as_ref(), &status(after))
            .into_iter()
            .map(|event| event.reason)
            .collect()
    }

    #[test]
    fn in_sync_gets_an_event_only_when_the_node_was_ready_before() {
        let node = |progress: &Progress, in_sync| {
            let mut node = status(progress);
            let mut condition = node.conditions[0].clone();
            condition.kind = ConditionType::InSync;
            condition.status = in_sync;
            node.conditions.push(condition);
            node
        };
        let starting = Progress::Reconciling(NotReadyCause::new(Reason::ReferenceMissing, "x"));
        for (before, wanted) in [(starting, "Ready=True"), (Progress::Ready, "InSync=True")] {
            let events = transitions(
                Some(&node(&before, ConditionStatus::False)),
                &node(&Progress::Ready, ConditionStatus::True),
            );
            assert_eq!(events.len(), 1);
            assert!(events[0].note.as_ref().unwrap().starts_with(wanted));
        }
    }

    #[test]
    fn a_transition_is_reported_once_and_what_stays_is_not() {
        let waiting = Progress::Reconciling(NotReadyCause::new(Reason::ReferenceMissing, "x"));
        let wrong = Progress::Stalled(NotReadyCause::new(Reason::KeyMissing, "x"));
        assert_eq!(published(None, &waiting), ["ReferenceMissing"]);
        let starting = Progress::Reconciling(NotReadyCause::new(Reason::Progressing, "x"));
        assert!(published(None, &starting).is_empty());
        assert!(published(Some(&waiting), &waiting).is_empty());
        assert_eq!(published(Some(&waiting), &Progress::Ready), ["Done"]);
        assert!(published(Some(&Progress::Ready), &Progress::Ready).is_empty());
        assert_eq!(published(Some(&Progress::Ready), &wrong), ["KeyMissing"]);
    }
}
