//! PBFT, the Byzantine fault tolerant protocol. It decides one height at a time.
//!
//! Each attempt at a height is a *view*, with one leader and three phases: PROPOSE, PREPARE and COMMIT. A sealer that
//! sees a quorum of PREPAREs is *locked* on that block. If a view fails, each sealer sends a ROUND-CHANGE that names
//! its lock, and the next leader must propose the block of the highest lock. Of n sealers, f may be faulty.
//!
//! ```text
//!  leader (view + height) mod n      Build ─▶ PROPOSE ─┐
//!  every sealer                                        ▼
//!        Execute ─▶ valid ─▶ PREPARE ─▶ quorum ─▶ COMMIT ─▶ quorum ─▶ Commit, height + 1, view 0
//!             └─▶ invalid ┐                 └─ locked: certificate and block
//!        round timer ─────┴▶ ROUND-CHANGE(view + 1, highest lock) ─▶ quorum ─▶ the leader of that view proposes
//!                                                  └─ f + 1 of a higher view: jump there
//! ```
//!
//! `schedule` has the few rules in which Aura differs: its leader follows from the parent's time, and proposes by the
//! clock.
//!
//! A step records one input in the state and then applies the rules until none applies. Each rule reads only the state,
//! so it cannot be missed because messages arrived in an unexpected order.

mod behind;
mod certificate;
mod commit;
mod core;
mod future;
mod message;
mod proposal;
mod protocol;
mod reasons;
mod record;
mod round;
mod round_change;
mod round_changes;
mod schedule;
mod start;
mod tag;
mod timers;
mod verify;
mod votes;
mod voting;
mod wire;

use crate::candidates;

pub use self::core::Pbft;
pub use certificate::{VoteCertificate, verify_certificate};
pub use future::FUTURE_MESSAGES_MAX;
pub use message::{Committed, Message, PreparedClaim, Proposal, RoundChange, RoundChangeMessage, SignedBy, Vote};
pub use protocol::PbftProtocol;
pub use reasons::{TIMEOUTS_MAX, WAITING_MAX};
pub use record::{RecordError, SignedRecord};
pub use tag::{Phase, Tag};
pub use verify::{VerifyError, verify_message};
pub use wire::{WireError, decode_message, encode_message, message_bytes_max};

const FAULT_MODEL: althing_types::FaultModel = althing_types::genesis::ConsensusKind::Pbft.fault_model();
