use std::sync::Arc;

use alloy_consensus::{SignableTransaction, TxEip1559, TxEnvelope};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Signature, TxKind, keccak256};
use althing_execution::InvalidReason;
use althing_types::events::Dropped;
use althing_types::{Address, B256, FiscoRequest, FiscoSignature, RecoveredTransaction, Transaction, U256};

use super::{Origin, Pool, PoolError, PoolLimits, PoolSize, Slot};

fn limits() -> PoolLimits {
    PoolLimits {
        transactions: 6,
        bytes: 10_000,
        senders: 1_000,
        expiration_ms: 1_000,
        nonces_ahead: 10,
    }
}

fn sender(byte: u8) -> Address {
    Address::repeat_byte(byte)
}

fn transaction(from: u8, nonce: u64, tip: u128) -> RecoveredTransaction {
    with_value(from, nonce, tip, 0)
}

fn with_value(from: u8, nonce: u64, tip: u128, value: u64) -> RecoveredTransaction {
    let unsigned = TxEip1559 {
        value: U256::from(value),
        chain_id: 1,
        nonce,
        gas_limit: 21_000,
        max_fee_per_gas: tip,
        max_priority_fee_per_gas: tip,
        to: TxKind::Call(sender(from)),
        ..TxEip1559::default()
    };
    let signature = Signature::new(U256::from(1), U256::from(1), false);
    let envelope = TxEnvelope::from(unsigned.into_signed(signature));
    let transaction = Transaction::decode(envelope.encoded_2718().into(), |bytes| keccak256(bytes)).unwrap();
    RecoveredTransaction {
        transaction: Arc::new(transaction),
        sender: sender(from),
    }
}

/// A transaction in FISCO's format; `data` distinguishes those with the same randomid.
fn fisco(from: u8, random_id: u64, block_limit: u64, data: u8) -> RecoveredTransaction {
    let request = FiscoRequest {
        random_id: U256::from(random_id),
        block_limit,
        to: TxKind::Call(sender(from)),
        input: vec![data].into(),
        ..FiscoRequest::default()
    };
    let signature = FiscoSignature::recoverable(U256::from(1), U256::from(1), false);
    let raw = request.signed(signature).encode();
    let transaction = Transaction::decode(raw, |bytes| keccak256(bytes)).unwrap();
    RecoveredTransaction {
        transaction: Arc::new(transaction),
        sender: sender(from),
    }
}

/// Notifies the pool of the slots that the block at `height` used.
fn included(pool: &mut Pool, height: u64, taken: &[(u8, Slot)]) {
    pool.included(height, taken.iter().map(|(from, slot)| (sender(*from), *slot)));
}

fn random_id(id: u64) -> Slot {
    Slot::RandomId(U256::from(id))
}

fn hash(from: u8, nonce: u64, tip: u128) -> B256 {
    transaction(from, nonce, tip).transaction.hash()
}

/// The executable transactions as (sender, nonce or randomid).
fn executable(pool: &Pool) -> Vec<(u8, u64)> {
    let number = |recovered: &RecoveredTransaction| match Slot::of(&recovered.transaction) {
        Slot::Nonce(nonce) => nonce,
        Slot::RandomId(id) => id.to(),
    };
    pool.executable()
        .map(|recovered| (recovered.sender[0], number(recovered)))
        .collect()
}

fn pool_of(transactions: &[(u8, u64)]) -> Pool {
    let mut pool = Pool::new(limits());
    for (from, nonce) in transactions {
        pool.insert(transaction(*from, *nonce, 0), Origin::OWN, 0, 0).unwrap();
    }
    pool
}

#[test]
fn nonces_that_no_transaction_used_are_reported_and_skipped() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (1, 2), (1, 4)]);
    // Authorisations took 0, 2 and 3, and a replacement took 1.
    included(&mut pool, 1, &[(1, Slot::Nonce(1))]);
    pool.follow(sender(1), 4, U256::ZERO);
    assert_eq!(executable(&pool), [(1, 4)]);
    let used = Some(Dropped::NonceUsed);
    let reasons = [0, 1, 2, 4].map(|nonce| pool.dropped(&hash(1, nonce, 0)));
    assert_eq!(reasons, [used, None, used, None]);
}

