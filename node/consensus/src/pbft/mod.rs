//! PBFT: three phases inside a view, justified round changes between views, one height in flight.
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
//! `schedule` has the few places in which Aura differs: its leader follows from the parent's time, and proposes by the clock.
//!
//! A step takes one input into the state and then applies the rules until none applies; each rule reads only the
//! state. So a rule cannot be missed because messages came in another order than expected.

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
