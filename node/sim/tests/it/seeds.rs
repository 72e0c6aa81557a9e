//! Properties of random runs. The program `althing-sim` runs many more seeds, and scripts/check/mutants.py shows that they find bugs.

use althing_sim::{Coverage, Fault, Feature, Options, Report, Selection, Verbosity, run};
use clap::ValueEnum;

fn run_clean(seed: u64, options: &Options) -> Report {
    let report = run(seed, options);
    assert_eq!(report.violation, None, "seed {seed} with {options:?}");
    report
}

#[test]
fn seed_replays_exactly_with_any_verbosity() {
    let verbose = Options {
        verbosity: Verbosity::Logs,
        ..Options::default()
    };
    let mut hashes = Vec::new();
    for seed in 0..20 {
        let first = run(seed, &Options::default());
        let second = run(seed, &verbose);
        assert_eq!(
            (first.trace_hash, first.counts),
            (second.trace_hash, second.counts),
            "seed {seed}"
        );
        assert!(!hashes.contains(&first.trace_hash), "seed {seed} repeats another");
        hashes.push(first.trace_hash);
    }
}

#[test]
fn every_feature_and_every_fault_is_reached() {
    let mut reached = Selection::default();
    for seed in 0..500 {
        let missing = Feature::value_variants()
            .iter()
            .find(|feature| !reached.features.contains(feature));
        if missing.is_none() && reached.faults.len() == Fault::value_variants().len() {
            return;
        }
        let options = Options {
            features: missing.copied().into_iter().collect(),
            ..Options::default()
        };
        let report = run_clean(seed, &options);
        reached.features.extend(report.reached.features);
        reached.faults.extend(report.reached.faults);
    }
    panic!("only these were reached: {reached:?}");
}

#[test]
fn pair_is_covered_only_if_one_run_reaches_both() {
    let mut coverage = Coverage::default();
    for (feature, fault) in [(Feature::Raft, Fault::Crash), (Feature::Aura, Fault::Partition)] {
        coverage.add(&Selection {
            features: [feature].into(),
            faults: [fault].into(),
        });
    }
    let missing = coverage.missing(Feature::Raft);
    assert!(missing.contains(&Fault::Partition) && !missing.contains(&Fault::Crash));
}

#[test]
fn group_goes_on_while_one_clock_is_five_minutes_off() {
    let options = Options {
        faults: vec![Fault::WrongClock],
        ..Options::default()
    };
    for seed in 0..30 {
        run_clean(seed, &options);
    }
}

#[test]
fn naming_the_selection_of_a_seed_repeats_its_run() {
    let first = run(7, &Options::default());
    let options = Options {
        features: first.selected.features.iter().copied().collect(),
        faults: first.selected.faults.iter().copied().collect(),
        ..Options::default()
    };
    assert_eq!(run(7, &options), first);
}

#[test]
fn run_has_one_of_the_named_protocols() {
    let options = Options {
        features: vec![Feature::Pbft, Feature::Raft],
        ..Options::default()
    };
    let features = run(7, &options).reached.features;
    assert_ne!(features.contains(&Feature::Pbft), features.contains(&Feature::Raft));
}
