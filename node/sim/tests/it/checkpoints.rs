//! Scripted runs with checkpoints. Seeds with the faults `false-chain` and `old-disk` vary them.

use althing_governance::Role;
use althing_replica::task::TaskKind;
use althing_sim::{Scenario, Setup};
use althing_types::genesis::ConsensusKind::{Pbft, Raft};
use althing_types::{B256, Checkpoint, HaltCause};

fn commit(group: &mut Scenario, node: usize, transactions: usize) {
    for _ in 0..transactions {
        group.submit(node, &[100]);
        group.run(10_000);
    }
}

#[test]
fn raft_sealer_on_an_old_disk_forks_only_without_its_checkpoint() {
    for has_checkpoint in [false, true] {
        let mut group = Setup::new(Raft, 3).start();
        commit(&mut group, 0, 2);
        let old = group.back_up(0);
        group.stop(2);
        commit(&mut group, 0, 1);
        let checkpoint = group.replica(0).latest_checkpoint().unwrap();
        group.stop(1);
        group.restore(0, &old);
        if has_checkpoint {
            group.edit_checkpoint(0, |file| file.refresh_from_own_node(&checkpoint));
        }
        [0, 2].into_iter().for_each(|node| group.start(node));
        commit(&mut group, 2, 2);
        assert_eq!(group.status(0).abstaining_through, has_checkpoint.then_some(u64::MAX));
        group.start(1);
        commit(&mut group, 2, 3);
        assert_eq!(group.violation().is_none(), has_checkpoint);
        assert_eq!(
            group.hash(2, checkpoint.height) == Some(checkpoint.hash),
            has_checkpoint
        );
    }
}

#[test]
fn checkpoint_that_no_chain_contains_changes_no_ledger_and_can_be_corrected() {
    for snapshot_interval in [10, 1_000] {
        let mut group = Setup {
            snapshot_interval,
            ..Setup::new(Pbft, 4)
        }
        .start();
        commit(&mut group, 0, 13);
        let right = group.replica(0).latest_checkpoint().unwrap();
        let wrong = Checkpoint {
            hash: B256::repeat_byte(1),
            ..right.clone()
        };
        group.wipe(3);
        group.edit_checkpoint(3, |file| file.checkpoint = Some(wrong.clone()));
        group.start(3);
        commit(&mut group, 0, 3);
        assert_eq!(group.heights()[3], 0);
        assert!(group.replica(3).join_failure().unwrap().contains("checkpoint"));

        group.edit_checkpoint(3, |file| file.checkpoint = Some(right));
        commit(&mut group, 0, 4);
        let height = group.heights()[0];
        assert_eq!((group.heights()[3], group.violation()), (height, None));

        group.edit_checkpoint(0, |file| file.checkpoint = Some(wrong));
        assert_eq!(group.replica(0).halted().unwrap().cause, HaltCause::Checkpoint);
        assert_eq!(group.heights()[0], height);
    }
}

#[test]
fn backup_from_before_a_change_of_sealers_is_unconfirmed_until_peers_confirm_it() {
    let mut group = Setup::new(Pbft, 5).start();
    commit(&mut group, 0, 2);
    group.stop(4);
    group.vote(4, Role::Observer);
    commit(&mut group, 0, 2);
    let checkpoint = group.replica(0).latest_checkpoint().unwrap();
    group.edit_checkpoint(3, |file| file.refresh_from_other_node(&checkpoint));
    assert!(group.restore_from(3, 4).unwrap() < checkpoint.height);
    group.start(3);
    assert!(group.replica(3).history().unconfirmed);
    group.run(10_000);
    assert!(!group.replica(3).history().unconfirmed);
    assert_eq!(
        (group.hash(3, checkpoint.height), group.violation()),
        (Some(checkpoint.hash), None)
    );
}

