//! The implementation of [`Protocol`] for Raft.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::{HashFn, SigningKey, Suite};
use althing_types::genesis::ConsensusKind;
use althing_types::{CommitCertificate, DecodeError, SealerSet};

use super::FAULT_MODEL;
use super::core::Raft;
use super::message::{Wire, ack_digest};
use super::record::Stored;
use crate::certificate::verify_quorum;
use crate::{CertificateError, Consensus, Domains, Limits, MessageRefusal, Protocol, Settings, Slot, Unverified};

/// The `Protocol` implementation for Raft, which parses its messages and creates its state machine.
#[derive(Clone, Copy, Debug)]
pub struct RaftProtocol;

impl Protocol for RaftProtocol {
    fn kind(&self) -> ConsensusKind {
        ConsensusKind::Raft
    }

    fn create(&self, key: Arc<dyn SigningKey>, hash: HashFn, genesis: B256, settings: Settings) -> Box<dyn Consensus> {
        Box::new(Raft::new(key, hash, genesis.into(), settings))
    }

    fn read_message(&self, bytes: &[u8], limits: Limits) -> Result<Box<dyn Unverified>, MessageRefusal> {
        Ok(Box::new(Wire::read(bytes, limits)?))
    }

    fn record_height(&self, bytes: &[u8]) -> Result<u64, DecodeError> {
        Stored::decode(bytes).map(|record| record.height())
    }

    fn verify_certificate(
        &self,
        certificate: &CommitCertificate,
        suite: &dyn Suite,
        domains: Domains,
        sealers: &SealerSet,
    ) -> Result<(), CertificateError> {
        let CommitCertificate {
            height, view, block, ..
        } = *certificate;
        let digest = ack_digest(domains, suite.hash_fn(), Slot { height, view }, block);
        verify_quorum(certificate, &digest, suite, sealers, FAULT_MODEL)
    }
}
