//! The consensus protocols PBFT, Raft and Aura, as pure state machines.
//!
//! A protocol lets the *sealers* (validators) of a group agree on one block for each height. The *host*, which is the
//! node or the simulator, drives it through the traits [`Protocol`] and [`Consensus`]: it passes in events and carries
//! out the actions that come back. The *vote log* is the durable record of what this node has signed, which keeps it
//! from contradicting itself after a restart.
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
//! # Modules
//!
//! - `protocol`, `input`, `output`, `settings` and `status` are the interface to the host.
//! - `message` defines the stages in which a peer's message is parsed and verified.
//! - `pbft`, `raft` and `aura` implement the protocols. Aura is PBFT on a fixed schedule.
//! - `candidate` and `candidates` hold proposed blocks, and `certificate` verifies that a quorum committed one.
//! - `record` defines the records of the vote log.
//! - `recovery` decides which recovery from a lost quorum a node follows, and `domain` binds signatures to it.
//!
//! # Sources
//!
//! The rules are specified in spec/ledger.md 3. The message rules of [`pbft`] are those of QBFT (Moniz, *The Istanbul
//! BFT Consensus Algorithm*, 2020, with the justified round changes of its section 4). Its timer rules are those of
//! PBFT (Castro and Liskov, OSDI 1999, section 4.5.2), within the bounds of the specification. [`raft`] follows Ongaro,
//! *Consensus: Bridging Theory and Practice*, 2014, with the pre-vote of its section 9.6.

mod aura;
mod candidate;
mod candidates;
mod certificate;
mod domain;
mod input;
mod message;
mod output;
mod pace;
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
pub use recovery::{Adoption, OtherBranch, RecoveryInputs};
pub use settings::Settings;
pub use status::ConsensusStatus;

/// Every protocol that the node runs.
pub const PROTOCOLS: &[&dyn Protocol] = &[&pbft::PbftProtocol, &raft::RaftProtocol, &AuraProtocol];

/// Returns the implementation of the given consensus protocol.
pub fn protocol_of(kind: ConsensusKind) -> &'static dyn Protocol {
    match kind {
        ConsensusKind::Pbft => &pbft::PbftProtocol,
        ConsensusKind::Raft => &raft::RaftProtocol,
        ConsensusKind::Aura => &AuraProtocol,
    }
}
