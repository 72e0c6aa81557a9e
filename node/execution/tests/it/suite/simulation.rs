//! `eth_simulateV1`.

use alloy_primitives::hex;
use althing_execution::memory::MemoryState;
use althing_execution::simulate::{CallRefusal, SimulatedBlock, SimulationError, simulate};
use althing_execution::{CallContext, CallOutcome, InvalidReason};
use althing_types::call::{
    AccountOverride, BlockOverrides, BlockPlan, CallRequest, PlannedCall, Simulation, StorageOverride,
};
use althing_types::{Address, B256, Log, U256};

use super::support::*;

const PARENT: B256 = B256::repeat_byte(7);
const TIME: u64 = 1_700_000_000;
/// With an input of two words stores the second at the first; with one word returns what is stored there.
const CELLS: &[u8] = &hex!("36602014600e576020355f3555005b5f35545f5260205ff3");
/// Checks a signature so many times: 21,000 units of work each, and next to no time, since the input is none.
const WORKER: &[u8] = &hex!("5f355b5f5f5f5f60015afa50600190038060025700");

fn run(mut state: MemoryState, simulation: Simulation) -> Result<Vec<SimulatedBlock>, SimulationError> {
    let rules = rules();
    let block = context(7);
    state.set_block(7, PARENT, block.unix_ms);
    let context = CallContext {
        rules: &rules,
        state: &state,
        block: &block,
        state_overrides: &Default::default(),
        block_overrides: &Default::default(),
        gas_cap: GAS,
        cancel: &NEVER,
    };
    simulate(&context, 7, &simulation)
}

fn of(blocks: Vec<BlockPlan>) -> Simulation {
    Simulation {
        blocks,
        ..Simulation::default()
    }
}

fn validated(blocks: Vec<BlockPlan>) -> Simulation {
    Simulation {
        validation: true,
        ..of(blocks)
    }
}

fn block(calls: Vec<PlannedCall>) -> BlockPlan {
    BlockPlan {
        calls,
        ..BlockPlan::default()
    }
}

fn call(to: Address, input: &[u64]) -> PlannedCall {
    let request = CallRequest {
        from: sender(1),
        to: Some(to),
        input: words(input).into(),
        ..CallRequest::default()
    };
    PlannedCall {
        request,
        ..PlannedCall::default()
    }
}

fn output(block: &SimulatedBlock, index: usize) -> U256 {
    match &block.calls[index].outcome {
        CallOutcome::Success { output, .. } => U256::from_be_slice(output),
        other => panic!("{other:?}"),
    }
}

fn refusal(simulation: Simulation) -> CallRefusal {
    match run(MemoryState::default(), simulation) {
        Err(SimulationError::Refused { reason, .. }) => reason,
        other => panic!("{other:?}"),
    }
}

fn limit(state: MemoryState, simulation: Simulation) -> String {
    match run(state, simulation) {
        Err(SimulationError::Limit(text)) => text,
        other => panic!("{:?}", other.map(|blocks| blocks.len())),
    }
}

#[test]
fn later_calls_see_earlier_writes_creations_and_overrides() {
    let real = place(1);
    let created = created_by(sender(1), 0);
    let mut state = state_with(&[(real, CELLS)]);
    let stored = Tx::call(sender(2), 0, real, words(&[1, 11])).make();
    state.apply(&execute(&state, &[stored]).unwrap().changes);
    let mut creation = call(real, &[]);
    (creation.request.to, creation.request.input) = (None, init_code(CELLS).into());
    let reads = |storage| BlockPlan {
        state: [(
            real,
            AccountOverride {
                storage,
                ..Default::default()
            },
        )]
        .into(),
        ..block(vec![
            call(real, &[1]),
            call(real, &[2]),
            call(real, &[3]),
            call(created, &[1]),
        ])
    };
    let third = |value: u64| [(U256::from(3), U256::from(value))].into();
    let plans = vec![
        block(vec![
            creation,
            call(created, &[1, 5]),
            call(real, &[2, 22]),
            call(real, &[2]),
        ]),
        reads(StorageOverride::Patch(third(33))),
        reads(StorageOverride::Replace(third(44))),
        reads(StorageOverride::Keep),
    ];
    let blocks = run(state, of(plans)).unwrap();
    assert_eq!(output(&blocks[0], 3), U256::from(22));
    let seen: Vec<_> = blocks[1..]
        .iter()
        .map(|it| [0, 1, 2, 3].map(|index| output(it, index).to::<u64>()))
        .collect();
    assert_eq!(seen, [[11, 22, 33, 5], [0, 0, 44, 5], [0, 0, 44, 5]]);
    assert_eq!(blocks[3].calls[3].transaction.transaction.nonce(), Some(15));
}

