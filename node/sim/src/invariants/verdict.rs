//! The input and the result of a check.

use alloy_primitives::B256;
use althing_types::CommitCertificate;

use crate::block::Block;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub invariant: &'static str,
    pub what: String,
}

pub type Verdict = Result<(), Violation>;

/// A block that an honest node wrote to its ledger.
#[derive(Clone, Copy, Debug)]
pub struct Commitment<'a> {
    pub node: usize,
    pub block: &'a Block,
    pub hash: B256,
    /// The certificate stored beside it.
    pub certificate: &'a CommitCertificate,
}
