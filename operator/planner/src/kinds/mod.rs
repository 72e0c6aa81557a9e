//! Validation and planning for each kind of manifest, without any I/O.
//!
//! Each kind has a submodule with two steps. `validate` parses a spec into checked values. `plan` turns those into
//! *orders* (keys, certificates and signatures for the edge to create) and a result, such as `PlannedNode`, on which
//! dependent objects build. The other submodules have rules that several kinds share.
//!
//! A reference never leaves its namespace: every lookup goes through [`Context`], which holds one namespace. A missing
//! dependency makes an object wait ([`PlanError::Pending`]); only its own spec or a lost key stalls it
//! ([`PlanError::Stalled`]).

pub mod agency;
pub mod bridge;
pub mod certificate;
pub(crate) mod checkpoint;
pub mod console;
pub mod consortium;
pub mod duration;
pub mod edition;
pub mod group;
mod hsm_key;
pub mod inherited;
mod issuer;
pub mod key;
pub mod node;
pub(crate) mod own_nodes;
mod scheduling;
mod settings;
pub(crate) mod signer;
pub mod template;

use jiff::Timestamp;

use crate::health::status::{NotReadyCause, ObjectRef, Progress, Reason, StatusDetails};
use crate::manifest::NamespaceManifests;
use crate::name::ConsortiumName;
use crate::plan::{Identity, Observed, ObservedIdentity, Placement};

/// The input for planning one namespace: its manifests, its observed state, the nodes' addresses and the current time.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The manifests of all objects in the namespace.
    pub manifests: &'a NamespaceManifests,
    pub observed: &'a Observed,
    /// The addresses, ports and folders assigned to each local node.
    pub placement: &'a Placement,
    /// The current time. It is passed in because planning never reads a clock.
    pub now: Timestamp,
}

impl<'a> Context<'a> {
    /// Returns the public key, certificate and other material that was observed for an identity, if any.
    pub fn identity(&self, identity: &Identity) -> Option<&'a ObservedIdentity> {
        self.observed.keys.identities.get(identity)
    }

    /// Returns whether the identity is a certificate authority whose key is in a TLS Secret, where an outside issuer
    /// such as cert-manager may replace it. Every other key is generated once (ADR 0019).
    pub fn is_rekeyed_elsewhere(&self, identity: &Identity) -> bool {
        matches!(
            identity,
            Identity::ChainCa(_) | Identity::AgencyCa(_) | Identity::ReplacementCa(_)
        ) && self.identity(identity).is_some_and(|found| found.is_tls_pair)
    }

    /// Returns the data in the object's most recently written status, or `None` if it has no status.
    pub fn status_details(&self, object: &ObjectRef) -> Option<&'a StatusDetails> {
        self.observed
            .records
            .statuses
            .iter()
            .find(|status| status.object == *object)
            .map(|status| &status.details)
    }
}

/// The reason why the planning of an object cannot proceed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlanError {
    /// The object is waiting for something, such as a key or another object, and proceeds automatically once that
    /// exists.
    Pending(NotReadyCause),
    /// The object cannot proceed until a user corrects its spec or restores its key.
    Stalled(NotReadyCause),
}

impl PlanError {
    /// Creates a `PlanError::Pending`, for an object that proceeds automatically once the cause is gone.
    pub fn pending(reason: Reason, message: impl Into<String>) -> Self {
        Self::Pending(NotReadyCause::new(reason, message))
    }

    /// Creates a `PlanError::Stalled`, for a problem that a user must fix.
    pub fn stalled(reason: Reason, message: impl Into<String>) -> Self {
        Self::Stalled(NotReadyCause::new(reason, message))
    }

    /// Creates a `PlanError::Pending` which says that the object that `field` refers to does not exist yet. The message
    /// suggests one of the `existing` names if that is similar.
    fn missing<N: std::fmt::Display>(field: &str, kind: &str, name: &str, existing: impl Iterator<Item = N>) -> Self {
        let suggestion = crate::name::suggestion(name, existing);
        let text = format!("{field}: {kind} {name} is not declared yet{suggestion}");
        Self::pending(Reason::ReferenceMissing, text)
    }

    /// Creates a `PlanError::Pending` which says that the object that `field` refers to is not ready. That object's
    /// status gives the reason.
    fn not_ready(field: &str, kind: &str, name: impl std::fmt::Display) -> Self {
        let text = format!("{field}: {kind} {name} is not ready");
        Self::pending(Reason::DependencyNotReady, text)
    }

    /// Creates a `PlanError::Stalled` for an invalid field of a spec. The message names the field, the value found and
    /// the values accepted.
    pub fn field(field: &str, found: impl std::fmt::Display, accepted: &str) -> Self {
        Self::stalled(
            Reason::InvalidSpec,
            format!("{field}: found {found}; accepted: {accepted}"),
        )
    }

    /// Converts the reason into the state that the object's status reports: `Reconciling` or `Stalled`.
    pub fn progress(self) -> Progress {
        match self {
            Self::Pending(cause) => Progress::Reconciling(cause),
            Self::Stalled(cause) => Progress::Stalled(cause),
        }
    }
}

/// The result of a planning step: a value, or the reason why the object must wait or is stalled.
pub type Outcome<T> = Result<T, PlanError>;

/// Parses `spec.consortium` of an Agency or a Group as a name.
fn consortium_named(text: &str) -> Outcome<ConsortiumName> {
    ConsortiumName::new(text).map_err(|error| {
        PlanError::field(
            "spec.consortium",
            format!("{:?}", error.found),
            "the name of a Consortium",
        )
    })
}

/// Returns the state to report for a planning result: `Ready` on success, and otherwise `Reconciling` or `Stalled`.
pub fn progress<T>(outcome: &Outcome<T>) -> Progress {
    match outcome {
        Ok(_) => Progress::Ready,
        Err(error) => error.clone().progress(),
    }
}