#[test]
fn blocks_form_a_chain_and_gaps_are_filled() {
    let state = || state_with(&[(place(1), BLOCKHASH)]);
    let at = |number, timestamp| BlockPlan {
        block: BlockOverrides {
            number,
            timestamp,
            ..Default::default()
        },
        ..block(vec![call(place(1), &[7]), call(place(1), &[9])])
    };
    let blocks = run(state(), of(vec![at(Some(10), Some(TIME + 50)), at(None, None)])).unwrap();
    let found: Vec<_> = blocks
        .iter()
        .map(|it| (it.header.number, it.header.timestamp - TIME))
        .collect();
    assert_eq!(found, [(8, 1), (9, 2), (10, 50), (11, 51)]);
    assert_eq!(
        (blocks[0].header.parent_hash, blocks[3].header.parent_hash),
        (PARENT, blocks[2].hash)
    );
    assert_eq!(
        [0, 1].map(|index| B256::from(output(&blocks[2], index))),
        [PARENT, blocks[1].hash]
    );

    let error = |plan| run(state(), of(vec![plan])).unwrap_err();
    assert_eq!(
        error(at(Some(7), None)),
        SimulationError::NumberOrder { found: 7, previous: 7 }
    );
    assert!(matches!(error(at(None, Some(TIME))), SimulationError::TimeOrder { .. }));
    for plan in [
        at(Some(7 + 257), None),
        at(Some(u64::MAX), None),
        at(None, Some(u64::MAX)),
    ] {
        assert!(matches!(error(plan), SimulationError::Limit(_)));
    }
}

#[test]
fn only_validation_checks_nonces_and_offered_fees() {
    let with = |nonce, max_fee| {
        let second = PlannedCall {
            nonce: Some(nonce),
            max_fee,
            ..call(place(1), &[])
        };
        vec![
            block(vec![call(place(1), &[])]),
            BlockPlan {
                base_fee: 10,
                ..block(vec![second])
            },
        ]
    };
    assert!(run(MemoryState::default(), of(with(9, 0))).is_ok());
    assert!(run(MemoryState::default(), validated(with(1, 10))).is_ok());
    let found = |nonce, max_fee| refusal(validated(with(nonce, max_fee)));
    assert!(matches!(
        found(0, 10),
        CallRefusal::Invalid(InvalidReason::NonceTooLow { .. })
    ));
    assert!(matches!(
        found(2, 10),
        CallRefusal::Invalid(InvalidReason::NonceTooHigh { .. })
    ));
    assert_eq!(found(1, 9), CallRefusal::Fee { found: 9, base_fee: 10 });
}

#[test]
fn calls_share_the_gas_of_a_block_only_if_it_names_a_limit() {
    let state = state_with(&[(place(1), &[0xfe])]);
    let blocks = run(state, of(vec![block(vec![call(place(1), &[]); 2])])).unwrap();
    assert_eq!(blocks[0].header.gas_used, 2 * GAS);
    let mut plan = block(vec![call(place(1), &[]); 2]);
    (plan.block.gas_limit, plan.calls[1].request.gas) = (Some(50_000), Some(30_000));
    assert_eq!(
        refusal(of(vec![plan])),
        CallRefusal::BlockGas {
            found: 30_000,
            left: 29_000
        }
    );
}

