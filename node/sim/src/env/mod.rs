//! The simulated environment of the replicas: time, disks, the network and signatures.

pub(crate) mod clock;
pub(crate) mod database;
pub(crate) mod disk;
pub(crate) mod host;
pub(crate) mod hsm;
pub(crate) mod lines;
pub(crate) mod network;
pub(crate) mod suite;
