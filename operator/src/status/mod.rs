//! User-facing status: standard conditions, computed by pure functions.
//!
//! `Ready` means usable as far as this namespace decides; waiting for other namespaces is `InSync=False` with a reason. `Stalled` is set
//! only when the object's own spec must change; a dependency that does not exist *yet* gives `Reconciling` (spec/manifests.md 4).

mod reason;

use std::collections::BTreeMap;

use althing_crds::Kind;
use althing_crds::v1alpha1::{
    AgencyTrust, Attestation, BridgeSignerStatus, FactSource, NodeStoreStatus, PermissionStatus, Revocations,
    SignedWishes,
};
use althing_types::{Address, B256, NodeId};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

pub use self::reason::Reason;
use crate::governance::Change;
use crate::name::{self, AgencyName, GroupName, NodeName};

/// The types of conditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConditionType {
    /// This namespace's part is done.
    Ready,
    /// Work is under way or waits for something that is not there yet.
    Reconciling,
    /// This object's own spec must change.
    Stalled,
    /// Every certificate of the object is within its dates.
    CertificatesValid,
    /// One more failure stops the group.
    QuorumAtRisk,
    /// The chain agrees with the manifests; of a node: in sync and connected.
    InSync,
    /// A node works, and is to be restarted when the disruption rules allow it.
    RestartPending,
    /// A certificate comes to its end, and only a person can bring the next one.
    RenewalNeeded,
    /// A group has removed an own node against its manifest. The condition is absent otherwise.
    VotedOut,
    /// An own node holds two certified blocks of one height. The condition is absent otherwise.
    Forked,
    /// An account of a group's genesis has a published private key. The condition is absent otherwise.
    WellKnownKey,
    /// A bridge's agent reports a fault of others, which does not stop it. The condition is absent otherwise.
    Disturbed,
    /// The object's nodes are stopped on request; false while one has yet to stop. The condition is absent without such a request.
    Suspended,
    /// A node's container keeps ending, even if it runs at this moment. The condition is absent otherwise.
    CrashLoop,
}

/// Whether a condition holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConditionStatus {
    /// It does.
    True,
    /// It does not.
    False,
    /// It is not known.
    Unknown,
}

/// One condition of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    #[serde(rename = "type")]
    pub kind: ConditionType,
    /// Whether it holds.
    pub status: ConditionStatus,
    /// Why, for machines.
    pub reason: Reason,
    /// Why, for people; with what would change it.
    pub message: String,
    /// The generation of the spec it was computed from.
    pub observed_generation: Option<i64>,
    /// When the status last moved.
    pub last_transition_time: Timestamp,
}

/// Whether an object is ready, and the reason if it is not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum Progress {
    /// This namespace's part is done.
    Ready,
    /// It will go on by itself.
    Reconciling(Obstacle),
    /// The spec, or a lost key, needs a person.
    Stalled(Obstacle),
}

/// One thing in the way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Obstacle {
    /// For machines.
    pub reason: Reason,
    /// For people: where, what was found, what is accepted, what to do.
    pub message: String,
}

impl Obstacle {
    /// A message above 2 KiB loses its middle.
    pub fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self {
            reason,
            message: abridge(message.into()),
        }
    }
}

/// Keeps the first entries of a list for a status. Its length would otherwise be a product of several manifests' lists.
pub fn abridge_list(entries: impl ExactSizeIterator<Item = impl ToString>) -> Vec<String> {
    const ENTRIES_MAX: usize = 8;
    let rest = (entries.len() > ENTRIES_MAX).then(|| format!("and {} more", entries.len() - ENTRIES_MAX));
    entries
        .take(ENTRIES_MAX)
        .map(|entry| entry.to_string())
        .chain(rest)
        .collect()
}

/// Messages quote manifests, and every dependent object repeats them. The beginning names the field, and the end the remedy.
pub(crate) fn abridge(mut message: String) -> String {
    const KEPT_BYTES: usize = MESSAGE_BYTES_MAX / 2 - 8;
    if message.len() > MESSAGE_BYTES_MAX {
        let middle = message.floor_char_boundary(KEPT_BYTES)..message.floor_char_boundary(message.len() - KEPT_BYTES);
        message.replace_range(middle, " … ");
        message.shrink_to_fit();
    }
    message
}

/// A condition before its transition time is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConditionUpdate {
    /// Which condition.
    pub kind: ConditionType,
    /// Whether it holds.
    pub status: ConditionStatus,
    pub reason: Reason,
    /// Why, in words.
    pub message: String,
}

impl ConditionUpdate {
    /// A finding.
    pub fn new(kind: ConditionType, status: ConditionStatus, reason: Reason, message: impl Into<String>) -> Self {
        Self {
            kind,
            status,
            reason,
            message: abridge(message.into()),
        }
    }
}

