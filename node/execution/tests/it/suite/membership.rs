//! spec/governance.md 1 where calls are executed: what is no call of it, and what is too old at its block.

use alloy_sol_types::SolCall;
use althing_execution::{CHAIN_GOVERNANCE, CONSENSUS, alive_call, alive_digest};
use althing_governance::abi::{askLeaseCall, returnLeaseCall, withdraw};
use althing_governance::{Role, VOTE_MS};
use althing_types::B256;

use super::support::sender;
use super::support::suite;
use super::system::{
    BLOCK, Chain, GENESIS, NEWEST, NOW, block_at, first_id, grantCommitteeMemberCall, key, node, observer,
    revokeCommitteeMemberCall, updateCommitteeMemberWeightCall, vote_call,
};

fn vote(node: &str, role: &str) -> Vec<u8> {
    vote_call(&format!("1 node {node} {role}"), NEWEST)
}

#[test]
fn malformed_node_id_is_refused_in_every_call() {
    let mut chain = Chain::new();
    let before = chain.group();
    for bad in [
        "",
        "node-0",
        &"a".repeat(127),
        &"a".repeat(129),
        &"g".repeat(128),
        &"ä".repeat(64),
    ] {
        let node = bad.to_owned();
        let lease = askLeaseCall {
            node: node.clone(),
            reason: "upgrade".to_owned(),
            untilMs: u64::MAX,
            pause: false,
            askedIn: 0,
            seen: NEWEST,
            seenHash: BLOCK,
        };
        let calls = [
            lease.abi_encode(),
            returnLeaseCall {
                node,
                askedIn: 1,
                seen: NEWEST,
                seenHash: BLOCK,
            }
            .abi_encode(),
        ];
        for call in calls {
            let told = chain.code_and_reason(1, call);
            assert_eq!(told, (-51_100, "InvalidNodeId".to_owned()), "{bad}");
        }
        let told = chain.code_and_reason(1, vote(&format!("x{bad}x"), "observer"));
        assert_eq!(told, (-51_100, "InvalidNodeId change=1".to_owned()), "{bad}");
    }
    assert_eq!(chain.group(), before);
}

#[test]
fn a_role_that_there_is_not_is_refused() {
    let mut chain = Chain::new();
    let (code, reason) = chain.code_and_reason(1, vote(&node(7).to_string(), "3"));
    assert_eq!(code, -50_000);
    assert!(reason.contains("InvalidRole"), "{reason}");
    assert!(chain.group().proposals().next().is_none());
}

#[test]
fn account_cannot_vote_withdraw_or_lease_without_a_seat() {
    let mut chain = Chain::new();
    assert_eq!(chain.code_and_reason(1, vote(&node(7).to_string(), "observer")).0, 0);
    let before = chain.group();
    let named = node(1).to_string();
    let lease = askLeaseCall {
        node: named,
        reason: "upgrade".to_owned(),
        untilMs: (NOW + chain.height + 60) * 1_000,
        pause: false,
        askedIn: 0,
        seen: NEWEST,
        seenHash: BLOCK,
    };
    for call in [
        vote(&node(7).to_string(), "observer"),
        withdraw(
            first_id(&format!("1 node {} observer", node(7))),
            chain.height,
            block_at(NEWEST),
        )
        .to_vec(),
        lease.abi_encode(),
    ] {
        let (code, reason) = chain.code_and_reason(9, call);
        assert_eq!(code, -50_000);
        assert!(reason.contains("NoSeat"), "{reason}");
    }
    assert_eq!(chain.group(), before);
}

#[test]
fn vote_does_not_count_when_expired_before_the_next() {
    // A block of this chain takes a second.
    let week = VOTE_MS / 1_000;
    for (blocks, passes) in [(week, false), (week - 1, true)] {
        let mut chain = Chain::new();
        assert_eq!(chain.code(1, CONSENSUS, observer(7)), 0);
        let first = chain.height;
        assert_eq!(chain.code(2, CONSENSUS, observer(7)), 0);
        // A call is in the block after the height that the scene has reached.
        chain.height = first + blocks - 1;
        assert_eq!(chain.code(3, CONSENSUS, observer(7)), i64::from(passes), "{blocks}");
        assert_eq!(chain.group().role(&node(7)) == Role::Observer, passes);
    }
}

#[test]
fn liveness_proof_fails_with_wrong_ledger_or_signature() {
    let mut chain = Chain::new();
    let height = chain.height;
    let signed = |genesis: &B256| {
        key(1).sign(&alive_digest(
            suite().hash_fn(),
            genesis,
            &node(1),
            height,
            &BLOCK,
            1,
            &althing_types::extension::Extensions::NONE,
        ))
    };
    let other_ledger = signed(&B256::repeat_byte(4)).to_vec();
    for signature in [
        other_ledger,
        vec![],
        vec![0; 64],
        vec![0xff; 64],
        vec![7; 65],
        vec![1; 4_096],
    ] {
        let (code, reason) = chain.code_and_reason(9, alive_call(&node(1), height, BLOCK, 1, &signature).to_vec());
        assert_eq!(code, -50_000);
        assert!(reason.contains("InvalidSignature"), "{reason}");
    }
    let call = alive_call(&node(1), height, BLOCK, 1, &signed(&GENESIS));
    assert_eq!(chain.code_and_reason(9, call.to_vec()), (1, String::new()));
}

#[test]
fn fisco_contract_votes_grant_reweight_and_revoke_a_seat() {
    let mut chain = Chain::new();
    let by_three =
        |chain: &mut Chain, call: Vec<u8>| [1, 2, 3].map(|seat| chain.code(seat, CHAIN_GOVERNANCE, call.clone()));
    let user = sender(8);
    assert_eq!(
        by_three(&mut chain, grantCommitteeMemberCall { user }.abi_encode()),
        [0, 0, 1]
    );
    assert_eq!(chain.group().seats().get(&user), Some(&1));
    // Three of five are above half.
    let weight = alloy_primitives::I256::unchecked_from(3);
    let heavier = updateCommitteeMemberWeightCall { user, weight }.abi_encode();
    assert_eq!(by_three(&mut chain, heavier), [0, 0, 1]);
    assert_eq!(chain.group().seats().get(&user), Some(&3));
    // Three of seven are not, and the seat itself votes it out with one more.
    assert_eq!(
        by_three(&mut chain, revokeCommitteeMemberCall { user }.abi_encode()),
        [0, 0, 0]
    );
    let code = chain.code(4, CHAIN_GOVERNANCE, revokeCommitteeMemberCall { user }.abi_encode());
    assert_eq!((code, chain.group().seats().len(), chain.group().epoch()), (1, 4, 3));
}
