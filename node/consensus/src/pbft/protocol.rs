//! The implementation of [`Protocol`] for PBFT.

use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::{HashFn, SigningKey, Suite};
use althing_types::genesis::ConsensusKind;
use althing_types::{CommitCertificate, DecodeError, SealerSet};

use super::wire::read_message;
use super::{Pbft, SignedRecord, verify_certificate};
use crate::{CertificateError, Consensus, Domains, Limits, MessageRefusal, Protocol, Settings, Unverified};

/// The `Protocol` implementation for PBFT, which parses its messages and creates its state machine.
#[derive(Clone, Copy, Debug)]
pub struct PbftProtocol;

impl Protocol for PbftProtocol {
    fn kind(&self) -> ConsensusKind {
        ConsensusKind::Pbft
    }

    fn create(&self, key: Arc<dyn SigningKey>, hash: HashFn, genesis: B256, settings: Settings) -> Box<dyn Consensus> {
        Box::new(Pbft::new(key, hash, genesis, settings))
    }

    fn read_message(&self, bytes: &[u8], limits: Limits) -> Result<Box<dyn Unverified>, MessageRefusal> {
        Ok(Box::new(read_message(bytes, limits)?))
    }

    fn record_height(&self, bytes: &[u8]) -> Result<u64, DecodeError> {
        let record = SignedRecord::decode(bytes).map_err(|error| DecodeError::malformed("a record of PBFT", error))?;
        Ok(record.height())
    }

    fn verify_certificate(
        &self,
        certificate: &CommitCertificate,
        suite: &dyn Suite,
        domains: Domains,
        sealers: &SealerSet,
    ) -> Result<(), CertificateError> {
        verify_certificate(certificate, suite, domains, sealers)
    }
}
