//! Seats and managers lend no authority to other contracts that they call (ADR 0068).

use alloy_primitives::{I256, hex};
use alloy_sol_types::{SolCall, SolValue};
use althing_execution::memory::MemoryState;
use althing_execution::{
    CHAIN_GOVERNANCE, CONSENSUS, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG, alive_call, alive_digest,
    genesis_changes, status,
};
use althing_governance::fisco_abi::{Accounts, Committee, Configuration, LifeCycle, Permission};
use althing_governance::{LeaseRequest, abi};
use althing_types::{Address, B256};

use super::genesis::genesis;
use super::lifecycle::{freeze, grant, revoke, unfreeze};
use super::permission::{grant_write, insert, revoke_write};
use super::support::*;
use super::system::{BLOCK, Chain, GENESIS, NOW, block_at, first_id, key, node, observer, vote_call};

/// Calls the address in its first word with the rest of its input, and returns the output.
const RELAY: &[u8] = &hex!("60203603 8060205f37 5f5f825f5f5f355af1 3d5f5f3e 3d5ff3");

/// The code that a call returns, made directly or through a relay.
fn code(chain: &mut Chain, from: u8, relay: Option<Address>, to: Address, input: &[u8]) -> i64 {
    let (status, output, _) = match relay {
        Some(relay) => chain.call(sender(from), relay, [&to.into_word()[..], input].concat()),
        None => chain.call(sender(from), to, input),
    };
    assert_eq!(status, status::OK);
    I256::abi_decode(&output[..32]).unwrap().as_i64()
}

#[test]
fn seat_acts_directly_and_never_through_a_contract() {
    let mut chain = Chain::new();
    let [relay, contract] = [RELAY, STORE].map(|code| chain.deploy(sender(7), code));
    let frozen = chain.deploy(sender(7), STORE);
    let listed = sender(8);
    chain.code(7, LIFE_CYCLE, freeze(frozen));
    chain.code(7, LIFE_CYCLE, grant(contract, listed));
    chain.agree(PERMISSION, &insert("t", &listed.to_string()));
    (1..=4).for_each(|number| assert!(chain.prove(number).0 >= 0));
    let stranger = sender(9);
    let seen = chain.height;
    let lease = LeaseRequest {
        node: node(1),
        reason: "restart".into(),
        until_ms: (NOW + seen + 100) * 1_000,
        pause: false,
        asked_in: 0,
    };
    let mut check = |to, input: &[u8], refusal| {
        let before = chain.group();
        assert_eq!(code(&mut chain, 1, Some(relay), to, input), refusal, "{to}");
        assert_eq!(chain.group(), before);
        assert!(code(&mut chain, 1, None, to, input) >= 0, "{to} {}", hex::encode(input));
        chain.height
    };
    let asked_in = check(GOVERNANCE, &abi::ask_lease(&lease, block_at(seen)), -50_000);
    check(
        GOVERNANCE,
        &abi::return_lease(&node(1), asked_in, block_at(seen)),
        -50_000,
    );
    let voted_in = check(GOVERNANCE, &vote_call("1 threshold 60", seen), -50_000);
    check(
        GOVERNANCE,
        &abi::withdraw(first_id("1 threshold 60"), voted_in, block_at(seen)),
        -50_000,
    );
    check(
        GOVERNANCE,
        &vote_call(&format!("1 frozen {} true", sender(8)), seen),
        -50_000,
    );
    let rule = format!("frozen/{relay}");
    check(GOVERNANCE, &vote_call(&format!("2 access {rule} true"), seen), -50_000);
    let setting = Configuration::setValueByKeyCall::new(("tx_count_limit".into(), "77".into()));
    check(SYSTEM_CONFIG, &setting.abi_encode(), -50_000);
    check(CONSENSUS, &observer(7), -50_000);
    check(
        CHAIN_GOVERNANCE,
        &Committee::grantCommitteeMemberCall::new((stranger,)).abi_encode(),
        -52_002,
    );
    check(
        CHAIN_GOVERNANCE,
        &Accounts::grantOperatorCall::new((stranger,)).abi_encode(),
        -52_002,
    );
    check(PERMISSION, &insert("t", &stranger.to_string()), -50_000);
    check(
        PERMISSION,
        &Permission::removeCall::new(("t".into(), listed.to_string())).abi_encode(),
        -50_000,
    );
    check(LIFE_CYCLE, &freeze(contract), -51_905);
    check(LIFE_CYCLE, &unfreeze(frozen), -51_905);
    check(
        LIFE_CYCLE,
        &LifeCycle::grantManagerCall::new((contract, stranger)).abi_encode(),
        -51_905,
    );
    check(
        LIFE_CYCLE,
        &LifeCycle::revokeManagerCall::new((contract, listed)).abi_encode(),
        -51_905,
    );

    let advance = [
        &GOVERNANCE.into_word()[..],
        &abi::advanceCall::new((B256::ZERO, seen, BLOCK)).abi_encode(),
    ]
    .concat();
    let (_, output, _) = chain.call(sender(1), relay, advance);
    assert_eq!(<(I256, String)>::abi_decode_params(&output).unwrap().1, "NoSeat");
}

#[test]
fn manager_acts_through_the_managed_contract_and_no_other() {
    let mut chain = Chain::new();
    let [foreign, contract] = [RELAY, RELAY].map(|code| chain.deploy(sender(7), code));
    for (to, input, refusal) in [
        (LIFE_CYCLE, grant(contract, sender(4)), -51_905),
        (LIFE_CYCLE, revoke(contract, sender(4)), -51_905),
        (PERMISSION, grant_write(contract, sender(7)), -50_000),
        (PERMISSION, revoke_write(contract, sender(7)), -50_000),
        (LIFE_CYCLE, freeze(contract), -51_905),
    ] {
        assert_eq!(code(&mut chain, 7, Some(foreign), to, &input), refusal);
        // The foreign contract gains nothing by a detour through the managed one.
        let detour = [&to.into_word()[..], &input[..]].concat();
        assert_eq!(code(&mut chain, 7, Some(foreign), contract, &detour), refusal);
        assert_eq!(code(&mut chain, 7, Some(contract), to, &input), 1);
    }
}

#[test]
fn proofs_and_reads_pass_through_a_contract() {
    let mut chain = Chain::new();
    let relay = chain.deploy(sender(7), RELAY);
    let digest = alive_digest(
        suite().hash_fn(),
        &GENESIS,
        &node(1),
        chain.height,
        &BLOCK,
        1,
        &althing_types::extension::Extensions::NONE,
    );
    let proof = alive_call(&node(1), chain.height, BLOCK, 1, &key(1).sign(&digest));
    let mut relayed = |to, input: &[u8]| code(&mut chain, 7, Some(relay), to, input);
    assert!(relayed(GOVERNANCE, &proof) >= 0);
    assert_eq!(
        relayed(CHAIN_GOVERNANCE, &Committee::queryThresholdCall {}.abi_encode()),
        50
    );
}

#[test]
fn group_without_a_committee_decides_through_a_contract() {
    let mut chain = Chain::new();
    chain.state = MemoryState::new(&genesis_changes(&genesis(&[]), GENESIS));
    let relay = Some(chain.deploy(sender(7), RELAY));
    assert_eq!(code(&mut chain, 9, relay, CONSENSUS, &observer(7)), 1);
    assert_eq!(
        code(&mut chain, 9, relay, PERMISSION, &insert("t", &sender(9).to_string())),
        1
    );
}