#[test]
fn transactions_are_dropped_when_the_balance_is_drained() {
    let mut pool = pool_of(&[(1, 1)]);
    let paying = with_value(1, 0, 0, 5);
    let hashes = [paying.transaction.hash(), hash(1, 1, 0)];
    pool.insert(paying, Origin::OWN, 0, 0).unwrap();
    pool.follow(sender(1), 0, U256::from(5));
    assert_eq!(executable(&pool), [(1, 0), (1, 1)]);
    pool.follow(sender(1), 0, U256::from(4));
    assert_eq!(pool.size(), PoolSize::default());
    assert_eq!(hashes.map(|hash| pool.dropped(&hash)), [Some(Dropped::Unusable); 2]);
}

#[test]
fn pool_orders_transactions_by_arrival_and_nonce() {
    let pool = pool_of(&[(1, 0), (2, 0), (1, 1), (2, 1)]);
    assert_eq!(executable(&pool), [(1, 0), (2, 0), (1, 1), (2, 1)]);
}

#[test]
fn transaction_is_queued_until_earlier_nonce_arrives() {
    let mut pool = pool_of(&[(1, 2), (1, 1), (2, 0)]);
    assert_eq!(executable(&pool), [(2, 0)]);
    assert_eq!(pool.size().queued, 2);
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0).unwrap();
    assert_eq!(executable(&pool), [(2, 0), (1, 0), (1, 1), (1, 2)]);
    assert_eq!(pool.pending_nonce(&sender(1)), Some(3));
}

#[test]
fn a_higher_offered_tip_replaces_and_keeps_the_place() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (2, 0)]);
    assert_eq!(
        pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0),
        Err(PoolError::AlreadyKnown)
    );
    pool.insert(transaction(1, 0, 5), Origin::OWN, 0, 0).unwrap();
    assert_eq!(
        pool.insert(transaction(1, 0, 4), Origin::OWN, 0, 0),
        Err(PoolError::ReplacementUnderpriced)
    );
    assert_eq!(executable(&pool), [(1, 0), (1, 1), (2, 0)]);
    assert!(pool.contains(&hash(1, 0, 5)));
    assert!(!pool.contains(&hash(1, 0, 0)), "what was replaced is gone");
}

#[test]
fn lower_gas_limit_evicts_transaction_and_successors() {
    let mut pool = Pool::new(limits());
    for nonce in 0..3 {
        pool.insert(transaction(1, nonce, 0), Origin::OWN, 0, 0).unwrap();
    }
    pool.insert(transaction(2, 0, 0), Origin::OWN, 0, 0).unwrap();
    pool.drop_above_gas(21_000);
    assert_eq!(pool.size().executable, 4);
    pool.drop_above_gas(20_999);
    assert_eq!(pool.size(), PoolSize::default());
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0).unwrap();
    assert_eq!(executable(&pool), [(1, 0)]);
}

#[test]
fn a_used_nonce_and_one_too_far_ahead_are_refused() {
    let mut pool = Pool::new(limits());
    let low = InvalidReason::NonceTooLow {
        transaction: 4,
        account: 5,
    };
    assert_eq!(
        pool.insert(transaction(1, 4, 0), Origin::OWN, 5, 0),
        Err(PoolError::Invalid(low))
    );
    let far = PoolError::NonceTooFar {
        next: 5,
        found: 16,
        ahead: 10,
    };
    assert_eq!(pool.insert(transaction(1, 16, 0), Origin::OWN, 5, 0), Err(far));
    assert_eq!(pool.insert(transaction(1, 15, 0), Origin::OWN, 5, 0), Ok(()));
}

#[test]
fn block_removes_included_and_promotes_queued() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (2, 0), (1, 3)]);
    // The block held nonces 0 to 2 of sender 1, one of which this pool never saw.
    included(&mut pool, 1, &[0, 1, 2].map(|nonce| (1, Slot::Nonce(nonce))));
    assert_eq!(executable(&pool), [(2, 0), (1, 3)]);
    assert!(!pool.contains(&hash(1, 1, 0)));
    included(&mut pool, 2, &[(2, Slot::Nonce(0)), (1, Slot::Nonce(3))]);
    assert_eq!(pool.size(), Default::default(), "an empty pool counts nothing");
}

