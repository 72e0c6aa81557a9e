//! Every rule of spec/governance.md 1 and 2 and of spec/ledger.md 4 that concerns the chain, by its name.

#![allow(clippy::unwrap_used, reason = "a helper that fails fails its test")]

mod access;
mod accounts;
mod encoding;
mod expulsions;
mod extensions;
mod fixture;
mod histories;
mod leases;
mod membership;
mod permissions;
mod proposals;
mod recovery;
mod versions;
mod votes;
