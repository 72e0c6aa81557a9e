//! Parallel execution gives the results of serial execution (docs/spec/safety.md 7). Equal results have equal roots.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use alloy_consensus::{SignableTransaction, TxEip2930};
use alloy_eips::eip2930::{AccessList, AccessListItem};
use alloy_primitives::{I256, TxKind, hex};
use alloy_sol_types::{SolCall, sol};
use althing_execution::memory::MemoryState;
use althing_execution::{
    BlockBuilder, BlockContext, CHAIN_GOVERNANCE, ExecutedBlock, ExecutionError, LIFE_CYCLE, Limit, PERMISSION,
    ParallelReport, PushOutcome, Workers, execute_block, execute_block_on, status,
};
use althing_governance::fisco_abi::{
    CNS, CRUD, Cns, Committee, Crud, DAG_TRANSFER, DagTransfer, PARALLEL_CONFIG, ParallelConfig, Permission,
    TABLE_FACTORY, TableFactory,
};
use althing_types::{Account, Address, B256, Bytes, FiscoRequest, RecoveredTransaction, StateError, StateReader, U256};
use proptest::prelude::Rng as _;
use proptest::test_runner::{RngAlgorithm, TestRng};

use crate::delegation::{owner, to as authorise, unsigned};
use crate::suite::fisco::{request, with_sender};
use crate::suite::lifecycle::{freeze, unfreeze};
use crate::suite::permission::{grant_write, insert as grant};
use crate::suite::support::*;
use crate::suite::system::Chain;
use crate::suite::token;

/// `make test-full` asks for 20,000.
const BLOCKS_VARIABLE: &str = "ALTHING_PARALLEL_BLOCKS";

/// After any selector: adds 1 to the word at the first argument, logs and returns the sum. Reverts if that equals the second argument.
const COUNTER: &[u8] = &hex!("600435 8054600101 809155 805f52 60205fa0 602435 14 601b57 60205ff3 5b5f5ffd");
const COUNT: &str = "count(uint256,uint256)";
/// Returns the balance, code size and code hash of the address in its input.
const PROBE: &[u8] = &hex!("5f35 8031 5f52 803b 602052 3f 604052 60605ff3");
/// With input, sets word 0. Without, loops for ever while that word is zero.
const TRAP: &[u8] = &hex!("36600b57 5b5f5415600457 5b60015f55");
/// Loads the code of the addresses from its first word up to its second.
const LOADER: &[u8] = &hex!("5f35 5b 803b50 600101 80602035 11 600257");

/// It uses a table and a key-value table through handles.
const SHOP: &str = include_str!("fixtures/tables/ecdsa-0.5.2.0.hex");

sol! {
    function add(string name, int256 price) returns (int256);
    function total(int256 above, int256 below) view returns (int256);
    function reprice(string name, int256 price) returns (int256);
    function drop(string name) returns (int256);
    function write(string text) returns (int256);
    function read() view returns (string, address);
}

/// The kinds of [`World::table_call`].
const TABLE_CALLS: u64 = 7;

/// A seat's call that lists `user(0)` as a writer of a table, or takes it off the list.
fn table_grant(table: &str, is_granted: bool) -> Vec<u8> {
    if is_granted {
        grant(table, &user(0).to_string())
    } else {
        Permission::removeCall::new((table.into(), user(0).to_string())).abi_encode()
    }
}

/// Whether a call returned a positive number, such as a count of rows, and no code of a refusal.
fn has_effect(receipt: &althing_types::Receipt) -> bool {
    let first = receipt.output.get(..32).and_then(I256::try_from_be_slice);
    receipt.succeeded() && first.is_some_and(|number| number.is_positive())
}

fn workers(threads: usize) -> Workers {
    Workers::new(threads, Duration::default).unwrap().eager()
}

fn count(slot: u64, reverts_at: u64) -> Vec<u8> {
    [&evm_hash(COUNT.as_bytes())[..4], &words(&[slot, reverts_at])].concat()
}

fn declare(contract: Address, signature: &str, keys: u64) -> Vec<u8> {
    ParallelConfig::registerParallelFunctionInternalCall::new((contract, signature.into(), U256::from(keys)))
        .abi_encode()
}