/// The three conditions every object has.
pub fn progress_conditions(progress: &Progress) -> [ConditionUpdate; 3] {
    use ConditionStatus::{False, True};
    use ConditionType::{Ready, Reconciling, Stalled};
    let (ready, reconciling, stalled, obstacle) = match progress {
        Progress::Ready => (
            True,
            False,
            False,
            Obstacle::new(Reason::Done, "this namespace's part is done"),
        ),
        Progress::Reconciling(obstacle) => (False, True, False, obstacle.clone()),
        Progress::Stalled(obstacle) => (False, False, True, obstacle.clone()),
    };
    let side = |kind, status, idle: Reason| match status {
        True => ConditionUpdate::new(kind, True, obstacle.reason, obstacle.message.clone()),
        _ => ConditionUpdate::new(kind, False, idle, ""),
    };
    [
        ConditionUpdate::new(Ready, ready, obstacle.reason, obstacle.message.clone()),
        side(Reconciling, reconciling, Reason::Done),
        side(Stalled, stalled, Reason::NotStalled),
    ]
}

/// Turns findings into conditions: `lastTransitionTime` moves only when the status does.
pub fn conditions(
    updates: &[ConditionUpdate],
    before: &[Condition],
    generation: Option<i64>,
    now: Timestamp,
) -> Vec<Condition> {
    let mut conditions: Vec<Condition> = updates
        .iter()
        .map(|update| {
            let old = before
                .iter()
                .find(|old| old.kind == update.kind && old.status == update.status);
            Condition {
                kind: update.kind,
                status: update.status,
                reason: update.reason,
                message: update.message.clone(),
                observed_generation: generation,
                last_transition_time: old.map_or(now, |old| old.last_transition_time),
            }
        })
        .collect();
    conditions.sort_by_key(|condition| condition.kind);
    conditions
}

/// The status of one object: its conditions and the public facts about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectStatus {
    pub object: ObjectRef,
    /// Its conditions, in the order of [`ConditionType`].
    pub conditions: Vec<Condition>,
    /// The status fields other than conditions.
    pub facts: StatusFacts,
}

/// The longest message of a condition.
const MESSAGE_BYTES_MAX: usize = 2048;

impl ObjectStatus {
    /// Adds to `Ready` a note about a part of the manifest that is not in force. The note does not change whether it is true.
    pub fn add_note(&mut self, note: &str) {
        match self.conditions.iter_mut().find(|it| it.kind == ConditionType::Ready) {
            Some(ready) if ready.reason == Reason::Done => {
                (ready.reason, ready.message) = (Reason::PartlyApplied, abridge(note.to_owned()))
            }
            Some(ready) => ready.message = abridge(std::mem::take(&mut ready.message) + "; " + note),
            None => {}
        }
    }

    /// The notes of an object that is ready; those of another are a part of its obstacle.
    pub fn notes(&self) -> Option<&str> {
        let ready = self.condition(ConditionType::Ready)?;
        (ready.reason == Reason::PartlyApplied).then_some(ready.message.as_str())
    }

    /// The condition of this type.
    pub fn condition(&self, kind: ConditionType) -> Option<&Condition> {
        self.conditions.iter().find(|condition| condition.kind == kind)
    }

    /// Whether the condition of this type holds.
    pub fn is(&self, kind: ConditionType) -> bool {
        self.condition(kind)
            .is_some_and(|condition| condition.status == ConditionStatus::True)
    }
}

macro_rules! object_ref {
    ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
        /// One object of one namespace.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum ObjectRef {
            $($kind(name::$name),)*
        }

        impl ObjectRef {
            /// The object of a kind and a name; none if that is no name.
            pub fn of(kind: Kind, name: &str) -> Option<Self> {
                match kind {
                    $(Kind::$kind => name::$name::new(name).ok().map(Self::$kind),)*
                }
            }

            pub fn name(&self) -> &str {
                match self {
                    $(Self::$kind(name) => name.as_str(),)*
                }
            }
        }

        impl From<&ObjectRef> for Kind {
            fn from(object: &ObjectRef) -> Self {
                match object {
                    $(ObjectRef::$kind(_) => Self::$kind,)*
                }
            }
        }
    };
}
althing_crds::kinds!(object_ref);

impl ObjectRef {
    /// The object of a kind, as manifests write it, and a name; none where there is no such kind or it is no name.
    pub fn new(kind: &str, name: &str) -> Option<Self> {
        Self::of(Kind::named(kind)?, name)
    }

    /// Its kind, as manifests write it.
    pub fn kind(&self) -> &'static str {
        Kind::from(self).as_str()
    }
}

impl std::fmt::Display for ObjectRef {
    /// `Kind/name`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.kind(), self.name())
    }
}

