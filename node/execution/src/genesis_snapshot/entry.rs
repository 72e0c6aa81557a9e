//! The entries of a genesis snapshot, their encoding, and the rule for which are allowed.

use std::sync::Arc;

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_governance::fisco_abi::{CNS, CRUD, DAG_TRANSFER, LIFE_CYCLE, PARALLEL_CONFIG, PERMISSION, TABLE_FACTORY};
use althing_types::codec::TRANSACTION_BYTES_MAX;
use althing_types::extension::{ExtensionAddress, Extensions};
use althing_types::genesis::{AccountFault, EvmHash, GoverningAccounts, SOURCE_BLOCKS, check_address, check_nonce};
use althing_types::{Address, B256, Bytes, Genesis, GroupId, U256};

use super::source::SourceIds;
use crate::system::WriterList;
use crate::tables::page::{PAGE_BYTES, Page, ROW_BYTES_MAX};
use crate::tables::stored_name;

/// The maximum size of an encoded entry in bytes. It leaves room in a transaction for the proof and the signature.
pub const ENTRY_BYTES_MAX: usize = TRANSACTION_BYTES_MAX - (8 << 10);
// Every page that a group can store is an allowed entry. Beside its one large row, it has only marks of removed rows.
const _: () = assert!(ROW_BYTES_MAX + 4 * PAGE_BYTES <= ENTRY_BYTES_MAX);

/// The system contracts whose slots a snapshot copies unchanged. The others have the committee, the members and the
/// permissions, which only the genesis and votes may set.
const COPIED_CONTRACTS: [Address; 5] = [TABLE_FACTORY, CNS, LIFE_CYCLE, PARALLEL_CONFIG, DAG_TRANSFER];

/// Returns whether a snapshot can have slots of the reserved `address`, which it has without their account. Those at an
/// extension's address are the storage of whichever extension the new group puts there.
pub(super) fn is_copied_contract(address: &Address) -> bool {
    COPIED_CONTRACTS.contains(address)
        || (ExtensionAddress::of(address).is_some() && check_address(address, true).is_err())
}

/// One part of a state. The entries of a snapshot give the same state in any order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    Account {
        address: Address,
        nonce: u64,
        /// The balance in wei.
        balance: U256,
        code: Bytes,
    },
    Slot {
        address: Address,
        slot: U256,
        value: U256,
    },
    /// A stored page of a table's rows, which names its table, key and place.
    Page(Bytes),
    /// The accounts that may write to a contract.
    ContractWriters {
        contract: Address,
        accounts: Vec<Address>,
    },
    /// The accounts that may write to a user's table, which is named without the prefix `u_`.
    TableWriters {
        table: String,
        accounts: Vec<Address>,
    },
    /// The options of the group from which the state was exported. It sets nothing, but no group with other options loads it.
    Options(Options),
    /// The ids of the ledger from which the state was taken, or of one from which that ledger took its own. No group with
    /// these FISCO ids loads it, and one with this EVM chain id only if its genesis declares the source stopped.
    Source(SourceIds),
    /// The block after which the state was taken. It sets nothing, but only a group that continues this block loads it.
    SourceBlock {
        number: u64,
        hash: B256,
    },
}

/// The options of a genesis on which stored data depends: times are in their unit, and mappings are at their hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    pub fisco_semantics: bool,
    pub evm_hash: EvmHash,
}

impl Options {
    pub const fn of(genesis: &Genesis) -> Self {
        Self {
            fisco_semantics: genesis.evm_options.fisco_semantics,
            evm_hash: genesis.evm_hash,
        }
    }
}

impl std::fmt::Display for Options {
    /// Writes the options as fields of a Group.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let hash = if self.evm_hash == EvmHash::Sm3 {
            "SM3"
        } else {
            "Keccak256"
        };
        write!(f, "fiscoSemantics: {} and evmHash: {hash}", self.fisco_semantics)
    }
}

/// The snapshot that a genesis names, and the properties of the group that the snapshot must fit.
#[derive(Clone, Debug)]
pub(crate) struct Expected {
    pub(super) hash: B256,
    source_block: Option<u64>,
    source_block_hash: Option<B256>,
    is_source_stopped: bool,
    ids: [SourceIds; 2],
    options: Options,
    has_committee: bool,
    governing: Arc<GoverningAccounts>,
    extensions: Arc<Extensions>,
}

