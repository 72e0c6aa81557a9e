//! FISCO's tables, CRUD, name service and key-value tables (spec/ledger.md 12).

mod cns;
mod compiled;
mod conditions;
mod crud;
mod handles;
mod hostile;
mod parallel;
mod rights;
mod snapshot;
mod state;

use alloy_primitives::{I256, hex};
use alloy_sol_types::{SolCall, SolValue};
use althing_execution::{CallContext, CallError, CallOutcome, decode_revert_reason, status};
use althing_governance::fisco_abi::{
    CNS, CRUD, Cns, Condition, Crud, Entries, Entry, KV_TABLE_FACTORY, KvTable, TABLE_FACTORY, Table, TableFactory,
};
use althing_types::call::{CallRequest, StateOverrides};
use althing_types::{Address, Bytes, U256};

use super::compilers::encode_call;
use super::support::*;
use super::system::Chain;

/// Makes the calls that its input lists as address, length and input. It reverts with the first that fails, or returns the last output.
const SCRIPT: &[u8] =
    &hex!("5f 5b 8060200135 8082604001 5f37 5f5f825f5f86355af1 3d5f5f3e 602157 3d5ffd 5b 01604001 803611600157 3d5ff3");

/// A call and its address.
type Step = (Address, Vec<u8>);

/// With the selector that this kind of group's compiler uses.
fn step(to: Address, call: impl SolCall) -> Step {
    (to, encode_call(evm_hash_fn(), &call))
}

/// The n-th handle of a transaction, from 1.
fn handle(n: u64) -> Address {
    althing_types::genesis::handle_address(n)
}

fn int(number: i64) -> I256 {
    I256::try_from(number).unwrap()
}

fn script(steps: &[Step]) -> Vec<u8> {
    let encode = |(to, input): &Step| [&to.into_word()[..], &word(input.len() as u64), input].concat();
    steps.iter().flat_map(encode).collect()
}

fn create(factory: Address, table: &str, key_field: &str, value_fields: &str) -> Step {
    step(
        factory,
        TableFactory::createTableCall::new((table.into(), key_field.into(), value_fields.into())),
    )
}

fn open(factory: Address, table: &str) -> Step {
    step(factory, TableFactory::openTableCall::new((table.into(),)))
}

/// Table `t`, an entry and a condition as the handles 1 to 3, and then these steps.
fn with_handles(steps: impl IntoIterator<Item = Step>) -> Vec<Step> {
    let first = [
        open(TABLE_FACTORY, "t"),
        step(handle(1), Table::newEntryCall {}),
        step(handle(1), Table::newConditionCall {}),
    ];
    first.into_iter().chain(steps).collect()
}

/// Table `t` as a key-value table and an entry as the handles 1 and 2, and then these steps.
fn with_kv_handles(steps: impl IntoIterator<Item = Step>) -> Vec<Step> {
    let first = [open(KV_TABLE_FACTORY, "t"), step(handle(1), KvTable::newEntryCall {})];
    first.into_iter().chain(steps).collect()
}

fn set(field: &str, value: &str) -> Step {
    step(handle(2), Entry::set_2Call::new((field.into(), value.into())))
}

fn insert_entry(key: &str) -> Step {
    step(handle(1), Table::insertCall::new((key.into(), handle(2))))
}

fn update_rows(key: &str) -> Step {
    step(handle(1), Table::updateCall::new((key.into(), handle(2), handle(3))))
}

fn remove_rows(key: &str) -> Step {
    step(handle(1), Table::removeCall::new((key.into(), handle(3))))
}

fn select_rows(key: &str) -> Step {
    step(handle(1), Table::selectCall::new((key.into(), handle(3))))
}

fn kv_set(key: &str) -> Step {
    step(handle(1), KvTable::setCall::new((key.into(), handle(2))))
}

fn insert(key: &str, entry: &str) -> Step {
    step(
        CRUD,
        Crud::insertCall::new(("t".into(), key.into(), entry.into(), String::new())),
    )
}

fn update(key: &str, entry: &str, condition: &str) -> Step {
    step(
        CRUD,
        Crud::updateCall::new(("t".into(), key.into(), entry.into(), condition.into(), String::new())),
    )
}