#[test]
fn a_full_pool_takes_a_replacement_only() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (1, 2), (1, 3), (1, 4), (1, 5)]);
    assert_eq!(
        pool.insert(transaction(2, 0, 0), Origin::OWN, 0, 0),
        Err(PoolError::Full)
    );
    assert_eq!(pool.insert(transaction(1, 5, 1), Origin::OWN, 0, 0), Ok(()));
}

#[test]
fn larger_replacement_is_refused_when_the_pool_lacks_the_bytes() {
    let bytes = transaction(1, 0, 0).transaction.raw().len();
    let mut pool = Pool::new(PoolLimits { bytes, ..limits() });
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0).unwrap();
    let larger = with_value(1, 0, 1, u64::MAX);
    assert_eq!(pool.insert(larger, Origin::OWN, 0, 0), Err(PoolError::Full));
    assert!(pool.contains(&hash(1, 0, 0)));
    assert_eq!(pool.insert(transaction(1, 0, 1), Origin::OWN, 0, 0), Ok(()));
}

#[test]
fn transaction_expires_together_with_higher_nonces() {
    let mut pool = pool_of(&[(1, 0), (1, 1)]);
    pool.insert(transaction(2, 0, 0), Origin::OWN, 0, 900).unwrap();
    assert_eq!(pool.expire(1_001, 1, false), 2);
    assert_eq!(executable(&pool), [(2, 0)]);
}

#[test]
fn wait_begins_anew_when_the_group_is_stalled() {
    let mut pool = pool_of(&[(1, 0)]);
    assert_eq!(
        (
            pool.expire(0, 1, false),
            pool.expire(5_000, 1, false),
            pool.expire(6_000, 2, false)
        ),
        (0, 0, 0)
    );
    assert_eq!(pool.dropped(&hash(1, 0, 0)), None);
    assert_eq!(pool.expire(6_001, 3, false), 1);
    assert_eq!(pool.dropped(&hash(1, 0, 0)), Some(Dropped::Expired));
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 7_000).unwrap();
    assert_eq!(pool.dropped(&hash(1, 0, 0)), None, "it was sent again");
}

#[test]
fn transaction_is_kept_when_a_live_quorum_makes_no_block() {
    let mut pool = Pool::new(PoolLimits {
        expiration_ms: 45_000,
        ..limits()
    });
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0).unwrap();
    // The count of expired transactions, whether a probe is due, and the seconds of the standstill.
    let mut sample = |seconds: u64, height| {
        let expired = pool.expire(seconds * 1_000, height, true);
        let standstill = pool.standstill();
        (
            expired,
            standstill.needs_probe(height),
            standstill.duration_ms(height) / 1_000,
        )
    };
    assert_eq!(
        [10, 20, 30, 40, 120].map(|seconds| sample(seconds, 1)),
        [(0, false, 0), (0, true, 0), (0, true, 0), (0, true, 30), (0, true, 110)]
    );
    // Blocks come again and leave it out: its 45 s count from the end of the standstill.
    assert_eq!([sample(165, 2), sample(166, 3)], [(0, false, 0), (1, false, 0)]);
}

#[test]
fn a_removed_transaction_takes_those_behind_it_along() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (2, 0)]);
    pool.remove(&hash(1, 0, 0));
    assert_eq!(executable(&pool), [(2, 0)]);
    assert_eq!(pool.size().bytes, transaction(2, 0, 0).transaction.raw().len());
}

#[test]
fn nonceless_transactions_are_executable_in_arrival_order() {
    let mut pool = Pool::new(limits());
    pool.insert(fisco(1, 90, 500, 0), Origin::OWN, 0, 0).unwrap();
    pool.insert(transaction(1, 1, 0), Origin::OWN, 0, 0).unwrap();
    pool.insert(fisco(1, 20, 500, 0), Origin::OWN, 0, 0).unwrap();
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0).unwrap();
    pool.insert(fisco(2, 90, 500, 0), Origin::OWN, 7, 0).unwrap();
    assert_eq!(executable(&pool), [(1, 90), (1, 20), (1, 0), (1, 1), (2, 90)]);
    assert_eq!(pool.size().queued, 0);
    assert_eq!(
        (pool.pending_nonce(&sender(1)), pool.pending_nonce(&sender(2))),
        (Some(2), Some(7))
    );
}

