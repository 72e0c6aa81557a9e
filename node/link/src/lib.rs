//! The rules of links, over which two groups exchange messages (spec/links.md).
//!
//! Each group has one [`End`] of a link in its gateway contract. An end keeps a hash chain of the messages in each direction,
//! and what it knows of the peer's sealers.
//!
//! ```text
//! source:       send ─▶ outbox ─▶ announce ─┐                 ┌─▶ accept: acknowledged messages are deleted
//! any relayer:                      proof, messages          proof
//! destination:                              └─▶ accept ─▶ inbox ─▶ announce
//!                                                           └─▶ execute
//! ```
//!
//! This crate performs no I/O. The gateway in `althing-execution` gives it storage and charges for its work, and a
//! relayer gives [`relay`] access to two groups.

pub mod abi;
mod end;
mod message;
mod offer;
mod peer;
mod refusal;
pub mod relay;

pub use end::{Accepted, End, Store};
pub use message::{Announcement, MESSAGE_GAS_DEFAULT, MESSAGE_GAS_MAX, Message, PAYLOAD_BYTES_MAX, Route, Stream};
pub use offer::offer;
pub use peer::PeerView;
pub use refusal::{Freeze, LinkRefusal};
