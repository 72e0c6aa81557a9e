//! Scripted runs with compact proposals.

use althing_sim::Setup;
use althing_types::genesis::ConsensusKind::Pbft;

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
