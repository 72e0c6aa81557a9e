//! The admission of a transaction, and its insertion into the pool when a block is committed between the two.

use std::sync::Arc;

use alloy_primitives::TxKind;
use althing_execution::{GOVERNANCE, InvalidReason, alive_call, fisco_signature};
use althing_types::genesis::Seat;
use althing_types::permissions::{Grantees, Permission};
use althing_types::{Address, B256, Bytes, FiscoRequest, RecoveredTransaction, Transaction, U256};

use crate::block::assemble_tests::{Fixture, call, fisco, unsigned_recovery};
use crate::own_account::OwnAccount;
use crate::testing::{self, Edition, TestHost, node};
use crate::txpool::{Admission, Origin, PoolError, PoolLimits, Senders, TxPool};

pub(crate) fn admission(fixture: &Fixture) -> Admission {
    Admission {
        suite: Edition::Standard.suite(),
        rules: fixture.assembler.genesis_rules().clone(),
        active_config: fixture.assembler.active_config().clone(),
        used: fixture.assembler.used().clone(),
        ids: *fixture.assembler.ids(),
        senders: Senders::default(),
        allow_unprotected: false,
    }
}

fn pool_of(fixture: &Fixture) -> TxPool {
    TxPool::new(
        admission(fixture),
        PoolLimits::default(),
        Arc::new(TestHost::default()),
        Arc::new(TestHost::default()),
        Box::new(|_, _| {}),
    )
}

/// The errors of inserting `admitted` after a block with `committed`, and how many transactions are executable then.
fn insert_after(
    mut fixture: Fixture,
    committed: &[RecoveredTransaction],
    admitted: &[RecoveredTransaction],
) -> (Vec<PoolError>, usize) {
    let pool = pool_of(&fixture);
    let ledger = fixture.ledger.clone();
    let answers = std::thread::scope(|scope| {
        // The insertion gets the lock after the block. It usually begins before it, since writing a block takes longer than starting a thread.
        let inserting = pool.with(|_| {
            let inserting = scope.spawn(|| {
                pool.insert(
                    admitted.iter().map(|it| Ok(it.clone().into())).collect(),
                    Origin::OWN,
                    &ledger,
                )
            });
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

#[test]
fn admission_refuses_a_transaction_that_would_expire_behind_the_waiting_ones() {
    let admission = admission(&Fixture::new());
    let transaction = fisco(1, 2, TxKind::Call(Address::ZERO), b"").transaction;
    // A block holds 1,000 transactions.
    assert_eq!(admission.check_room(&transaction, || 1_999), Ok(()));
    let refusal = admission.check_room(&transaction, || 2_000).unwrap_err();
    assert!(
        matches!(
            refusal,
            PoolError::Invalid(InvalidReason::BlockLimit { found: 2, first: 3, .. })
        ),
        "{refusal}"
    );
}

/// A group of the sealer 1 in which no account may send.
struct Closed {
    fixture: Fixture,
    pool: TxPool,
    account: OwnAccount,
}

impl Closed {
    fn new() -> Self {
        let edition = Edition::Standard;
        let mut genesis = testing::genesis(edition, &node(1));
        let account = Address::repeat_byte(1);
        genesis.committee.seats = vec![Seat { account, weight: 1 }];
        genesis.permissions.set(Permission::Send, Grantees::new([]).unwrap());
        let fixture = Fixture::of(&genesis);
        Self {
            pool: pool_of(&fixture),
            account: OwnAccount::new(&B256::repeat_byte(7), &*edition.suite(), &genesis).unwrap(),
            fixture,
        }
    }

    /// As a node makes them: a proof of life for an even number, else an empty transaction.
    fn of_a_node(&self, number: u8) -> Bytes {
        let block = B256::repeat_byte(number);
        match number % 2 {
            0 => self
                .account
                .call(GOVERNANCE, alive_call(&node(2), 0, block, 1, &[1; 64]), &block, 100),
            _ => self.account.call(self.account.address(), Bytes::new(), &block, 100),
        }
    }

    fn taken(&self, raw: impl IntoIterator<Item = Bytes>, origin: Origin) -> usize {
        let answers = self
            .pool
            .submit(raw.into_iter().collect(), origin, &self.fixture.ledger);
        let mut refusals = answers.iter().filter_map(|answer| answer.as_ref().err());
        let is_expected = |why: &PoolError| ["not_permitted", "already_known"].contains(&why.reason());
        assert!(refusals.all(is_expected), "{answers:?}");
        answers.iter().flatten().count()
    }
}

#[test]
fn closed_pool_takes_no_data_in_the_transaction_of_a_node() {
    let closed = Closed::new();
    let suite = Edition::Standard.suite();
    let key = suite.account_key_of(&[9; 32]).unwrap();
    type Change = fn(&mut FiscoRequest);
    let changes: [(Change, usize); 5] = [
        (|it| it.input = [&it.input[..], &[7; 32]].concat().into(), 0),
        (|it| it.extra_data = vec![7].into(), 0),
        (|it| it.gas_price = U256::MAX, 0),
        (|it| it.to = TxKind::Call(Address::repeat_byte(7)), 0),
        (|_| {}, 1),
    ];
    for number in 0..2 {
        for (index, (change, expected)) in changes.iter().enumerate() {
            let model = Transaction::decode(closed.of_a_node(number), suite.hash_fn()).unwrap();
            let mut request = model.fisco().unwrap().request.clone();
            if request.input.is_empty() {
                request.to = TxKind::Call(key.address());
            }
            change(&mut request);
            let signature = fisco_signature(&key.sign(&request.signing_hash(suite.hash_fn())));
            let taken = closed.taken([request.signed(signature).encode()], Origin::of_peer(node(1), 0));
            assert_eq!(taken, *expected, "change {index} of {number}");
        }
    }
}

#[test]
fn closed_pool_bounds_an_observer_and_serves_the_other_nodes() {
    let closed = Closed::new();
    let taken = |numbers: std::ops::Range<u8>, origin| closed.taken(numbers.map(|it| closed.of_a_node(it)), origin);
    // One call of the pool sees one time. Invented clients share an allowance.
    assert_eq!(taken(0..20, Origin::of_peer(node(2), 5)), 3);
    let invented = (20..120).map(|it| taken(it..it + 1, Origin::of_peer(node(2), it.into())));
    assert!(invented.sum::<usize>() < 50);
    // Its own have another one, which the copies of waiting transactions leave alone.
    let own = (0..3).chain(120..140).map(|it| closed.of_a_node(it));
    assert_eq!(closed.taken(own, Origin::of_peer(node(2), 0)), 3);
    assert_eq!(taken(140..142, Origin::of_peer(node(3), 0)), 2, "another observer");
    assert_eq!(taken(150..170, Origin::of_peer(node(1), 1)), 20, "a sealer");
    assert_eq!(taken(170..190, Origin::OWN), 20);
    assert_eq!(taken(190..192, Origin::client(7)), 0);
}