fn user(number: u64) -> Address {
    Address::left_padding_from(&(0xaa << 40 | number).to_be_bytes())
}

fn fisco(from: Address, random_id: u64, to: Address, input: Vec<u8>) -> RecoveredTransaction {
    let request = FiscoRequest {
        input: input.into(),
        block_limit: 2_500,
        to: TxKind::Call(to),
        ..request(random_id, None)
    };
    with_sender(request, from)
}

fn block() -> BlockContext {
    context(2_000)
}

/// Verifies a block both ways.
#[track_caller]
fn verify(
    workers: &Workers,
    state: &dyn StateReader,
    transactions: &[RecoveredTransaction],
) -> Result<(ExecutedBlock, ParallelReport), ExecutionError> {
    let serial = execute_block(&rules(), state, &NONE_USED, &block(), transactions, &NEVER);
    let parallel = execute_block_on(
        Some(workers),
        &rules(),
        state,
        &NONE_USED,
        &block(),
        transactions,
        &NEVER,
    );
    assert!(
        serial.as_ref() == parallel.as_ref().map(|(executed, _)| executed),
        "the results differ"
    );
    parallel
}

/// A leader that leaves out the transactions at `skipped`, after it has speculated on them.
fn build(
    workers: Option<&Workers>,
    state: &dyn StateReader,
    offered: &[RecoveredTransaction],
    skipped: &[usize],
) -> (Vec<PushOutcome>, (Vec<RecoveredTransaction>, ExecutedBlock)) {
    let mut builder = BlockBuilder::new(&rules(), state, &NONE_USED, &block(), &NEVER).with_workers(workers);
    let mut outcomes = vec![];
    for (index, recovered) in offered.iter().enumerate() {
        builder.speculate(offered[index..].iter());
        if !skipped.contains(&index) {
            outcomes.push(builder.try_push(recovered).unwrap());
        }
    }
    (outcomes, builder.finish().unwrap())
}

/// Makes random blocks, each on the state after the last.
struct World {
    random: TestRng,
    chain: Chain,
    token: Address,
    shop: Address,
    counters: [Address; 2],
    /// Users, keys and slots are drawn from so many, which sets how often transactions conflict.
    spread: u64,
}

impl World {
    const MANAGER: Address = Address::repeat_byte(0x77);
    const USERS: u64 = 64;

    fn new(seed: u64) -> Self {
        let mut chain = Chain::new();
        // From now on one seat decides, so that a single transaction can change the writers of a table.
        let weight = Committee::updateCommitteeMemberWeightCall::new((sender(1), "9".parse().unwrap()));
        let votes = [2, 3, 4].map(|seat| chain.code(seat, CHAIN_GOVERNANCE, weight.abi_encode()));
        assert_eq!(votes, [0, 0, 1]);
        let (_, _, created) = chain.transact(Self::MANAGER, None, token::creation(Self::MANAGER));
        let token = created.receipts[0].contract_address().unwrap();
        let (_, _, created) = chain.transact(Self::MANAGER, None, hex::decode(SHOP.trim()).unwrap());
        let shop = created.receipts[0].contract_address().unwrap();
        let counters = [(); 2].map(|()| chain.deploy(Self::MANAGER, COUNTER));
        let table = TableFactory::createTableCall::new(("t".into(), "id".into(), "a".into()));
        chain.call(Self::MANAGER, TABLE_FACTORY, table.abi_encode());
        // The first is false: calls with equal first arguments do conflict.
        chain.call(Self::MANAGER, PARALLEL_CONFIG, declare(counters[0], COUNT, 0));
        let share = |number| (Self::MANAGER, Some(token), token::transfer(user(number), 100));
        chain.block(&(0..Self::USERS).map(share).collect::<Vec<_>>());
        (0..Self::USERS / 2).for_each(|number| fund(&mut chain.state, user(2 * number), 1_000));
        let proxies = [counters[0], place(4), CRUD].map(proxy);
        let others = [FACTORY, DESTROYER, PROBE];
        let codes = others.into_iter().chain(proxies.iter().map(Vec::as_slice));
        chain
            .state
            .apply(&changes_with(&(4..).map(place).zip(codes).collect::<Vec<_>>()));
        Self {
            random: TestRng::from_seed(RngAlgorithm::ChaCha, &word(seed)),
            chain,
            token,
            shop,
            counters,
            spread: 1,
        }
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random.next_u64() % bound
    }

