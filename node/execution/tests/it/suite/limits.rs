//! A block holds so many transactions, bytes, units of work and bytes of receipts, and no more (spec/ledger.md 2).

use std::time::Duration;

use alloy_primitives::hex;
use althing_execution::{
    BlockBuilder, BlockContext, BlockLimits, ExecutionError, InvalidReason, Limit, PushOutcome, Workers, execute_block,
    execute_block_on, status,
};

use althing_types::codec::OUTPUT_BYTES_MAX;
use althing_types::json_size::EVENTS_BYTES_MAX;
use althing_types::{Address, RecoveredTransaction};

use super::support::*;

fn limited(limits: BlockLimits) -> BlockContext {
    BlockContext { limits, ..context(1) }
}

#[test]
fn builder_and_verifier_hold_a_block_to_the_same_limits() {
    let state = state_with(&[(place(1), STORE)]);
    let block: Vec<_> = (0..3)
        .map(|n| Tx::call(sender(1), n, place(1), words(&[n, 1])).gas(60_000).make())
        .collect();
    let bytes: u64 = block.iter().map(|t| t.transaction.raw().len() as u64).sum();
    let cases = [
        (
            BlockLimits {
                transactions: 2,
                ..LIMITS
            },
            Limit::Transactions,
            3,
            2,
        ),
        (
            BlockLimits {
                bytes: bytes - 1,
                ..LIMITS
            },
            Limit::Bytes,
            bytes,
            bytes - 1,
        ),
    ];
    for (limits, limit, found, accepted) in cases {
        let context = limited(limits);
        let over = ExecutionError::OverLimit { limit, found, accepted };
        assert_eq!(
            execute_block(&rules(), &state, &NONE_USED, &context, &block, &NEVER),
            Err(over)
        );
        let rules = rules();
        let mut builder = BlockBuilder::new(&rules, &state, &NONE_USED, &context, &NEVER);
        assert!(matches!(builder.try_push(&block[0]), Ok(PushOutcome::Included { .. })));
        assert!(matches!(builder.try_push(&block[1]), Ok(PushOutcome::Included { .. })));
        assert_eq!(builder.try_push(&block[2]), Ok(PushOutcome::Full(limit)));
        let (transactions, executed) = builder.finish().unwrap();
        assert_eq!(transactions, block[..2]);
        assert_eq!(
            Ok(executed),
            execute_block(&rules, &state, &NONE_USED, &context, &transactions, &NEVER)
        );
    }
    let exact = BlockLimits {
        transactions: 3,
        bytes,
        ..LIMITS
    };
    assert!(execute_block(&rules(), &state, &NONE_USED, &limited(exact), &block, &NEVER).is_ok());
}

/// A transaction that does a fifth of a block's work, in next to no time: ecPairing of more pairs than its work pays for.
fn fifth(nonce: u64) -> RecoveredTransaction {
    Tx::call(sender(9), nonce, Address::with_last_byte(8), vec![0; 192 * 100])
        .gas(GAS)
        .make()
}

#[test]
fn block_is_over_its_limit_when_its_work_is() {
    let block: Vec<_> = (0..6).map(fifth).collect();
    let one = LIMITS.resources.transaction_work;
    let accepted = LIMITS.resources.block_work;
    assert_eq!(
        each(&execute(&state_with(&[]), &block[..5]).unwrap(), |usage| usage.work),
        [one; 5]
    );
    let limit = Limit::Work;
    let found = 6 * one;
    assert_eq!(
        execute(&state_with(&[]), &block),
        Err(ExecutionError::OverLimit { limit, found, accepted })
    );
}

#[test]
fn a_transaction_longer_than_a_block_is_skipped_not_waited_for() {
    let state = state_with(&[(place(1), STORE)]);
    let long = Tx::call(sender(1), 0, place(1), vec![1; 2000]).make();
    let size = long.transaction.raw().len() as u64;
    let rules = rules();
    let context = limited(BlockLimits { bytes: 1000, ..LIMITS });
    let mut builder = BlockBuilder::new(&rules, &state, &NONE_USED, &context, &NEVER);
    let reason = InvalidReason::Bytes {
        found: size,
        accepted: 1000,
    };
    assert_eq!(builder.try_push(&long), Ok(PushOutcome::Skipped(reason)));
    assert!(builder.transactions().is_empty());
    assert_eq!(builder.gas_used(), 0);
}