#[test]
fn transfers_are_traced_in_order_unless_they_are_undone() {
    // An event, then 2 wei each to a contract that reverts and to one that destroys itself for its caller.
    let payer = place(1);
    let reverter = place(2);
    let destroyer = place(3);
    let pay = |to: Address| [&hex!("5f5f5f5f600273")[..], to.as_slice(), &hex!("5af150")].concat();
    let code = [hex!("5f5fa0").to_vec(), pay(reverter), pay(destroyer)].concat();
    let mut state = state_with(&[(payer, &code), (reverter, REVERTER), (destroyer, DESTROYER)]);
    fund(&mut state, sender(1), 9);
    let mut paying = call(payer, &[]);
    paying.request.value = U256::from(5);
    let simulated = |trace_transfers| {
        let simulation = Simulation {
            trace_transfers,
            ..of(vec![block(vec![paying.clone()])])
        };
        run(state.clone(), simulation).unwrap().remove(0)
    };
    let transfer = |from: Address, to: Address, value| {
        let topics = vec![
            evm_hash(b"Transfer(address,address,uint256)"),
            from.into_word(),
            to.into_word(),
        ];
        Log::new_unchecked(Address::repeat_byte(0xee), topics, word(value).into())
    };
    let traced = simulated(true);
    let plain = simulated(false);
    let [
        CallOutcome::Success { logs: all, .. },
        CallOutcome::Success { logs: own, .. },
    ] = [&traced, &plain].map(|it| &it.calls[0].outcome)
    else {
        panic!("{traced:?}");
    };
    let expected = [
        transfer(sender(1), payer, 5),
        own[0].clone(),
        transfer(payer, destroyer, 2),
        transfer(destroyer, payer, 2),
    ];
    assert_eq!((&all[..], own.len()), (&expected[..], 1));
    assert_eq!(traced.hash, plain.hash);
}

#[test]
fn a_precompile_moves_and_gives_way_to_code_for_one_block() {
    let identity = Address::with_last_byte(4);
    let other = Address::with_last_byte(2);
    let new = place(1);
    let calls = || block(vec![call(identity, &[9]), call(new, &[9])]);
    let code = Some(hex!("60075f5260205ff3").into());
    let moving = |moves: &[(Address, Address)]| BlockPlan {
        state: [(
            identity,
            AccountOverride {
                code: code.clone(),
                ..Default::default()
            },
        )]
        .into(),
        moves: moves.iter().copied().collect(),
        ..calls()
    };
    let blocks = run(MemoryState::default(), of(vec![moving(&[(identity, new)]), calls()])).unwrap();
    let seen: Vec<_> = blocks
        .iter()
        .map(|it| [0, 1].map(|index| output(it, index).to::<u64>()))
        .collect();
    assert_eq!(seen, [[7, 9], [9, 0]]);
    let error = |moves| run(MemoryState::default(), of(vec![moving(moves)])).unwrap_err();
    let twice = [(identity, new), (other, new)];
    let itself = [(other, other)];
    let none = [(new, other)];
    assert_eq!(error(&twice), SimulationError::MovesCollide(new));
    assert_eq!(error(&itself), SimulationError::MoveToItself(other));
    assert_eq!(error(&none), SimulationError::NoPrecompile(new));
}

#[test]
fn all_blocks_share_the_work_of_one_call() {
    let state = || state_with(&[(place(1), WORKER)]);
    // A little over half of it.
    let half = || block(vec![call(place(1), &[10_000])]);
    assert_eq!(output(&run(state(), of(vec![half()])).unwrap()[0], 0), U256::ZERO);
    assert!(limit(state(), of(vec![half(), half()])).contains("399999000 units of work"));
    // As transactions they fail sooner, each by itself.
    let blocks = run(state(), validated(vec![half(), half()])).unwrap();
    assert!(matches!(&blocks[1].calls[0].outcome, CallOutcome::Halt(it) if it.reason.contains("19999950 units")));
}

#[test]
fn calls_outputs_and_loaded_code_are_bounded() {
    let one = || call(place(1), &[]);
    assert!(limit(MemoryState::default(), of(vec![block(vec![one(); 1001])])).contains("1001 calls"));
    let returns_a_mib = state_with(&[(place(1), &hex!("621000005ff3"))]);
    assert!(limit(returns_a_mib, of(vec![block(vec![one()]); 13])).contains("bytes of outputs"));
    let long = state_with(&[(place(1), &vec![0; 256 << 10])]);
    assert!(limit(long, of(vec![block(vec![one()]); 129])).contains("bytes of loaded code"));
}

#[test]
fn calls_of_all_blocks_share_one_memory_limit() {
    // Reads 70,000 words.
    let reader = hex!("620111705b805450600190038060045700");
    let blocks = |count| of(vec![block(vec![call(place(1), &[])]); count]);
    run(state_with(&[(place(1), &reader)]), blocks(1)).unwrap();
    let error = run(state_with(&[(place(1), &reader)]), blocks(2)).unwrap_err();
    assert!(
        matches!(&error, SimulationError::Limit(why) if why.starts_with("memory limit")),
        "{error}"
    );
}
