//! Scripted runs with compact proposals.

use alloy_rlp::Encodable;
use althing_sim::Setup;
use althing_types::genesis::ConsensusKind::Pbft;
use althing_types::{B256, Bytes};

const LEADER: usize = 1;
const VOTERS: [usize; 3] = [0, 2, 3];
const OBSERVER: usize = 4;

#[test]
fn observer_that_drips_transactions_costs_no_leader_its_turn() {
    let mut scenario = Setup {
        observers: 1,
        ..Setup::new(Pbft, 4)
    }
    .start();
    scenario.run(2_000);
    // Each sealer gets 3.5 MB that no other has, and small transactions, of which the voters get one now and then.
    let [.., small] = [0, 2, 3, LEADER].map(|sealer| {
        let small = scenario.invent(sealer, &[100; 9]);
        let large = scenario.invent(sealer, &[500_000; 7]);
        scenario.gossip(OBSERVER, sealer, &[&small[..], &large[..]].concat());
        small
    });
    for transaction in &small[..5] {
        scenario.run(300);
        for voter in VOTERS {
            scenario.gossip(OBSERVER, voter, std::slice::from_ref(transaction));
        }
    }
    assert_eq!(scenario.heights(), [1; 5]);
    let counts = scenario.counts();
    assert!(counts.compact_hits > 0 && counts.compact_misses > 0, "{counts:?}");
    assert_eq!((counts.later_views, scenario.violation()), (0, None));
}

/// Encodes a compact proposal for a distant height, whose omitted transactions are said to have this size.
fn compact_message(bytes: usize) -> Bytes {
    const KIND: u8 = 0x11;
    let empty = Bytes::new();
    let fields: [&dyn Encodable; 8] = [
        &false,
        &1_000_u64,
        &B256::ZERO,
        &B256::ZERO,
        &bytes,
        &empty,
        &empty,
        &empty,
    ];
    let mut message = vec![KIND];
    alloy_rlp::encode_list::<_, dyn Encodable>(&fields, &mut message);
    message.into()
}

#[test]
fn peer_is_disconnected_when_its_compact_message_announces_too_large_a_block() {
    let mut scenario = Setup::new(Pbft, 4).start();
    scenario.run(1_000);
    let block_bytes = scenario.replica(0).ledger().genesis().block_bytes as usize;
    scenario.tell_from(LEADER, 0, &compact_message(block_bytes));
    scenario.run(100);
    assert_eq!(scenario.violation(), None);

    // The simulator takes the sender for honest, so it reports the disconnection as a violation.
    scenario.tell_from(LEADER, 0, &compact_message(2 * block_bytes));
    scenario.run(100);
    let report = format!("{:?}", scenario.violation());
    assert!(
        report.contains("accuses the honest node 1 of a false message"),
        "{report}"
    );
}
