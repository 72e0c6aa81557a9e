//! Scripted recoveries. Seeds with the faults `lost-quorum` and `lost-site` vary the order of installations, restarts and returns.

use althing_consensus::RecoveredHeight;
use althing_consensus::pbft::Message;
use althing_governance::Role;
use althing_sim::byzantine::{Liar, LiarContext, Outbox, Recipient};
use althing_sim::{Line, Scenario, Setup};
use althing_types::Bytes;
use althing_types::genesis::ConsensusKind::{Aura, Pbft, Raft};

fn commit(group: &mut Scenario, node: usize, transactions: usize) {
    for _ in 0..transactions {
        group.submit(node, &[100]);
        group.run(3_000);
    }
}

#[test]
fn group_that_returns_to_an_old_block_signs_no_height_twice() {
    for protocol in [Pbft, Raft, Aura] {
        for keeps_votes in [false, true] {
            let mut group = Setup {
                observers: 1,
                ..Setup::new(protocol, 4)
            }
            .start();
            commit(&mut group, 0, 2);
            group.write_checkpoint_files();
            // The observer plays the part of a backup.
            group.stop(4);
            commit(&mut group, 0, 4);
            let lost_height = group.heights()[0];
            let lost_block = group.hash(0, lost_height).unwrap();
            for node in 0..4 {
                if keeps_votes {
                    group.lose_ledger(node)
                } else {
                    group.wipe(node)
                }
            }
            (0..5).for_each(|node| group.start(node));
            commit(&mut group, 0, 3);
            assert!(
                group
                    .heights()
                    .iter()
                    .all(|height| *height == group.heights()[4] && *height < lost_height),
                "{protocol:?}"
            );

            let recovery = group.sign_recovery().unwrap();
            (0..5).for_each(|node| group.install(node, &recovery));
            commit(&mut group, 0, 6);
            assert_ne!(group.hash(0, lost_height).unwrap(), lost_block);
            assert_eq!(group.violation(), None, "{protocol:?}, {keeps_votes}");
        }
    }
}

/// Node 0 follows a recovery from block 2 alone, while the other three go on without it. All are down in the end.
fn two_branches() -> Scenario {
    let mut group = Setup::new(Pbft, 4).start();
    commit(&mut group, 0, 2);
    (1..4).for_each(|node| group.stop(node));
    let recovery = group.sign_recovery().unwrap();
    group.install(0, &recovery);
    commit(&mut group, 0, 5);
    group.stop(0);
    (1..4).for_each(|node| group.start(node));
    commit(&mut group, 1, 2);
    (1..4).for_each(|node| group.stop(node));
    assert!(group.heights()[0] > group.heights()[2] && group.heights()[2] > 2);
    group
}

#[test]
fn new_disk_does_not_follow_a_recovery_that_is_not_installed() {
    let mut group = two_branches();
    group.wipe(1);
    (0..2).for_each(|node| group.start(node));
    group.run(10_000);
    assert_eq!(group.heights()[1], 2, "it takes only the common blocks");

    // Node 0 still announces the greater height, which must not keep sync from the other branch.
    group.start(2);
    group.run(30_000);
    assert_eq!(group.replica(1).ledger().head(), group.replica(2).ledger().head());
    assert_eq!(group.violation(), None);
}

#[test]
fn restore_refuses_a_branch_that_an_earlier_recovery_has_abandoned() {
    let mut group = two_branches();
    (0..2).for_each(|node| group.start(node));
    let second = group.sign_recovery().unwrap();
    group.install(2, &second);
    assert_eq!(group.restore_from(2, 0).unwrap(), second.height);
    assert_eq!(group.restore_from(2, 1).unwrap(), 2, "it takes only the common blocks");
}

#[test]
fn joining_node_does_not_blame_peers_on_an_abandoned_branch() {
    let [joiner, survivor] = [3, 4];
    let mut group = Setup {
        snapshot_interval: 10,
        observers: 1,
        ..Setup::new(Pbft, 4)
    }
    .start();
    group.vote(survivor, Role::Observer);
    group.run(1_000);
    group.write_checkpoint_files();
    (0..4).for_each(|node| group.stop(node));
    let recovery = group.sign_recovery().unwrap();
    group.install(survivor, &recovery);
    commit(&mut group, survivor, 12);
    // Without the split, the survivor would commit these transactions too, and its snapshot would be at another height.
    group.split(&[survivor]);
    (0..3).for_each(|node| group.start(node));
    commit(&mut group, 0, 12);
    group.mend_links();

    // The joiner prefers the peers that answer quickly, which are then those of the abandoned branch.
    group.set_line(survivor, Line::of(1_000, 30));
    group.wipe(joiner);
    group.install(joiner, &recovery);
    group.start(joiner);
    commit(&mut group, survivor, 10);
    assert_eq!((group.counts().snapshot_joins, group.violation()), (1, None));
    assert_eq!(group.hash(joiner, 12), group.hash(survivor, 12));
}

#[test]
fn node_joins_from_a_snapshot_whose_next_sealers_a_recovery_has_replaced() {
    let [founder, joiner] = [0, 1];
    let mut group = Setup {
        snapshot_interval: 10,
        observers: 1,
        ..Setup::new(Pbft, 1)
    }
    .start();
    group.vote(joiner, Role::Observer);
    group.run(1_000);
    let missing = 9 - group.heights()[founder];
    commit(&mut group, founder, missing as usize);
    group.wipe(joiner);
    group.vote(joiner, Role::Sealer);
    group.run(1_000);
    let recovery = group.sign_recovery().unwrap();
    assert_eq!(recovery.recovered_height(), 11);
    group.install(founder, &recovery);
    commit(&mut group, founder, 4);

    group.install(joiner, &recovery);
    group.start(joiner);
    commit(&mut group, founder, 5);
    assert_eq!((group.counts().snapshot_joins, group.violation()), (1, None));
    assert_eq!(group.heights()[joiner], group.heights()[founder]);
}

/// A leader that signs in the domain of a recovery, but proposes a block that does not record it.
#[derive(Debug)]
struct OmitsRecovery(RecoveredHeight);

impl Liar for OmitsRecovery {
    fn outgoing(&mut self, context: &mut LiarContext<'_>, to: Recipient, message: &Message, _: Bytes) -> Outbox {
        let Message::Proposal(proposal) = message else {
            return Vec::new();
        };
        context.domains = context.domains.with(Some(self.0));
        let block = context.block().unwrap();
        vec![(to, context.proposal(proposal.view, block, Vec::new(), None))]
    }
}

#[test]
fn proposal_without_the_adopted_recovery_is_not_committed() {
    let mut group = Setup::new(Pbft, 4).start();
    commit(&mut group, 0, 2);
    let leader = group.leader(0).unwrap();
    let recovery = group.sign_recovery().unwrap();
    let recovered = recovery.vouched(group.replica(0).hash_fn()).pop().unwrap();
    group.set_liar(leader, OmitsRecovery(recovered));
    (0..4).for_each(|node| group.install(node, &recovery));
    group.run(15_000);
    let first = group
        .replica(0)
        .ledger()
        .transaction(recovered.height, 0)
        .unwrap()
        .unwrap();
    assert!(althing_execution::calls_recover(&first.transaction));
    assert!(group.counts().later_views > 0);
    assert_eq!(group.violation(), None);
}
