//! FISCO's tables: their slowest operations, and a ledger with many rows.

use std::sync::atomic::AtomicBool;

use alloy_primitives::{Address, I256, TxKind, U256, hex};
use alloy_sol_types::SolCall;
use althing_execution::memory::MemoryState;
use althing_execution::{RandomIds, Rules, execute_block};
use althing_governance::fisco_abi::{
    CNS, CRUD, Cns, Condition, Crud, DAG_TRANSFER, DagTransfer, Entries, Entry, KV_TABLE_FACTORY, KvTable,
    PARALLEL_CONFIG, ParallelConfig, TABLE_FACTORY, Table, TableFactory,
};
use althing_types::{ChangeSet, Genesis, StateReader};
use anyhow::ensure;

use super::code::{Case, RepeatedCall, push};
use super::{SENDER, context, transaction};

/// More than a transaction can read.
pub(super) const ROWS: u64 = 100_000;

/// A call and its address.
type Step = (Address, Vec<u8>);

fn step(to: Address, call: impl SolCall) -> Step {
    (to, call.abi_encode())
}

/// The n-th handle of a transaction, from 1.
fn handle(n: u32) -> Address {
    althing_types::genesis::handle_address(n.into())
}

/// A key of 32 bytes. A program overwrites it with a number.
fn counter() -> String {
    "\0".repeat(32)
}

/// Where the bytes of a call's string argument begin.
fn start_of(input: &[u8], argument: usize) -> usize {
    U256::from_be_slice(&input[4 + 32 * argument..][..32]).to::<usize>() + 36
}

/// The call of 0x1002 with this number as its key.
fn with_key(number: u64, (to, mut input): Step) -> Step {
    let at = start_of(&input, 1);
    input[at..at + 32].copy_from_slice(&U256::from(number).to_be_bytes::<32>());
    (to, input)
}

fn insert(table: &str, key: &str, entry: &str) -> Step {
    step(
        CRUD,
        Crud::insertCall::new((table.into(), key.into(), entry.into(), String::new())),
    )
}

fn select(table: &str, key: &str, condition: &str) -> Step {
    step(
        CRUD,
        Crud::selectCall::new((table.into(), key.into(), condition.into(), String::new())),
    )
}

/// Selects one of the rows that [`add_rows`] makes.
pub(super) fn select_numbered(number: u64) -> Step {
    with_key(number, select("t", &counter(), "{}"))
}

/// As many names as the list of a table's fields has room for.
fn wide_fields() -> Vec<String> {
    let names = ('a'..='m').flat_map(|first| ('a'..='z').map(move |second| format!("{first}{second}")));
    names.collect()
}

