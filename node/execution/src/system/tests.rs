//! The list of contracts, with the example as the contract of a later protocol version.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use alloy_primitives::U160;
use alloy_sol_types::{SolCall, SolValue};
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_governance::{SystemConfig, abi};
use althing_types::call::CallRequest;
use althing_types::genesis::EvmOptions;
use althing_types::{Address, B256, Bytes, ChangeSet, Genesis, GroupId, NodeId, SealerSet, StateReader, U256};

use super::contracts::contracts;
use super::contracts::example::{CONTRACT, Example};
use crate::evm_hash::selector;
use crate::memory::MemoryState;
use crate::{BlockContext, BlockLimits, CallContext, CallOutcome, ChainIds, Rules, Stubbed, genesis_changes};

const LATER: u32 = super::NEWEST_WITH_CONTRACT;
const ALL: EvmOptions = EvmOptions {
    fisco_semantics: true,
    privacy_contracts: true,
};

fn genesis(protocol_version: u32) -> Genesis {
    let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
    Genesis {
        protocol_version,
        ..Genesis::with_defaults(1, GroupId::try_from(1).unwrap(), sealers).unwrap()
    }
}

/// None when the call fails.
fn output(version: u32, to: Address, input: &[u8]) -> Option<Vec<u8>> {
    let genesis = genesis(version);
    let rules = Rules::of_version(version, Arc::new(StandardSuite), genesis.evm_hash).unwrap();
    let config = SystemConfig {
        transactions: 1,
        gas: 1_000_000,
        timeout_ms: 3_000,
        heartbeat_ms: 0,
        snapshot_interval: 10_000,
        protocol_version: version,
        extensions: genesis.extensions,
    };
    let context = CallContext {
        rules: &rules,
        state: &MemoryState::new(&genesis_changes(&genesis, B256::ZERO)),
        block: &BlockContext {
            number: 1,
            unix_ms: 0,
            beneficiary: Address::ZERO,
            ids: ChainIds::of(&genesis),
            limits: BlockLimits::new(&config, 1 << 20),
        },
        state_overrides: &Default::default(),
        block_overrides: &Default::default(),
        gas_cap: config.gas,
        cancel: &AtomicBool::new(false),
    };
    let request = CallRequest {
        to: Some(to),
        input: Bytes::copy_from_slice(input),
        ..CallRequest::default()
    };
    match crate::call(&context, &request).unwrap() {
        CallOutcome::Success { output, .. } => Some(output.into()),
        _ => None,
    }
}

#[test]
fn governance_answers_only_at_its_own_address() {
    let answering = contracts(LATER, ALL)
        .map(|contract| contract.address)
        .filter(|address| output(LATER, *address, &abi::state()).is_some_and(|output| output.len() > 32));
    assert_eq!(answering.collect::<Vec<_>>(), [abi::ADDRESS]);
}

#[test]
fn contract_answers_both_selectors_from_its_version_on() {
    for hash in [StandardSuite.hash_fn(), SmSuite.hash_fn()] {
        let input = [selector(hash, Example::getCall::SIGNATURE).as_slice(), &[0; 32]].concat();
        assert_eq!(output(LATER, CONTRACT.address, &input), Some(U256::ZERO.abi_encode()));
        assert_eq!(output(1, CONTRACT.address, &input), Some(vec![]), "an empty account");
    }
}

#[test]
fn block_0_has_a_stub_only_from_the_contract_s_version_on() {
    let has_stub = |version| {
        genesis_changes(&genesis(version), B256::ZERO)
            .accounts
            .contains_key(&CONTRACT.address)
    };
    assert!(has_stub(LATER) && !has_stub(1));
}

#[test]
fn first_block_of_a_raised_version_adds_the_stub() {
    let address = CONTRACT.address;
    let balance = U256::from(7);
    let first = Rules::of_genesis(&genesis(1), Arc::new(StandardSuite)).unwrap();
    let later = first.at(LATER).unwrap();
    let added = |rules, before: &ChangeSet| {
        let state = MemoryState::new(before);
        let mut changes = ChangeSet::default();
        let stubbed = Stubbed::new(rules, &state).unwrap();
        let account = stubbed.account(&address).unwrap().unwrap();
        let code = stubbed.code(&account.code_hash).unwrap();
        stubbed.add_to(&mut changes);
        (account, code, changes)
    };
    let mut state = genesis_changes(&genesis(1), B256::ZERO);
    let funded = althing_types::Account {
        nonce: 0,
        balance,
        code_hash: althing_types::state::EMPTY_CODE_HASH,
    };
    state.accounts.insert(address, Some(funded));
    assert!(added(&first, &state).2.is_empty());
    let (account, code, changes) = added(&later, &state);
    assert_eq!((account.balance, &code[..]), (balance, &[0xfe][..]));
    assert_eq!(changes.accounts, [(address, Some(account))].into());
    state.accounts.extend(changes.accounts);
    assert!(added(&later, &state).2.is_empty());
}

#[test]
fn contracts_have_distinct_addresses() {
    let addresses: BTreeSet<_> = contracts(u32::MAX, ALL).map(|contract| contract.address).collect();
    assert_eq!(addresses.len(), contracts(u32::MAX, ALL).count());
}

#[test]
fn contracts_of_version_1_never_change() {
    let found: Vec<_> = contracts(1, ALL).map(|contract| contract.address).collect();
    let released = [
        0x1000, 0x1001, 0x1002, 0x1003, 0x1004, 0x1005, 0x1007, 0x1008, 0x1010, 0x5006, 0x1100, 0x1102, 0x5003, 0x5004,
        0x5005, 0x1006, 0x5002,
    ];
    assert_eq!(found, released.map(|number| Address::from(U160::from(number))));
}

#[test]
fn optional_contract_is_built_in_only_with_its_option() {
    let paillier = Address::from(U160::from(0x5003));
    for (evm_options, is_there) in [(ALL, true), (EvmOptions::default(), false)] {
        let rules = Rules::of_genesis(
            &Genesis {
                evm_options,
                ..genesis(1)
            },
            Arc::new(StandardSuite),
        )
        .unwrap();
        assert_eq!(rules.is_precompile(&paillier), is_there);
        assert_eq!(super::is_refused(1, evm_options, &paillier), !is_there);
        assert_eq!(
            super::system_addresses(1, evm_options).any(|address| address == paillier),
            is_there
        );
    }
}
