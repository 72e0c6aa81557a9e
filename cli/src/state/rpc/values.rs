//! Reads the value of every key at the last block, and computes the state root of those values.
//!
//! The sorted keys are written to one work file, a batch in each line. The values of each batch become one line of another. That
//! file is labelled with the block and a digest of the keys, so a later run with the same keys continues after its last line.

use std::path::Path;

use alloy_primitives::{Keccak256, U64, keccak256};
use alloy_trie::{EMPTY_ROOT_HASH, Nibbles, TrieAccount};
use althing_execution::genesis_snapshot::Entry;
use althing_types::{Address, B256, Bytes, U256};
use anyhow::Context;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::journal::Journal;
use super::keys::{Key, Keys};
use super::meter::Meter;
use super::node::{BATCH_REQUESTS, Failure, Node, USE_ARCHIVE};
use crate::state::builder::Builder;
use crate::state::trie::Trie;

/// The maximum size of a contract's code in bytes, which is more than a snapshot can hold.
const CODE_BYTES_MAX: usize = 512 << 10;

/// The value of a key. Slots with the value 0 are not recorded.
#[derive(Serialize, Deserialize)]
enum Reading {
    Account(Account),
    Slot { address: Address, slot: U256, value: U256 },
}

#[derive(Serialize, Deserialize)]
struct Account {
    address: Address,
    nonce: u64,
    balance: U256,
    code: Bytes,
    /// Whether the account is in the state trie, even if it has no storage.
    exists: bool,
}

/// An account with its leaf in the state trie, or with `None` if it is not in the trie.
pub(super) type Leaf = (Address, Option<TrieAccount>);

/// The result of `eth_getProof`: an account's fields, and the nodes of the state trie on the path to it.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Proof {
    account_proof: Vec<Bytes>,
    nonce: U64,
    balance: U256,
    storage_hash: B256,
    code_hash: B256,
}

impl Proof {
    /// Returns whether this proves that the trie with `root` has the `leaf`.
    pub(super) fn proves(&self, root: B256, (address, leaf): Leaf) -> bool {
        let path = Nibbles::unpack(keccak256(address));
        alloy_trie::proof::verify_proof(root, path, leaf.map(alloy_rlp::encode), &self.account_proof).is_ok()
    }

    /// Returns the account as the source describes it.
    pub(super) fn account(&self) -> TrieAccount {
        TrieAccount::new(self.nonce.to(), self.balance, self.storage_hash, self.code_hash)
    }
}

/// The keys of a conversion, and the values that have been read for them.
pub(super) struct Values {
    keys: Journal<Vec<Key>>,
    values: Journal<Vec<Reading>>,
    key_count: u64,
    account_count: u64,
    batches_read: usize,
}

impl Values {
    /// Sorts `keys` into the folder `work`. Keeps the values there if they were read for the same keys at the same `block`.
    pub(super) fn open(work: &Path, keys: Keys, block: B256) -> anyhow::Result<Self> {
        let mut this = Self {
            keys: Journal::open(work.join("keys"))?,
            values: Journal::open(work.join("values"))?,
            key_count: 0,
            account_count: 0,
            batches_read: 0,
        };
        this.keys.restart("althing-keys/1")?;
        let mut digest = Keccak256::new();
        let mut batch = Vec::new();
        keys.finish(|key| {
            digest.update(serde_json::to_vec(&key)?);
            this.key_count += 1;
            this.account_count += u64::from(key.1.is_none());
            batch.push(key);
            if batch.len() == BATCH_REQUESTS {
                this.keys.append(&std::mem::take(&mut batch))?;
            }
            Ok(())
        })?;
        this.keys.append(&batch)?;
        let digest = digest.finalize();
        let label = format!("althing-values/1 at block {block} of keys {digest} in batches of {BATCH_REQUESTS}");
        if this.values.label()?.as_ref() != Some(&label) {
            this.values.restart(&label)?;
        }
        this.values.recover(|_| this.batches_read += 1)?;
        Ok(this)
    }

    /// Returns the number of accounts among the keys.
    pub(super) const fn account_count(&self) -> u64 {
        self.account_count
    }

    /// Reads the remaining values at block `number`, which has the state root `root`.
    pub(super) async fn read(&mut self, node: &Node, number: u64, root: B256, meter: &mut Meter) -> anyhow::Result<()> {
        let remedy = format!(
            "if it has pruned the state of block {number} or is about to, stop the chain's validators before you choose the last \
             block, or {USE_ARCHIVE}"
        );
        for batch in self.keys.records()?.skip(self.batches_read) {
            let done = (self.batches_read * BATCH_REQUESTS) as u64;
            meter.show("Reading accounts and slots", done, self.key_count);
            let readings = read_batch(node, &batch?, U64::from(number), root).await;
            self.values
                .append(&readings.map_err(|failure| failure.advise(&remedy))?)?;
            self.batches_read += 1;
        }
        Ok(())
    }

    fn readings(&self) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Reading>>> {
        Ok(self.values.records()?.flat_map(|batch| match batch {
            Ok(readings) => readings.into_iter().map(Ok).collect(),
            Err(error) => vec![Err(error)],
        }))
    }