#[test]
fn a_randomid_waits_once_for_its_sender() {
    let mut pool = Pool::new(limits());
    pool.insert(fisco(1, 5, 500, 0), Origin::OWN, 0, 0).unwrap();
    assert_eq!(
        pool.insert(fisco(1, 5, 500, 0), Origin::OWN, 0, 0),
        Err(PoolError::AlreadyKnown)
    );
    let waits = PoolError::RandomIdWaits(U256::from(5));
    assert_eq!(pool.insert(fisco(1, 5, 500, 1), Origin::OWN, 0, 0), Err(waits));
    assert_eq!(pool.insert(fisco(2, 5, 500, 0), Origin::OWN, 0, 0), Ok(()));
    // A block may use the randomid for a different transaction than the pooled one.
    included(&mut pool, 1, &[(1, random_id(5)), (1, random_id(6))]);
    assert_eq!(executable(&pool), [(2, 5)]);
    assert_eq!(
        pool.insert(fisco(1, 5, 500, 1), Origin::OWN, 0, 0),
        Ok(()),
        "the pool itself remembers nothing"
    );
}

#[test]
fn transaction_is_dropped_when_its_block_limit_has_passed() {
    let mut pool = Pool::new(limits());
    for limit in [9, 7, 8, 8] {
        let id = pool.size().executable as u64;
        pool.insert(fisco(1, id, limit, 0), Origin::OWN, 0, 0).unwrap();
    }
    pool.insert(transaction(2, 0, 0), Origin::OWN, 0, 0).unwrap();
    included(&mut pool, 6, &[]);
    assert_eq!(executable(&pool).len(), 5);
    included(&mut pool, 7, &[]);
    assert_eq!(executable(&pool), [(1, 0), (1, 2), (1, 3), (2, 0)]);
    included(&mut pool, 8, &[(1, random_id(2))]);
    assert_eq!(executable(&pool), [(1, 0), (2, 0)]);
    included(&mut pool, 900, &[(2, Slot::Nonce(0))]);
    assert_eq!(pool.size(), PoolSize::default());
}

#[test]
fn whether_anything_of_a_sender_waits_is_known_in_both_formats() {
    let mut pool = pool_of(&[(1, 0)]);
    pool.insert(fisco(2, 5, 100, 0), Origin::OWN, 0, 0).unwrap();
    let waits = |pool: &Pool| [1, 2, 3].map(|from| pool.has_of(&sender(from)));
    assert_eq!(waits(&pool), [true, true, false]);
    included(&mut pool, 1, &[(1, Slot::Nonce(0)), (2, random_id(5))]);
    assert_eq!(waits(&pool), [false; 3]);
}

#[test]
fn a_deployment_in_fiscos_format_moves_its_accounts_nonces_on() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (1, 2)]);
    pool.insert(fisco(1, 5, 500, 0), Origin::OWN, 0, 0).unwrap();
    included(&mut pool, 1, &[(1, random_id(5)), (1, Slot::Nonce(1))]);
    assert_eq!(executable(&pool), [(1, 2)]);
}

#[test]
fn nonceless_transaction_stays_when_another_is_dropped() {
    let mut pool = pool_of(&[(1, 0), (1, 1)]);
    for id in 5..8 {
        pool.insert(fisco(1, id, 500, 0), Origin::OWN, 0, id * 100).unwrap();
    }
    pool.remove(&fisco(1, 6, 500, 0).transaction.hash());
    assert_eq!(executable(&pool), [(1, 0), (1, 1), (1, 5), (1, 7)]);
    assert_eq!(pool.expire(1_501, 1, false), 3, "both nonces, and one that is as old");
    assert_eq!(executable(&pool), [(1, 7)]);
    pool.drop_above_gas(0);
    assert_eq!(executable(&pool), [(1, 7)], "its gas is what is in force");
}

