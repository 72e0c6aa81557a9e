//! Loads a genesis snapshot through transactions, and refuses the transactions of users until that is complete.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_governance::fisco_abi::CRUD;
use althing_types::genesis::StateKind;
use althing_types::{Address, B256, Bytes, RecoveredTransaction, StateError, StateReader, U256};
use revm::context::JournalTr;
use revm::context_interface::journaled_state::account::JournaledAccountTr;

use super::entry::{Entry, Expected, page_slot};
use super::progress::{COINS_SLOT, LOADER, PROGRESS_SLOT, Progress, mark};
use super::tree::{leaf, proven_hash};
use crate::evm_hash::code_hash;
use crate::host::Host;
use crate::prices::{WordChange, hash_work};
use crate::sender::is_replay_protected;
use crate::state::bytecode;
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
#[derive(Clone, Debug)]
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
        rules.snapshot().cloned().map(with_progress).transpose().map(Self)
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
            Ok(Treatment::Load(chunk)) => chunk.check(|slot| state.storage(&LOADER, &slot))?.map(|_| true),
            checked => checked.map(|_| false),
        })
    }

    /// Returns what a block does with a transaction, or why it cannot have it.
    pub(crate) fn check(&self, recovered: &RecoveredTransaction) -> Result<Treatment, InvalidReason> {
        let Some((expected, progress)) = &self.0 else {
            return Ok(Treatment::Execute);
        };
        let transaction = &recovered.transaction;
        // The source may have executed such a transaction after the snapshot, whatever its chain id.
        if expected.continues_a_chain() && !is_replay_protected(transaction) {
            return Err(InvalidReason::Unprotected);
        }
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
        if transaction.fisco().is_none() || !environment.value.is_zero() {
            return Err(InvalidReason::Loading(*progress));
        }
        if is_chunk {
            Chunk::verify(&environment.data, expected).map(Treatment::Load)
        } else if system::is_authorised_by_content(&environment) {
            Ok(Treatment::Execute)
        } else if system::is_of_a_node(&environment) {
            Ok(Treatment::Skip)
        } else {
            Err(InvalidReason::Loading(*progress))
        }
    }
}

/// A chunk that is proven to belong to the group's snapshot.
pub(crate) struct Chunk {
    index: u64,
    count: u64,
    bytes: usize,
    entries: Vec<Entry>,
    /// The sum of the entries' balances, in wei.
    coins: U256,
}

impl Chunk {
    fn verify(input: &[u8], expected: &Expected) -> Result<Self, InvalidReason> {
        let hash = expected.hash;
        let is_proven =
            |call: &ChunkCall| proven_hash(leaf(&call.entries), call.index, call.count, &call.proof) == Some(hash);
        let call = alloy_rlp::decode_exact(input).ok().filter(is_proven);
        let call = call.ok_or_else(|| InvalidReason::Other(format!("the input is no chunk of the snapshot {hash}")))?;
        let entries = expected
            .entries(call.index, &call.entries)
            .map_err(InvalidReason::Other)?;
        let mut coins = U256::ZERO;
        for entry in &entries {
            if let Entry::Account { balance, .. } = entry {
                coins = coins.checked_add(*balance).ok_or(InvalidReason::SnapshotOverflow)?;
            }
        }
        Ok(Self {
            coins,
            index: call.index,
            count: call.count,
            bytes: input.len(),
            entries,
        })
    }

    /// Returns the work (metered execution time) of loading the chunk.
    pub(crate) fn work(&self, state: StateKind) -> u64 {
        let writes: usize = self.entries.iter().map(Entry::writes).sum();
        // Each account with code is also marked as imported.
        let has_code = |entry: &&Entry| matches!(entry, Entry::Account { code, .. } if !code.is_empty());
        let writes = writes + self.entries.iter().filter(has_code).count();
        // The bytes are hashed for the proof, and again as code or rows.
        (writes as u64 + 2) * (READ_WORK + WordChange::work(state))
            + self.bytes as u64 * BYTE_WORK
            + 2 * hash_work(self.bytes)
    }

    /// Returns the sum of the chunk's balances, in wei.
    pub(crate) const fn coins(&self) -> U256 {
        self.coins
    }

    /// Checks that the chunk can be added to a state whose slots of [`LOADER`] `read` returns. Returns the sum of all
    /// balances with the chunk's.
    fn check(
        &self,
        mut read: impl FnMut(U256) -> Result<U256, StateError>,
    ) -> Result<Result<U256, InvalidReason>, StateError> {
        let (slot, bit) = mark(self.index);
        if !(read(slot)? & bit).is_zero() {
            return Ok(Err(InvalidReason::ChunkLoaded));
        }
        // With a total that fits, no transfer can ever overflow a balance.
        let total = read(COINS_SLOT)?.checked_add(self.coins);
        Ok(total.ok_or(InvalidReason::SnapshotOverflow))
    }

    /// Writes the chunk's entries to the journal. The inner error is the reason why the block cannot have the chunk.
    pub(crate) fn apply(self, host: &mut Host<'_>) -> Result<Result<(), InvalidReason>, StateError> {
        let total = match self.check(|slot| system::peek(host, LOADER, slot))? {
            Ok(total) => total,
            Err(reason) => return Ok(Err(reason)),
        };
        for entry in self.entries {
            apply_entry(host, entry)?;
        }
        write_slot(host, LOADER, COINS_SLOT, total)?;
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
        Ok(Ok(()))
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
            let mut account = host
                .journaled_state
                .load_account_mut(address)
                .map_err(|error| error.0)?
                .data;
            account.set_balance(balance);
            if !code.is_empty() {
                account.set_nonce(nonce);
                account.set_code(hash, bytecode(code));
                let (contract, slot) = system::imported_code_slot(address);
                write_slot(host, contract, slot, U256::ONE)?;
            } else if account.account().info.is_empty_code_hash() {
                // A predeployed contract at this address stays, and so does the nonce that `write_slot` has given.
                account.set_nonce(nonce.max(account.nonce()));
            }
            Ok(())
        }
        Entry::Slot { address, slot, value } => write_slot(host, address, slot, value),
        Entry::Page(stored) => {
            let hash = (host.chain.hash)(&stored);
            write_slot(host, CRUD, page_slot(&stored), hash.into())?;
            host.journaled_state.database.pending.values.insert(hash, stored);
            Ok(())
        }
        Entry::ContractWriters { contract, accounts } => WriterList::Contract(contract).add(host, &accounts),
        Entry::TableWriters { table, accounts } => WriterList::Table(&table).add(host, &accounts),
        Entry::Source(ids) => write_slot(host, LOADER, ids.slot(), U256::ONE),
        Entry::Options(_) | Entry::SourceBlock { .. } => Ok(()),
    }
}

fn write_slot(host: &mut Host<'_>, address: Address, slot: U256, value: U256) -> Result<(), StateError> {
    let journal = &mut host.journaled_state;
    let mut account = journal.load_account_mut(address).map_err(|error| error.0)?.data;
    // An account with slots needs code or a nonce. Otherwise it could be deleted, or a contract be created at its address,
    // and the slots would stay behind.
    if account.nonce() == 0 && account.account().info.is_empty_code_hash() {
        account.set_nonce(1);
    }
    journal.sstore(address, slot, value).map_err(|error| error.0)?;
    Ok(())
}