impl Expected {
    /// Returns `None` if `genesis` names no snapshot.
    pub(crate) fn of(genesis: &Genesis) -> Option<Self> {
        genesis.snapshot.map(|snapshot| Self {
            hash: snapshot.hash,
            source_block: snapshot.source_block,
            source_block_hash: snapshot.source_block_hash,
            is_source_stopped: snapshot.source_stopped,
            ids: SourceIds::of(genesis),
            options: Options::of(genesis),
            has_committee: !genesis.committee.seats.is_empty(),
            governing: Arc::new(GoverningAccounts::of(genesis)),
            extensions: Arc::new(genesis.extensions),
        })
    }

    /// Returns whether the group continues the blocks of another chain.
    pub(super) const fn continues_a_chain(&self) -> bool {
        self.source_block.is_some()
    }

    /// Decodes the entries of the chunk at `index`, and checks that they fit the group. The error is a message for users.
    pub(super) fn entries(&self, index: u64, mut encoded: &[u8]) -> Result<Vec<Entry>, String> {
        let mut entries = Vec::new();
        while !encoded.is_empty() {
            let entry = Entry::decode(&mut encoded);
            let entry = entry.map_err(|error| format!("chunk {index} of the snapshot is invalid: {error}"))?;
            self.check(&entry)?;
            entries.push(entry);
        }
        Ok(entries)
    }

    fn check(&self, entry: &Entry) -> Result<(), String> {
        match entry {
            Entry::Options(source) if *source != self.options => Err(format!(
                "the snapshot is of a group with {source}, and this group has {}; declare a new Group with the former",
                self.options
            )),
            Entry::Source(ids) => ids.check(&self.ids, self.is_source_stopped).map_err(|risk| risk.to_string()),
            Entry::SourceBlock { number, hash }
                if (self.source_block, self.source_block_hash) != (Some(*number), Some(*hash)) =>
            {
                Err(format!(
                    "the snapshot has the state after block {number}, which this group does not continue; declare a new Group with \
                     sourceBlock: {number} and sourceBlockHash: \"{hash}\" in spec.genesis.snapshot"
                ))
            }
            Entry::ContractWriters { .. } | Entry::TableWriters { .. } if !self.has_committee => Err(format!(
                "the snapshot has {entry}, which only a committee can protect; declare a new Group with spec.genesis.committee"
            )),
            Entry::Account { address, code, .. } if !code.is_empty() && self.extensions.at(address).is_some() => Err(format!(
                "the snapshot has code at {entry}, which is the address of an extension; declare a new Group with another address for it"
            )),
            Entry::Account { address, code, .. } if !code.is_empty() => self.governing.check_code_at(address).map_err(|fault| {
                format!(
                    "the snapshot has code at {entry}: {fault} (`althing state convert --skip {address:#x}`), and declare a new Group \
                     with the new snapshot"
                )
            }),
            _ => Ok(()),
        }
    }
}

/// The reason why a snapshot cannot have an entry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error("account {0:#x}: {1}")]
    Account(Address, AccountFault),
    #[error("this list of writers needs 1 to {0} different accounts")]
    Writers(u64),
    #[error("{0} takes more than {ENTRY_BYTES_MAX} bytes; make it smaller")]
    TooLarge(String),
    #[error("no group can continue block {0}; the source's last block may be at most {max}", max = SOURCE_BLOCKS.end())]
    SourceBlock(u64),
    #[error("an entry is malformed")]
    Malformed,
}

/// The encoded form of every kind of entry.
#[derive(Default, RlpEncodable, RlpDecodable)]
struct Record {
    kind: u8,
    addresses: Vec<Address>,
    numbers: Vec<U256>,
    bytes: Bytes,
}

