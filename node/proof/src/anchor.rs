//! Trust anchors: the genesis or the checkpoint that a verifier believes without proof (spec/proofs.md 2).

use althing_crypto::Suite;
use althing_types::checkpoint::MalformedCheckpoint;
use althing_types::genesis::{ConsensusKind, Cryptography, genesis_hash};
use althing_types::recovery::RecoveredHeight;
use althing_types::{B256, CheckpointFile, Genesis};

use crate::LightClient;

/// The knowledge with which a verifier begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustAnchor {
    pub(crate) client: LightClient,
    pub(crate) origin: Origin,
}

/// The file from which a trust anchor was read, with what only that kind of file says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Genesis(Cryptography),
    /// A checkpoint, with all recoveries up to its block.
    Checkpoint(Vec<RecoveredHeight>),
}

/// The reason why proofs cannot be verified against a genesis or a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AnchorError {
    #[error(
        "the group uses Raft, whose certificates prove nothing if a single sealer is dishonest; use a group with PBFT or Aura"
    )]
    Raft,
    #[error("the checkpoint file names no block")]
    NoBlock,
    #[error(transparent)]
    Checkpoint(#[from] MalformedCheckpoint),
}

impl TrustAnchor {
    /// Trusts the first sealers of the group with this `genesis`. `suite` must be that of its edition.
    ///
    /// # Errors
    ///
    /// Fails if the group uses Raft.
    pub fn of_genesis(genesis: &Genesis, suite: &dyn Suite) -> Result<Self, AnchorError> {
        if genesis.consensus.kind == ConsensusKind::Raft {
            return Err(AnchorError::Raft);
        }
        let client = LightClient {
            genesis: genesis_hash(genesis, suite.hash_fn()),
            height: genesis.height(),
            sealers: genesis.sealers.clone(),
            recovery: None,
        };
        Ok(Self {
            client,
            origin: Origin::Genesis(genesis.cryptography),
        })
    }

    /// Trusts the sealers after a checkpoint's block, which proves only later blocks.
    ///
    /// # Errors
    ///
    /// Fails if the file has no valid checkpoint.
    pub fn of_checkpoint(file: &CheckpointFile) -> Result<Self, AnchorError> {
        let checkpoint = file.checkpoint.as_ref().ok_or(AnchorError::NoBlock)?;
        checkpoint.validate()?;
        let client = LightClient {
            genesis: file.genesis,
            height: checkpoint.height,
            sealers: checkpoint.sealers.clone(),
            recovery: checkpoint.recoveries.last().copied(),
        };
        Ok(Self {
            client,
            origin: Origin::Checkpoint(checkpoint.recoveries.clone()),
        })
    }

    /// Trusts what `client` knows about a group of this `edition`. All changes in a proof must be later, as for a genesis.
    pub const fn of_client(client: LightClient, edition: Cryptography) -> Self {
        Self {
            client,
            origin: Origin::Genesis(edition),
        }
    }

    /// Returns the group's genesis hash. A checkpoint only claims it.
    pub const fn genesis_hash(&self) -> B256 {
        self.client.genesis
    }
}