#[test]
fn a_full_pool_takes_no_more_without_a_nonce() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (1, 2), (1, 3), (1, 4)]);
    pool.insert(fisco(1, 5, 500, 0), Origin::OWN, 0, 0).unwrap();
    assert_eq!(
        pool.insert(fisco(1, 6, 500, 0), Origin::OWN, 0, 0),
        Err(PoolError::Full)
    );
    included(&mut pool, 1, &[(1, random_id(5))]);
    assert_eq!(pool.insert(fisco(1, 6, 500, 0), Origin::OWN, 0, 0), Ok(()));
    let all: usize = pool
        .executable()
        .map(|recovered| recovered.transaction.raw().len())
        .sum();
    assert_eq!(pool.size().bytes, all);
}

#[test]
fn transactions_that_miss_a_nonce_take_no_room_from_others() {
    let mut pool = Pool::new(PoolLimits {
        transactions: 100,
        ..PoolLimits::default()
    });
    for from in 1..=90 {
        pool.insert(transaction(from, 1, 0), Origin::OWN, 0, 0).unwrap();
    }
    assert_eq!(pool.size().queued, 64, "they have a share");
    assert!(
        !pool.contains(&hash(26, 1, 0)) && pool.contains(&hash(27, 1, 0)),
        "the oldest went"
    );
    for from in 101..=200 {
        pool.insert(transaction(from, 0, 0), Origin::OWN, 0, 0).unwrap();
    }
    assert_eq!((pool.size().executable, pool.size().queued), (100, 0));
    assert_eq!(
        pool.insert(transaction(201, 0, 0), Origin::OWN, 0, 0),
        Err(PoolError::Full)
    );
    assert_eq!(
        pool.insert(transaction(201, 1, 0), Origin::OWN, 0, 0),
        Err(PoolError::Full)
    );
}

/// A node submits its proofs of liveness itself; votes and leases come from its operator, which is a client.
#[test]
fn governance_has_room_when_a_client_fills_the_pool() {
    for first_nonce in [0, 1] {
        let mut pool = Pool::new(PoolLimits {
            transactions: 50,
            ..PoolLimits::default()
        });
        for from in 1..=100 {
            let _ = pool.insert(transaction(from, first_nonce, 0), Origin::client(2), 0, 0);
        }
        assert_eq!(pool.size().executable + pool.size().queued, 50);
        for (from, origin) in [(201, Origin::OWN), (202, Origin::client(1)), (203, of_peer(1, 0))] {
            pool.insert(transaction(from, 0, 0), origin, 0, 0).unwrap();
        }
        assert!((201..=203).all(|from| pool.contains(&hash(from, 0, 0))));
    }
}

#[test]
fn queued_transaction_stays_when_another_client_floods_the_pool() {
    let floods: [&dyn Fn(u8) -> Origin; 2] = [&|_| Origin::client(2), &|from| of_peer(1, from.into())];
    for origin in floods {
        let mut pool = Pool::new(PoolLimits {
            transactions: 100,
            ..limits()
        });
        for nonce in [1, 2] {
            pool.insert(transaction(1, nonce, 0), Origin::client(1), 0, 0).unwrap();
        }
        for from in 2..=200 {
            pool.insert(transaction(from, 1, 0), origin(from), 0, 0).unwrap();
        }
        assert_eq!(pool.size().queued, 64);
        pool.insert(transaction(1, 0, 0), Origin::client(1), 0, 0).unwrap();
        assert_eq!(executable(&pool), [(1, 0), (1, 1), (1, 2)]);
    }
}

#[test]
fn accounts_of_a_flood_make_room_when_the_pool_has_its_senders() {
    let mut pool = Pool::new(PoolLimits {
        transactions: 100,
        senders: 10,
        ..limits()
    });
    let taken = (1..=20).filter(|from| pool.insert(transaction(*from, 0, 0), Origin::client(2), 0, 0).is_ok());
    assert_eq!(taken.count(), 10);
    pool.insert(fisco(10, 7, 500, 0), Origin::client(2), 0, 0).unwrap();
    for from in 1..=10 {
        pool.insert(transaction(from, 2, 0), Origin::client(2), 0, 0).unwrap();
    }
    pool.insert(transaction(30, 0, 0), Origin::client(1), 0, 0).unwrap();
    assert!(!pool.has_of(&sender(10)));
    assert_eq!((pool.size().executable, pool.size().queued), (10, 9));
}

fn pool_with_shares_of_1024() -> Pool {
    Pool::new(PoolLimits {
        transactions: 8 * 1024,
        ..PoolLimits::default()
    })
}

