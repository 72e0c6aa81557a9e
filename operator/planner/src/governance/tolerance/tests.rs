//! Tests of the tolerance rule. Each letter is a sealer or one vote of the agency of that name, and `?` is unknown.

use althing_types::FaultModel::{Byzantine, Crash};

use super::*;
use crate::governance::owners::undisputed;

fn shares(fault_model: FaultModel, sealers: &str, votes: &str) -> Shares {
    let owner = |letter: char| (letter != '?').then(|| letter.to_string());
    Shares {
        fault_model,
        sealers: sealers.chars().map(owner).collect(),
        seats: votes.chars().map(|it| (owner(it), 1)).collect(),
        threshold: 50,
    }
}

fn holders(shares: &Shares, power: Power) -> String {
    shares.tolerance().holders(power).map(|it| it.unwrap_or("?")).collect()
}

#[test]
fn sealers_say_who_stops_forks_and_makes_blocks() {
    for (model, sealers, expected) in [
        (Byzantine, "abcd", ["", "", ""]),
        (Byzantine, "aaab", ["a", "a", "a"]),
        (Byzantine, "aabb", ["ab", "ab", ""]),
        (Byzantine, "aabcd", ["a", "a", ""]),
        (Byzantine, "aabbccd", ["", "", ""]),
        (Crash, "abc", ["", "abc", ""]),
        (Crash, "aab", ["a", "ab", "a"]),
        (Byzantine, "abc?", ["abc", "abc", ""]),
        (Byzantine, "a???", ["a?", "a?", "a?"]),
        (Byzantine, "abcdef?", ["", "", ""]),
    ] {
        let shares = shares(model, sealers, "a");
        let found = [Power::Stop, Power::Fork, Power::MakeBlocks].map(|it| holders(&shares, it));
        assert_eq!(found, expected, "{model:?} {sealers}");
    }
}

#[test]
fn weights_and_threshold_say_who_decides_and_who_blocks() {
    for (votes, threshold, expected) in [
        ("ab", 50, ["", "ab"]),
        ("abc", 50, ["", ""]),
        ("abc", 67, ["", "abc"]),
        ("aabc", 50, ["", "a"]),
        ("aaabc", 50, ["a", "a"]),
        ("ab?", 50, ["ab", "ab"]),
        ("", 50, ["?", ""]),
    ] {
        let shares = Shares {
            threshold,
            ..shares(Byzantine, "a", votes)
        };
        let found = [Power::DecideVote, Power::BlockVote].map(|it| holders(&shares, it));
        assert_eq!(found, expected, "{votes} {threshold}");
    }
}

#[test]
fn only_powers_that_the_group_could_avoid_cause_a_warning() {
    for (model, sealers, votes, expected) in [
        (Byzantine, "aaaa", "a", ""),
        (Byzantine, "aabb", "ab", ""),
        (Byzantine, "aabbc", "abc", ""),
        (Byzantine, "abcd", "abcd", ""),
        (Crash, "abc", "abc", ""),
        (Byzantine, "aaab", "ab", "a alone can make blocks"),
        (Byzantine, "aabb", "a", "a alone can decide a vote"),
        (
            Byzantine,
            "aabbcd",
            "abcd",
            "a or b alone can stop the group and fork the ledger",
        ),
        (
            Byzantine,
            "abc?",
            "abc",
            "a, b or c alone can stop the group and fork the ledger",
        ),
        (Byzantine, "aaaa", "", "an unknown party alone can decide a vote"),
        (Crash, "abcd", "abcd", "a, b, c or d alone can fork the ledger"),
    ] {
        let found = unaccepted(&shares(model, sealers, votes).tolerance(), &[]);
        assert_eq!(describe_powers(&found), expected, "{model:?} {sealers} {votes}");
    }
}

#[test]
fn acceptance_covers_neither_another_power_nor_another_agency() {
    let tolerance = |sealers| shares(Byzantine, sealers, "abcd").tolerance();
    let accepted = tolerance("aabcd").alone;
    let warning = |sealers| describe_powers(&unaccepted(&tolerance(sealers), &accepted));
    assert_eq!(warning("aabcd"), "");
    assert_eq!(warning("aaab"), "a alone can make blocks");
    assert_eq!(warning("aabbcd"), "b alone can stop the group and fork the ledger");
}

#[test]
fn key_has_no_known_owner_when_two_agencies_claim_it() {
    let owners = undisputed([(1, "a"), (1, "b"), (1, "a"), (2, "a"), (2, "a")].into_iter());
    assert_eq!(owners, [(1, None), (2, Some("a".to_owned()))].into());
}
