//! Transaction gossip within a group.
//!
//! A node sends each transaction of its clients to every connected member, once. An observer that does
//! not reach all sealers asks one member, its *uplink*, to forward it. Transactions that remain pending are announced
//! by hash, and a member requests the ones that it lacks, as in Ethereum's eth/68.

mod clients;
mod host;
mod machine;
mod wire;

pub use clients::{CLIENTS_OF_PEER, FORWARDED_FROM};
pub use host::GossipHost;
pub(crate) use machine::OWN_AFTER_MS;
pub use machine::{BACKLOG_BLOCKS, Gossip, GossipEvent, GossipOutput};
pub use wire::{Carried, ClientBatch, Frame, Wanted, decode, decode_hashes};
