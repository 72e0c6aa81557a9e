//! Simulation tests of the consensus, and tests of the simulator itself.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod aura;
mod beginning;
mod clocks;
mod compact;
mod raft;
mod raft_rules;
mod recovery;
mod scenarios;
mod takeover;

use std::sync::Arc;

use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_sim::suite::IDENTITIES_MAX;
use althing_sim::{Counts, Crypto, OldRules, Options, PlantedBug, Report, run};
use p256::pkcs8::{EncodePrivateKey, LineEnding};

/// Seeds of every run of the tests; `althing-sim --seeds 0..20000` runs many more.
const SEEDS: u64 = 1_000;
/// The number of seeds within which an injected bug must be detected; each is among the first dozen.
const SEEDS_TO_FIND: u64 = 200;

fn first_violation(seeds: std::ops::Range<u64>, options: &Options) -> Option<Report> {
    seeds
        .map(|seed| run(seed, options))
        .find(|report| report.violation.is_some())
}

#[test]
fn no_seed_breaks_an_invariant() {
    let violated = std::thread::scope(|scope| {
        let half = |from| scope.spawn(move || first_violation(from..from + SEEDS / 2, &Options::toy()));
        let halves = [half(0), half(SEEDS / 2)];
        halves.into_iter().find_map(|half| half.join().unwrap())
    });
    let Some(Report { seed, violation, .. }) = violated else {
        return;
    };
    panic!("{violation:?}; to see it: althing-sim --replay {seed}");
}

/// Five minutes: the drift of a machine without a time service after some weeks.
const CLOCK_OFF_MS: i64 = 300_000;
/// Seeds of each direction in which a clock is off.
const SEEDS_OF_CLOCKS: u64 = 100;

#[test]
fn sealer_follows_harmlessly_when_clock_is_five_minutes_off() {
    for clock_off_ms in [CLOCK_OFF_MS, -CLOCK_OFF_MS] {
        let options = Options {
            clock_off_ms: Some(clock_off_ms),
            ..Options::toy()
        };
        // The progress invariant also covers the node with the wrong clock.
        let violated = first_violation(0..SEEDS_OF_CLOCKS, &options);
        let violated = violated.map(|report| (report.seed, report.violation));
        assert_eq!(violated, None, "{clock_off_ms} ms");
    }
}

/// The keys of a run in a real edition.
fn crypto(suite: Arc<dyn Suite>, pem: fn(&[u8; 32]) -> String) -> Crypto {
    let key = |n: usize| suite.node_key(&pem(&[u8::try_from(n).unwrap() + 1; 32])).unwrap();
    let mut keys: Vec<_> = (0..IDENTITIES_MAX).map(key).collect();
    keys.sort_by_key(|key| key.public_key());
    Crypto { suite, keys }
}

#[test]
fn the_real_suites_keep_the_same_promises() {
    let standard = crypto(Arc::new(StandardSuite), |secret| {
        let key = p256::SecretKey::from_slice(secret).unwrap();
        key.to_pkcs8_pem(LineEnding::LF).unwrap().to_string()
    });
    let sm = crypto(Arc::new(SmSuite), |secret| {
        let key = sm2::SecretKey::from_slice(secret).unwrap();
        key.to_pkcs8_pem(LineEnding::LF).unwrap().to_string()
    });
    for crypto in [standard, sm] {
        let options = Options {
            crypto,
            ..Options::toy()
        };
        let reports: Vec<Report> = (0..12).map(|seed| run(seed, &options)).collect();
        assert!(reports.iter().all(|report| report.violation.is_none()), "{reports:?}");
        assert!(
            reports.iter().map(|report| report.height).sum::<u64>() > 36,
            "blocks were made"
        );
    }
}

#[test]
fn a_hundred_of_a_hundred_replays_give_the_same_trace() {
    let trace = |seed| run(seed, &Options::toy());
    let same = (0..100).filter(|seed| trace(*seed) == trace(*seed)).count();
    assert_eq!(same, 100);
    assert_ne!(
        trace(0).trace_hash,
        trace(1).trace_hash,
        "different seeds are different runs"
    );
}