#[test]
fn code_is_counted_again_when_its_first_user_was_left_out() {
    // With any input it loops.
    let code = hex!("5b365f57");
    let state = state_with(&[(place(1), &code)]);
    let call = |from, input: &[u8]| Tx::call(sender(from), 0, place(1), input.to_vec()).gas(GAS).make();
    let rules = rules();
    let context = context(1);
    let mut builder = BlockBuilder::new(&rules, &state, &NONE_USED, &context, &NEVER);
    for transaction in (0..4)
        .map(fifth)
        .chain([Tx::call(sender(1), 0, place(2), vec![]).make()])
    {
        builder.try_push(&transaction).unwrap();
    }
    assert_eq!(builder.try_push(&call(2, &[1])), Ok(PushOutcome::Full(Limit::Work)));
    builder.try_push(&call(3, &[])).unwrap();
    let (transactions, built) = builder.finish().unwrap();
    assert_eq!(
        each(&built, |usage| usage.code_bytes),
        [0, 0, 0, 0, 0, code.len() as u64]
    );
    assert_eq!(
        Ok(built),
        execute_block(&rules, &state, &NONE_USED, &context, &transactions, &NEVER)
    );
}

/// Returns as many bytes as the first word of its input says.
const RETURNER: &[u8] = &hex!("5f355ff3");

/// Returns a block with the longest consensus timeout, whose work pays for very large receipts.
fn slow_block() -> BlockContext {
    limited(BlockLimits {
        resources: althing_execution::ResourceLimits::for_timeout(60_000),
        ..LIMITS
    })
}

fn call_with(from: u8, number: usize) -> RecoveredTransaction {
    Tx::call(sender(from), 0, place(1), words(&[number as u64]))
        .gas(GAS)
        .make()
}

#[test]
fn block_is_full_before_its_receipts_exceed_their_limit_in_json() {
    let state = state_with(&[(place(1), RETURNER)]);
    let block: Vec<_> = (1..=4).map(|from| call_with(from, OUTPUT_BYTES_MAX)).collect();
    let rules = rules();
    let context = slow_block();
    let workers = Workers::new(2, Duration::default).unwrap().eager();
    for workers in [None, Some(&workers)] {
        let mut builder = BlockBuilder::new(&rules, &state, &NONE_USED, &context, &NEVER).with_workers(workers);
        for index in 0..3 {
            builder.speculate(block[index..].iter());
            assert!(matches!(
                builder.try_push(&block[index]),
                Ok(PushOutcome::Included { .. })
            ));
        }
        assert_eq!(builder.try_push(&block[3]), Ok(PushOutcome::Full(Limit::Json)));
        let verify =
            |count: usize| execute_block_on(workers, &rules, &state, &NONE_USED, &context, &block[..count], &NEVER);
        assert!(verify(3).unwrap().0 == builder.finish().unwrap().1);
        assert!(matches!(
            verify(4),
            Err(ExecutionError::OverLimit { limit: Limit::Json, .. })
        ));
    }
}

#[test]
fn receipt_omits_an_output_above_the_limit() {
    let state = state_with(&[(place(1), RETURNER)]);
    let block = [call_with(1, OUTPUT_BYTES_MAX + 1)];
    let executed = execute_block(&rules(), &state, &NONE_USED, &slow_block(), &block, &NEVER).unwrap();
    assert!(executed.receipts[0].succeeded() && executed.receipts[0].output.is_empty());
}

#[test]
fn transaction_fails_when_its_events_exceed_their_limit() {
    // It emits two events, each with as many bytes as the first word of its input says.
    let state = state_with(&[(place(1), &hex!("5f355fa0 5f355fa0"))]);
    let half = EVENTS_BYTES_MAX / 4;
    let block = [call_with(1, half - 200), call_with(2, half)];
    let executed = execute_block(&rules(), &state, &NONE_USED, &slow_block(), &block, &NEVER).unwrap();
    assert_eq!(executed.receipts[0].logs.len(), 2);
    let failed = &executed.receipts[1];
    assert_eq!((failed.status, failed.logs.len()), (status::OUT_OF_GAS, 0));
    assert!(String::from_utf8_lossy(&failed.output).contains("event limit exceeded"));
}