/// An object with this value for each of those names.
fn wide_json(value: &str) -> String {
    let members: Vec<_> = wide_fields()
        .iter()
        .map(|name| format!(r#""{name}":{value}"#))
        .collect();
    format!("{{{}}}", members.join(","))
}

/// Adds the tables of the cases to a state. `t` has one row for each number from 1 to `rows`.
pub(super) fn add_rows(genesis: &Genesis, rules: &Rules, changes: &mut ChangeSet, rows: u64) -> anyhow::Result<()> {
    let create = |table: &str, fields| {
        step(
            TABLE_FACTORY,
            TableFactory::createTableCall::new((table.into(), "key".into(), fields)),
        )
    };
    let others = [
        create("t", "a,b".into()),
        create("wide", wide_fields().join(",")),
        insert("wide", "k", &wide_json("1")),
        insert("t", "large", &format!(r#"{{"a":"{}"}}"#, r"\u0001".repeat(32 << 10))),
    ];
    let many = std::iter::repeat_n(insert("t", "many", "{}"), 500);
    let numbered = (1..=rows).map(|number| with_key(number, insert("t", &counter(), r#"{"a":"tea","b":"12"}"#)));
    let mut steps = others.into_iter().chain(many).chain(numbered).peekable();
    let mut state = MemoryState::new(changes);
    // The state never gets the sender's new nonce, so every block begins with this one.
    let nonce = state.account(&SENDER)?.map_or(0, |account| account.nonce);
    while steps.peek().is_some() {
        let block = (nonce..).zip(steps.by_ref().take(500));
        let block =
            block.map(|(nonce, (to, input))| transaction(genesis, nonce, TxKind::Call(to), input, genesis.gas_limit));
        let block = block.collect::<anyhow::Result<Vec<_>>>()?;
        let used = RandomIds::default();
        let cancel = AtomicBool::new(false);
        let mut executed = execute_block(rules, &state, &used, &context(genesis, 0), &block, &cancel)?;
        let is_done = |output: &[u8]| U256::try_from_be_slice(output).is_some_and(|code| code <= U256::ONE);
        let failed = executed
            .receipts
            .iter()
            .find(|receipt| !receipt.succeeded() || !is_done(&receipt.output));
        ensure!(failed.is_none(), "a row was not made: {failed:?}");
        executed.changes.accounts.clear();
        state.apply(&executed.changes);
        changes.storage.extend(executed.changes.storage);
        changes.code.extend(executed.changes.code);
    }
    Ok(())
}

/// Code that puts an input into memory, which must be zero there.
fn store(at: usize, input: &[u8]) -> Vec<u8> {
    let words = input
        .chunks(32)
        .enumerate()
        .filter(|(_, word)| word.iter().any(|byte| *byte != 0));
    let store = |(index, word): (usize, &[u8])| {
        [
            &[0x7f],
            word,
            &vec![0; 32 - word.len()],
            &push(at + 32 * index),
            &[0x52],
        ]
        .concat()
    };
    words.flat_map(store).collect()
}

/// Code that makes a call whose input is in memory, and leaves its success on the stack.
fn call(at: usize, (to, input): &Step) -> Vec<u8> {
    [
        &hex!("5f5f")[..],
        &push(input.len()),
        &push(at),
        &hex!("5f73"),
        to.as_slice(),
        &hex!("5af1"),
    ]
    .concat()
}

/// A jump to no destination fails a case when a call ends otherwise.
const SUCCEEDS: &[u8] = &hex!("155f57");
const FAILS: &[u8] = &hex!("5f57");

/// Makes the calls of `setup` once, and repeats the last. Before each time, it counts up in that call's argument `counted`.
fn case(name: &str, setup: &[Step], repeated: &Step, counted: Option<usize>, check: &[u8]) -> Case {
    let mut code = store(0, &repeated.1);
    let mut at = repeated.1.len() + 32;
    for step in setup {
        code.extend([&store(at, &step.1), &call(at, step), SUCCEEDS].concat());
        at += step.1.len() + 32;
    }
    // DUP1, MLOAD, PUSH1 1, ADD, SWAP1, MSTORE
    let count = |argument| [&push(start_of(&repeated.1, argument))[..], &hex!("80516001019052")].concat();
    let repeated_call = RepeatedCall {
        setup: code,
        before: counted.map(count).unwrap_or_default(),
        to: repeated.0,
        input_bytes: repeated.1.len(),
    };
    Case::calling(
        &format!("tables: {name}"),
        repeated_call,
        &[&call(0, repeated), check].concat(),
    )
}

pub(super) fn cases() -> Vec<Case> {
    let open = |factory, table: &str| step(factory, TableFactory::openTableCall::new((table.into(),)));
    let new_entry = step(handle(1), Table::newEntryCall {});
    let new_condition = step(handle(1), Table::newConditionCall {});
    // The table, an entry and a condition are the handles 1 to 3.
    let on = |table, more: &[Step]| {
        [
            &[open(TABLE_FACTORY, table), new_entry.clone(), new_condition.clone()],
            more,
        ]
        .concat()
    };
    let plain = |name, setup: &[Step], repeated: Step| case(name, setup, &repeated, None, SUCCEEDS);
    let counting =
        |name, setup: &[Step], repeated: Step, argument| case(name, setup, &repeated, Some(argument), SUCCEEDS);
    let set = |field: &str, value: String| step(handle(2), Entry::set_2Call::new((field.into(), value)));
    let set_int = step(handle(2), Entry::set_0Call::new(("a".into(), I256::MIN)));
    let select_rows = |key: &str| step(handle(1), Table::selectCall::new((key.into(), handle(3))));
    let update_rows = |key: &str| step(handle(1), Table::updateCall::new((key.into(), handle(2), handle(3))));
    let unmatched = |field: &str| step(handle(3), Condition::GTCall::new((field.into(), I256::ONE)));
    let insert_row = step(handle(1), Table::insertCall::new(("new".into(), handle(2))));
    let small = [set("a", "x".into())];
    let large = [set("a", "\0".repeat(32 << 10))];
    let too_long = on("t", &["a", "b"].map(|field| set(field, "\0".repeat(500 << 10))));
    let (t, kv) = (
        on("t", &[]),
        [open(KV_TABLE_FACTORY, "t"), new_entry.clone(), small[0].clone()],
    );
    let creation = TableFactory::createTableCall::new(("t".into(), "key".into(), wide_fields().join(",")));
    let registration = Cns::insertCall::new((counter(), "1".into(), SENDER.to_string(), String::new()));
    let declare = |signature| {
        let arguments = (SENDER, signature, U256::MAX);
        step(
            PARALLEL_CONFIG,
            ParallelConfig::registerParallelFunctionInternalCall::new(arguments),
        )
    };
    let save = |name: &str| {
        step(
            DAG_TRANSFER,
            DagTransfer::userSaveCall::new((name.into(), U256::from(u64::MAX))),
        )
    };
    let payer = "a".repeat(255);
    let payee = "b".repeat(255);
    let pay = DagTransfer::userTransferCall::new((payer.clone(), payee, U256::ONE));
    vec![
        counting("new declarations", &[], declare(counter()), 1),
        plain(
            "declaration, 32 KiB",
            &[],
            declare(format!("f({})", "a".repeat(32 << 10))),
        ),
        counting("DAG save, new users", &[], save(&counter()), 0),
        plain("DAG transfer", &[save(&payer)], step(DAG_TRANSFER, pay)),
        plain("create, 338 fields", &[], step(TABLE_FACTORY, creation)),
        plain("open, 338 fields", &[], open(TABLE_FACTORY, "wide")),
        case(
            "exception",
            &[],
            &open(KV_TABLE_FACTORY, &"\u{1}".repeat(64)),
            None,
            FAILS,
        ),
        plain("newEntry", &t, new_entry.clone()),
        plain("set of an integer", &t, set_int.clone()),
        counting("set of new fields", &t, set(&counter(), "x".into()), 0),
        plain(
            "getInt",
            &on("t", &[set_int]),
            step(handle(2), Entry::getIntCall::new(("a".into(),))),
        ),
        plain(
            "getString, 32 KiB",
            &on("t", &large),
            step(handle(2), Entry::getStringCall::new(("a".into(),))),
        ),
        counting(
            "GT of new fields",
            &t,
            step(handle(3), Condition::GTCall::new((counter(), I256::MIN))),
            0,
        ),
        plain(
            "get, 338 fields",
            &on("wide", &[select_rows("k")]),
            step(handle(4), Entries::getCall::new((I256::ZERO,))),
        ),
        counting("select of new keys", &t, select_rows(&counter()), 0),
        plain("select, long key", &t, select_rows(&"\0".repeat(32 << 10))),
        plain("select, 500 rows", &t, select_rows("many")),
        plain("search of 500 rows", &on("t", &[unmatched("a")]), select_rows("many")),
        plain(
            "search of 338 fields",
            &on("wide", &[unmatched("mz")]),
            select_rows("k"),
        ),
        plain("update of 500 rows", &on("t", &small), update_rows("many")),
        plain("select, 338 fields", &on("wide", &[]), select_rows("k")),
        plain("insert", &t, insert_row.clone()),
        plain("insert, 32 KiB", &on("t", &large), insert_row.clone()),
        plain(
            "insert, 200 KiB",
            &on("t", &[set("a", "\0".repeat(200 << 10))]),
            insert_row.clone(),
        ),
        case("insert, row too long", &too_long, &insert_row, None, FAILS),
        case("update, row too long", &too_long, &update_rows("large"), None, FAILS),
        case(
            "insert, unknown field",
            &on("t", &[set("c", "x".into())]),
            &insert_row,
            None,
            FAILS,
        ),
        counting("update of new keys", &on("t", &small), update_rows(&counter()), 0),
        plain("update, 338 fields", &on("wide", &[]), update_rows("k")),
        counting(
            "remove of new keys",
            &t,
            step(handle(1), Table::removeCall::new((counter(), handle(3)))),
            0,
        ),
        counting(
            "KV set of new keys",
            &kv,
            step(handle(1), KvTable::setCall::new((counter(), handle(2)))),
            0,
        ),
        plain("JSON of an entry", &[], insert("wide", "new", &wide_json("1"))),
        plain(
            "JSON of a condition",
            &[],
            select("t", "none", &wide_json(r#"{"eq":1}"#)),
        ),
        plain("JSON of 338 fields", &[], select("wide", "k", "{}")),
        plain("JSON of 32 KiB", &[], select("t", "large", "{}")),
        counting("CNS insert", &[], step(CNS, registration), 0),
    ]
}