impl Entry {
    /// Encodes the entry as an RLP list.
    pub fn encode(&self) -> Vec<u8> {
        let (kind, addresses, numbers, bytes) = match self.clone() {
            Self::Account {
                address,
                nonce,
                balance,
                code,
            } => (0, vec![address], vec![U256::from(nonce), balance], code),
            Self::Slot { address, slot, value } => (1, vec![address], vec![slot, value], Bytes::new()),
            Self::Page(page) => (2, vec![], vec![], page),
            Self::ContractWriters { contract, accounts } => {
                (3, [vec![contract], accounts].concat(), vec![], Bytes::new())
            }
            Self::TableWriters { table, accounts } => (4, accounts, vec![], table.into_bytes().into()),
            Self::Options(options) => {
                let flags = [options.fisco_semantics, options.evm_hash == EvmHash::Sm3];
                (5, vec![], flags.map(U256::from).into(), Bytes::new())
            }
            Self::Source(SourceIds::Evm(chain)) => (6, vec![], vec![U256::from(chain)], Bytes::new()),
            Self::Source(SourceIds::Fisco { chain, group }) => (
                7,
                vec![],
                vec![U256::from(chain), U256::from(group.get())],
                Bytes::new(),
            ),
            Self::Source(SourceIds::FiscoChain(chain)) => (7, vec![], vec![U256::from(chain)], Bytes::new()),
            Self::SourceBlock { number, hash } => (8, vec![], vec![U256::from(number), hash.into()], Bytes::new()),
        };
        alloy_rlp::encode(Record {
            kind,
            addresses,
            numbers,
            bytes,
        })
    }

    /// Decodes the entry at the start of `encoded`, and advances that.
    ///
    /// # Errors
    ///
    /// Fails if the entry is malformed, or [`Self::check`] refuses it.
    pub fn decode(encoded: &mut &[u8]) -> Result<Self, EntryError> {
        let record: Record = alloy_rlp::Decodable::decode(encoded).map_err(|_| EntryError::Malformed)?;
        let entry = match (record.kind, record.addresses.as_slice(), record.numbers.as_slice()) {
            (0, &[address], &[nonce, balance]) => Self::Account {
                address,
                nonce: nonce.saturating_to(),
                balance,
                code: record.bytes,
            },
            (1, &[address], &[slot, value]) => Self::Slot { address, slot, value },
            (2, [], []) => Self::Page(record.bytes),
            (3, [contract, accounts @ ..], []) => Self::ContractWriters {
                contract: *contract,
                accounts: accounts.to_vec(),
            },
            (4, accounts, []) => Self::TableWriters {
                table: String::from_utf8(record.bytes.into()).map_err(|_| EntryError::Malformed)?,
                accounts: accounts.to_vec(),
            },
            (5, [], [fisco_semantics, is_sm3]) => Self::Options(Options {
                fisco_semantics: !fisco_semantics.is_zero(),
                evm_hash: if is_sm3.is_zero() {
                    EvmHash::Keccak256
                } else {
                    EvmHash::Sm3
                },
            }),
            (6, [], [chain]) => Self::Source(SourceIds::Evm(chain.saturating_to())),
            (7, [], [chain]) => Self::Source(SourceIds::FiscoChain(chain.saturating_to())),
            (7, [], [chain, group]) => Self::Source(SourceIds::Fisco {
                chain: chain.saturating_to(),
                group: GroupId::try_from(group.saturating_to::<u32>()).map_err(|_| EntryError::Malformed)?,
            }),
            (8, [], &[number, hash]) => Self::SourceBlock {
                number: number.saturating_to(),
                hash: hash.into(),
            },
            _ => return Err(EntryError::Malformed),
        };
        entry.check()?;
        Ok(entry)
    }

    /// Checks that a snapshot may have this entry. No allowed entry changes who governs the group or who may use it, except
    /// code at a seat or an administrator, which is refused once the group is known.
    pub fn check(&self) -> Result<(), EntryError> {
        let check_size = |bytes: &[u8]| {
            // The rest of an entry takes less than this.
            let fits = bytes.len() + 128 <= ENTRY_BYTES_MAX;
            fits.then_some(()).ok_or_else(|| EntryError::TooLarge(self.to_string()))
        };
        match self {
            Self::Account {
                address,
                nonce,
                balance,
                code,
            } => {
                let has_more = *nonce != 0 || !code.is_empty();
                let is_empty = !has_more && balance.is_zero();
                let checked = check_address(address, has_more).and_then(|()| check_nonce(*nonce));
                let checked = checked.and(if is_empty { Err(AccountFault::Empty) } else { Ok(()) });
                checked.map_err(|fault| EntryError::Account(*address, fault))?;
                check_size(code)
            }
            Self::Slot { address, .. } if is_copied_contract(address) => Ok(()),
            Self::Slot { address, .. } => {
                check_address(address, true).map_err(|fault| EntryError::Account(*address, fault))
            }
            Self::Page(stored) => {
                Page::decode(stored)
                    .filter(Page::has_whole_rows)
                    .ok_or(EntryError::Malformed)?;
                check_size(stored)
            }
            Self::ContractWriters { contract, accounts } => {
                check_address(contract, true).map_err(|fault| EntryError::Account(*contract, fault))?;
                check_writers(WriterList::Contract(*contract), accounts)
            }
            Self::TableWriters { table, accounts } => {
                stored_name(table.as_bytes()).map_err(|_| EntryError::Malformed)?;
                check_writers(WriterList::Table(table), accounts)
            }
            Self::SourceBlock { number, .. } if !SOURCE_BLOCKS.contains(number) => {
                Err(EntryError::SourceBlock(*number))
            }
            Self::Options(_) | Self::Source(_) | Self::SourceBlock { .. } => Ok(()),
        }
    }

