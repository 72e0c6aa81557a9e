//! A node whose key fails to sign, as one in an HSM can.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use alloy_primitives::B256;
use althing_consensus::pbft::*;
use althing_consensus::*;
use althing_crypto::{NodeKey, SignError, SigningKey};

use super::harness::*;
use super::suite;

#[derive(Debug)]
struct Failing {
    key: Arc<dyn NodeKey>,
    works: AtomicBool,
}

impl SigningKey for Failing {
    fn public_key(&self) -> [u8; 64] {
        self.key.public_key()
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        if !self.works.load(Ordering::Relaxed) {
            return Err(SignError("the HSM is down".to_owned()));
        }
        self.key.try_sign(message)
    }
}

/// Returns a node that leads neither view 0 nor view 1, and its key, which fails.
fn follower() -> (Harness, Arc<Failing>) {
    let mut harness = Harness::follower(4, 1);
    let key = Arc::new(Failing {
        key: harness.keys[harness.me].clone(),
        works: AtomicBool::new(false),
    });
    harness.core = Pbft::new(key.clone(), suite().hash_fn(), GENESIS, Settings::default());
    harness.start(vec![], None);
    (harness, key)
}

/// Lets view 0 time out, and checks that the node has neither sent nor logged a round change.
fn time_out(harness: &mut Harness) {
    let reason = WorkReason::Waiting(B256::repeat_byte(1));
    harness.step(Input::Work { reason, on: true });
    let out = harness.wake(Timer::Round, 3_000);
    assert_eq!(harness.core.status().view, 1);
    assert!(round_changes(&out).is_empty() && records(&out).is_empty());
    assert!(out.contains(&Output::RETRY_SIGNING));
}

#[test]
fn a_vote_is_cast_when_the_key_signs_again() {
    let (mut harness, key) = follower();
    let candidate = harness.child(1);
    harness.message(harness.proposal(0, &candidate, vec![], None));
    let out = harness.executed(candidate.hash);
    assert!(votes(&out, Phase::Prepare).is_empty() && out.contains(&Output::RETRY_SIGNING));

    key.works.store(true, Ordering::Relaxed);
    let out = harness.wake(Timer::Sign, 250);
    assert_eq!(votes(&out, Phase::Prepare).len(), 1);
}

#[test]
fn a_round_change_is_sent_late_and_once() {
    let (mut harness, key) = follower();
    time_out(&mut harness);
    key.works.store(true, Ordering::Relaxed);
    assert_eq!(round_changes(&harness.wake(Timer::Sign, 250))[0].change.slot.view, 1);
    assert!(round_changes(&harness.wake(Timer::Sign, 250)).is_empty());
}

#[test]
fn no_round_change_is_sent_after_the_proposal_of_its_view() {
    let (mut harness, key) = follower();
    time_out(&mut harness);
    let (slot, candidate) = (Slot { height: 1, view: 1 }, harness.child(1));
    let changes = harness.others().into_iter().map(|who| harness.change(who, slot, None));
    harness.message(harness.proposal(1, &candidate, changes.collect(), None));
    harness.executed(candidate.hash);

    key.works.store(true, Ordering::Relaxed);
    let out = harness.wake(Timer::Sign, 250);
    assert!(round_changes(&out).is_empty());
    assert_eq!(votes(&out, Phase::Prepare).len(), 1);
}
