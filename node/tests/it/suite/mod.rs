//! Tests that run in both editions.

#[path = "../../../network/tests/it/suite/pki.rs"]
pub(crate) mod pki;
#[path = "../../../rpc/tests/it/suite/verifier.rs"]
mod verifier;

pub(crate) mod account;
pub(crate) mod client;
pub(crate) mod folder;
pub(crate) mod running;
pub(crate) mod voted;

mod bad_files;
mod bad_identity;
mod bundles;
mod channel_tls;
mod compact;
mod costs;
pub(crate) mod encryption;
mod fisco;
mod fork;
mod four_nodes;
mod groups;
mod hostile;
mod idle;
pub(crate) mod lifecycle;
mod limits;
mod mount;
mod pool;
pub(crate) mod recorded;
mod rights;
mod status;
pub(crate) mod surroundings;
mod tables;
mod traces;

/// Returns the edition under test.
pub(crate) fn edition() -> pki::Edition {
    pki::Edition::current()
}
