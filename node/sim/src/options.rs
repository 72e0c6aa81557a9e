//! The options of a run.

use althing_consensus::Protocol;
use althing_consensus::pbft::{Faults, PbftProtocol};

use crate::suite::Crypto;

/// A mistake planted to see that it is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlantedBug {
    /// The quorum is one too small.
    QuorumTooSmall,
    /// Locks never reach the disk.
    LockNotPersisted,
    /// Every signature holds.
    SignatureUnchecked,
    /// Views already left are answered.
    StaleView,
    /// A new view needs no justification.
    UnjustifiedView,
    /// The body of a block is not compared with its header.
    BodyUnchecked,
}

impl PlantedBug {
    /// All of them.
    pub const ALL: [Self; 6] = [
        Self::QuorumTooSmall,
        Self::LockNotPersisted,
        Self::SignatureUnchecked,
        Self::StaleView,
        Self::UnjustifiedView,
        Self::BodyUnchecked,
    ];
}

/// How to run.
#[derive(Clone, Debug)]
pub struct Options {
    /// Liars and planted mistakes exist for PBFT only.
    pub protocol: &'static dyn Protocol,

    /// The suite and the keys.
    pub crypto: Crypto,
    /// A planted mistake.
    pub planted: Option<PlantedBug>,
    /// Whether to keep the trace's lines.
    pub trace: bool,
    /// How far the wall clock of one identity is off, in milliseconds, while no other one has a fault.
    pub clock_off_ms: Option<i64>,
}

impl Options {
    /// The cheap suite, no mistake, no lines.
    pub fn toy() -> Self {
        Self {
            protocol: &PbftProtocol,
            crypto: Crypto::toy(),
            planted: None,
            trace: false,
            clock_off_ms: None,
        }
    }

    pub(crate) fn faults(&self) -> Faults {
        Faults {
            quorum_too_small: self.planted == Some(PlantedBug::QuorumTooSmall),
            stale_view: self.planted == Some(PlantedBug::StaleView),
            unjustified_view: self.planted == Some(PlantedBug::UnjustifiedView),
        }
    }
}
