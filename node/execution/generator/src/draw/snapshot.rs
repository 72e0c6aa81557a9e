//! Draws a genesis snapshot: the state from another chain that a group's first blocks load.

use std::collections::BTreeMap;

use alloy_primitives::U512;
use althing_execution::genesis_snapshot::{
    Entry, KeyRows, Options, Reader, RecordError, SourceIds, TableSchema, Writer, frozen_count, managers, name_version,
};
use althing_types::{Address, B256, Bytes, Genesis, U256};

use super::arguments::{KEY_FIELD, KEYS, TABLES, VALUE_FIELDS};
use super::scope::{Scope, word};
use super::statement::Input;
use crate::choices::Choices;

/// The size of a contract that is so large that the entries before and after it are in different chunks.
const SEPARATOR_BYTES: usize = 56 << 10;

/// An account with which a group starts.
#[derive(Debug)]
pub(super) struct ImportedAccount {
    pub(super) address: Address,
    pub(super) nonce: u64,
    pub(super) balance: U256,
    pub(super) code: Input,
    pub(super) storage: BTreeMap<U256, U256>,
}

/// A drawn genesis snapshot.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(crate) hash: B256,
    /// The input of the transaction for each chunk.
    pub(crate) chunks: Vec<Bytes>,
    /// The sum of the balances in all entries.
    pub(crate) coins: U512,
    /// Whether the entries describe a state that transactions could have made. Otherwise each entry is allowed, but
    /// some are missing, repeated or changed.
    pub(crate) is_consistent: bool,
}

impl Snapshot {
    /// Draws a snapshot that has `accounts`, and adds its entries to `description`.
    pub(super) fn draw(
        choices: &mut Choices<'_>,
        scope: &Scope,
        genesis: &Genesis,
        accounts: Vec<ImportedAccount>,
        description: &mut Vec<String>,
    ) -> Self {
        description.extend(accounts.iter().map(|account| format!("for the snapshot: {account:?}")));
        let mut entries = vec![
            Entry::Options(Options::of(genesis)),
            Entry::Source(SourceIds::Evm(genesis.evm_chain_id)),
        ];
        entries.extend(accounts.into_iter().flat_map(account_entries));
        entries.extend(records(choices, scope, genesis).expect("the drawn tables and names are valid"));
        let is_consistent = !choices.one_in(2);
        if !is_consistent {
            for _ in 0..choices.number(1..=4) {
                disturb(choices, scope, &mut entries);
            }
        }
        if choices.one_in(3) {
            let separator = Entry::Account {
                address: Address::repeat_byte(0x5e),
                nonce: 1,
                balance: U256::ZERO,
                code: vec![0; SEPARATOR_BYTES].into(),
            };
            entries.insert(choices.index(entries.len()), separator);
        }

        let mut file = Vec::new();
        let mut writer = Writer::new(&mut file).expect("a vector can be written");
        let mut coins = U512::ZERO;
        for entry in entries {
            if entry.check().is_err() || writer.push(&entry).is_err() {
                continue;
            }
            description.push(match &entry {
                Entry::Account { balance, code, .. } => {
                    coins += U512::from(*balance);
                    format!("entry: {entry} with {balance} wei and {} bytes of code", code.len())
                }
                other => format!("entry: {other:?}"),
            });
        }
        let hash = writer.finish().expect("a vector can be written");
        let reader = Reader::open(&file[..], hash).expect("the file has this hash");
        let chunks = (0..reader.count()).map(|index| reader.call(index).expect("the file has this chunk"));
        Self {
            hash,
            chunks: chunks.collect(),
            coins,
            is_consistent,
        }
    }
}

fn account_entries(account: ImportedAccount) -> impl Iterator<Item = Entry> {
    let address = account.address;
    let own = Entry::Account {
        address,
        nonce: account.nonce,
        balance: account.balance,
        code: account.code.bytes.into(),
    };
    let slots = account.storage.into_iter();
    std::iter::once(own).chain(slots.map(move |(slot, value)| Entry::Slot { address, slot, value }))
}

/// Draws the entries of a table, a contract name, managers and lists of writers.
fn records(choices: &mut Choices<'_>, scope: &Scope, genesis: &Genesis) -> Result<Vec<Entry>, RecordError> {
    let creator = choices.one_in(2).then(|| scope.contract(choices));
    let (table, mut entries) = TableSchema::new(TABLES[0], KEY_FIELD, VALUE_FIELDS, creator)?;
    let key = KEYS[0].as_bytes();
    let mut rows = table.rows(key);
    for length in choices.list(0..=4, |choices| choices.pick(&[1, 1, 1_500])) {
        let fields = [(Bytes::from_static(b"a"), vec![b'1'; length].into())];
        entries.extend(rows.push(&table.row(key, fields.into())?));
    }
    entries.extend(rows.finish());

    let mut versions = KeyRows::of_name(KEYS[0]);
    entries.extend(versions.push_version(&name_version(KEYS[0], KEYS[0], scope.contract(choices), "[]")?));
    entries.extend(versions.finish());

    let is_frozen = choices.one_in(4);
    entries.extend(managers(scope.contract(choices), &[scope.user(choices)], is_frozen)?);
    entries.extend(is_frozen.then(|| frozen_count(1)));
    if !genesis.committee.seats.is_empty() && choices.one_in(2) {
        entries.push(Entry::ContractWriters {
            contract: scope.contract(choices),
            accounts: vec![scope.user(choices)],
        });
        entries.push(Entry::TableWriters {
            table: TABLES[0].to_owned(),
            accounts: vec![scope.user(choices)],
        });
    }
    Ok(entries)
}

/// Removes, repeats, moves or changes one entry.
fn disturb(choices: &mut Choices<'_>, scope: &Scope, entries: &mut Vec<Entry>) {
    let mut entry = entries.remove(choices.index(entries.len()));
    match choices.index(6) {
        0 => return,
        1 => entries.push(entry.clone()),
        2 => {}
        _ => change(choices, scope, &mut entry),
    }
    entries.insert(choices.index(entries.len()), entry);
}

fn change(choices: &mut Choices<'_>, scope: &Scope, entry: &mut Entry) {
    match entry {
        Entry::Account { address, code, .. } => match choices.index(4) {
            0 => *address = scope.address(choices),
            1 => *code = Bytes::new(),
            // A delegation (EIP-7702), and code that only begins like one.
            2 => *code = [&[0xef, 1, 0], scope.address(choices).as_slice()].concat().into(),
            _ => *code = [&[0xef, 1][..], &choices.bytes(3)].concat().into(),
        },
        // System contracts pack several numbers into a word.
        Entry::Slot { value, .. } if choices.one_in(2) => {
            let mut limbs = value.into_limbs();
            limbs[choices.index(4)] = word(choices).wrapping_to();
            *value = U256::from_limbs(limbs);
        }
        Entry::Slot { value, .. } => *value = word(choices),
        Entry::Page(stored) => {
            let mut bytes = stored.to_vec();
            let position = choices.index(bytes.len().min(100));
            bytes[position] = choices.pick(&[0, 1, 0x7f, 0xff]);
            *stored = bytes.into();
        }
        Entry::ContractWriters { contract, .. } => *contract = scope.address(choices),
        Entry::TableWriters { table, .. } => TABLES[1].clone_into(table),
        Entry::Options(options) => options.fisco_semantics ^= true,
        Entry::Source(ids) => *ids = SourceIds::Evm(1),
        Entry::SourceBlock { number, .. } => *number ^= 1,
    }
}
