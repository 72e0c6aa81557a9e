//! Builds a group's initial state, that of block 0, from its genesis.

use alloy_primitives::hex;
use althing_governance::Governance;
use althing_types::genesis::{Accounts, Predeploy};
use althing_types::{Account, Address, B256, Bytes, ChangeSet, Genesis, HashFn, U256};

use crate::evm_hash::{code_hash, hash_of};

/// The address of the predeployed Multicall3 contract, which is the same as on public chains.
pub const MULTICALL3: Address = Predeploy::Multicall3.address();
/// The address of the predeployed deterministic CREATE2 deployer, which is the same as on public chains.
pub const CREATE2_DEPLOYER: Address = Predeploy::Create2.address();
/// The address of the predeployed ERC-1820 registry, which is the same as on public chains.
const ERC1820_REGISTRY: Address = Predeploy::Erc1820.address();

/// The placeholder code at a system contract's address, which satisfies Solidity's check of the code size before a call
/// (spec/ledger.md 5).
///
/// It runs only if the protocol version has no contract at that address. Such a call must fail, so the code is
/// `INVALID` rather than `STOP`.
pub(crate) const STUB: [u8; 1] = [0xfe];

const MULTICALL3_CODE: [u8; 3808] = code(include_bytes!("../data/multicall3.hex"));
const CREATE2_CODE: [u8; 69] = code(include_bytes!("../data/create2.hex"));
const ERC1820_CODE: [u8; 2501] = code(include_bytes!("../data/erc1820.hex"));

/// Decodes hex-encoded contract code at compile time.
const fn code<const N: usize>(text: &[u8]) -> [u8; N] {
    match hex::const_decode_to_array(text) {
        Ok(code) => code,
        Err(_) => panic!("a data file is not hex of the expected length"),
    }
}

/// Returns the initial state of a group: the governance state, the system contracts' placeholder code, and the accounts
/// and predeploys of the genesis. `hash` is the hash of the canonical genesis document.
pub fn genesis_changes(genesis: &Genesis, hash: B256) -> ChangeSet {
    let mut changes = ChangeSet::default();
    let governance = Governance::new(genesis, hash);
    changes.storage.extend(crate::system::genesis_storage(&governance));
    let evm_hash = hash_of(genesis.evm_hash);
    add_accounts(&mut changes, evm_hash, &genesis.accounts);
    for address in crate::system::system_addresses(genesis.protocol_version, genesis.evm_options) {
        install(&mut changes, evm_hash, address, &STUB);
    }
    for address in genesis.extensions.iter().map(|setting| setting.address.full()) {
        install(&mut changes, evm_hash, address, &STUB);
        if let (Some(Some(account)), Some(given)) = (changes.accounts.get_mut(&address), genesis.accounts.get(&address))
        {
            account.balance = given.balance;
        }
    }
    for predeploy in &genesis.predeploys {
        match predeploy {
            Predeploy::Multicall3 => install(&mut changes, evm_hash, MULTICALL3, &MULTICALL3_CODE),
            Predeploy::Create2 => install(&mut changes, evm_hash, CREATE2_DEPLOYER, &CREATE2_CODE),
            Predeploy::Erc1820 => install(&mut changes, evm_hash, ERC1820_REGISTRY, &ERC1820_CODE),
        }
    }
    changes
}

/// Adds the accounts of the genesis to `changes`. A contract keeps its given nonce, even 0, so that it creates the same
/// addresses as on the chain that it was copied from.
fn add_accounts(changes: &mut ChangeSet, evm_hash: HashFn, accounts: &Accounts) {
    for (address, given) in accounts.iter() {
        let account = Account {
            nonce: given.nonce,
            balance: given.balance,
            code_hash: code_hash(evm_hash, &given.code),
        };
        changes.accounts.insert(*address, Some(account));
        if !given.code.is_empty() {
            changes.code.insert(account.code_hash, given.code.clone());
            changes
                .storage
                .insert(crate::system::imported_code_slot(*address), U256::ONE);
        }
        let words = given.storage.iter().map(|(key, value)| ((*address, *key), *value));
        changes.storage.extend(words);
    }
}

fn install(changes: &mut ChangeSet, evm_hash: HashFn, address: Address, code: &'static [u8]) {
    let code_hash = code_hash(evm_hash, code);
    // Contracts start with nonce 1 (EIP-161).
    changes.accounts.insert(
        address,
        Some(Account {
            nonce: 1,
            balance: U256::ZERO,
            code_hash,
        }),
    );
    changes.code.insert(code_hash, Bytes::from_static(code));
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{b256, keccak256};

    use super::*;

    #[test]
    fn predeployed_code_is_what_public_chains_have() {
        assert_eq!(
            keccak256(MULTICALL3_CODE),
            b256!("d5c15df687b16f2ff992fc8d767b4216323184a2bbc6ee2f9c398c318e770891")
        );
        assert_eq!(
            keccak256(CREATE2_CODE),
            b256!("2fa86add0aed31f33a762c9d88e807c475bd51d0f52bd0955754b2608f7e4989")
        );
    }
}
