//! The pure parts of the controllers: validate turns a spec and observations into checked values; plan turns those into steps, files,
//! processes and facts.
//!
//! A reference never leaves its namespace: every lookup goes through [`Context`], which holds one namespace. A missing dependency makes an
//! object wait ([`Hold::Pending`]); only its own spec or a lost key stalls it ([`Hold::Stalled`]).

pub mod agency;
pub mod attestation;
pub mod bridge;
pub mod certificate;
mod checkpoint;
pub mod claims;
pub mod consortium;
pub mod duration;
pub mod edition;
pub mod group;
pub mod inherited;
pub mod key;
pub mod node;
mod settings;
pub mod template;

use jiff::Timestamp;

use crate::manifest::NamespaceManifests;
use crate::name::ConsortiumName;
use crate::plan::{Identity, Observed, ObservedIdentity, Placement};
use crate::status::{ObjectRef, Obstacle, Progress, Reason, StatusFacts};

/// The input of every controller.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The objects of the namespace.
    pub manifests: &'a NamespaceManifests,
    pub observed: &'a Observed,
    /// The endpoints of the own nodes.
    pub placement: &'a Placement,
    /// The time.
    pub now: Timestamp,
}

impl<'a> Context<'a> {
    pub fn identity(&self, identity: &Identity) -> Option<&'a ObservedIdentity> {
        self.observed.identities.get(identity)
    }

    /// Whether an authority's key is in a TLS Secret, whose issuer may replace it. Every other key is made once (ADR 0092).
    pub fn is_rekeyed_elsewhere(&self, identity: &Identity) -> bool {
        matches!(identity, Identity::ChainCa(_) | Identity::AgencyCa(_))
            && self.identity(identity).is_some_and(|found| found.is_tls_pair)
    }

    /// The facts written last about an object.
    pub fn facts(&self, object: &ObjectRef) -> Option<&'a StatusFacts> {
        self.observed
            .statuses
            .iter()
            .find(|status| status.object == *object)
            .map(|status| &status.facts)
    }
}

/// Why an object does not go on now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hold {
    /// It goes on by itself when something is there.
    Pending(Obstacle),
    /// A person must change something.
    Stalled(Obstacle),
}

impl Hold {
    /// It waits.
    pub fn pending(reason: Reason, message: impl Into<String>) -> Self {
        Self::Pending(Obstacle::new(reason, message))
    }

    pub fn stalled(reason: Reason, message: impl Into<String>) -> Self {
        Self::Stalled(Obstacle::new(reason, message))
    }

    /// The object that `field` refers to does not exist yet.
    fn missing(field: &str, kind: &str, name: impl std::fmt::Display) -> Self {
        let text = format!("{field}: {kind} {name} is not in this namespace yet");
        Self::pending(Reason::ReferenceMissing, text)
    }

    /// The object that `field` refers to is not ready; its own status gives the reason.
    fn not_ready(field: &str, kind: &str, name: impl std::fmt::Display) -> Self {
        let text = format!("{field}: {kind} {name} is not ready");
        Self::pending(Reason::DependencyNotReady, text)
    }

    /// A field of the spec is wrong.
    pub fn field(field: &str, found: impl std::fmt::Display, accepted: &str) -> Self {
        Self::stalled(
            Reason::InvalidSpec,
            format!("{field}: found {found}; accepted: {accepted}"),
        )
    }

    /// The progress it amounts to.
    pub fn progress(self) -> Progress {
        match self {
            Self::Pending(obstacle) => Progress::Reconciling(obstacle),
            Self::Stalled(obstacle) => Progress::Stalled(obstacle),
        }
    }
}

/// A value, or why there is none now.
pub type Outcome<T> = Result<T, Hold>;

/// `spec.consortium` of an Agency or a Group.
fn consortium_named(text: &str) -> Outcome<ConsortiumName> {
    ConsortiumName::new(text).map_err(|error| {
        Hold::field(
            "spec.consortium",
            format!("{:?}", error.found),
            "the name of a Consortium",
        )
    })
}

/// The progress of a finished or held object.
pub fn progress<T>(outcome: &Outcome<T>) -> Progress {
    match outcome {
        Ok(_) => Progress::Ready,
        Err(hold) => hold.clone().progress(),
    }
}