/// Public facts of an object. No private key is ever among them (spec/safety.md 3).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StatusFacts {
    /// Node: its identity. Kept once known: another key under the same name is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<NodeId>,
    /// Node: the image or program that it runs, or ran last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// Node: the one before its last upgrade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_image: Option<String>,
    /// Node: where its ledgers are. Kept while it does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<NodeStoreStatus>,
    /// Node: the time of its groups' oldest last good backup. Kept while it does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_backup_time: Option<Timestamp>,
    /// Agency: its account. Kept once known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_account: Option<Address>,
    /// Consortium, Agency: the certificate that signs now; Node: its certificate, of somebody else's node as it was accepted
    /// last; in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// Consortium: SHA-256 of that certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// Consortium: every trusted chain certificate, in PEM. Output only: trust is never read from a status.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trusted: Vec<String>,
    /// Consortium: the registrar's list, signed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocations: Option<Revocations>,
    /// Consortium, Agency, Node: the end of the certificate; of several, the first end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<Timestamp>,
    /// Agency, Node: own, the signature over its public facts as they are; somebody else's, the newest that was accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
    /// Agency, Node: where the facts in force came from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<FactSource>,
    /// Agency: the number of its newest travelling bundle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bundle: Option<i64>,
    /// Agency of a partner: its requests, where its facts came from peers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub asks: Vec<SignedWishes>,
    /// Consortium: the agencies with a stored bundle and no manifest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_agencies: Vec<String>,
    /// Agency: own, what its running nodes trust and show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// Agency: own, the certificate of its client authority in PEM, where it has one: what clients trust its nodes' listeners by.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_authority: Option<String>,
    /// Node: where others dial it; of somebody else's node as it was accepted last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Group: the own agencies' signatures over the genesis hash.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attestations: BTreeMap<AgencyName, Attestation>,
    /// The checkpoints that those attestations cover.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub checkpoints: BTreeMap<AgencyName, String>,
    /// Group: what own agencies without a seat ask for, signed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub wishes: BTreeMap<AgencyName, SignedWishes>,
    /// Agency: what the registrar is to sign, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_signing_request: Option<String>,
    /// Agency: SHA-256 of the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub csr_fingerprint: Option<String>,
    /// Group: the hash of the canonical genesis document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub genesis_hash: Option<B256>,
    /// Group: the sealers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sealers: Vec<NodeId>,
    /// Group: the observers this namespace knows of.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observers: Vec<NodeId>,
    /// Group: the own nodes that it has removed against the manifest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voted_out: Vec<NodeName>,
    /// Agency of a partner: the newest accepted sequence of each of its Nodes, also of deleted ones.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub node_sequences: BTreeMap<String, i64>,
    /// Group: the agencies or accounts that voted for those removals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voted_out_by: Vec<String>,
    /// Group: whether it has had an archive node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_archive_node: bool,
    /// Group: how many sealers may fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults_tolerated: Option<u32>,
    /// Group: the permissions in force.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub permissions: Vec<PermissionStatus>,
    /// Group: the changes that are open on the chain, or declared and not so.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// Node: the groups it takes part in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<GroupName>,
    /// Node: the identifier of the rule that blocks its restart or eviction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
    /// Bridge: the accounts of its signers, and the state of the own agents. An own account is kept once known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signers: Vec<BridgeSignerStatus>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn an_object_is_found_by_its_kind_and_name_and_by_no_other() {
        for kind in Kind::ALL.iter().map(|kind| kind.as_str()) {
            let object = ObjectRef::new(kind, "a-0").unwrap();
            assert_eq!((object.kind(), object.name()), (kind, "a-0"));
            assert_eq!(object.to_string(), format!("{kind}/a-0"));
        }
        assert_eq!(ObjectRef::new("Pod", "a-0"), None);
        assert_eq!(ObjectRef::new("Node", "A 0"), None);
    }

    #[test]
    fn the_transition_time_moves_only_when_the_status_moves() {
        let waiting = |message: &str| {
            progress_conditions(&Progress::Reconciling(Obstacle::new(Reason::ReferenceMissing, message)))
        };
        let first = conditions(&waiting("one"), &[], Some(1), at(10));
        let second = conditions(&waiting("two"), &first, Some(2), at(20));
        assert!(
            second
                .iter()
                .all(|c| c.last_transition_time == at(10) && c.observed_generation == Some(2))
        );
        assert_eq!(second[0].message, "two");
        let third = conditions(&progress_conditions(&Progress::Ready), &second, Some(2), at(30));
        let moved: Vec<_> = third.iter().map(|c| c.last_transition_time == at(30)).collect();
        assert_eq!(
            moved,
            [true, true, false],
            "Ready and Reconciling moved, Stalled was and is False"
        );
    }

    #[test]
    fn ready_reconciling_and_stalled_never_hold_together() {
        let obstacle = || Obstacle::new(Reason::InvalidSpec, "x");
        for progress in [
            Progress::Ready,
            Progress::Reconciling(obstacle()),
            Progress::Stalled(obstacle()),
        ] {
            let holding = progress_conditions(&progress)
                .iter()
                .filter(|f| f.status == ConditionStatus::True)
                .count();
            assert_eq!(holding, 1, "{progress:?}");
        }
    }
}
