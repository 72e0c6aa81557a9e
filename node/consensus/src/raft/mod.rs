//! Raft, the crash fault tolerant protocol (spec/ledger.md 3, ADR 0074). It assumes that sealers may stop but never
//! lie.
//!
//! An elected leader proposes one block at a time. Each sealer executes it and broadcasts a signed acknowledgement, and
//! the acknowledgements of a majority form the block's commit certificate.
//!
//! ```text
//!  no leader is heard ─▶ PRE_VOTE ─▶ majority PRE_VOTE_GRANTED ─▶ term + 1, REQUEST_VOTE ─▶ majority VOTE ─▶ leader
//!
//!  leader         its acknowledged block, or Build ─▶ PROPOSE      HEARTBEAT ◀─▶ FOLLOW, or it resigns
//!  every sealer   Execute ─▶ vote log ─▶ signed ACK to all
//!  every member   a majority's ACKs of one term ─▶ Commit, height + 1
//! ```
//!
//! Invariant: a term's leader proposes at a height only if a majority of that height's sealers has elected it there, or
//! if the parent was certified in its term and changed at most one sealer. In both cases no lower term can certify
//! another block there.

mod core;
mod election;
mod fitness;
mod heights;
mod message;
mod protocol;
mod record;
mod replication;
mod timers;

pub use message::{Body, Message, decode_message};
pub use protocol::RaftProtocol;

const FAULT_MODEL: althing_types::FaultModel = althing_types::genesis::ConsensusKind::Raft.fault_model();
