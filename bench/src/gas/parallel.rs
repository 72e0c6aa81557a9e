//! The executor alone, serial and on all cores, over a ledger whose caches are warm.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use alloy_primitives::{Address, B256, TxKind, U256, hex};
use alloy_sol_types::{SolCall, SolValue};
use althing_crypto::StandardSuite;
use althing_e2e::token::transferCall;
use althing_execution::memory::MemoryState;
use althing_execution::{RandomIds, Rules, Workers, execute_block, execute_block_on, genesis_changes};
use althing_governance::fisco_abi::{DAG_TRANSFER, DagTransfer};
use althing_ledger::{Ledger, RocksDb};
use althing_types::{ChangeSet, Genesis, RecoveredTransaction};
use anyhow::{Context, ensure};

use super::{SENDER, address, context, genesis, processor_time, sealer, transaction};
use crate::report;

const TOKEN: &str = include_str!("../../../node/execution/tests/it/fixtures/erc20_preset_fixed_supply.hex");
/// Those of a block. Each has a sender of its own.
const TRANSFERS: usize = 1_000;
/// Blocks of each kind in one run.
const REPEATS: usize = 20;
const GAS: u64 = 5_000_000;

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

/// Runs the part.
pub(crate) fn run(runs: usize) -> anyhow::Result<()> {
    let cores = std::thread::available_parallelism()?.get();
    let workers = Workers::new(cores, processor_time).context("this part needs at least two cores")?;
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
    for (contract, transfer) in [("ERC-20", of_token as Transfer), ("DagTransfer", of_dag)] {
        // With conflicts, all pay the same user.
        for (kind, payees, target) in [
            ("no conflicts", TRANSFERS, "at least 1.6"),
            ("all conflict", 1, "at least 0.9"),
        ] {
            let one = |from| {
                let (to, input) = transfer(from, TRANSFERS + from % payees);
                let made = transaction(&genesis, 0, TxKind::Call(to), input, GAS)?;
                let sender = address(from);
                Ok(RecoveredTransaction { sender, ..made })
            };
            let transactions = (0..TRANSFERS).map(one).collect::<anyhow::Result<Vec<_>>>()?;
            let expected = execute_block(&rules, &state, &used, &block, &transactions, &cancel)?;
            ensure!(
                expected.changes.storage.len() == TRANSFERS + payees,
                "a transfer failed"
            );
            let mut times = [vec![], vec![]];
            for _ in 0..runs * REPEATS {
                for (workers, times) in [None, Some(&workers)].into_iter().zip(&mut times) {
                    let began = Instant::now();
                    let (executed, _) =
                        execute_block_on(workers, &rules, &state, &used, &block, &transactions, &cancel)?;
                    times.push(began.elapsed().as_secs_f64() * 1e6 / TRANSFERS as f64);
                    ensure!(executed == expected, "serial and parallel execution differ");
                }
            }
            let medians = report::median(&times[0]).zip(report::median(&times[1]));
            let (serial, parallel) = medians.context("--runs must be at least 1")?;
            let name = format!("{contract}, {kind}");
            let both = format!("{serial:.1}, {parallel:.1} us");
            report::figure("parallel", &format!("{name}: serial, parallel"), &both, "")?;
            let ratio = format!("{:.2}", serial / parallel);
            report::figure("parallel", &format!("{name}: times serial"), &ratio, target)?;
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
