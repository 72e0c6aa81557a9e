//! The state of block 0.

use alloy_primitives::hex;
use althing_execution::memory::MemoryState;
use althing_execution::{
    CHAIN_GOVERNANCE, CONSENSUS, CREATE2_DEPLOYER, CRYPTO, GOVERNANCE, LIFE_CYCLE, MULTICALL3, PERMISSION,
    SYSTEM_CONFIG, genesis_changes, status, system_addresses,
};
use althing_governance::fisco_abi::{CNS, CRUD, DAG_TRANSFER, KV_TABLE_FACTORY, PARALLEL_CONFIG, TABLE_FACTORY};
use althing_link::abi::GATEWAY;
use althing_test_edition::Edition;
use althing_types::genesis::{AccountText, Accounts, EvmOptions, Predeploy, is_precompile};
use althing_types::{Address, B256, ChangeSet, Genesis, GroupId, NodeId, SealerSet, StateReader, U256};

use super::support::*;

pub(crate) fn genesis(predeploys: &[Predeploy]) -> Genesis {
    let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
    Genesis {
        evm_chain_id: CHAIN_ID,
        cryptography: Edition::current().cryptography(),
        evm_hash: Edition::current().evm_hash(),
        gas_limit: GAS,
        predeploys: predeploys.iter().copied().collect(),
        ..Genesis::with_defaults(20_260, GroupId::try_from(1).unwrap(), sealers).unwrap()
    }
}

fn changes(predeploys: &[Predeploy]) -> ChangeSet {
    genesis_changes(&genesis(predeploys), B256::repeat_byte(1))
}

#[test]
fn predeploys_are_there_when_genesis_asks_for_them() {
    let none = changes(&[]);
    assert!(!none.accounts.contains_key(&MULTICALL3) && !none.accounts.contains_key(&CREATE2_DEPLOYER));
    assert_eq!(none.accounts.len(), 16);
    assert_eq!(none.code.len(), 1);
    let both = changes(&[Predeploy::Multicall3, Predeploy::Create2]);
    assert_eq!(both.accounts.len(), 16 + 2);
    for account in both.accounts.values() {
        let account = account.unwrap();
        assert_eq!((account.nonce, account.balance), (1, U256::ZERO));
        assert!(both.code.contains_key(&account.code_hash));
    }
}

fn account(address: Address, balance: u64, code: &[u8]) -> AccountText {
    AccountText {
        address: address.to_string(),
        balance: Some(balance.to_string()),
        code: Some(hex::encode_prefixed(code)),
        ..AccountText::default()
    }
}

#[test]
fn accounts_of_the_genesis_pay_and_run() {
    let payee = Address::repeat_byte(0xb0);
    let contract = Address::repeat_byte(0xc0);
    let mut payer = account(sender(1), 100, &[]);
    let mut reader = account(contract, 0, READ);
    payer.nonce = Some(7);
    reader.storage.insert("0x5".to_owned(), "0x2a".to_owned());
    let mut genesis = genesis(&[]);
    genesis.accounts = vec![payer, reader].try_into().unwrap();
    let state = MemoryState::new(&genesis_changes(&genesis, B256::ZERO));
    assert_eq!(state.account(&contract).unwrap().unwrap().code_hash, evm_hash(READ));
    let (status, output) = run_one(&state, &Tx::call(sender(2), 0, contract, words(&[5])));
    assert_eq!((status, &output[..]), (status::OK, &word(42)[..]));
    let paid = execute(&state, &[Tx::call(sender(1), 7, payee, vec![]).value(30).make()]).unwrap();
    let balance = |address| paid.changes.accounts[&address].unwrap().balance;
    assert_eq!([sender(1), payee].map(balance), [70, 30].map(U256::from));
}

/// The rules of a genesis cannot see the list of contracts, which is in this crate.
#[test]
fn genesis_accounts_cannot_replace_a_built_in_contract() {
    let options = EvmOptions {
        privacy_contracts: true,
        ..EvmOptions::default()
    };
    for address in system_addresses(althing_execution::PROTOCOL_VERSION_MAX, options) {
        assert!(Accounts::try_from(vec![account(address, 1, &[])]).is_err(), "{address}");
    }
    assert!(revm::precompile::Precompiles::latest().addresses().all(is_precompile));
}

#[test]
fn multicall3_and_the_create2_deployer_work() {
    let state = MemoryState::new(&changes(&[Predeploy::Multicall3, Predeploy::Create2]));
    // getBlockNumber()
    let (status, output) = run_one(&state, &Tx::call(sender(1), 0, MULTICALL3, hex!("42cbb15c").to_vec()));
    assert_eq!((status, &output[..]), (status::OK, &word(1)[..]));
    let init = init_code(STORE);
    let (status, output) = run_one(
        &state,
        &Tx::call(sender(1), 0, CREATE2_DEPLOYER, [&word(4)[..], &init].concat()),
    );
    let expected = created2(CREATE2_DEPLOYER, word(4), &init);
    assert_eq!((status, Address::from_slice(&output)), (status::OK, expected));
}

#[test]
fn system_contracts_have_stub_code_that_never_succeeds() {
    let state = MemoryState::new(&changes(&[]));
    for address in system_addresses(1, EvmOptions::default()) {
        let there = [
            SYSTEM_CONFIG,
            CONSENSUS,
            PERMISSION,
            LIFE_CYCLE,
            CHAIN_GOVERNANCE,
            CRYPTO,
            GOVERNANCE,
            GATEWAY,
        ];
        let is_there = there.contains(&address);
        let account = state.account(&address).unwrap().unwrap();
        assert_eq!(
            state.code(&account.code_hash).unwrap().len(),
            1,
            "Solidity's size check passes"
        );
        let (status, _) = run_one(&state, &Tx::call(sender(1), 0, address, words(&[1])));
        let expected = if is_there {
            status::PRECOMPILED_ERROR
        } else if [
            TABLE_FACTORY,
            CRUD,
            CNS,
            KV_TABLE_FACTORY,
            PARALLEL_CONFIG,
            DAG_TRANSFER,
        ]
        .contains(&address)
        {
            // As in FISCO, they take an unknown function.
            status::OK
        } else {
            status::BAD_INSTRUCTION
        };
        assert_eq!(status, expected);
    }
}
