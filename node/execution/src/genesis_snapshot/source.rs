//! The ids for which the transactions of a snapshot's source were signed, and the rules that keep those transactions from
//! being executed again (spec/ledger.md 11, ADR 0127).
//!
//! A FISCO transaction has no account nonce, so the state does not show that it was executed. A group therefore never
//! loads a snapshot under the FISCO ids of its source. An Ethereum transaction has a nonce, which moves with the state, so
//! a group may keep the EVM chain id if the source has stopped. No node can know that, so its genesis declares it.

use althing_types::{Genesis, GroupId, U256};

/// The highest limb of the slots in which the loader's account records ids.
const SLOT_TAG: u64 = 1 << 63;

/// The ids that bind the transactions of one format to a ledger from which a state descends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceIds {
    /// The chain id of Ethereum transactions.
    Evm(u64),
    /// The chain id and group id of FISCO transactions in a group of Althing.
    Fisco { chain: u64, group: GroupId },
    /// The chain id of a FISCO BCOS network. It stands for all group ids, because one database does not show the other groups.
    FiscoChain(u64),
}

impl SourceIds {
    /// Returns the ids of the group with this genesis, for both formats.
    pub const fn of(genesis: &Genesis) -> [Self; 2] {
        let fisco = Self::Fisco {
            chain: genesis.chain_id,
            group: genesis.group_id,
        };
        [Self::Evm(genesis.evm_chain_id), fisco]
    }

    /// Checks that no transaction that was signed for these ids can be executed again in a group with the ids `own`.
    pub(super) fn check(self, own: &[Self; 2], is_source_stopped: bool) -> Result<(), ReplayRisk> {
        let has_chain_id = |id| {
            own.iter()
                .any(|it| matches!(it, Self::Fisco { chain, .. } if *chain == id))
        };
        match self {
            Self::Evm(_) if own.contains(&self) && !is_source_stopped => Err(ReplayRisk::SourceMayRun(self)),
            Self::Fisco { .. } if own.contains(&self) => Err(ReplayRisk::SameGroup(self)),
            Self::FiscoChain(id) if has_chain_id(id) => Err(ReplayRisk::SameChain(self)),
            _ => Ok(()),
        }
    }

    /// Returns the slot of [`super::LOADER`] that records these ids, so that a later export passes them on.
    pub(super) fn slot(self) -> U256 {
        U256::from_limbs(match self {
            Self::Evm(chain) => [chain, 0, 0, SLOT_TAG],
            Self::Fisco { chain, group } => [chain, group.get().into(), 0, SLOT_TAG],
            Self::FiscoChain(chain) => [chain, 0, 1, SLOT_TAG],
        })
    }

    /// Returns the ids that a slot of [`super::LOADER`] records, or `None` if it has another purpose.
    pub(super) fn of_slot(slot: U256) -> Option<Self> {
        match slot.into_limbs() {
            [chain, 0, 0, SLOT_TAG] => Some(Self::Evm(chain)),
            [chain, 0, 1, SLOT_TAG] => Some(Self::FiscoChain(chain)),
            [chain, group, 0, SLOT_TAG] => Some(Self::Fisco {
                chain,
                group: GroupId::try_from(u32::try_from(group).ok()?).ok()?,
            }),
            _ => None,
        }
    }
}

impl std::fmt::Display for SourceIds {
    /// Writes the ids with the names of their fields in manifests.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Evm(chain) => write!(f, "the evmChainId {chain}"),
            Self::Fisco { chain, group } => write!(f, "the chainId {chain} with the groupId {group}"),
            Self::FiscoChain(chain) => write!(f, "the chainId {chain}"),
        }
    }
}

/// The reason why a transaction of a snapshot's source could be valid in the group that is to load it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ReplayRisk {
    #[error(
        "the snapshot descends from a group that also has {0}, so anyone could have that group's recent FISCO transactions \
         executed again here; declare a new Group with another groupId, or a Consortium with another chainId"
    )]
    SameGroup(SourceIds),
    #[error(
        "the snapshot descends from a FISCO chain that also has {0}, so anyone could have that chain's recent transactions \
         executed again here; start a Consortium with another chainId"
    )]
    SameChain(SourceIds),
    #[error(
        "the snapshot's source also has {0}, so a transaction that is signed for one ledger could be valid in the other. For a \
         staging ledger, declare a new Group with another evmChainId (docs/guides/drills.md#make-a-staging-ledger). To move a ledger, \
         stop the source for good at every agency, make sure that it has no transaction after the snapshot's block, and declare a new \
         Group with `sourceStopped: true` in spec.genesis.snapshot"
    )]
    SourceMayRun(SourceIds),
}
