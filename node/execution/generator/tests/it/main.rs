//! The fixed set of generated cases. `make programs` runs new ones.

use std::ops::Range;

use althing_program_generator::{Counts, Options, bytes_of_seed, run};

/// Requires that the cases of these seeds pass, and that they meet every situation which the checks are about.
fn check(seeds: Range<u64>) {
    let mut counts = Counts::default();
    for seed in seeds {
        let report = run(&bytes_of_seed(seed), Options::default());
        assert!(
            report.failures.is_empty(),
            "{report}\nsimplify it with: cargo run --package althing-program-generator -- --seed {seed}"
        );
        counts += report.counts;
    }
    let Counts {
        succeeded,
        failed,
        invalid,
        over_limit,
        after_undo,
        parallel,
        burning,
        read_back,
    } = counts;
    let all = [
        succeeded, failed, invalid, over_limit, after_undo, parallel, burning, read_back,
    ];
    assert!(
        all.iter().all(|count| *count > 0),
        "a check has tested nothing: {counts:?}"
    );
}

// The set has two halves, so that two cores share it.
#[test]
fn first_half_of_the_fixed_cases_passes() {
    check(0..1_250);
}

#[test]
fn second_half_of_the_fixed_cases_passes() {
    check(1_250..2_500);
}

#[test]
fn seed_replays_exactly() {
    for seed in 0..10 {
        let printout = || run(&bytes_of_seed(seed), Options::default()).to_string();
        assert_eq!(printout(), printout(), "seed {seed}");
    }
}

/// The fuzzer and the shrinker pass inputs of any length.
#[test]
fn short_and_uniform_inputs_are_cases_too() {
    let random = bytes_of_seed(0);
    let prefixes = (0..300).step_by(20).map(|length| random[..length].to_vec());
    for bytes in prefixes.chain([0, 1, 0xff].map(|byte| vec![byte; 4_096])) {
        let report = run(&bytes, Options::default());
        assert!(report.failures.is_empty(), "{report}");
    }
}
