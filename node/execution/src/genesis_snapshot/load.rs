//! Loads a genesis snapshot through transactions, and refuses the transactions of users until that is complete.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_governance::fisco_abi::CRUD;
use althing_types::genesis::StateKind;
use althing_types::{Address, B256, Bytes, RecoveredTransaction, StateError, StateReader, U256};
use revm::bytecode::Bytecode;
use revm::context::JournalTr;
use revm::state::Account as JournalAccount;

use super::entry::{Entry, Expected, page_slot};
use super::progress::{LOADER, PROGRESS_SLOT, Progress, mark, missing_chunks};
use super::tree::{leaf, proven_hash};
use crate::evm_hash::code_hash;
use crate::host::Host;
use crate::prices::{WordChange, hash_work};
use crate::system::{self, WriterList};
use crate::transaction::of_envelope;
use crate::{InvalidReason, Rules};

/// The work of reading the account or slot that an entry replaces, which is that of a cold `SLOAD`.
const READ_WORK: u64 = 2_100;
/// The work for each byte of a chunk, which is the intrinsic gas of a byte of input.
const BYTE_WORK: u64 = 16;

/// The input of a transaction that loads one chunk.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct ChunkCall {
    pub(super) index: u64,
    /// The number of chunks in the snapshot.
    pub(super) count: u64,
    pub(super) proof: Vec<B256>,
    pub(super) entries: Bytes,
}

/// Decides which transactions a genesis snapshot allows in the block after a given state.
#[derive(Clone, Copy, Debug)]
pub struct Gate(Option<(Expected, Progress)>);

/// What a block does with a valid transaction.
pub(crate) enum Treatment {
    Execute,
    Load(Chunk),
    /// The transaction succeeds without running. It is an empty one to its own sender, whose code must not see a part of a state.
    Skip,
}

impl Gate {
    /// Reads the progress from `state`, unless the genesis names no snapshot.
    pub fn of(rules: &Rules, state: &dyn StateReader) -> Result<Self, StateError> {
        let with_progress = |named| Ok((named, Progress::of(state)?));
        rules.snapshot().map(with_progress).transpose().map(Self)
    }

    /// Checks a transaction for the pool, against the `state` of this gate. Returns whether it loads a chunk. Any account may
    /// send such a transaction, because the genesis has authorised its content.
    ///
    /// # Errors
    ///
    /// The inner error is the reason why no block can have the transaction now.
    pub fn admit(
        &self,
        state: &dyn StateReader,
        recovered: &RecoveredTransaction,
    ) -> Result<Result<bool, InvalidReason>, StateError> {
        Ok(match self.check(recovered) {
            Ok(Treatment::Load(chunk)) if missing_chunks(state, std::iter::once(chunk.index), 1)?.is_empty() => {
                Err(InvalidReason::ChunkLoaded)
            }
            checked => checked.map(|treatment| matches!(treatment, Treatment::Load(_))),
        })
    }

    /// Returns what a block does with a transaction, or why it cannot have it.
    pub(crate) fn check(&self, recovered: &RecoveredTransaction) -> Result<Treatment, InvalidReason> {
        let Some((expected, progress)) = self.0 else {
            return Ok(Treatment::Execute);
        };
        let transaction = &recovered.transaction;
        let is_chunk = transaction.to() == Some(LOADER);
        if progress.is_complete() {
            return if is_chunk {
                Err(InvalidReason::ChunkLoaded)
            } else {
                Ok(Treatment::Execute)
            };
        }
        // A FISCO transaction without value changes no account, so the snapshot's accounts are all that there are.
        let environment = of_envelope(transaction, recovered.sender, 0);
        match transaction.fisco().filter(|_| environment.value.is_zero()) {
            Some(_) if is_chunk => Chunk::verify(&environment.data, expected).map(Treatment::Load),
            Some(_) if system::is_authorised_by_content(&environment) => Ok(Treatment::Execute),
            Some(_) if system::is_of_a_node(&environment) => Ok(Treatment::Skip),
            _ => Err(InvalidReason::Loading(progress)),
        }
    }
}

/// A chunk that is proven to belong to the group's snapshot.
pub(crate) struct Chunk {
    index: u64,
    count: u64,
    bytes: usize,
    entries: Vec<Entry>,
}