    /// In the order of their kinds, each has an effect.
    fn table_call(&self, kind: u64, a: u64, b: u64) -> (Address, Vec<u8>) {
        // Few names, so that the shop's rows stay few.
        let name = (a % 3).to_string();
        let price = I256::unchecked_from(b + 1);
        match kind {
            0 => (self.shop, addCall { name, price }.abi_encode()),
            1 => (self.shop, totalCall::new((I256::ZERO, price + price)).abi_encode()),
            2 => (self.shop, repriceCall { name, price }.abi_encode()),
            3 => (self.shop, dropCall { name }.abi_encode()),
            4 => (self.shop, writeCall::new((b.to_string(),)).abi_encode()),
            5 => (self.shop, readCall {}.abi_encode()),
            _ => {
                let row = (a.to_string(), b.to_string(), self.shop.to_string(), String::new());
                (CNS, Cns::insertCall::new(row).abi_encode())
            }
        }
    }

    /// Some have an effect on code, which is never adopted; `rare` is how seldom.
    fn call(&mut self, rare: u64) -> (Option<Address>, Vec<u8>, u64) {
        let [a, b, small] = [self.spread, self.spread, 4].map(|bound| self.below(bound));
        if self.below(8) == 0 {
            let kind = self.below(TABLE_CALLS);
            let (to, input) = self.table_call(kind, a, b);
            return (Some(to), input, 0);
        }
        let counter = self.counters[self.below(2) as usize];
        let amount = U256::from(small);
        let init = [
            init_code(COUNTER),
            hex!("600160015533ff").into(),
            hex!("60015460015f555f5ffd").into(),
            init_code(DESTROYER),
        ];
        let init = &init[small as usize];
        let made = created2(place(4), word(a % 4), init);
        let row = || {
            (
                "t".to_owned(),
                a.to_string(),
                format!(r#"{{"a":"{b}"}}"#),
                String::new(),
            )
        };
        let all = || {
            (
                "t".to_owned(),
                a.to_string(),
                r#"{"limit":{"limit":"0,3"}}"#.to_owned(),
                String::new(),
            )
        };
        let update = || ("t".into(), a.to_string(), row().2, all().2, String::new());
        let (to, input, value) = match if self.below(rare) == 0 {
            18 + self.below(8)
        } else {
            self.below(18)
        } {
            0..=2 => (self.token, token::transfer(user(a), 30 * small), 0),
            3..=4 => (counter, count(a, small), 0),
            5 => (place(7), count(a, small / 3), 0),
            6 => (user(a), vec![], 100 * small),
            7 => (
                place(6),
                [user(a), made, owner(), place(5)][b as usize % 4].into_word().to_vec(),
                0,
            ),
            8 => (CRUD, Crud::insertCall::new(row()).abi_encode(), 0),
            9 => (CRUD, Crud::selectCall::new(all()).abi_encode(), 0),
            10 => (CRUD, Crud::updateCall::new(update()).abi_encode(), 0),
            11 => (CRUD, Crud::removeCall::new(all()).abi_encode(), 0),
            // This proxy reverts afterwards.
            12 => (place(9), Crud::insertCall::new(row()).abi_encode(), 0),
            13 => (
                DAG_TRANSFER,
                DagTransfer::userSaveCall::new((a.to_string(), amount)).abi_encode(),
                0,
            ),
            14..=15 => {
                let transfer = DagTransfer::userTransferCall::new((a.to_string(), b.to_string(), amount));
                (DAG_TRANSFER, transfer.abi_encode(), 0)
            }
            16 => ([made, owner()][b as usize % 2], count(a, 0), small / 3),
            17 => (
                [place(5), Address::with_last_byte(3), block().beneficiary][b as usize % 3],
                vec![],
                small / 2,
            ),
            18 => return (None, init.clone(), small / 3),
            19..=21 => (place(4), [&word(a % 4)[..], init].concat(), 0),
            22 => (place(8), [&word(a % 4)[..], init].concat(), 0),
            23..=24 => (PARALLEL_CONFIG, declare(counter, COUNT, small), 0),
            _ => (
                PARALLEL_CONFIG,
                declare(self.token, "transfer(address,uint256)", small),
                0,
            ),
        };
        (Some(to), input, value)
    }

    /// Lists accounts and slots that the block's transactions use, whether or not this one does.
    fn access_list(&mut self, to: Address) -> AccessList {
        let mut items = vec![];
        for _ in 0..self.below(4) {
            let others = [
                user(self.below(self.spread)),
                owner(),
                place(5),
                DAG_TRANSFER,
                Address::with_last_byte(3),
            ];
            let addresses = [&[to, to, self.token][..], &self.counters, &others].concat();
            items.push(AccessListItem {
                address: addresses[self.below(addresses.len() as u64) as usize],
                storage_keys: (0..self.below(4))
                    .map(|_| word(self.below(self.spread)).into())
                    .collect(),
            });
        }
        AccessList(items)
    }

    /// Also transactions that no block may hold: with a wrong nonce, a used randomid, or too little gas or balance.
    fn offer(&mut self) -> Vec<RecoveredTransaction> {
        self.spread = [2, 8, 64, 64, 1_000][self.below(5) as usize];
        let rare = [4, 16, 100][self.below(3) as usize];
        let mut nonces = std::collections::BTreeMap::new();
        let mut offered = vec![];
        for index in 0..20 + self.below(50) {
            let kind = self.below(64);
            let from = match kind {
                0 => Self::MANAGER,
                1 => owner(),
                5 => sender(1),
                _ => user(self.below(Self::USERS.min(4 * self.spread))),
            };
            let nonce_of = |state: &MemoryState, address| state.account(&address).unwrap().map_or(0, |it| it.nonce);
            let (mut to, mut input, value) = self.call(rare);
            if from == Self::MANAGER {
                let counter = self.counters[self.below(2) as usize];
                (to, input) = match self.below(16) {
                    0 => (Some(PERMISSION), grant_write(counter, user(0))),
                    1..=6 => (Some(LIFE_CYCLE), freeze(counter)),
                    _ => (Some(LIFE_CYCLE), unfreeze(counter)),
                };
            }
            if from == sender(1) {
                let table = ["t", "goods", "notes", "_sys_cns_"][self.below(4) as usize];
                (to, input) = (Some(PERMISSION), table_grant(table, self.below(4) == 0));
            }
            // Kind 5 is the seat, which must vote in FISCO's format.
            if let (Some(to), 5 | 40..) = (to, kind) {
                offered.push(fisco(from, if kind == 40 { 0 } else { index }, to, input));
                continue;
            }
            let next = nonces.entry(from).or_insert_with(|| nonce_of(&self.chain.state, from));
            let nonce = *next + u64::from(kind == 2);
            *next += u64::from(kind != 2);
            offered.push(if kind == 3 && rare == 4 {
                let delegate = [self.counters[0], place(5), Address::ZERO][self.below(3) as usize];
                let list = [authorise(delegate, nonce_of(&self.chain.state, owner()))];
                let transaction = unsigned(nonce, owner(), &input, &list);
                recovered(transaction.into_signed(no_signature()).into(), from)
            } else if let (Some(to), 6..=15) = (to, kind) {
                let transaction = TxEip2930 {
                    chain_id: block().ids.evm,
                    nonce,
                    gas_limit: 1_000_000,
                    to: TxKind::Call(to),
                    value: U256::from(value),
                    input: input.into(),
                    access_list: self.access_list(to),
                    ..TxEip2930::default()
                };
                recovered(transaction.into_signed(no_signature()).into(), from)
            } else {
                let gas = if kind == 4 { 26_000 } else { 1_000_000 };
                Tx {
                    to,
                    ..Tx::call(from, nonce, Address::ZERO, input)
                }
                .gas(gas)
                .value(value)
                .make()
            });
        }
        offered
    }
}

#[test]
fn serial_and_parallel_execution_agree_in_random_blocks() {
    let blocks: u64 = std::env::var(BLOCKS_VARIABLE).map_or(400, |text| text.parse().unwrap());
    let pools = [2, 3, 8].map(workers);
    let mut adopted = 0;
    let mut discarded = 0;
    let mut included = 0;
    let mut reverted = 0;
    let mut world = World::new(0);
    let mut effects = [0; 4];
    for number in 0..blocks {
        if number % 40 == 0 {
            world = World::new(number);
        }
        let offered = world.offer();
        let workers = &pools[number as usize % pools.len()];
        let skipped = [(); 2].map(|()| world.below(100) as usize);
        let state = &mut world.chain.state;
        let serial = build(None, state, &offered, &skipped);
        assert!(
            serial == build(Some(workers), state, &offered, &skipped),
            "block {number} is built otherwise"
        );
        let (_, (transactions, built)) = serial;
        let verified = execute_block_on(
            Some(workers),
            &rules(),
            state,
            &NONE_USED,
            &block(),
            &transactions,
            &NEVER,
        );
        let (verified, report) = verified.unwrap();
        assert!(verified == built, "block {number} is verified otherwise");
        if number % 8 == 0 {
            // Mostly invalid, and then for the same reason.
            let _ = verify(workers, state, &offered);
        }
        state.apply(&built.changes);
        (adopted, discarded) = (adopted + report.adopted, discarded + report.discarded);
        included += transactions.len();
        for (recovered, receipt) in transactions.iter().zip(&built.receipts) {
            let to = recovered.transaction.to();
            let kinds = [
                to == Some(world.shop),
                to == Some(CNS),
                recovered.sender == sender(1),
                receipt.transaction_type == 1,
            ];
            for (count, is_kind) in effects.iter_mut().zip(kinds) {
                *count += u64::from(is_kind && has_effect(receipt));
            }
        }
        reverted += built.receipts.iter().filter(|it| it.status == status::REVERT).count();
    }
    println!("{blocks} blocks, {included} transactions: {adopted} adopted, {discarded} discarded, {reverted} reverted");
    println!("with an effect, of the shop, names, grants and access lists: {effects:?}");
    assert!(effects.iter().all(|count| *count > blocks / 20));
    assert!(adopted > included / 3 && discarded > included / 25 && reverted > included / 50);
}

#[test]
fn handles_names_and_table_grants_succeed_and_are_adopted() {
    let workers = workers(2);
    let mut world = World::new(0);
    let calls = (0..TABLE_CALLS).map(|kind| world.table_call(kind, 1, 1));
    let grants = [true, false].map(|is_granted| (PERMISSION, table_grant("goods", is_granted)));
    for (nonce, (to, input)) in (0..).zip(calls.chain(grants).collect::<Vec<_>>()) {
        let other = |number| Tx::call(user(number), nonce, world.counters[1], count(number, 0)).make();
        let mut transactions: Vec<_> = (0..32).map(other).collect();
        transactions.insert(5, fisco(sender(1), nonce, to, input));
        let (executed, report) = verify(&workers, &world.chain.state, &transactions).unwrap();
        assert!(has_effect(&executed.receipts[5]), "call {nonce}");
        // The first transaction of a block never runs ahead.
        assert_eq!((report.adopted, report.discarded), (32, 0), "call {nonce}");
        world.chain.state.apply(&executed.changes);
    }
}

/// Calls of a counter at `place(1)`, each by another account.
fn counts(slots: impl Iterator<Item = u64>) -> Vec<RecoveredTransaction> {
    let call = |(number, slot)| Tx::call(user(number), 0, place(1), count(slot, 0)).make();
    (0..).zip(slots).map(call).collect()
}

#[test]
fn independent_calls_are_adopted_and_conflicts_tried_seldom() {
    let workers = workers(2);
    let state = state_with(&[(place(1), COUNTER)]);
    let (_, report) = verify(&workers, &state, &counts(0..600)).unwrap();
    assert_eq!((report.adopted, report.discarded), (599, 0));
    let (_, report) = verify(&workers, &state, &counts((0..1_000).map(|_| 0))).unwrap();
    assert!((1..100).contains(&report.discarded), "{report:?}");
}

#[test]
fn only_transactions_that_take_long_run_ahead() {
    /// A clock that advances by `MICROS` whenever it is read, which is at least once in 16 transactions.
    fn clock<const MICROS: u64>() -> Duration {
        thread_local!(static NOW: std::cell::Cell<u64> = const { std::cell::Cell::new(0) });
        Duration::from_micros(NOW.replace(NOW.get() + MICROS))
    }
    let state = state_with(&[(place(1), COUNTER)]);
    let adopted = |clock| {
        let (_, report) = verify(&Workers::new(2, clock).unwrap(), &state, &counts(0..600)).unwrap();
        report.adopted
    };
    assert_eq!([adopted(clock::<30>), adopted(clock::<2_000>)], [0, 599]);
}

#[test]
fn true_declaration_spares_conflicts_and_a_false_one_does_not() {
    // All of one sender, whose nonces must not chain them.
    let call = |nonce| Tx::call(user(0), nonce, place(1), count(nonce % 8, 0)).make();
    let transactions: Vec<_> = (0..33).map(call).collect();
    let reports = [1, 0].map(|keys| {
        let mut chain = Chain::new();
        chain.state.apply(&changes_with(&[(place(1), COUNTER)]));
        chain.call(sender(9), PARALLEL_CONFIG, declare(place(1), COUNT, keys));
        let (_, report) = verify(&workers(2), &chain.state, &transactions).unwrap();
        (report.adopted, report.discarded)
    });
    assert_eq!(reports, [(32, 0), (8, 24)]);
}

#[test]
fn endless_loops_on_stale_state_run_once_for_each_thread() {
    let state = state_with(&[(place(1), COUNTER), (place(2), TRAP)]);
    let mut transactions = counts(0..1);
    let call = |number| {
        Tx::call(user(number), 0, place(2), vec![1; usize::from(number == 1)])
            .gas(GAS)
            .make()
    };
    transactions.extend((1..900).map(call));
    let (executed, report) = verify(&workers(4), &state, &transactions).unwrap();
    assert!(executed.receipts.iter().all(|receipt| receipt.succeeded()));
    assert!((1..=4).contains(&report.discarded), "{report:?}");
}

/// revm's journal has entries for an address that is warm from the start only if an earlier transaction loaded it, and after each revert anew.
#[test]
fn memory_count_is_the_same_wherever_a_transaction_stands() {
    // Without input, it reads the balances of the addresses 1 to 17 and reverts. With input, it calls itself that often.
    let reads: Vec<u8> = (1..=17).flat_map(|address| [0x60, address, 0x31, 0x50]).collect();
    let code = [
        &hex!("36604b57")[..],
        &reads,
        &hex!("5f5ffd" "5b5f35" "5b5f5f5f5f305afa506001900380604e5700"),
    ]
    .concat();
    let state = state_with(&[(place(1), &code)]);
    let call = |(number, times)| Tx::call(user(number), 0, place(1), words(&[times])).gas(GAS).make();
    let transactions: Vec<_> = (0..).zip([100, 100, 4_000, 100, 100, 100]).map(call).collect();
    let (executed, report) = verify(&workers(2), &state, &transactions).unwrap();
    assert!(executed.receipts.iter().all(|receipt| receipt.succeeded()));
    assert_eq!(
        each(&executed, |usage| usage.memory_bytes),
        [executed.usage[0].memory_bytes; 6]
    );
    assert!(report.adopted > 0, "{report:?}");
}

/// It counts with its last offer of gas, which the smaller budget of a lane would cut short.
#[test]
fn failed_precompiled_contract_has_the_work_of_its_turn() {
    let mut transactions = counts(0..20);
    // No point of the curve for ecAdd, and so long that it leaves a lane less work than the first offer.
    let call = Tx::call(user(1), 0, Address::with_last_byte(6), vec![0xff; 386_000]);
    transactions[1] = call.gas(GAS).make();
    let (executed, _) = verify(&workers(16), &state_with(&[(place(1), COUNTER)]), &transactions).unwrap();
    let intrinsic = 21_000 + 16 * 386_000;
    let lane = LIMITS.resources.block_work / 16;
    assert!(intrinsic < lane && lane < executed.usage[1].work);
}

#[test]
fn limits_on_loaded_code_are_those_of_serial_execution() {
    let contract = |number: u64| {
        (
            Address::from_word(word(number).into()),
            [&word(number)[..], &[0; (256 << 10) - 32]].concat(),
        )
    };
    let large: Vec<_> = (0x200..0x200 + 140).map(contract).collect();
    let mut contracts = vec![(place(1), COUNTER), (place(2), LOADER)];
    contracts.extend(large.iter().map(|(address, code)| (*address, &code[..])));
    let workers = workers(2);
    let state = state_with(&contracts);
    let load =
        |number, from: u64, to: u64| Tx::call(user(number), 0, place(2), words(&[0x200 + from, 0x200 + to])).make();
    // The second loads too much only without the first, which the leader leaves out.
    let mut offered = counts(0..40);
    (offered[1], offered[2]) = (load(1, 0, 10), load(2, 0, 30));
    for skipped in [&[][..], &[1]] {
        let serial = build(None, &state, &offered, skipped);
        assert_eq!(serial.1.1.receipts.iter().all(|it| it.succeeded()), skipped.is_empty());
        assert!(serial == build(Some(&workers), &state, &offered, skipped));
    }
    let filling: Vec<_> = (0..140).map(|number| load(number, number, number + 1)).collect();
    let found = verify(&workers, &state, &filling).map(|_| ());
    assert!(matches!(
        found,
        Err(ExecutionError::OverLimit { limit: Limit::Code, .. })
    ));
}

/// Runs `on_read` for each word of `place(1)` that is read.
struct Watched<'a, F>(&'a MemoryState, F);