#[test]
fn snapshot_of_a_former_founder_is_refused_above_the_checkpoint() {
    let [founder, successor, joiner] = [0, 1, 2];
    let mut group = Setup {
        applicants: 2,
        snapshot_interval: 10,
        ..Setup::new(Pbft, 1)
    }
    .start();
    group.stop(joiner);
    for (node, role) in [
        (joiner, Role::Observer),
        (successor, Role::Observer),
        (successor, Role::Sealer),
        (founder, Role::Free),
    ] {
        group.vote(node, role);
        group.run(10_000);
    }
    let checkpoint = group.replica(successor).latest_checkpoint().unwrap();
    assert_eq!(checkpoint.sealers.as_slice(), [group.id(successor)]);

    group.stop(successor);
    group.begin_false_chain(founder);
    commit(&mut group, founder, 35);
    assert!(group.replica(founder).ledger().head().height > checkpoint.height + 20);
    group.edit_checkpoint(joiner, |file| file.refresh_from_other_node(&checkpoint));
    group.start(joiner);
    group.run(120_000);
    assert_eq!(group.replica(joiner).ledger().head().height, 0);
    assert!(group.replica(joiner).halted().is_none());

    group.start(successor);
    group.run(120_000);
    assert_eq!(group.hash(joiner, checkpoint.height), Some(checkpoint.hash));
}

#[test]
fn common_checkpoint_is_the_same_on_every_node_and_moves_only_with_the_sealers() {
    let common = |group: &Scenario, node: usize| group.replica(node).history().common_checkpoint.unwrap();
    let mut group = Setup::new(Pbft, 5).start();
    commit(&mut group, 0, 3);
    assert_eq!(common(&group, 0).height, 1);

    group.vote(4, Role::Observer);
    commit(&mut group, 0, 2);
    let after_vote = common(&group, 0);
    assert_eq!(after_vote.sealers.len(), 4);
    let signers = group.replica(0).ledger().sealers(after_vote.height).unwrap().unwrap();
    assert_eq!(signers.len(), 5, "it is the last block of the former sealers");

    commit(&mut group, 0, 3);
    assert!(group.replica(0).latest_checkpoint().unwrap().height > after_vote.height);
    for node in 0..5 {
        assert_eq!(common(&group, node), after_vote, "node {node}");
    }
}

/// Starts a group of two, in which block 2 is decided and node 0 needs another second to write it.
fn group_during_a_write() -> Scenario {
    let mut group = Setup::new(Pbft, 2).start();
    commit(&mut group, 1, 1);
    // The writer task is used only while further transactions wait, so these are more than a block holds.
    group.stall(0, TaskKind::Writer, 2_500);
    let transactions = group.invent(0, &[10; 1_010]);
    for node in [0, 1] {
        group.submit_signed(node, &transactions);
    }
    group.run(1_500);
    assert_eq!(group.heights(), [1, 2]);
    group
}

/// Removes the ledger of node 0 at height 2. The group of two would stall if that node then abstained.
fn assert_progress_after_a_lost_ledger(mut group: Scenario) {
    assert_eq!(group.heights(), [2, 2]);
    group.lose_ledger(0);
    group.edit_checkpoint(0, |file| file.seen_height = 2);
    group.start(0);
    group.run(20_000);
    assert!(
        group.heights().iter().all(|height| *height > 2),
        "{:?}",
        group.heights()
    );
    assert_eq!(group.violation(), None);
}

/// The consensus task ends before the last write does. The ledger is removed before the new consensus task has run.
#[test]
fn vote_log_is_not_taken_for_an_old_copy_after_a_stop_during_a_write() {
    let mut group = group_during_a_write();
    group.restart(0);
    assert_progress_after_a_lost_ledger(group);
}

/// The checkpoint file, which names the last block, is durable after an orderly stop. The vote log must be so too.
#[test]
fn vote_log_is_not_taken_for_an_old_copy_after_a_stop_and_a_power_failure() {
    let mut group = group_during_a_write();
    group.stop_and_cut_power(0);
    assert_progress_after_a_lost_ledger(group);
}

/// The node is killed after it has written the block, and before the consensus task has learned of that.
#[test]
fn vote_log_is_not_taken_for_an_old_copy_after_a_crash_during_a_write() {
    let mut group = group_during_a_write();
    group.stall(0, TaskKind::Consensus, 2_000);
    group.run(1_500);
    group.stop(0);
    group.cut(0, 1);
    group.start(0);
    group.run(1_000);
    group.mend_links();
    assert_progress_after_a_lost_ledger(group);
}