fn of_peer(peer: u8, client: u64) -> Origin {
    Origin::of_peer(althing_types::NodeId::new([peer; 64]), client)
}

#[test]
fn peer_has_its_share_when_its_clients_fill_a_quarter() {
    let mut pool = pool_with_shares_of_1024();
    let mut fill = |client: u8| {
        for nonce in 0..1024 {
            assert_eq!(pool.room_for_gossip(of_peer(1, client.into())), 1024 - nonce as usize);
            pool.insert(transaction(client, nonce, 0), of_peer(1, client.into()), 0, 0)
                .unwrap();
        }
        [of_peer(1, 2), of_peer(1, 9), of_peer(2, 2)].map(|origin| pool.room_for_gossip(origin))
    };
    assert_eq!(fill(2), [0, 1024, 1024]);
    assert_eq!(fill(3), [0, 8, 1024]);
}

#[test]
fn neighbours_keep_room_when_nonces_come_by_other_nodes() {
    let mut pool = pool_with_shares_of_1024();
    for nonce in 0..2048 {
        let carrier = if nonce == 0 { 1 } else { 2 };
        pool.insert(transaction(1, nonce, 0), of_peer(carrier, 2), 0, 0)
            .unwrap();
    }
    assert_eq!(pool.room_for_gossip(of_peer(1, 3)), 1024);
    assert_eq!(pool.room_for_gossip(of_peer(2, 2)), 0, "they count for their carrier");
    included(&mut pool, 1, &[(1, Slot::Nonce(2047))]);
    assert_eq!(pool.room_for_gossip(of_peer(2, 2)), 1024);
}

#[test]
fn flood_goes_before_a_client_only_for_as_many_turns() {
    let mut pool = pool_with_shares_of_1024();
    for nonce in 0..100 {
        pool.insert(transaction(1, nonce, 0), Origin::client(7), 0, 0).unwrap();
    }
    assert_eq!([Origin::client(7), Origin::OWN].map(|it| pool.before(it)), [100, 1]);
    for nonce in 0..10 {
        pool.insert(transaction(2, nonce, 0), Origin::OWN, 0, 0).unwrap();
    }
    assert_eq!(pool.before(Origin::OWN), 21);
}

#[test]
fn missing_nonce_has_room_when_later_ones_fill_the_share() {
    let mut pool = pool_with_shares_of_1024();
    let client = of_peer(1, 2);
    for nonce in 1..=1024 {
        pool.insert(transaction(1, nonce, 0), client, 0, 0).unwrap();
    }
    assert_eq!(pool.room_for_gossip(client), 1024);
    pool.insert(transaction(1, 0, 0), client, 0, 0).unwrap();
    assert_eq!(pool.room_for_gossip(client), 0);
}

#[test]
fn nonce_is_missing_again_when_its_transaction_is_dropped() {
    let mut pool = Pool::new(limits());
    for nonce in [0, 1, 2, 4] {
        pool.insert(transaction(1, nonce, 0), Origin::OWN, 0, 0).unwrap();
    }
    for (dropped, missing) in [(4, 3), (1, 1)] {
        pool.remove(&hash(1, dropped, 0));
        assert_eq!(pool.pending_nonce(&sender(1)), Some(missing));
    }
    pool.insert(transaction(1, 1, 0), Origin::OWN, 0, 0).unwrap();
    assert_eq!(pool.size().executable, 2);
}

#[test]
fn faulty_transaction_is_banned_and_its_nonce_can_be_used_again() {
    let mut pool = pool_of(&[(1, 0), (1, 1)]);
    let hashes = [hash(1, 0, 0), hash(1, 1, 0)];
    pool.drop_faulty(hashes[0]);
    assert_eq!(hashes.map(|hash| pool.dropped(&hash)), [Some(Dropped::Faulty); 2]);
    let mut insert = |nonce, tip| pool.insert(transaction(1, nonce, tip), Origin::OWN, 0, 0);
    assert_eq!(insert(0, 0), Err(PoolError::Faulty));
    assert_eq!([insert(0, 1), insert(1, 0)], [Ok(()), Ok(())]);
}

