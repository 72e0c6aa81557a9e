//! Proofs of accounts and slots against a block's state root (EIP-1186).

use althing_types::genesis::StateKind;
use althing_types::query::{AccountProof, SlotProof};
use althing_types::{Address, Part, U256};

use super::Ledger;
use crate::state::{LayeredNodes, decode_leaf};
use crate::trie::{Trie, prove};
use crate::{LedgerError, records};

impl Ledger {
    /// Returns Merkle proofs for an account and some of its slots in the state after block `height`.
    ///
    /// # Errors
    ///
    /// Returns [`LedgerError::NoTrie`] in a group with `state: Storage`, and fails if the height is pruned or above the
    /// head.
    pub fn proof(&self, address: &Address, slots: &[U256], height: u64) -> Result<AccountProof, LedgerError> {
        if self.inner.genesis.state != StateKind::Mpt {
            return Err(LedgerError::NoTrie);
        }
        self.inner.require(Part::State, height)?;
        // Pruning may delete a node meanwhile, which is no corruption.
        self.read_proof(address, slots, height)
            .or_else(|error| self.inner.require(Part::State, height).and(Err(error)))
    }

    fn read_proof(&self, address: &Address, slots: &[U256], height: u64) -> Result<AccountProof, LedgerError> {
        let head = self.head().height;
        let header = self
            .header(height)?
            .ok_or(LedgerError::Future { found: height, head })?;
        let source = LayeredNodes::committed(self.storage());
        let hash = self.inner.hash;
        let key = hash(address.as_slice());
        let state_root = header.header.state_root;
        let account_proof = prove(state_root, &source, &key)?;
        let leaf = Trie::at(state_root, &source, hash).get(&key)?;
        let account = leaf
            .map(|leaf| decode_leaf(address, &leaf))
            .transpose()?
            .unwrap_or_default();
        let source = source.of(Some(*address));
        let prove_slot = |slot: &U256| {
            let key = hash(&slot.to_be_bytes::<32>());
            let proof = prove(account.storage_root, &source, &key)?;
            let value = match Trie::at(account.storage_root, &source, hash).get(&key)? {
                Some(value) => records::decode(|| format!("trie leaf of slot {slot:#x} of {address}"), &value)?,
                None => U256::ZERO,
            };
            Ok(SlotProof {
                slot: *slot,
                value,
                proof,
            })
        };
        let storage_proof = slots.iter().map(prove_slot).collect::<Result<_, LedgerError>>()?;
        Ok(AccountProof {
            address: *address,
            account,
            account_proof,
            storage_proof,
        })
    }
}
