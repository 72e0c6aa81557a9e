//! The verification of forwarded transactions, with peers that lie.

use std::cell::Cell;

use althing_types::{Address, B256, RecoveredTransaction};

use crate::block::assemble_tests::Fixture;
use crate::own_account::OwnAccount;
use crate::submit_tests::admission;
use crate::testing::{Edition, TestHost};
use crate::txpool::{Forwarded, Origin, Verdict, Verifier};

/// Transactions as an honest peer forwards them, and their sender.
fn forwarded(fixture: &Fixture, count: u64) -> (Vec<Forwarded>, Address) {
    let edition = Edition::Standard;
    let account = OwnAccount::new(&B256::repeat_byte(7), &*edition.suite(), fixture.ledger.genesis()).unwrap();
    let peer = admission(fixture);
    let one = |number: u64| {
        let seed = B256::left_padding_from(&number.to_be_bytes());
        let raw = account.call(account.address(), seed.into(), &seed, 100);
        let admitted = peer.admit(raw, Origin::OWN).unwrap();
        Forwarded {
            transaction: admitted.recovered.transaction,
            hint: admitted.hint,
        }
    };
    ((0..count).map(one).collect(), account.address())
}

/// Verifies on a node that has seen none of the transactions. Returns the verdicts and the number of batches.
fn verify(fixture: &Fixture, all: &[Forwarded]) -> (Vec<Verdict>, u8) {
    let threads = rayon::ThreadPoolBuilder::new().num_threads(3).build().unwrap();
    let verifier = Verifier {
        admission: &admission(fixture),
        clock: &TestHost::default(),
        threads: Some(&threads),
    };
    let draws = Cell::new(0);
    let verdicts = verifier.verify(all.iter(), || Some(B256::repeat_byte(draws.replace(draws.get() + 1))));
    (verdicts, draws.get())
}

fn liars(verdicts: &[Verdict]) -> Vec<usize> {
    (0..verdicts.len())
        .filter(|index| verdicts[*index].has_false_hint)
        .collect()
}

#[track_caller]
fn assert_all_from(sender: Address, all: &[Forwarded], verdicts: &[Verdict]) {
    assert_eq!(all.len(), verdicts.len());
    for (forwarded, verdict) in all.iter().zip(verdicts) {
        let transaction = forwarded.transaction.clone();
        assert_eq!(verdict.sender, Ok(RecoveredTransaction { transaction, sender }));
    }
}

#[test]
fn each_batch_has_its_own_seed_and_verdicts_keep_their_order() {
    let fixture = Fixture::new();
    let (mut all, sender) = forwarded(&fixture, 1_300);
    all.iter_mut().step_by(10).for_each(|it| it.hint.clear());
    for (count, expected) in [(100, 0), (300, 1), (1_300, 2)] {
        let (verdicts, batches) = verify(&fixture, &all[..count]);
        assert_all_from(sender, &all[..count], &verdicts);
        assert_eq!((batches, liars(&verdicts)), (expected, vec![]));
    }
}

#[test]
fn false_hint_is_blamed_and_changes_no_sender() {
    let fixture = Fixture::new();
    let (mut all, sender) = forwarded(&fixture, 200);
    all[7].hint = all[8].hint.clone();
    // This liar repeats a transaction that the batch already has with its true hint.
    let hint = all[8].hint.clone();
    all.push(Forwarded { hint, ..all[3].clone() });
    let (verdicts, _) = verify(&fixture, &all);
    assert_all_from(sender, &all, &verdicts);
    assert_eq!(liars(&verdicts), [7, 200]);
}
