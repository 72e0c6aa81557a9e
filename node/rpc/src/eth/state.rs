//! The Ethereum methods that read accounts, code, storage and their Merkle proofs.

use std::collections::BTreeMap;

use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::backend::GroupBackend;
use crate::error::RpcError;
use crate::session::{Answer, Call};
use crate::types::{BlockSelector, Quantity, slot};

/// Returns the height of the block that the parameter at `index` selects. The default is the latest block.
fn height(call: &Call<'_>, index: usize, group: &dyn GroupBackend) -> Result<u64, RpcError> {
    call.arguments
        .optional::<BlockSelector>(index, "block")?
        .unwrap_or_default()
        .resolve(group)
}

/// Handles `eth_getBalance`: returns an account's balance in wei.
pub(super) fn balance(call: &Call<'_>) -> Answer {
    let address: Address = call.arguments.required(0, "address")?;
    let group = call.group()?;
    let account = group.account(&address, height(call, 1, &*group)?)?;
    call.answer(&account.map_or(U256::ZERO, |account| account.balance))
}

/// Handles `eth_getTransactionCount`: returns an account's nonce. With the tag `pending`, it includes pooled
/// transactions.
pub(super) fn transaction_count(call: &Call<'_>) -> Answer {
    let address: Address = call.arguments.required(0, "address")?;
    let group = call.group()?;
    if call.session.may_cache() {
        let queries = &call.session.context.nonce_queries;
        queries.record(group.info().group, address, Instant::now());
    }
    let selector: BlockSelector = call.arguments.optional(1, "block")?.unwrap_or_default();
    if selector == BlockSelector::Pending {
        return call.answer(&Quantity(group.pending_nonce(&address)?));
    }
    let account = group.account(&address, selector.resolve(&*group)?)?;
    call.answer(&Quantity(account.map_or(0, |account| account.nonce)))
}

/// Handles `eth_getCode`: returns an account's contract code.
pub(super) fn code(call: &Call<'_>) -> Answer {
    let address: Address = call.arguments.required(0, "address")?;
    let group = call.group()?;
    call.answer(&group.code(&address, height(call, 1, &*group)?)?)
}

/// Handles `eth_getStorageAt`: returns the value of a storage slot as 32 bytes.
pub(super) fn storage_at(call: &Call<'_>) -> Answer {
    let address: Address = call.arguments.required(0, "address")?;
    let Slot(_, slot) = call.arguments.required(1, "slot")?;
    let group = call.group()?;
    let value = group.storage(&address, &slot, height(call, 2, &*group)?)?;
    call.answer(&B256::from(value))
}

/// Handles `eth_getStorageValues`: returns storage slots of several accounts, all as of the same block.
pub(super) fn storage_values(call: &Call<'_>) -> Answer {
    let asked: BTreeMap<Address, Vec<Slot>> = call.arguments.required(0, "slots by account")?;
    let found = asked.values().map(Vec::len).sum::<usize>();
    let limit = call.limits().proof_slots;
    if found == 0 {
        return Err(RpcError::invalid("empty request: no slot is named"));
    }
    if found > limit {
        return Err(RpcError::limit(format!("{found} slots are asked for, at most {limit}")));
    }
    let group = call.group()?;
    let height = height(call, 1, &*group)?;
    let mut values = BTreeMap::new();
    for (address, slots) in asked {
        let words = slots
            .iter()
            .map(|slot| group.storage(&address, &slot.1, height).map(B256::from));
        values.insert(address, words.collect::<Result<Vec<_>, _>>()?);
    }
    call.answer(&values)
}

/// A storage slot from a request: the client's original text, which `eth_getProof` echoes, and its parsed number.
struct Slot(String, U256);

impl<'de> Deserialize<'de> for Slot {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let value =
            slot(&text).ok_or_else(|| serde::de::Error::custom("a storage slot is hex with 0x, at most 32 bytes"))?;
        Ok(Self(text, value))
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ProofObject {
    address: Address,
    account_proof: Vec<Bytes>,
    balance: U256,
    code_hash: B256,
    nonce: Quantity,
    storage_hash: B256,
    storage_proof: Vec<SlotProofObject>,
}

#[derive(Serialize)]
struct SlotProofObject {
    key: String,
    value: U256,
    proof: Vec<Bytes>,
}

/// Handles `eth_getProof` (EIP-1186): returns Merkle proofs for an account and the requested storage slots.
pub(super) fn proof(call: &Call<'_>) -> Answer {
    let address: Address = call.arguments.required(0, "address")?;
    let slots: Vec<Slot> = call.arguments.optional(1, "slots")?.unwrap_or_default();
    let limit = call.limits().proof_slots;
    if slots.len() > limit {
        return Err(RpcError::limit(format!(
            "{} slots are asked for, at most {limit} are proved",
            slots.len()
        )));
    }
    let group = call.group()?;
    let height = height(call, 2, &*group)?;
    let keys: Vec<U256> = slots.iter().map(|slot| slot.1).collect();
    let proof = group.proof(&address, &keys, height)?;
    let storage_proof = slots.into_iter().zip(proof.storage_proof);
    call.answer(&ProofObject {
        address,
        account_proof: proof.account_proof,
        balance: proof.account.balance,
        code_hash: if proof.account.code_hash.is_zero() {
            EMPTY_CODE_HASH
        } else {
            proof.account.code_hash
        },
        nonce: Quantity(proof.account.nonce),
        storage_hash: proof.account.storage_root,
        storage_proof: storage_proof
            .map(|(Slot(key, _), slot)| SlotProofObject {
                key,
                value: slot.value,
                proof: slot.proof,
            })
            .collect(),
    })
}