    /// Returns the key by which a snapshot's entries are sorted. Two entries have the same key if they set the same thing, no key
    /// is a prefix of another, and an account comes before its slots and writers.
    pub fn key(&self) -> Vec<u8> {
        let key = |address: &Address, kind: u8, rest: &[u8]| [address.as_slice(), &[kind], rest].concat();
        match self {
            Self::Account { address, .. } => key(address, 0, &[]),
            Self::Slot { address, slot, .. } => key(address, 1, &slot.to_be_bytes::<32>()),
            Self::Page(stored) => key(&CRUD, 1, &page_slot(stored).to_be_bytes::<32>()),
            Self::ContractWriters { contract, .. } => key(contract, 2, &[]),
            Self::TableWriters { table, .. } => key(&PERMISSION, 2, &[table.as_bytes(), &[0]].concat()),
            Self::Options(_) => key(&Address::ZERO, 3, &[0]),
            Self::Source(ids) => key(&Address::ZERO, 3, &[&[1][..], &ids.slot().to_be_bytes::<32>()].concat()),
            Self::SourceBlock { .. } => key(&Address::ZERO, 3, &[2]),
        }
    }

    /// Returns the account that must also be in the snapshot, for its slots and its writers.
    pub fn required_account(&self) -> Option<Address> {
        match self {
            Self::Slot { address, .. } if !is_copied_contract(address) => Some(*address),
            Self::ContractWriters { contract, .. } => Some(*contract),
            _ => None,
        }
    }

    /// Returns how many accounts and slots the entry writes.
    pub(super) const fn writes(&self) -> usize {
        match self {
            Self::Account { .. } | Self::Slot { .. } | Self::Page(_) | Self::Source(_) => 1,
            Self::ContractWriters { accounts, .. } | Self::TableWriters { accounts, .. } => 2 * accounts.len() + 2,
            Self::Options(_) | Self::SourceBlock { .. } => 0,
        }
    }
}

impl std::fmt::Display for Entry {
    /// Names what the entry sets, without its value.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Account { address, .. } => write!(f, "account {address:#x}"),
            Self::Slot { address, slot, .. } => write!(f, "slot {slot:#x} of account {address:#x}"),
            Self::Page(stored) => {
                let (table, key) = Page::decode(stored).map(|it| (it.table, it.key)).unwrap_or_default();
                write!(
                    f,
                    "a row of the table {} under the key \"{}\"",
                    table.escape_ascii(),
                    key.escape_ascii()
                )
            }
            Self::ContractWriters { contract, .. } => write!(f, "the list of writers of {contract:#x}"),
            Self::TableWriters { table, .. } => write!(f, "the list of writers of the table {}", table.escape_debug()),
            Self::Options(_) => write!(f, "the options"),
            Self::Source(ids) => write!(f, "the source with {ids}"),
            Self::SourceBlock { .. } => write!(f, "the source's last block"),
        }
    }
}

/// Returns the slot of 0x1002 that holds a stored page, or 0 if the page is malformed.
pub(super) fn page_slot(stored: &[u8]) -> U256 {
    let slot = |page: Page<'_>| crate::system::Rows::new(page.table, page.key).slot(page.first);
    Page::decode(stored).map(slot).unwrap_or_default()
}

fn check_writers(list: WriterList<'_>, accounts: &[Address]) -> Result<(), EntryError> {
    let different: std::collections::BTreeSet<_> = accounts.iter().collect();
    let is_valid = different.len() == accounts.len() && (1..=list.len_max()).contains(&(accounts.len() as u64));
    is_valid
        .then_some(())
        .ok_or_else(|| EntryError::Writers(list.len_max()))
}
