//! The executor alone, serial and on all cores, over a ledger whose caches are warm.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, B256, TxKind, U256, hex, keccak256};
use alloy_sol_types::{SolCall, SolValue};
use althing_crypto::StandardSuite;
use althing_e2e::token::transferCall;
use althing_execution::memory::MemoryState;
use althing_execution::{RandomIds, Rules, Workers, execute_block, execute_block_on, genesis_changes};
use althing_governance::fisco_abi::{DAG_TRANSFER, DagTransfer};
use althing_ledger::{Ledger, RocksDb};
use althing_types::{Account, ChangeSet, Genesis, RecoveredTransaction};
use anyhow::{Context, ensure};
use rustix::time::ClockId;

use super::{SENDER, address, context, genesis, processor_time, sealer, transaction};
use crate::report;

const TOKEN: &str = include_str!("../../../node/execution/tests/it/fixtures/erc20_preset_fixed_supply.hex");
/// Those of a block. Each has a sender of its own.
const TRANSFERS: usize = 1_000;
/// Blocks of each kind in one run.
const REPEATS: usize = 20;
const GAS: u64 = 5_000_000;
/// A contract that hashes its memory 220 times, and then increments the word that its input names.
const HEAVY_CODE: &[u8] = &hex!("6100dc" "5b 60205f20 5f52 6001 9003 80 600357" "5f35 8054 600101 9055");
const HEAVY: Address = Address::repeat_byte(0x4e);

/// The address and input of a transfer between two numbered users.
type Transfer = fn(usize, usize) -> (Address, Vec<u8>);

fn of_token(_from: usize, to: usize) -> (Address, Vec<u8>) {
    let call = transferCall::new((address(to), U256::ONE));
    (SENDER.create(0), call.abi_encode())
}

fn of_dag(from: usize, to: usize) -> (Address, Vec<u8>) {
    let call = DagTransfer::userTransferCall::new((from.to_string(), to.to_string(), U256::ONE));
    (DAG_TRANSFER, call.abi_encode())
}

fn of_heavy(_from: usize, to: usize) -> (Address, Vec<u8>) {
    (HEAVY, to.to_be_bytes().into())
}

/// Runs the part.
pub(crate) fn run(runs: usize) -> anyhow::Result<()> {
    let cores = std::thread::available_parallelism()?.get();
    let workers =
        Workers::new(cores, || processor_time(ClockId::ThreadCPUTime)).context("this part needs at least two cores")?;
    let genesis = genesis("storage")?;
    let suite = Arc::new(StandardSuite);
    let folder = tempfile::tempdir()?;
    let rules = Rules::of_genesis(&genesis, suite.clone())?;
    let changes = funded(&genesis, &rules)?;
    let opened = Ledger::open_or_create(folder.path(), &genesis, &changes, sealer()?, suite, &RocksDb::default())?;
    let state = opened.ledger.state_latest();
    let block = context(&genesis, 1);
    let used = RandomIds::default();
    let cancel = AtomicBool::new(false);
    for (contract, transfer) in [
        ("ERC-20", of_token as Transfer),
        ("DagTransfer", of_dag),
        ("heavy", of_heavy),
    ] {
        let is_heavy = contract == "heavy";
        // With conflicts, all pay the same user.
        for (kind, payees) in [("no conflicts", TRANSFERS), ("all conflict", 1)] {
            let one = |from| {
                let (to, input) = transfer(from, TRANSFERS + from % payees);
                let made = transaction(&genesis, 0, TxKind::Call(to), input, GAS)?;
                let sender = address(from);
                Ok(RecoveredTransaction { sender, ..made })
            };
            let transactions = (0..TRANSFERS).map(one).collect::<anyhow::Result<Vec<_>>>()?;
            let expected = execute_block(&rules, &state, &used, &block, &transactions, &cancel)?;
            ensure!(
                expected.changes.storage.len() == payees + if is_heavy { 0 } else { TRANSFERS },
                "a transfer failed"
            );
            // The wall-clock times and the processor times, each of serial and of parallel execution.
            let mut times = [vec![], vec![]];
            let mut cpu = [vec![], vec![]];
            for _ in 0..runs * if is_heavy { REPEATS / 4 } else { REPEATS } {
                for (side, workers) in [None, Some(&workers)].into_iter().enumerate() {
                    let began = (Instant::now(), processor_time(rustix::time::ClockId::ThreadCPUTime));
                    let (executed, report) =
                        execute_block_on(workers, &rules, &state, &used, &block, &transactions, &cancel)?;
                    let micros = |time: Duration| time.as_secs_f64() * 1e6 / TRANSFERS as f64;
                    times[side].push(micros(began.0.elapsed()));
                    cpu[side].push(micros(
                        processor_time(rustix::time::ClockId::ThreadCPUTime) - began.1 + report.elsewhere,
                    ));
                    ensure!(executed == expected, "serial and parallel execution differ");
                }
            }
            let medians = |[serial, parallel]: [Vec<f64>; 2]| {
                let both = report::median(&serial).zip(report::median(&parallel));
                both.context("--runs must be at least 1")
            };
            let figure = |what, value: String, target| {
                report::figure("parallel", &format!("{contract}, {kind}: {what}"), &value, target)
            };
            let (speed_target, cpu_target) = if is_heavy && payees > 1 {
                ("at least 1.7", "")
            } else {
                ("", "at most 1.05")
            };
            let (serial, parallel) = medians(times)?;
            figure("serial, parallel", format!("{serial:.1}, {parallel:.1} us"), "")?;
            figure("times serial speed", format!("{:.2}", serial / parallel), speed_target)?;
            let (serial, parallel) = medians(cpu)?;
            figure("times serial CPU", format!("{:.2}", parallel / serial), cpu_target)?;
        }
    }
    report::command("parallel", &format!("--runs {runs}"))
}

/// The state of block 0, in which every payer and payee has something in both contracts.
fn funded(genesis: &Genesis, rules: &Rules) -> anyhow::Result<ChangeSet> {
    let arguments = (String::from("Token"), String::from("TOK"), U256::MAX, SENDER);
    let creation = [hex::decode(TOKEN.trim())?, arguments.abi_encode_params()].concat();
    let shares = (0..2 * TRANSFERS).flat_map(|user| {
        let add = DagTransfer::userAddCall::new((user.to_string(), U256::ONE));
        [of_token(0, user), (DAG_TRANSFER, add.abi_encode())].map(|(to, input)| (TxKind::Call(to), input))
    });
    let calls = (0..).zip([(TxKind::Create, creation)].into_iter().chain(shares));
    let calls = calls.map(|(nonce, (to, input))| transaction(genesis, nonce, to, input, GAS));
    let mut changes = genesis_changes(genesis, B256::ZERO);
    let heavy = Account {
        nonce: 1,
        balance: U256::ZERO,
        code_hash: keccak256(HEAVY_CODE),
    };
    changes.accounts.insert(HEAVY, Some(heavy));
    changes.code.insert(heavy.code_hash, HEAVY_CODE.into());
    let used = RandomIds::default();
    let cancel = AtomicBool::new(false);
    for block in calls.collect::<anyhow::Result<Vec<_>>>()?.chunks(TRANSFERS) {
        let state = MemoryState::new(&changes);
        let made = execute_block(rules, &state, &used, &context(genesis, 0), block, &cancel)?.changes;
        changes.accounts.extend(made.accounts);
        changes.storage.extend(made.storage);
        changes.code.extend(made.code);
    }
    Ok(changes)
}
