//! The interface between a consensus protocol and its hosts, the node and the simulator.

use std::fmt::Debug;
use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::{HashFn, SigningKey, Suite};
use althing_types::genesis::ConsensusKind;
use althing_types::{CommitCertificate, DecodeError, FaultModel, NodeId, SealerSet};

use crate::{ConsensusStatus, Domains, Input, Limits, MessageRefusal, Now, Output, Record, Settings, Unverified};

/// The stateless part of a protocol: its formats, its checks and the constructor of its state machine.
pub trait Protocol: Debug + Sync {
    fn kind(&self) -> ConsensusKind;

    /// Returns whether the protocol tolerates Byzantine faults or only crashes. The answer is derived from `kind`,
    /// because the operator and governance need it without depending on this crate.
    fn fault_model(&self) -> FaultModel {
        self.kind().fault_model()
    }

    /// Creates the state machine for the ledger with this genesis hash. It does nothing before [`Input::Start`].
    fn create(&self, key: Arc<dyn SigningKey>, hash: HashFn, genesis: B256, settings: Settings) -> Box<dyn Consensus>;

    /// Parses a peer's bytes within `limits`, without decoding a block or verifying a signature. A message begins with a byte below
    /// 0x10: the host uses the others.
    fn read_message(&self, bytes: &[u8], limits: Limits) -> Result<Box<dyn Unverified>, MessageRefusal>;

    /// Validates the bytes of a [`Record::Signed`] and returns its height.
    fn record_height(&self, bytes: &[u8]) -> Result<u64, DecodeError>;

    /// Decodes a record of the vote log. Only this node writes that log, so an error means that it is corrupt.
    fn decode_record(&self, bytes: &[u8]) -> Result<Record, DecodeError> {
        Record::decode(bytes, |bytes| self.record_height(bytes))
    }

    /// Verifies that `sealers` committed the block that the certificate names. The caller compares that block with its own.
    fn verify_certificate(
        &self,
        certificate: &CommitCertificate,
        suite: &dyn Suite,
        domains: Domains,
        sealers: &SealerSet,
    ) -> Result<(), CertificateError>;
}

/// The state machine of one group on one node.
///
/// The host feeds inputs one at a time and starts the outputs in the order given. It may complete them later and in parallel where an
/// output's description allows it.
pub trait Consensus: Debug + Send {
    fn step(&mut self, now: Now, input: Input) -> Vec<Output>;

    /// Returns whether a message could change nothing even if it is valid, such as a vote beyond the quorum. The host
    /// then drops it without verifying its signature.
    fn is_redundant(&self, _message: &dyn Unverified) -> bool {
        false
    }

    /// Returns a summary of the current state, for RPC, metrics and readiness checks.
    fn status(&self) -> ConsensusStatus;
}

/// The reason why a commit certificate is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    #[error("the certificate of height {height} has {found} signatures, the quorum is {quorum}")]
    TooFew { height: u64, found: usize, quorum: usize },
    /// The signatures are not in ascending order of sealer index, or a sealer appears twice.
    #[error("the signatures of the certificate of height {height} must ascend by sealer, at {sealer} they do not")]
    Unordered {
        height: u64,
        /// The index of the first sealer that is out of order.
        sealer: u64,
    },
    /// A signature names an index outside the sealer set of the certificate's height.
    #[error("the certificate of height {height} names sealer {sealer}, there are {sealers}")]
    NoSuchSealer {
        height: u64,
        sealer: u64,
        /// The number of sealers at the certificate's height.
        sealers: usize,
    },
    #[error("sealer {} did not sign the certificate of height {height}", node.short())]
    Signature {
        height: u64,
        /// The claimed signer.
        node: Box<NodeId>,
    },
}
