//! Aura: a protocol in which the sealers take turns to make blocks in fixed time slots, called *steps*.
//!
//! It reuses PBFT's state machine, messages, records and certificates. Only the schedule differs, which
//! [`Settings::steps`] selects (ADR 0075).

use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::{HashFn, SigningKey, Suite};
use althing_types::genesis::ConsensusKind;
use althing_types::{CommitCertificate, DecodeError, SealerSet};

use crate::pbft::PbftProtocol;
use crate::{CertificateError, Consensus, Domains, Limits, MessageRefusal, Protocol, Settings, Unverified};

/// The `Protocol` implementation for Aura. It delegates everything except `kind` to PBFT.
#[derive(Clone, Copy, Debug)]
pub struct AuraProtocol;

impl Protocol for AuraProtocol {
    fn kind(&self) -> ConsensusKind {
        ConsensusKind::Aura
    }

    fn create(&self, key: Arc<dyn SigningKey>, hash: HashFn, genesis: B256, settings: Settings) -> Box<dyn Consensus> {
        PbftProtocol.create(key, hash, genesis, settings)
    }

    fn read_message(&self, bytes: &[u8], limits: Limits) -> Result<Box<dyn Unverified>, MessageRefusal> {
        PbftProtocol.read_message(bytes, limits)
    }

    fn record_height(&self, bytes: &[u8]) -> Result<u64, DecodeError> {
        PbftProtocol.record_height(bytes)
    }

    fn verify_certificate(
        &self,
        certificate: &CommitCertificate,
        suite: &dyn Suite,
        domains: Domains,
        sealers: &SealerSet,
    ) -> Result<(), CertificateError> {
        PbftProtocol.verify_certificate(certificate, suite, domains, sealers)
    }
}
