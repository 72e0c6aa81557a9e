//! Detects settings that are valid on their own but do not work together. The operator and the node share these checks.

use super::ledger_source::Available;
use super::{GroupConfig, NodeConfig};
use crate::{Genesis, NodeId, SealerSet};

/// The group-wide parameters with which a node's local settings must be compatible. They come from the genesis or from
/// later votes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainSettings {
    pub timeout_ms: u64,
    /// The duration of an Aura step in milliseconds, or `None` for other consensus protocols.
    pub step_ms: Option<u64>,
    pub block_bytes: u64,
    pub sealers: SealerSet,
    pub is_genesis: bool,
}

/// A pair of incompatible settings. The message explains the conflict and how to fix it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Conflict {
    #[error(
        "storage.type names a database server, but storage.connection is not set; set storage.connection to the folder with the server's \
         address"
    )]
    DatabaseWithoutConnection,
    #[error(
        "an archive node keeps all blocks and states, so it cannot have a retention; remove one of the two settings"
    )]
    ArchiveWithRetention,
    #[error(
        "consensus.min_block_generation_time is {pause_ms} ms and the group's consensus timeout {timeout_ms} ms, so the other sealers \
         replace a leader that is still pausing; set min_block_generation_time below the timeout"
    )]
    PauseOutlastsRound { pause_ms: u64, timeout_ms: u64 },
    #[error(
        "tx_pool.txs_expiration_time is {seconds} s and consensus.min_block_generation_time {pause_ms} ms, so transactions expire between \
         two blocks; set the expiration above min_block_generation_time"
    )]
    ExpiryWithinPause { seconds: u32, pause_ms: u64 },
    #[error(
        "tx_pool.txs_expiration_time is {seconds} s and the group's consensus timeout {timeout_ms} ms, so transactions expire before a \
         silent leader is replaced; set the expiration above the timeout"
    )]
    ExpiryWithinRound { seconds: u32, timeout_ms: u64 },
    #[error(
        "tx_pool.txs_expiration_time is {seconds} s and the group's stepDuration {step_ms} ms, so transactions expire between two \
         steps; set the expiration above the step"
    )]
    ExpiryWithinStep { seconds: u32, step_ms: u64 },
    #[error(
        "p2p.max_nodes_limit is {peer_limit} and {} has {others} other sealers, each of which this sealer must reach; set the limit to \
         {others} or more", if *is_genesis { "the group's genesis" } else { "the group" }
    )]
    PeerLimitTooLow {
        peer_limit: u32,
        others: usize,
        is_genesis: bool,
    },
    #[error(
        "rpc.max_response_bytes is {response_bytes} and the group's blockBytes {block_bytes}, so a full block, in hexadecimal, does not \
         fit into a response; set the limit above {}", 2 * block_bytes
    )]
    BlockExceedsAnswer { response_bytes: u32, block_bytes: u64 },
}

impl From<&Genesis> for ChainSettings {
    fn from(genesis: &Genesis) -> Self {
        Self {
            timeout_ms: genesis.consensus.timeout_ms,
            step_ms: genesis.consensus.step_ms,
            block_bytes: genesis.block_bytes,
            sealers: genesis.sealers.clone(),
            is_genesis: true,
        }
    }
}

impl ChainSettings {
    /// Checks the settings of a `group.N.ini` against each other and against the group-wide parameters. Returns the
    /// first conflict as the error.
    pub fn check_group(&self, config: &GroupConfig) -> Result<(), Conflict> {
        config.ledger_source(Available::default())?;
        // In Aura, the step schedule paces blocks, and `min_block_generation_time` is ignored.
        let pause_ms = self.step_ms.map_or(config.min_block_generation_ms, |_| 0);
        let timeout_ms = self.timeout_ms;
        let seconds = config.tx_pool.expiration_seconds;
        let expiration_ms = u64::from(seconds) * 1000;
        // With a single sealer, no timeout ever replaces the leader.
        let has_rounds = self.sealers.len() > 1;
        if has_rounds && pause_ms >= timeout_ms {
            Err(Conflict::PauseOutlastsRound { pause_ms, timeout_ms })
        } else if has_rounds && expiration_ms <= timeout_ms {
            Err(Conflict::ExpiryWithinRound { seconds, timeout_ms })
        } else if expiration_ms <= pause_ms {
            Err(Conflict::ExpiryWithinPause { seconds, pause_ms })
        } else if let Some(step_ms) = self.step_ms.filter(|step_ms| expiration_ms <= *step_ms) {
            Err(Conflict::ExpiryWithinStep { seconds, step_ms })
        } else {
            Ok(())
        }
    }

