//! Runs one group's [replica](althing_replica) with threads, sockets and files. Each group has threads of its own, so that a stuck group
//! slows no other.

mod checkpoint;
mod clients;
mod close;
mod environment;
mod handle;
mod network;
mod status;
mod store;
mod subscribers;
mod synthetic_views;
#[cfg(test)]
mod testing;
mod threads;

pub(crate) use close::wait_closed;
pub(crate) use environment::environment;
pub use handle::Group;
pub(crate) use store::StoreConnector;
