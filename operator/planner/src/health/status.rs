//! User-facing status: standard conditions, computed by pure functions.
//!
//! `Ready` means usable as far as this namespace decides; waiting for other namespaces is `InSync=False` with a reason. `Stalled` is set
//! only when the object's own spec must change; a dependency that does not exist *yet* gives `Reconciling` (spec/manifests.md 4).

use std::collections::BTreeMap;

use althing_crds::Kind;
use althing_crds::v1alpha1::{
    AgencyTolerance, AgencyTrust, Attestation, BridgeSignerStatus, NodeStoreStatus, PermissionStatus, PublicDataSource,
    Revocations, SignedRequests,
};
use althing_types::{Address, B256, NodeId};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

pub use super::catalogue::Reason;
use crate::governance::Change;
use crate::name::{self, AgencyName, GroupName, NodeName};

/// The types of Kubernetes condition that the operator reports on its objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConditionType {
    /// The object is usable as far as this namespace is responsible. It may still be waiting for other namespaces.
    Ready,
    /// The operator is working on the object, or is waiting for a dependency that does not exist yet.
    Reconciling,
    /// The operator cannot make progress until a person acts, usually by changing the object's spec.
    Stalled,
    /// Every certificate of the object is within its validity period.
    CertificatesValid,
    /// One more failure would cost the group its quorum.
    QuorumAtRisk,
    /// For a Group, the chain agrees with the manifests. For a Node, it is in sync and connected.
    InSync,
    /// A node works, and is to be restarted when the disruption rules allow it.
    RestartPending,
    /// A certificate is nearing expiry, and a person must supply its replacement.
    RenewalNeeded,
    /// A group has removed a local node although the manifest declares it a member. The condition is absent otherwise.
    VotedOut,
    /// A local node has two different certified blocks at the same height. The condition is absent otherwise.
    Forked,
    /// An account of a group's genesis has a published private key. The condition is absent otherwise.
    WellKnownKey,
    /// A node or a bridge's agent reports a fault that does not stop its work. The condition is absent otherwise.
    Disturbed,
    /// The object's nodes are stopped on request; false while one has yet to stop. The condition is absent without such a request.
    Suspended,
    /// A node's container exits repeatedly, even if it is running at the moment. The condition is absent otherwise.
    CrashLoop,
    /// The target has a backup of the namespace's present keys and records. Only a Consortium with `spec.backup` has it.
    KeysBackedUp,
    /// Every ledger of a node has a recent backup, and no last attempt has failed. The condition is absent without
    /// `spec.backup`.
    LedgersBackedUp,
}

/// Whether a condition holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConditionStatus {
    /// The condition holds.
    True,
    /// The condition does not hold.
    False,
    /// The operator cannot tell whether the condition holds.
    Unknown,
}

/// A Kubernetes-style condition in an object's status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    #[serde(rename = "type")]
    pub kind: ConditionType,
    /// Whether the condition is true, false or unknown.
    pub status: ConditionStatus,
    /// The machine-readable reason for the condition's status.
    pub reason: Reason,
    /// A human-readable explanation of the status, including what would change it.
    pub message: String,
    /// The generation of the spec from which the condition was computed.
    pub observed_generation: Option<i64>,
    /// The time at which the condition's `status` last changed.
    pub last_transition_time: Timestamp,
}

/// Whether an object is ready, and the reason if it is not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum Progress {
    /// All work on the object that this namespace is responsible for is done.
    Ready,
    /// The object is not ready yet, but reconciliation continues without intervention.
    Reconciling(NotReadyCause),
    /// Reconciliation cannot continue until a person acts, for example by fixing the spec or restoring a lost key.
    Stalled(NotReadyCause),
}

/// The reason why an object is not ready, as a code and a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NotReadyCause {
    /// The machine-readable reason why the object is not ready.
    pub reason: Reason,
    /// A human-readable explanation: where the problem is, what was found, what is accepted and what to do.
    pub message: String,
}

impl NotReadyCause {
    /// Creates a cause from its code and message. A message longer than 2 KiB is shortened by cutting out its middle.
    pub fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self {
            reason,
            message: abridge(message.into()),
        }
    }
}

/// Returns the first eight entries as strings, followed by "and N more" if there are others. This bounds status
/// messages, whose length could otherwise be the product of several manifests' list lengths.
pub fn abridge_list(entries: impl ExactSizeIterator<Item = impl ToString>) -> Vec<String> {
    const ENTRIES_MAX: usize = 8;
    let rest = (entries.len() > ENTRIES_MAX).then(|| format!("and {} more", entries.len() - ENTRIES_MAX));
    entries
        .take(ENTRIES_MAX)
        .map(|entry| entry.to_string())
        .chain(rest)
        .collect()
}