    /// Returns the accounts in the order of the state trie, each with the root of the storage that was read for it.
    pub(super) fn leaves(&self) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Leaf>>> {
        let mut readings = self.readings()?.peekable();
        let mut next = move || {
            let account = match readings.next().transpose()? {
                None => return Ok(None),
                Some(Reading::Account(account)) => account,
                Some(Reading::Slot { .. }) => anyhow::bail!(DAMAGED),
            };
            let is_own_slot = |it: &anyhow::Result<Reading>| matches!(it, Ok(Reading::Slot { address, .. }) if *address == account.address);
            let mut storage = Trie::default();
            while let Some(Ok(Reading::Slot { slot, value, .. })) = readings.next_if(is_own_slot) {
                add_leaf(&mut storage, B256::from(slot).as_slice(), value)?;
            }
            let leaf = TrieAccount::new(account.nonce, account.balance, storage.root(), keccak256(&account.code));
            let exists = account.exists || leaf.storage_root != EMPTY_ROOT_HASH;
            Ok(Some((account.address, exists.then_some(leaf))))
        };
        Ok(std::iter::from_fn(move || next().transpose()))
    }

    pub(super) fn state_root(&self) -> anyhow::Result<B256> {
        let mut trie = Trie::default();
        for leaf in self.leaves()? {
            if let (address, Some(account)) = leaf? {
                add_leaf(&mut trie, address.as_slice(), account)?;
            }
        }
        Ok(trie.root())
    }

    /// Passes the accounts and slots to `builder`.
    pub(super) fn add_to(&self, builder: &mut Builder) -> anyhow::Result<()> {
        for reading in self.readings()? {
            let entry = match reading? {
                Reading::Account(account) if account.is_empty() => continue,
                Reading::Account(account) => Entry::Account {
                    address: account.address,
                    nonce: account.nonce,
                    balance: account.balance,
                    code: account.code,
                },
                Reading::Slot { address, slot, value } => Entry::Slot { address, slot, value },
            };
            builder.add_foreign(0, &entry)?;
        }
        Ok(())
    }

    /// Deletes both work files.
    pub(super) fn remove(self) -> anyhow::Result<()> {
        self.keys.remove()?;
        self.values.remove()
    }
}

const DAMAGED: &str = "the file `values` in the work folder is damaged; delete that file, and run the command again";

fn add_leaf(trie: &mut Trie, key: &[u8], value: impl alloy_rlp::Encodable) -> anyhow::Result<()> {
    let added = trie.add(keccak256(key), 0, &alloy_rlp::encode(value), String::new);
    added.ok().context(DAMAGED)
}

impl Account {
    fn is_empty(&self) -> bool {
        self.nonce == 0 && self.balance.is_zero() && self.code.is_empty()
    }
}

/// Reads the values of `keys` at `block`, which has the state root `root`, and returns them in the same order.
async fn read_batch(node: &Node, keys: &[Key], block: U64, root: B256) -> Result<Vec<Reading>, Failure> {
    let addresses: Vec<_> = keys.iter().filter(|key| key.1.is_none()).map(|key| key.0).collect();
    let slots = keys
        .iter()
        .filter_map(|Key(address, slot)| Some(json!([address, B256::from((*slot)?), block])));
    let slots: Vec<Value> = slots.collect();
    let (accounts, values) = tokio::try_join!(
        read_accounts(node, &addresses, block, root),
        node.call_each("eth_getStorageAt", &slots, |_, value: U256| Some(value)),
    )?;
    let mut accounts = accounts.into_iter();
    let mut values = values.into_iter();
    let readings = keys.iter().filter_map(|&Key(address, slot)| match slot {
        None => accounts.next().map(Reading::Account),
        Some(slot) => {
            let value = values.next().filter(|it| !it.is_zero())?;
            Some(Reading::Slot { address, slot, value })
        }
    });
    Ok(readings.collect())
}

async fn read_accounts(node: &Node, addresses: &[Address], block: U64, root: B256) -> Result<Vec<Account>, Failure> {
    let parameters: Vec<_> = addresses.iter().map(|address| json!([address, block])).collect();
    let bounded = |_, code: Bytes| (code.len() <= CODE_BYTES_MAX).then_some(code);
    let (nonces, balances, codes) = tokio::try_join!(
        node.call_each("eth_getTransactionCount", &parameters, |_, nonce: U64| Some(
            nonce.to::<u64>()
        )),
        node.call_each("eth_getBalance", &parameters, |_, balance: U256| Some(balance)),
        node.call_each("eth_getCode", &parameters, bounded),
    )?;
    let accounts = codes.into_iter().enumerate().map(|(index, code)| Account {
        address: addresses[index],
        nonce: nonces[index],
        balance: balances[index],
        code,
        exists: true,
    });
    let mut accounts: Vec<_> = accounts.collect();

    // A genesis, and a chain without EIP-161, can have empty accounts in the trie. Only a proof tells them from absent ones.
    let empty: Vec<_> = accounts
        .iter()
        .filter(|it| it.is_empty())
        .map(|it| it.address)
        .collect();
    let parameters: Vec<_> = empty.iter().map(|address| json!([address, [], block])).collect();
    let exists = |index: usize, proof: Proof| Some(proof.proves(root, (empty[index], Some(TrieAccount::default()))));
    let exists = match node.call_each("eth_getProof", &parameters, exists).await {
        Ok(exists) => exists,
        Err(failure @ Failure::Unreachable(_)) => return Err(failure),
        // Most chains have no such account, and the state root shows whether this one does.
        Err(_) => vec![false; empty.len()],
    };
    for (account, exists) in accounts.iter_mut().filter(|it| it.is_empty()).zip(exists) {
        account.exists = exists;
    }
    Ok(accounts)
}
