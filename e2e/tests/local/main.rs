//! End-to-end cases on this machine: real binaries, real sockets, real disks, real clients.

#![allow(clippy::unwrap_used, reason = "functions that cases share fail the case")]
#![allow(clippy::print_stdout, reason = "what a case measured")]

mod accounts;
mod amop;
mod applications;
mod backups;
mod bridge;
mod bridge_agents;
mod bundle_gossip;
mod bundles;
mod clients;
mod clock;
mod console;
mod documents;
mod encryption;
mod explorer;
mod faults;
mod genesis;
mod home_chain;
mod hostile;
mod identity;
mod import;
mod invitations;
mod isolation;
mod java;
mod key_files;
mod lifecycle;
mod listen;
mod lists;
mod load;
mod membership;
mod object_stores;
mod permissions;
mod positions;
mod privacy;
mod protocols;
mod readme;
mod recovery;
mod releases;
mod room;
mod rotation;
mod sdk;
mod seed_000;
mod settings;
mod shards;
mod socket;
mod sql;
mod store_verify;
mod stores;
mod torture;
mod undeclared;
mod upgrades;
mod web;
mod web_bridge;
mod web_changes;