#[test]
fn every_adversity_really_happens() {
    let mut counts = Counts::default();
    for seed in 0..500 {
        counts.add(&run(seed, &Options::toy()).counts);
    }
    // Only this may be too rare to occur in so few runs.
    let rare = "new groups stopped by a fault";
    let absent: Vec<_> = counts
        .rows()
        .into_iter()
        .filter(|(what, count)| *what != rare && *count < 10)
        .collect();
    assert_eq!(absent, [], "in 500 runs");
    assert!(counts.failed_beginnings < 25, "few runs are excused: {counts:?}");
    assert!(counts.later_views * 10 > counts.written, "leaders fail: {counts:?}");
}

#[test]
fn keeping_the_lines_changes_nothing_of_the_run() {
    let quiet = run(7, &Options::toy());
    let loud = run(
        7,
        &Options {
            trace: true,
            ..Options::toy()
        },
    );
    assert_eq!(quiet.trace_hash, loud.trace_hash);
    assert!(loud.lines.len() as u64 >= loud.events);
}

/// Asserts that the bug is detected by one of `invariants`, and that the same seed passes without it.
fn assert_detected(planted: PlantedBug, invariants: &[&str]) {
    let options = Options {
        planted: Some(planted),
        ..Options::toy()
    };
    let report = first_violation(0..SEEDS_TO_FIND, &options).unwrap_or_else(|| panic!("{planted:?} was not found"));
    let violation = report.violation.unwrap();
    assert!(invariants.contains(&violation.invariant), "{violation:?}");
    assert_eq!(
        run(report.seed, &Options::toy()).violation,
        None,
        "without it the seed is good"
    );
}

#[test]
fn a_quorum_one_too_small_is_found() {
    assert_detected(PlantedBug::QuorumTooSmall, &["certificate quorum", "agreement"]);
}

#[test]
fn a_lock_that_is_not_persisted_is_found() {
    assert_detected(PlantedBug::LockNotPersisted, &["no double vote", "agreement"]);
}

#[test]
fn unchecked_signatures_are_found() {
    let invariants = ["no false accusation", "certificate quorum", "agreement"];
    assert_detected(PlantedBug::SignatureUnchecked, &invariants);
}

#[test]
fn a_stale_view_that_is_accepted_is_found() {
    assert_detected(PlantedBug::StaleView, &["no double vote", "agreement"]);
}

#[test]
fn a_new_view_without_justification_is_found() {
    assert_detected(PlantedBug::UnjustifiedView, &["agreement"]);
}

#[test]
fn an_unchecked_block_body_is_found() {
    assert_detected(PlantedBug::BodyUnchecked, &["agreement"]);
}

#[test]
fn random_seeds_find_the_double_vote_of_a_sealer_that_trusts_reported_heights() {
    for &protocol in althing_consensus::PROTOCOLS {
        let correct = Options {
            protocol,
            ..Options::toy()
        };
        let mut faulty = correct.clone();
        faulty.old_rules = OldRules {
            trusts_heights: true,
            ..OldRules::default()
        };
        let is_found = |seed: &u64| {
            let violation = run(*seed, &faulty).violation;
            violation.is_some_and(|violation| ["no double vote", "agreement"].contains(&violation.invariant))
        };
        let seed = (0..SEEDS)
            .find(is_found)
            .unwrap_or_else(|| panic!("not found with {protocol:?}"));
        assert_eq!(run(seed, &correct).violation, None, "{protocol:?}, seed {seed}");
    }
}

#[test]
fn every_protocol_keeps_the_invariants() {
    for &protocol in althing_consensus::PROTOCOLS {
        let options = Options {
            protocol,
            ..Options::toy()
        };
        let (key, hash) = (options.crypto.keys[0].clone(), options.crypto.suite.hash_fn());
        let machine = protocol.create(key, hash, hash(&[]), althing_consensus::Settings::default());
        assert_eq!(
            machine.status().fault_model,
            protocol.kind().fault_model(),
            "{protocol:?}"
        );
        for seed in 0..50 {
            assert_eq!(run(seed, &options).violation, None, "{protocol:?}, seed {seed}");
        }
    }
}