/// Shortens a message to at most `MESSAGE_BYTES_MAX` by cutting out its middle, since the start names the field and the
/// end gives the remedy. The limit is needed because messages quote manifests, and every dependent object repeats them.
pub(crate) fn abridge(mut message: String) -> String {
    const KEPT_BYTES: usize = MESSAGE_BYTES_MAX / 2 - 8;
    if message.len() > MESSAGE_BYTES_MAX {
        let middle = message.floor_char_boundary(KEPT_BYTES)..message.floor_char_boundary(message.len() - KEPT_BYTES);
        message.replace_range(middle, " … ");
        message.shrink_to_fit();
    }
    message
}

/// A newly computed condition that does not yet have a transition time or an observed generation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConditionUpdate {
    /// The type of the condition to set.
    pub kind: ConditionType,
    /// Whether the condition is true, false or unknown.
    pub status: ConditionStatus,
    pub reason: Reason,
    /// A human-readable explanation of the condition's status.
    pub message: String,
}

impl ConditionUpdate {
    /// Creates a condition update, shortening a message longer than 2 KiB.
    pub fn new(kind: ConditionType, status: ConditionStatus, reason: Reason, message: impl Into<String>) -> Self {
        Self {
            kind,
            status,
            reason,
            message: abridge(message.into()),
        }
    }
}

/// Converts an object's progress into its `Ready`, `Reconciling` and `Stalled` conditions, exactly one of which is
/// true.
pub fn progress_conditions(progress: &Progress) -> [ConditionUpdate; 3] {
    use ConditionStatus::{False, True};
    use ConditionType::{Ready, Reconciling, Stalled};
    let (ready, reconciling, stalled, cause) = match progress {
        Progress::Ready => (
            True,
            False,
            False,
            NotReadyCause::new(Reason::Done, "your part is done"),
        ),
        Progress::Reconciling(cause) => (False, True, False, cause.clone()),
        Progress::Stalled(cause) => (False, False, True, cause.clone()),
    };
    let side = |kind, status, idle: Reason| match status {
        True => ConditionUpdate::new(kind, True, cause.reason, cause.message.clone()),
        _ => ConditionUpdate::new(kind, False, idle, ""),
    };
    [
        ConditionUpdate::new(Ready, ready, cause.reason, cause.message.clone()),
        side(Reconciling, reconciling, Reason::Done),
        side(Stalled, stalled, Reason::NotStalled),
    ]
}

/// Converts `updates` into conditions sorted by type. A condition keeps its `lastTransitionTime` from `before` unless
/// its status has changed.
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

/// The status of one object: its conditions and the public data about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectStatus {
    pub object: ObjectRef,
    /// The object's conditions, in the order of [`ConditionType`].
    pub conditions: Vec<Condition>,
    /// The status fields other than conditions. State directories store them under the key `facts`.
    #[serde(rename = "facts")]
    pub details: StatusDetails,
}

/// The maximum length of a condition's message, in bytes.
const MESSAGE_BYTES_MAX: usize = 2048;

impl ObjectStatus {
    /// Adds a note to the message of the `Ready` condition about a part of the manifest that is not in force. The
    /// condition's status does not change.
    pub fn add_note(&mut self, note: &str) {
        match self.conditions.iter_mut().find(|it| it.kind == ConditionType::Ready) {
            Some(ready) if ready.reason == Reason::Done => {
                ready.reason = Reason::PartlyApplied;
                ready.message = abridge(note.to_owned());
            }
            Some(ready) => ready.message = abridge(std::mem::take(&mut ready.message) + "; " + note),
            None => {}
        }
    }

    /// Returns the notes about parts of a ready object's manifest that are not in force, if any. For an object that is
    /// not ready, the notes are part of the `Ready` message and this returns `None`.
    pub fn notes(&self) -> Option<&str> {
        let ready = self.condition(ConditionType::Ready)?;
        (ready.reason == Reason::PartlyApplied).then_some(ready.message.as_str())
    }

    /// Returns the notes that were added to the `Ready` message of an object that is being reconciled, if any.
    pub fn notes_while_waiting(&self) -> Option<&str> {
        let cause = &self.condition(ConditionType::Reconciling)?.message;
        let ready = self.condition(ConditionType::Ready)?;
        ready.message.strip_prefix(cause)?.strip_prefix("; ")
    }

    /// Returns the condition of type `kind`, if the object has one.
    pub fn condition(&self, kind: ConditionType) -> Option<&Condition> {
        self.conditions.iter().find(|condition| condition.kind == kind)
    }

