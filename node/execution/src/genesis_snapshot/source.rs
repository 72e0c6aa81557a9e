//! The ids for which the transactions of a snapshot's source were signed, and the rules that keep those transactions from
//! being executed again (spec/ledger.md 11, ADR 0127).
//!
//! A FISCO transaction has no account nonce, so the state does not show that it was executed. A group therefore never
//! loads a snapshot under the FISCO ids of its source. An Ethereum transaction has a nonce, which moves with the state, so
//! a group may keep the EVM chain id if the source has stopped. No node can know that, so a person declares it.

use althing_types::{Genesis, GroupId, U256};

/// The highest limb of the slots in which the loader's account records ids.
const SLOT_TAG: u64 = 1 << 63;

/// The ids that bind the transactions of one format to a ledger from which a state descends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceIds {
    /// The chain id of Ethereum transactions.
    Evm(u64),
    /// The chain id and group id of FISCO transactions.
    Fisco { chain: u64, group: GroupId },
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

    /// Returns the slot of [`super::LOADER`] that records these ids, so that a later export passes them on.
    pub(super) fn slot(self) -> U256 {
        let (chain, group) = match self {
            Self::Evm(chain) => (chain, 0),
            Self::Fisco { chain, group } => (chain, group.get().into()),
        };
        U256::from_limbs([chain, group, 0, SLOT_TAG])
    }

    /// Returns the ids that a slot of [`super::LOADER`] records, or `None` if it has another purpose.
    pub(super) fn of_slot(slot: U256) -> Option<Self> {
        match slot.into_limbs() {
            [chain, 0, 0, SLOT_TAG] => Some(Self::Evm(chain)),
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
        }
    }
}

/// The reason why a transaction of a snapshot's source could be valid in the group that is to load it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayRisk {
    #[error(
        "the snapshot descends from a ledger that also has {0}, so anyone could have that ledger's recent FISCO transactions \
         executed again in this group; declare a new Group with another groupId, or a Consortium with another chainId"
    )]
    SameFiscoIds(SourceIds),
    /// The risk ends if the source is stopped. The text says which ids the two ledgers have in common.
    #[error(
        "its source {0}, so a transaction that is signed for one ledger could be valid in another. For a staging ledger, start again \
         in an empty namespace, with another chainId and evmChainId (docs/guides/drills.md#make-a-staging-ledger). To move a ledger, \
         first stop the source for good at every agency, make sure that it has no transaction after the snapshot's block, and then \
         run `state load` with --original-stopped"
    )]
    SourceMayRun(String),
}

/// What the sender of a snapshot's chunks knows about its source.
#[derive(Clone, Copy)]
pub enum SourceState<'a> {
    /// A person has declared that the source is stopped for good, and has executed no transaction after the snapshot.
    Stopped,
    /// The source may still run. The function returns whether the sender's own consortium has it, under the given id.
    MayRun(&'a dyn Fn(GroupId) -> bool),
}

/// Checks that no transaction of the ledgers with the ids `sources` can be executed again in the group with this `genesis`.
pub(super) fn check(genesis: &Genesis, sources: &[SourceIds], state: SourceState<'_>) -> Result<(), ReplayRisk> {
    let [evm, fisco] = SourceIds::of(genesis);
    if sources.contains(&fisco) {
        return Err(ReplayRisk::SameFiscoIds(fisco));
    }
    let SourceState::MayRun(is_in_own_consortium) = state else {
        return Ok(());
    };
    let with_same_chain_id = sources.iter().filter_map(|ids| match *ids {
        SourceIds::Fisco { chain, group } if chain == genesis.chain_id => Some(group),
        _ => None,
    });
    let with_same_chain_id: Vec<GroupId> = with_same_chain_id.collect();
    let shared = if sources.contains(&evm) {
        format!("also has {evm}")
    } else if !with_same_chain_id.is_empty() && !with_same_chain_id.into_iter().any(is_in_own_consortium) {
        // Another group of the source's consortium could have this group's id.
        format!("also has the chainId {}", genesis.chain_id)
    } else {
        return Ok(());
    };
    Err(ReplayRisk::SourceMayRun(shared))
}