fn remove(key: &str, condition: &str) -> Step {
    step(
        CRUD,
        Crud::removeCall::new(("t".into(), key.into(), condition.into(), String::new())),
    )
}

fn select_from(table: &str, key: &str, condition: &str) -> Step {
    step(
        CRUD,
        Crud::selectCall::new((table.into(), key.into(), condition.into(), String::new())),
    )
}

fn select(key: &str, condition: &str) -> Step {
    select_from("t", key, condition)
}

fn register(name: &str, version: &str, address: &str, abi: &str) -> Step {
    step(
        CNS,
        Cns::insertCall::new((name.into(), version.into(), address.into(), abi.into())),
    )
}

/// A chain with the table `t`, of the key `id` and the fields `a` and `b`.
struct Tables {
    chain: Chain,
    script: Address,
    signer: Address,
}

impl Tables {
    fn new() -> Self {
        let mut chain = Chain::new();
        let signer = sender(9);
        let script = chain.deploy(signer, SCRIPT);
        let mut tables = Self { chain, script, signer };
        // With two steps, the script is the table's creator.
        let steps = [open(TABLE_FACTORY, "t"), create(TABLE_FACTORY, "t", "id", "a,b")];
        assert_eq!(tables.code(&steps), 0);
        tables
    }

    /// One transaction: directly for one step, and through the script for several.
    fn run(&mut self, steps: &[Step]) -> (u32, Bytes) {
        let (to, input) = match steps {
            [only] => only.clone(),
            _ => (self.script, script(steps)),
        };
        let (status, output, _) = self.chain.call(self.signer, to, input);
        (status, output)
    }

    #[track_caller]
    fn output(&mut self, steps: &[Step]) -> Bytes {
        let (status, output) = self.run(steps);
        assert_eq!(status, status::OK, "{:?}", decode_revert_reason(&output));
        output
    }

    #[track_caller]
    fn code(&mut self, steps: &[Step]) -> i64 {
        I256::abi_decode(&self.output(steps)).unwrap().as_i64()
    }

    #[track_caller]
    fn text(&mut self, steps: &[Step]) -> String {
        String::abi_decode(&self.output(steps)).unwrap()
    }

    /// The last step raises an exception whose message has these words.
    #[track_caller]
    fn raises(&mut self, steps: &[Step], words: &str) {
        let (status, output) = self.run(steps);
        let expected = if steps.len() == 1 {
            status::PRECOMPILED_ERROR
        } else {
            status::REVERT
        };
        let message = decode_revert_reason(&output).unwrap_or_default();
        assert!(status == expected && message.contains(words), "{status}: {message}");
    }

    /// Inserts rows with these values of `a`.
    fn fill(&mut self, key: &str, values: &[impl std::fmt::Display]) {
        for part in values.chunks(100) {
            let rows: Vec<_> = part
                .iter()
                .map(|value| insert(key, &format!(r#"{{"a":"{value}"}}"#)))
                .collect();
            assert_eq!(self.code(&rows), 1);
        }
    }

    /// The values of `a` in the rows that match.
    fn column(&mut self, key: &str, condition: &str) -> Vec<String> {
        let rows: Vec<serde_json::Value> = serde_json::from_str(&self.text(&[select(key, condition)])).unwrap();
        rows.iter()
            .map(|row| row["a"].as_str().unwrap_or("none").to_owned())
            .collect()
    }

    fn work(&mut self, (to, input): Step) -> u64 {
        let (status, _, executed) = self.chain.call(self.signer, to, input);
        assert_eq!(status, status::OK);
        executed.usage[0].work
    }

    /// A read-only call, which has the work of a whole round.
    fn call(&self, (to, input): Step, overrides: &StateOverrides) -> Result<CallOutcome, CallError> {
        let context = CallContext {
            rules: &rules(),
            state: &self.chain.state,
            block: &context(self.chain.height),
            state_overrides: overrides,
            block_overrides: &Default::default(),
            gas_cap: GAS,
            cancel: &NEVER,
        };
        let request = CallRequest {
            to: Some(to),
            input: input.into(),
            ..CallRequest::default()
        };
        althing_execution::call(&context, &request)
    }
}