    /// Returns whether the condition of type `kind` is present and true.
    pub fn is(&self, kind: ConditionType) -> bool {
        self.condition(kind)
            .is_some_and(|condition| condition.status == ConditionStatus::True)
    }
}

macro_rules! object_ref {
    ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
        /// Identifies an object within a namespace by its kind and name.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum ObjectRef {
            $($kind(name::$name),)*
        }

        impl ObjectRef {
            /// Creates a reference to an object. Returns `None` if `name` is not a valid name for `kind`.
            pub fn of(kind: Kind, name: &str) -> Option<Self> {
                match kind {
                    $(Kind::$kind => name::$name::new(name).ok().map(Self::$kind),)*
                }
            }

            /// Returns the object's name, without its kind.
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
    /// Creates a reference from a kind as spelt in manifests, such as `Node`, and a name. Returns `None` if the kind is
    /// unknown or the name is invalid.
    pub fn new(kind: &str, name: &str) -> Option<Self> {
        Self::of(Kind::named(kind)?, name)
    }

    /// Returns the object's kind as spelt in manifests, such as `Node`.
    pub fn kind(&self) -> &'static str {
        Kind::from(self).as_str()
    }
}

impl std::fmt::Display for ObjectRef {
    /// Formats the reference as `Kind/name`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.kind(), self.name())
    }
}

/// The status fields of all manifest kinds, other than conditions. Each kind uses a subset. They never include a
/// private key (spec/safety.md 3).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StatusDetails {
    /// A Node's nodeID. It is kept once known, so that another key under the same name is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<NodeId>,
    /// The image or program that a Node runs, or last ran.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The image or program that a Node ran before its last upgrade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_image: Option<String>,
    /// Whether a Node's ledgers are in an external database, or moving into or out of one. The value is kept while the
    /// node does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<NodeStoreStatus>,
    /// The time of a Node's last successful backup, taking the oldest among its groups. The value is kept while the
    /// node does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_backup_time: Option<Timestamp>,
    /// The time of the last successful verification of a Node's backups in its present target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_verified_time: Option<Timestamp>,
    /// The schedule on which a Node's backups are verified ([`crate::backup::verification`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verification: Option<althing_crds::v1alpha1::VerificationStatus>,
    /// The account with which an Agency votes. It is kept once known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_account: Option<Address>,
    /// The object's certificate in PEM. For a Consortium or Agency, it is the one that currently signs. For an external
    /// Node, it is the one last accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// The number of a local Agency's governance key, or `None` for its first key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_key: Option<i64>,
    /// The accounts of an Agency's replaced governance keys, from the oldest to the newest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_accounts: Vec<Address>,
    /// The unverified signing requests and certificates that claim a new governance key for an external Agency, in PEM.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub announced_keys: Vec<String>,
    /// The number of the CA key in a local Agency's `certificate`, or `None` for its first key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_key: Option<i64>,
    /// The number of the CA key that is to replace a local Agency's present one, if there is a replacement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_ca_key: Option<i64>,
    /// The value of a local Agency's `spec.caKey` for which a new key is generated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unused_ca_key: Option<i64>,
    /// The state of the key backups that a Consortium declares. The edge fills it in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_backup: Option<althing_crds::v1alpha1::KeyBackupStatus>,
    /// For an Agency or Consortium with an HSM, where each of its keys is, by the key's name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub keys: BTreeMap<String, String>,
    /// The SHA-256 fingerprint of a Consortium's current chain (root) certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// All chain (root) certificates that a Consortium trusts, in PEM. This is output
    /// only: trust is never read from a status.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trusted: Vec<String>,
    /// A Consortium's revocation list, signed by the registrar (the consortium's root CA).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocations: Option<Revocations>,
    /// The revocation list that is in force for a Consortium, and which of its entries still wait for a vote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_revocations: Option<althing_crds::v1alpha1::AcceptedRevocations>,
    /// The expiry time of the certificate of a Consortium, Agency or Node. With several certificates, it is the
    /// earliest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_not_after: Option<Timestamp>,
    /// The agency's signature over the public data (such as certificates and addresses) of an Agency or Node. For a
    /// local object it covers the current data; for one from another namespace it is the newest accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation: Option<Attestation>,
    /// Whether the certificate and other public data in use for an Agency or Node came from its manifest or from gossip
    /// between nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<PublicDataSource>,
    /// The sequence number of an Agency's newest gossiped bundle of public data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bundle: Option<i64>,
    /// The governance changes that an Agency from another namespace requests, if its data came from gossip between
    /// nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub asks: Vec<SignedRequests>,
    /// The offers of an Agency from another namespace to open a private group with a local agency.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub offers: Vec<althing_crds::v1alpha1::ReceivedOffer>,
    /// The agencies of a Consortium for which a bundle of public data is stored but no manifest exists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_agencies: Vec<String>,
    /// For a local Agency, hashes of the root certificates that its running nodes trust and of the agency certificate
    /// that they present.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<AgencyTrust>,
    /// For an Agency, the governance account's signature over its CA key, in hex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_proof: Option<String>,
    /// For a Node, the signature of its key over its agency's governance account, in hex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_proof: Option<String>,
    /// The certificate of a local Agency's CA for clients in PEM. Clients use it to verify
    /// the nodes' RPC listeners.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_authority: Option<String>,
    /// A local Agency's client keys and revocations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<althing_crds::v1alpha1::AccessRecord>,
    /// The digest of the access policy that a local Agency's nodes should enforce.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_digest: Option<althing_types::B256>,
    /// The address at which peers connect to a Node. For an external Node, it is the one last accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Each local agency's signature over a Group's genesis hash.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attestations: BTreeMap<AgencyName, Attestation>,
    /// For a Group, the checkpoint (trusted block) that each local agency has signed together with the genesis hash in
    /// `attestations`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub checkpoints: BTreeMap<AgencyName, String>,
    /// For a Group, the signed change requests of local agencies that have no committee seat.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub requests: BTreeMap<AgencyName, SignedRequests>,
    /// An Agency's certificate signing request for the registrar (the consortium's root CA), in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_signing_request: Option<String>,
    /// The SHA-256 fingerprint of an Agency's certificate signing request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub csr_fingerprint: Option<String>,
    /// The hash of a Group's canonical genesis document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub genesis_hash: Option<B256>,
    /// The nodeIDs of a Group's sealers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sealers: Vec<NodeId>,
    /// The nodeIDs of a Group's observers, as far as this namespace knows them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observers: Vec<NodeId>,
    /// The local nodes that a Group has removed although the manifest declares them members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voted_out: Vec<NodeName>,
    /// For an external Agency, the highest accepted attestation sequence number of each of its Nodes, including deleted
    /// ones.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub node_sequences: BTreeMap<String, i64>,
    /// The agencies or accounts that voted to remove the local nodes in `voted_out` from a Group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voted_out_by: Vec<String>,
    /// Whether a Group has ever had an archive node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_archive_node: bool,
    /// The accounts of a Group's relayers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub relayers: Vec<althing_crds::v1alpha1::RelayerStatus>,
    /// The number of recoveries from a lost quorum that a Group's chain has recorded, or `None` if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recoveries: Option<u32>,
    /// The number of a Group's sealers that can fail without stopping it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults_tolerated: Option<u32>,
    /// The protocol version in force on a Group's chain. The value is kept while no node answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocol_version: Option<u32>,
    /// What single agencies can do to a Group. The value is kept while no node answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerance: Option<AgencyTolerance>,
    /// The read, send and deploy permissions in force in a Group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub permissions: Vec<PermissionStatus>,
    /// A Group's governance changes: those open on the chain, and those declared but not open.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// The groups in which a Node takes part, or any node of an external Agency.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<GroupName>,
    /// The identifier of the disruption rule that blocks a Node's restart or eviction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
    /// The accounts of a Bridge's signers, and the state of its local agents. A local agent's account is
    /// kept once known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signers: Vec<BridgeSignerStatus>,
}