impl<F: Fn(u64) -> Result<(), StateError> + Send + Sync> StateReader for Watched<'_, F> {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        self.0.account(address)
    }
    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        if *address == place(1) {
            self.1(slot.to())?;
        }
        self.0.storage(address, slot)
    }
    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        self.0.code(code_hash)
    }
    fn block_hash(&self, height: u64) -> Result<Option<B256>, StateError> {
        self.0.block_hash(height)
    }
    fn block_ms(&self, height: u64) -> Result<Option<u64>, StateError> {
        self.0.block_ms(height)
    }
}

#[test]
fn failed_read_counts_only_in_its_turn_and_the_flag_stops_all() {
    let workers = workers(2);
    let state = state_with(&[(place(1), COUNTER)]);
    let transactions = counts(0..30);
    let run = |state: &dyn StateReader, cancel: &AtomicBool| {
        let executed = execute_block_on(
            Some(&workers),
            &rules(),
            state,
            &NONE_USED,
            &block(),
            &transactions,
            cancel,
        );
        executed.map(|(executed, report)| (executed, report.discarded))
    };
    let fails_if = |fails: bool| {
        if fails { Err(StateError::from(DiskGone)) } else { Ok(()) }
    };
    let (expected, _) = run(&state, &NEVER).unwrap();
    let has_failed = AtomicBool::new(false);
    let once = Watched(&state, |slot| {
        fails_if(slot == 9 && !has_failed.swap(true, Ordering::Relaxed))
    });
    assert_eq!(run(&once, &NEVER), Ok((expected, 1)));
    let always = Watched(&state, |slot| fails_if(slot == 9));
    assert!(matches!(run(&always, &NEVER), Err(ExecutionError::State(_))));
    let flag = AtomicBool::new(false);
    let raising = Watched(&state, |slot| {
        flag.fetch_or(slot == 29, Ordering::Relaxed);
        Ok(())
    });
    assert_eq!(run(&raising, &flag), Err(ExecutionError::Cancelled));
}