#[test]
fn transaction_is_banned_after_three_timeouts_alone() {
    let mut pool = Pool::new(limits());
    let slow = transaction(1, 0, 0);
    let hash = slow.transaction.hash();
    pool.insert(slow.clone(), Origin::OWN, 0, 0).unwrap();
    assert_eq!([(); 3].map(|()| pool.was_too_long(hash)), [false, false, true]);
    assert!(!pool.contains(&hash));
    assert_eq!(pool.insert(slow, Origin::OWN, 0, 0), Err(PoolError::TooLong));
}

#[test]
fn gossip_is_not_read_when_its_client_has_its_share_of_accounts() {
    let mut pool = Pool::new(PoolLimits {
        senders: 8 * 1024,
        ..PoolLimits::default()
    });
    let client = Origin::of_peer(althing_types::NodeId::new([1; 64]), 2);
    for number in 0..1024_u64 {
        assert_eq!(pool.room_for_gossip(client), 1024 - number as usize);
        let mut first = fisco(1, number, 500, 0);
        first.sender = Address::left_padding_from(&number.to_be_bytes());
        pool.insert(first, client, 0, 0).unwrap();
    }
    assert_eq!(pool.room_for_gossip(client), 0);
}

#[test]
fn transaction_expires_for_good_when_a_quorum_leaves_it_out() {
    let mut pool = pool_of(&[(1, 0)]);
    assert_eq!(
        (
            pool.expire(0, 1, true),
            pool.expire(5_000, 1, true),
            pool.standstill().duration_ms(1)
        ),
        (0, 1, 0)
    );
    let of_client = Origin::of_peer(althing_types::NodeId::new([1; 64]), 2);
    let peer = Origin::of_peer(althing_types::NodeId::new([2; 64]), of_client.number());
    assert_eq!(
        pool.insert(transaction(1, 0, 0), peer, 0, 6_000),
        Err(PoolError::AlreadyKnown)
    );
    pool.insert(transaction(1, 0, 0), of_client, 0, 6_000).unwrap();
}

#[test]
fn lowest_nonces_stay_when_an_account_queues_more_than_its_room() {
    let mut pool = Pool::new(PoolLimits {
        transactions: 200,
        ..PoolLimits::default()
    });
    let taken = (1..=200).filter(|nonce| pool.insert(transaction(1, *nonce, 0), Origin::OWN, 0, 0).is_ok());
    let taken = taken.count();
    pool.insert(transaction(1, 0, 0), Origin::OWN, 0, 0).unwrap();
    assert_eq!(
        (taken, pool.pending_nonce(&transaction(1, 0, 0).sender)),
        (64, Some(65))
    );
}

#[test]
fn prefix_finds_a_transaction_unless_two_share_it() {
    let mut pool = Pool::new(limits());
    let colliding = |from| {
        let raw = transaction(from, 0, 1).transaction.raw().clone();
        let hash = |bytes: &[u8]| keccak256(bytes) | B256::right_padding_from(&[0xff; 8]);
        RecoveredTransaction {
            transaction: Arc::new(Transaction::decode(raw, hash).unwrap()),
            sender: sender(from),
        }
    };
    pool.insert(colliding(1), Origin::OWN, 0, 0).unwrap();
    assert_eq!(pool.only_with_prefix(&[0xff; 8]), Some(&*colliding(1).transaction));
    assert_eq!(pool.only_with_prefix(&[0; 8]), None);
    pool.insert(colliding(2), Origin::OWN, 0, 0).unwrap();
    assert_eq!(pool.only_with_prefix(&[0xff; 8]), None);
}

#[test]
fn transactions_of_an_unwritten_block_are_listed_but_not_offered() {
    let mut pool = pool_of(&[(1, 0), (1, 1), (1, 2), (2, 0)]);
    let listed = executable(&pool);
    let decided = [(1, 0), (2, 0), (3, 0)].map(|(from, nonce)| (sender(from), Slot::Nonce(nonce)));
    let offer = pool.offer(2, &decided);
    let offered: Vec<_> = offer.upcoming().map(|it| it.transaction.hash()).collect();
    assert_eq!(offered, [hash(1, 1, 0), hash(1, 2, 0)]);
    assert_eq!((executable(&pool), pool.size().executable), (listed, 4));
}
