//! Scripted runs of Aura. The simulator's invariant checks the step and the author of every block.

use althing_sim::byzantine::{OutOfTurn, Silent};
use althing_sim::{Random, Scenario, Setup};
use althing_types::genesis::ConsensusKind::Aura;

const STEP_MS: u64 = 2_000;

/// Five sealers whose clocks are ahead by these amounts.
fn five_sealers(step_ms: u64, skews_ms: &[i64; 5]) -> Scenario {
    let mut group = Setup {
        step_ms,
        ..Setup::new(Aura, 5)
    }
    .start();
    (0..5).for_each(|node| group.set_clock_off(node, skews_ms[node]));
    group
}

fn current_step(group: &Scenario) -> u64 {
    group.clock(0).unix_ms() / STEP_MS
}

/// The steps of node 0's blocks above a height.
fn steps_above(group: &Scenario, height: u64) -> Vec<u64> {
    let headers = (height + 1..).map_while(|height| group.replica(0).ledger().header(height).unwrap());
    headers.map(|header| header.section.unix_ms / STEP_MS).collect()
}

/// Runs for 30 steps, and returns those that node 0 has no block of, modulo 5.
fn skipped(group: &mut Scenario) -> Vec<u64> {
    let first = current_step(group) + 1;
    group.run(33 * STEP_MS);
    assert_eq!(group.violation(), None);
    let steps = steps_above(group, 0);
    let skipped = (first..first + 30).filter(|step| !steps.contains(step));
    skipped.map(|step| step % 5).collect()
}

#[test]
fn idle_group_has_a_block_in_every_step() {
    // The genesis is of 1970, and some clocks are a whole step apart.
    for skews_ms in [[0; 5], [0, 2_000, 0, 2_000, 1_000], [2_000, 2_000, 0, 2_000, 2_000]] {
        let mut group = five_sealers(STEP_MS, &skews_ms);
        assert_eq!(skipped(&mut group), [0; 0], "{skews_ms:?}");
        assert_eq!(group.counts().later_views, 0, "{skews_ms:?}");
    }
}

#[test]
fn primary_that_is_down_silent_or_lying_costs_only_its_step() {
    let mut down = five_sealers(STEP_MS, &[0; 5]);
    down.stop(4);
    let mut silent = five_sealers(STEP_MS, &[0; 5]);
    let mut lying = five_sealers(STEP_MS, &[0; 5]);
    silent.set_liar(4, Silent::new(&mut Random::new(0), 0));
    lying.set_liar(4, OutOfTurn);
    for mut group in [down, silent, lying] {
        // The first blocks fill the steps before the start.
        group.run(5 * STEP_MS);
        assert_eq!(skipped(&mut group), [4; 6]);
    }
}

#[test]
fn group_reaches_the_present_at_once_after_an_hour() {
    let mut group = five_sealers(STEP_MS, &[0; 5]);
    group.run(5 * STEP_MS + 500);
    group.stop(3);
    group.stop(4);
    let height = group.heights()[0];
    group.run(3_600_000);
    assert_eq!(group.heights()[0], height, "three of five are no quorum");
    group.start(3);
    group.start(4);
    group.run(3 * STEP_MS);
    let steps = steps_above(&group, height);
    assert_eq!(steps.last().copied(), Some(current_step(&group)));
    assert!(steps.len() <= 8, "only one rotation is made up for: {steps:?}");
    assert_eq!(group.violation(), None);
}

#[test]
fn blocks_come_when_messages_take_many_steps() {
    for delay_ms in [300, 4_000] {
        let mut group = five_sealers(100, &[0; 5]);
        group.set_delay(delay_ms);
        group.run(75 * delay_ms);
        assert!(group.heights()[0] >= 3, "{delay_ms} ms: {:?}", group.heights());
        assert_eq!(group.violation(), None);
    }
}

#[test]
fn cloned_key_in_two_partitions_makes_no_fork() {
    // Instance 5 is the clone of 4. With its own majority rule, Aura would finalise on both sides of the first split.
    for (side, goes_on) in [(&[0, 1, 4][..], false), (&[0, 1, 2, 4], true)] {
        let mut group = five_sealers(STEP_MS, &[0; 5]);
        group.clone_node(4);
        group.split(side);
        group.run(20 * STEP_MS);
        assert_eq!((group.heights()[0] > 0, group.heights()[3]), (goes_on, 0));
        group.mend_links();
        group.run(20 * STEP_MS);
        assert!(group.heights()[3] > 5);
        assert_eq!(group.violation(), None);
    }
}

#[test]
fn blocks_come_at_half_the_rate_until_the_clocks_have_caught_up_with_the_chain() {
    const JUMP_MS: u64 = 600_000;
    let mut group = five_sealers(STEP_MS, &[JUMP_MS.cast_signed(); 5]);
    group.run(5 * STEP_MS);
    (0..5).for_each(|node| group.set_clock_off(node, 0));
    let before = group.heights()[0];
    group.run(40 * STEP_MS);
    assert!(
        (19..=20).contains(&(group.heights()[0] - before)),
        "{before}, {:?}",
        group.heights()
    );
    group.run(2 * JUMP_MS);
    assert!(group.head_age_ms(0) >= 0);
    assert_eq!(skipped(&mut group), [0; 0]);
}
