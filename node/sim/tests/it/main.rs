//! Scripted runs of replicas, and tests of the simulator itself.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod aura;
mod beginning;
mod checkpoints;
mod clocks;
mod compact;
mod faulty_transactions;
mod forks;
mod halts;
mod overlap;
mod raft;
mod raft_rules;
mod recovery;
mod scenarios;
mod seeds;
mod stalls;
mod takeover;