impl Chunk {
    fn verify(input: &[u8], expected: Expected) -> Result<Self, InvalidReason> {
        let Expected { hash, options, .. } = expected;
        let is_proven =
            |call: &ChunkCall| proven_hash(leaf(&call.entries), call.index, call.count, &call.proof) == Some(hash);
        let call = alloy_rlp::decode_exact(input).ok().filter(is_proven);
        let call = call.ok_or_else(|| InvalidReason::Other(format!("the input is no chunk of the snapshot {hash}")))?;
        let mut rest = &call.entries[..];
        let mut entries = Vec::new();
        while !rest.is_empty() {
            let invalid =
                |error| InvalidReason::Other(format!("chunk {} of the snapshot is invalid: {error}", call.index));
            match Entry::decode(&mut rest).map_err(invalid)? {
                Entry::Options(source) if source != options => {
                    return Err(InvalidReason::Other(format!(
                        "the snapshot is of a group with {source}, and this group has {options}; declare a new Group with the former"
                    )));
                }
                entry @ (Entry::ContractWriters { .. } | Entry::TableWriters { .. }) if !expected.has_committee => {
                    return Err(InvalidReason::Other(format!(
                        "the snapshot has {entry}, which only a committee can protect; declare a new Group with spec.genesis.committee"
                    )));
                }
                entry => entries.push(entry),
            }
        }
        Ok(Self {
            index: call.index,
            count: call.count,
            bytes: input.len(),
            entries,
        })
    }

    /// Returns the work (metered execution time) of loading the chunk.
    pub(crate) fn work(&self, state: StateKind) -> u64 {
        let writes: usize = self.entries.iter().map(Entry::writes).sum();
        // The bytes are hashed for the proof, and again as code or rows.
        (writes as u64 + 2) * (READ_WORK + WordChange::work(state))
            + self.bytes as u64 * BYTE_WORK
            + 2 * hash_work(self.bytes)
    }

    /// Returns whether the block so far, or an earlier one, has loaded this chunk.
    pub(crate) fn is_loaded(&self, host: &mut Host<'_>) -> Result<bool, StateError> {
        let (slot, bit) = mark(self.index);
        Ok(!(system::peek(host, LOADER, slot)? & bit).is_zero())
    }

    /// Writes the chunk's entries to the journal, as one transaction.
    pub(crate) fn apply(self, host: &mut Host<'_>) -> Result<(), StateError> {
        for entry in self.entries {
            apply_entry(host, entry)?;
        }
        let (slot, bit) = mark(self.index);
        let marks = system::peek(host, LOADER, slot)?;
        write_slot(host, LOADER, slot, marks | bit)?;
        let loaded = Progress::from_word(system::peek(host, LOADER, PROGRESS_SLOT)?).loaded + 1;
        write_slot(
            host,
            LOADER,
            PROGRESS_SLOT,
            U256::from_limbs([loaded, self.count, 0, 0]),
        )?;
        host.journaled_state.commit_tx();
        Ok(())
    }
}

fn apply_entry(host: &mut Host<'_>, entry: Entry) -> Result<(), StateError> {
    match entry {
        Entry::Account {
            address,
            nonce,
            balance,
            code,
        } => {
            let hash = code_hash(host.chain.hash, &code);
            let info = &mut account(host, address)?.info;
            info.balance = balance;
            // A balance at the address of a predeployed contract does not remove that.
            if !code.is_empty() || info.is_empty_code_hash() {
                info.nonce = nonce;
                info.code_hash = hash;
                info.code =
                    Some(Bytecode::new_raw_checked(code.clone()).unwrap_or_else(|_| Bytecode::new_legacy(code)));
            }
            Ok(())
        }
        Entry::Slot { address, slot, value } => write_slot(host, address, slot, value),
        Entry::Page(stored) => {
            let hash = (host.chain.hash)(&stored);
            write_slot(host, CRUD, page_slot(&stored), hash.into())?;
            host.journaled_state.database.values.insert(hash, stored);
            Ok(())
        }
        Entry::ContractWriters { contract, accounts } => WriterList::Contract(contract).add(host, &accounts),
        Entry::TableWriters { table, accounts } => WriterList::Table(&table).add(host, &accounts),
        Entry::Options(_) => Ok(()),
    }
}

/// Returns an account of the journal for writing. The change cannot be undone, and a chunk never fails halfway.
fn account<'h>(host: &'h mut Host<'_>, address: Address) -> Result<&'h mut JournalAccount, StateError> {
    let journal = &mut host.journaled_state;
    journal.load_account(address).map_err(|error| error.0)?;
    journal.touch_account(address);
    let lost = || crate::state::unexpected(format!("the account {address} is not in the journal"));
    journal.inner.state.get_mut(&address).ok_or_else(lost)
}

fn write_slot(host: &mut Host<'_>, address: Address, slot: U256, value: U256) -> Result<(), StateError> {
    let info = &mut account(host, address)?.info;
    // An empty account would lose its slots at the end of the block. Its own entry, from a later chunk, replaces this nonce.
    if info.is_empty() {
        info.nonce = 1;
    }
    host.journaled_state
        .sstore(address, slot, value)
        .map_err(|error| error.0)?;
    Ok(())
}
