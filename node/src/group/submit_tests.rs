//! The admission of a transaction, and its insertion into the pool when a block is committed between the two.

use althing_execution::InvalidReason;
use althing_types::{RecoveredTransaction, U256};
use prometheus_client::registry::Registry;

use super::standard::{Fixture, call, unsigned_recovery};
use super::testing::Edition;
use crate::clock::Clock;
use crate::group::txpool::{Admission, Origin, PoolError, PoolLimits, Senders, TxPool};
use crate::metrics::NodeMetrics;

fn admission(fixture: &Fixture) -> Admission {
    Admission {
        suite: Edition::Standard.suite(),
        rules: fixture.assembler.rules().clone(),
        active_config: fixture.assembler.active_config().clone(),
        used: fixture.assembler.used().clone(),
        ids: *fixture.assembler.ids(),
        senders: Senders::default(),
        allow_unprotected: false,
    }
}

/// The errors of inserting `admitted` after a block with `committed`, and how many transactions are executable then.
fn insert_after(
    mut fixture: Fixture,
    committed: &[RecoveredTransaction],
    admitted: &[RecoveredTransaction],
) -> (Vec<PoolError>, usize) {
    let metrics = NodeMetrics::register(&mut Registry::default()).group(fixture.ledger.genesis().group_id);
    let pool = TxPool::new(
        admission(&fixture),
        PoolLimits::default(),
        Clock::start(),
        metrics,
        Box::new(|_, _| {}),
    );
    let ledger = fixture.ledger.clone();
    let answers = std::thread::scope(|scope| {
        // The insertion gets the lock after the block. It usually begins before it, since writing a block takes longer than starting a thread.
        let inserting = pool.with(|_| {
            let inserting =
                scope.spawn(|| pool.insert(admitted.iter().cloned().map(Ok).collect(), Origin::OWN, &ledger));
            let block = fixture.build(&fixture.assembler, committed);
            fixture.write(block);
            inserting
        });
        inserting.join().unwrap()
    });
    (
        answers.into_iter().filter_map(Result::err).collect(),
        pool.size().executable,
    )
}

#[test]
fn pool_takes_the_next_nonce_when_a_block_just_used_one() {
    let fixture = Fixture::new();
    let transfers = fixture.transfers(2);
    let used = InvalidReason::NonceTooLow {
        transaction: 0,
        account: 1,
    };
    assert_eq!(
        insert_after(fixture, &transfers[..1], &transfers),
        (vec![used.into()], 1)
    );
}

#[test]
fn pool_refuses_a_randomid_when_a_block_just_used_it() {
    let calls = [call(1, b"one"), call(2, b"two")];
    let used = InvalidReason::RandomIdUsed(U256::from(1));
    assert_eq!(
        insert_after(Fixture::new(), &calls[..1], &calls),
        (vec![used.into()], 1)
    );
}

#[test]
fn admission_refuses_a_call_of_recover() {
    let fixture = Fixture::new();
    let raw = unsigned_recovery(&fixture).transaction.raw().clone();
    assert_eq!(
        admission(&fixture).admit(raw, Origin::OWN).map(drop),
        Err(PoolError::Recovery)
    );
}
