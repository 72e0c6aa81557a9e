//! The checks of blocks, ledgers and votes. They compute for themselves where they can, because the node's own rules are under test.

mod attestations;
pub(crate) mod blocks;
pub(crate) mod committee;
pub(crate) mod history;
pub(crate) mod justified_votes;
mod leases;
pub(crate) mod ledgers;
pub(crate) mod links;
mod no_double_vote;
mod one_vote_a_term;
pub(crate) mod proofs;
mod verdict;

pub(crate) use no_double_vote::NoDoubleVote;
pub(crate) use one_vote_a_term::OneVoteATerm;
pub use verdict::Violation;
pub(crate) use verdict::{Verdict, require, stored};