    /// Checks the `config.ini` of the node with the ID `own` against the group-wide parameters. Returns the first
    /// conflict as the error.
    pub fn check_node(&self, config: &NodeConfig, own: &NodeId) -> Result<(), Conflict> {
        let peer_limit = config.p2p.max_nodes;
        let others = self.sealers.len().saturating_sub(1);
        let response_bytes = config.rpc.max_response_bytes;
        let block_bytes = self.block_bytes;
        if (peer_limit as usize) < others && self.sealers.contains(own) {
            Err(Conflict::PeerLimitTooLow {
                peer_limit,
                others,
                is_genesis: self.is_genesis,
            })
        } else if u64::from(response_bytes) <= 2 * block_bytes {
            // Such a limit fails on ordinary full blocks. Only the default holds every possible block, but a group whose
            // senders are trusted may do with less.
            Err(Conflict::BlockExceedsAnswer {
                response_bytes,
                block_bytes,
            })
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chain(sealers: u8) -> ChainSettings {
        ChainSettings {
            timeout_ms: 3_000,
            step_ms: None,
            block_bytes: 4 << 20,
            sealers: SealerSet::new((0..sealers).map(|byte| NodeId::new([byte; 64])).collect()),
            is_genesis: true,
        }
    }

    #[test]
    fn pause_timeout_and_expiration_must_ascend() {
        let timeout_ms = 3_000;
        for (sealers, pause_ms, seconds, expected) in [
            (4, 2_999, 4, None),
            (
                4,
                3_000,
                4,
                Some(Conflict::PauseOutlastsRound {
                    pause_ms: 3_000,
                    timeout_ms,
                }),
            ),
            (4, 100, 3, Some(Conflict::ExpiryWithinRound { seconds: 3, timeout_ms })),
            (1, 100, 1, None),
            (1, 4_999, 5, None),
            (
                1,
                5_000,
                5,
                Some(Conflict::ExpiryWithinPause {
                    seconds: 5,
                    pause_ms: 5_000,
                }),
            ),
        ] {
            let mut config = GroupConfig {
                min_block_generation_ms: pause_ms,
                ..GroupConfig::default()
            };
            config.tx_pool.expiration_seconds = seconds;
            assert_eq!(chain(sealers).check_group(&config).err(), expected);
        }
    }

    #[test]
    fn aura_needs_an_expiration_above_its_step_and_has_no_pause() {
        let step_ms = 5_000;
        let aura = ChainSettings {
            step_ms: Some(step_ms),
            ..chain(4)
        };
        let mut config = GroupConfig {
            min_block_generation_ms: 7_000,
            ..GroupConfig::default()
        };
        config.tx_pool.expiration_seconds = 6;
        assert_eq!(aura.check_group(&config), Ok(()));
        config.tx_pool.expiration_seconds = 5;
        let refused = Conflict::ExpiryWithinStep { seconds: 5, step_ms };
        assert_eq!(aura.check_group(&config), Err(refused));
    }

    #[test]
    fn node_needs_connections_for_the_other_sealers_and_room_for_a_block() {
        let [sealer, observer] = [0, 200].map(|byte| NodeId::new([byte; 64]));
        let mut config = NodeConfig::default();
        assert_eq!(chain(101).check_node(&config, &sealer), Ok(()));
        assert_eq!(chain(102).check_node(&config, &observer), Ok(()));
        for (is_genesis, words) in [
            (true, "100 and the group's genesis has 101 other"),
            (false, "100 and the group has 101 other"),
        ] {
            let chain = ChainSettings {
                is_genesis,
                ..chain(102)
            };
            let refused = chain.check_node(&config, &sealer).unwrap_err().to_string();
            assert!(refused.contains(words), "{refused}");
        }
        let largest = ChainSettings {
            block_bytes: crate::codec::BLOCK_CONTENT_BYTES_MAX as u64,
            ..chain(4)
        };
        assert_eq!(largest.check_node(&config, &observer), Ok(()));
        config.rpc.max_response_bytes = 8 << 20;
        let refused = chain(4).check_node(&config, &observer).unwrap_err().to_string();
        assert!(refused.ends_with("set the limit above 8388608"), "{refused}");
    }
}
