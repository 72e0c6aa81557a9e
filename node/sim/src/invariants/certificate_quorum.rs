//! Certificate quorum: every block that an honest node writes has a certificate from a quorum of that height's sealers, verified with the
//! suite that has no injected bug (spec/ledger.md 3).

use std::collections::BTreeSet;

use alloy_primitives::B256;
use althing_consensus::Protocol;
use althing_types::SealerSet;

use super::{Commitment, Verdict, Violation};
use crate::suite::Crypto;

/// Checks that commit certificates are signed by a quorum.
#[derive(Debug)]
pub struct CertificateQuorum {
    crypto: Crypto,
    genesis: B256,
}

impl CertificateQuorum {
    pub fn new(crypto: &Crypto, genesis: B256) -> Self {
        Self {
            crypto: crypto.clone(),
            genesis,
        }
    }

    /// `sealers` is the set of the block's height.
    pub fn committed(&self, commitment: &Commitment<'_>, sealers: &SealerSet, protocol: &dyn Protocol) -> Verdict {
        let Commitment {
            node,
            block,
            hash,
            certificate,
        } = *commitment;
        let broken = |what: String| {
            let what = format!("node {node}, height {}: {what}", block.height);
            Err(Violation {
                invariant: "certificate quorum",
                what,
            })
        };
        if (certificate.height, certificate.block) != (block.height, hash) {
            return broken(format!(
                "the certificate is for {} of height {}",
                certificate.block, certificate.height
            ));
        }
        // Counted here too, because the protocol's own check is under test.
        let signers: BTreeSet<u64> = certificate.signatures.iter().map(|it| it.sealer).collect();
        let quorum = protocol.fault_model().quorum(sealers.len());
        if signers.len() < quorum {
            return broken(format!("{} sealers signed, the quorum is {quorum}", signers.len()));
        }
        match protocol.verify_certificate(certificate, self.crypto.suite.as_ref(), self.genesis.into(), sealers) {
            Ok(()) => Ok(()),
            Err(error) => broken(error.to_string()),
        }
    }
}
