//! The fork alarm, after a group's only sealer has made two chains.

use althing_governance::Role;
use althing_sim::Setup;
use althing_types::genesis::ConsensusKind::Pbft;

#[test]
fn alarm_is_raised_although_one_branch_does_not_list_the_other_node() {
    let [founder, deceived, witness] = [0, 1, 2];
    let mut group = Setup {
        applicants: 2,
        ..Setup::new(Pbft, 1)
    }
    .start();
    let commit = |group: &mut althing_sim::Scenario, blocks| {
        for _ in 0..blocks {
            group.submit(founder, &[100]);
            group.run(1_000);
        }
    };
    commit(&mut group, 20);
    let backup = group.back_up(founder);
    group.vote(deceived, Role::Observer);
    commit(&mut group, 20);
    group.stop(deceived);

    group.restore(founder, &backup);
    group.start(founder);
    commit(&mut group, 25);
    group.vote(deceived, Role::Observer);
    group.vote(witness, Role::Observer);
    group.run(5_000);
    group.stop(founder);

    group.start(deceived);
    group.run(20_000);
    assert_eq!(
        [deceived, witness].map(|node| group.replica(node).forked_at()),
        [Some(21); 2]
    );
}

#[test]
fn expelled_founder_cannot_raise_the_alarm_a_second_time() {
    let [founder, member] = [0, 1];
    let mut group = Setup {
        applicants: 1,
        ..Setup::new(Pbft, 1)
    }
    .start();
    group.vote(member, Role::Observer);
    let backups = [(); 2].map(|()| {
        group.submit(founder, &[100]);
        group.run(2_000);
        group.back_up(founder)
    });
    for (node, role) in [(member, Role::Sealer), (founder, Role::Free)] {
        group.vote(node, role);
        group.run(2_000);
    }
    let alarms = backups.map(|backup| {
        group.restore(founder, &backup);
        group.split(&[founder]);
        group.start(founder);
        group.submit(founder, &[100]);
        group.run(1_000);
        group.mend_links();
        group.run(20_000);
        group.settle_fork(member)
    });
    assert_eq!(alarms, [Some(2), None]);
}

#[test]
fn member_whose_blocks_a_recovery_has_abandoned_is_reported() {
    let [survivor, lost] = [0, 1];
    let mut group = Setup::new(Pbft, 2).start();
    let commit = |group: &mut althing_sim::Scenario, blocks| {
        for _ in 0..blocks {
            group.submit(survivor, &[100]);
            group.run(1_000);
        }
    };
    commit(&mut group, 1);
    let backup = group.back_up(survivor);
    commit(&mut group, 2);
    assert_eq!(group.replica(survivor).members_on_other_branches(), []);
    group.stop(lost);
    group.restore(survivor, &backup);
    group.start(survivor);
    let recovery = group.sign_recovery().unwrap();
    group.install(survivor, &recovery);
    commit(&mut group, 4);
    group.start(lost);
    group.run(5_000);
    assert_eq!(group.replica(survivor).members_on_other_branches(), [group.id(lost)]);
    assert_eq!(group.replica(survivor).forked_at(), None);
}
