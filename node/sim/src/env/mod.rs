//! The simulated environment of the replicas: time, disks, the network and signatures.

pub(crate) mod clock;
pub(crate) mod database;
pub(crate) mod disk;
pub(crate) mod frame;
pub(crate) mod host;
pub(crate) mod hsm;
pub(crate) mod lines;
pub(crate) mod network;
mod small_batches;
pub(crate) mod suite;