impl StatusDetails {
    /// Returns whether a Group's status has ever recorded the chain's state, from nodes that had reached their checkpoint.
    /// Until then, its sealers are merely those of the genesis.
    pub(crate) const fn has_chain_state(&self) -> bool {
        self.protocol_version.is_some()
    }
}

/// Returns how far a group is with its genesis snapshot, given each member's height and its own report of that. The member with
/// the most blocks decides. Among those, the longest report is taken, because it also says what is wrong with a backup target.
pub fn snapshot_progress<'a>(members: impl Iterator<Item = (Option<u64>, Option<&'a str>)>) -> Option<&'a str> {
    members
        .max_by_key(|(height, progress)| (*height, progress.map(str::len)))?
        .1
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
            progress_conditions(&Progress::Reconciling(NotReadyCause::new(
                Reason::ReferenceMissing,
                message,
            )))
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
        let cause = || NotReadyCause::new(Reason::InvalidSpec, "x");
        for progress in [
            Progress::Ready,
            Progress::Reconciling(cause()),
            Progress::Stalled(cause()),
        ] {
            let holding = progress_conditions(&progress)
                .iter()
                .filter(|f| f.status == ConditionStatus::True)
                .count();
            assert_eq!(holding, 1, "{progress:?}");
        }
    }
}
