//! Verifies and writes the blocks that sync has fetched.

use std::sync::Arc;

use althing_consensus::{BlockSummary, Head, RecoveredHeight};
use althing_replication::import::{Misplaced, check_place, height_signed_by};
use althing_replication::trust::{Trust, Unproven};
use althing_types::B256;
use althing_types::{NodeId, SealerSet};
use tracing::{error, warn};

use super::{Executor, NOT_CANCELLED};
use crate::block::blocks::read;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::recovery::recovery_in_force;
use crate::sync::{SyncEvent, SyncedBlock};

impl Executor {
    pub(super) fn import(&mut self, peer: NodeId, blocks: Vec<SyncedBlock>) {
        let mut last: Option<DriverEvent> = None;
        for synced in blocks {
            match self.import_one(&synced, last.as_ref()) {
                Ok(None) => {}
                Ok(Some(imported)) => last = Some(imported),
                Err(ImportError::Peer(why)) => {
                    warn!(peer = %peer.short(), "blocks of a peer are refused: {why}");
                    self.context.sync.send(SyncEvent::Refused { peer });
                    break;
                }
                Err(ImportError::OtherRecovery(why)) => {
                    error!(alarm = "recovery_apart", peer = %peer.short(), "a peer continued without the recovery that this node follows: {why}");
                    self.context.sync.send(SyncEvent::OtherBranch { peer });
                    break;
                }
                Err(ImportError::NotInstalled(offered)) => {
                    self.notify(DriverEvent::RecoveryOffered { peer, offered });
                    self.context.sync.send(SyncEvent::OtherBranch { peer });
                    break;
                }
                Err(ImportError::OtherParent(height)) => {
                    warn!(peer = %peer.short(), "a peer's block {height} does not follow this node's last block");
                    self.context.sync.send(SyncEvent::OtherBranch { peer });
                    break;
                }
                Err(ImportError::MissesCheckpoint(height)) => {
                    let source = self.context.group_sender.network().describe(&peer);
                    error!(alarm = "checkpoint_missed", peer = %peer.short(), "the blocks of {source} are refused: {}", Unproven::MissesCheckpoint(height));
                    self.context.sync.send(SyncEvent::OtherBranch { peer });
                    break;
                }
                Err(ImportError::Early) => break,
                Err(ImportError::Fatal(why)) => {
                    self.fatal("import a block", why);
                    break;
                }
            }
        }
        if let Some(imported) = last {
            self.notify(imported);
        }
        self.context.sync.send(SyncEvent::ImportDone);
    }

    /// Checks that a block at or below the trusted checkpoint lies on the chain that leads to it. Returns the roots of
    /// trust that were used, so that the caller can verify the certificate against the same ones.
    fn check_ancestry(&self, height: u64, hash: B256) -> Result<Trust, ImportError> {
        let trusted = self.context.trusted.lock();
        match trusted.ancestors.hash(height) {
            None if height <= trusted.trust.height() => Err(ImportError::Early),
            Some(proved) if proved != hash => Err(ImportError::MissesCheckpoint(trusted.trust.height())),
            _ => Ok(trusted.trust.clone()),
        }
    }

    fn import_one(
        &mut self,
        synced: &SyncedBlock,
        before: Option<&DriverEvent>,
    ) -> Result<Option<DriverEvent>, ImportError> {
        let suite = Arc::clone(&self.context.suite);
        let head = self.context.ledger.head();
        if synced.certificate.height <= head.height {
            return Ok(None);
        }
        let block = read(&synced.block, suite.as_ref()).map_err(|e| ImportError::Peer(e.to_string()))?;
        let hash = block.hash(suite.hash_fn());
        let certificate = &synced.certificate;
        let summary = BlockSummary {
            height: block.height(),
            parent: block.header.parent_hash,
            hash,
            unix_ms: block.section.unix_ms,
        };
        check_place((head.height, head.hash), &summary, certificate).map_err(|fault| match fault {
            Misplaced::Parent { height } => ImportError::OtherParent(height),
            other => ImportError::Peer(other.to_string()),
        })?;
        let trust = self.check_ancestry(block.height(), hash)?;
        let carried = self.recovery_of(&block)?;
        let digest = carried.as_ref().map(|carried| carried.digest);
        let sealers = carried.map_or_else(
            || self.context.ledger.head().next_sealers.clone(),
            |carried| carried.sealers,
        );
        let height = block.height();
        let recovery = match digest {
            Some(digest) => Some(RecoveredHeight { height, digest }),
            None => recovery_in_force(&self.context.ledger, height).map_err(ImportError::Fatal)?,
        };
        trust
            .check_certificate(certificate, &sealers, recovery)
            .map_err(|why| ImportError::Peer(why.to_string()))?;
        let sealed = match self.candidates.remove(&hash) {
            Some(sealed) => sealed,
            None => self.verify_block(&block, &NOT_CANCELLED).map_err(|error| {
                let action = format!("block {height} {hash} is certified");
                ImportError::Fatal(error.into_halt_reason().context(&action))
            })?,
        };
        let next_sealers: SealerSet = sealed.next_sealers.clone();
        let head = Head {
            height: block.height(),
            hash,
            unix_ms: block.section.unix_ms,
        };
        let decided = self.decide(sealed, certificate.clone());
        if !self.writer.write(decided) {
            return Err(ImportError::Fatal(HaltReason::internal(
                "the block could not be written",
            )));
        }
        let signed = match (height_signed_by(&self.context.own, certificate, &sealers), before) {
            (None, Some(DriverEvent::Imported { signed, .. })) => *signed,
            (signed, _) => signed,
        };
        Ok(Some(DriverEvent::Imported {
            head,
            certificate: certificate.clone(),
            sealers,
            next_sealers,
            recovery,
            signed,
        }))
    }
}

/// The reason why a block fetched from a peer was not imported.
pub(super) enum ImportError {
    /// The peer sent an invalid block or certificate.
    Peer(String),
    /// The block does not record the quorum-recovery document that this node follows at that height. Both nodes may be
    /// honest.
    OtherRecovery(String),
    /// The block records a valid quorum-recovery document that this node's administrator has not installed.
    NotInstalled(RecoveredHeight),
    /// The block at this height does not extend this node's latest block. The peer may be honest and on another branch,
    /// and must stay connected so that a fork can be proved.
    OtherParent(u64),
    /// The block is not an ancestor of the trusted checkpoint, whose height is given. The peer may be honest and on an
    /// abandoned branch.
    MissesCheckpoint(u64),
    /// The block cannot be verified yet: it is below the trusted checkpoint, and the headers that link it to the
    /// checkpoint have not been fetched.
    Early,
    /// The group must halt on this node.
    Fatal(HaltReason),
}
