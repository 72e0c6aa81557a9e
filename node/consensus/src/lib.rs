//! Consensus protocols as pure state machines. Hosts use the traits [`Protocol`] and [`Consensus`]; each protocol has its own folder.
//!
//! ```text
//!  network ──read_message──▶ Unverified ──────verify─────▶ Verified ──┐
//!  execution, vote log, timers, peers, transaction pool ──────────────┴▶ Input ──▶ step ──▶ Outputs
//!                                                                                            │
//!      vote log ◀─ Persist   network ◀─ Send (after: …)   ledger ◀─ Commit   sync ◀─ Fetch ◀─┘
//! ```
//!
//! Invariant: nothing here uses a clock, randomness, a socket, a disk, a thread or a runtime, and no output depends on
//! the order of a hash map. The same state and the same inputs give the same outputs, in the simulator as in the node.
//!
//! The rules are spec/ledger.md 3. The message rules of [`pbft`] are those of QBFT (Moniz, *The Istanbul BFT Consensus
//! Algorithm*, 2020, with the justified round changes of its section 4), the timer rules those of PBFT (Castro and
//! Liskov, OSDI 1999, section 4.5.2) as spec/ledger.md 3 bounds them. [`raft`] follows Ongaro, *Consensus: Bridging Theory and
//! Practice*, 2014, with the pre-vote of its section 9.6.

mod aura;
mod candidate;
mod candidates;
mod certificate;
mod domain;
mod input;
mod message;
mod output;
pub mod pbft;
mod protocol;
pub mod raft;
mod record;
mod recovery;
mod settings;
mod status;

use althing_types::genesis::ConsensusKind;
pub use althing_types::recovery::RecoveredHeight;
pub use aura::AuraProtocol;
pub use candidate::{BlockDecoder, BlockSummary, Candidate};
pub use domain::{Domains, open_envelope};
pub use input::{BuiltBlock, Head, Input, Now, Outcome, PersistId, Slot, Start, Timer, WorkReason};
pub use message::{BlockRole, FUTURE_HEIGHTS, Limits, MessageRefusal, Unverified, Verified};
pub use output::{Evidence, Output, Refusal, SignedTag, To};
pub use protocol::{CertificateError, Consensus, Protocol};
pub use record::{Record, VoteSequence};
pub use recovery::{Adoption, OtherBranch, RecoveryFacts};
pub use settings::Settings;
pub use status::ConsensusStatus;

/// Every protocol that the node runs.
pub const PROTOCOLS: &[&dyn Protocol] = &[&pbft::PbftProtocol, &raft::RaftProtocol, &AuraProtocol];

pub fn protocol_of(kind: ConsensusKind) -> &'static dyn Protocol {
    match kind {
        ConsensusKind::Pbft => &pbft::PbftProtocol,
        ConsensusKind::Raft => &raft::RaftProtocol,
        ConsensusKind::Aura => &AuraProtocol,
    }
}
