//! Runs one group's [replica](althing_replica) with threads, sockets and files. Each group has threads of its own, so that a stuck group
//! slows no other.

mod clients;
mod close;
mod handle;
mod network;
mod open;
mod pulse;
mod status;
mod store;
mod subscribers;
#[cfg(test)]
mod testing;
mod threads;

pub(crate) use close::wait_closed;
pub use handle::Group;
pub(crate) use open::open_replica;
