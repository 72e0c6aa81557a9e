//! The time of a select by key, in a table of a thousand rows and in one of a million.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use alloy_primitives::{B256, TxKind};
use althing_crypto::StandardSuite;
use althing_execution::{RandomIds, Rules, execute_block, genesis_changes};
use althing_ledger::{Ledger, RocksDb};
use anyhow::{Context, ensure};

use super::{context, genesis, sealer, tables, transaction};
use crate::report;

/// Transactions of the measured block. Each selects another row.
const SELECTS: u64 = 1_000;

/// Runs the part. It leaves out `state: Mpt`, which reads rows in the same way.
pub(crate) fn run(runs: usize) -> anyhow::Result<()> {
    let mut times = vec![];
    for rows in [1_000, 1_000_000] {
        let time = measure(rows, runs)?.as_secs_f64() * 1e6;
        report::figure(
            "select",
            &format!("a transaction with a select, {rows} rows"),
            &format!("{time:.1} us"),
            "",
        )?;
        times.push(time);
    }
    let ratio = format!("{:.2}", times[1] / times[0]);
    report::figure("select", "a million rows by a thousand", &ratio, "at most 2")?;
    report::command("select", &format!("--runs {runs}"))
}

/// The median time of one transaction. Each run opens the ledger anew, so that no row is in its caches.
fn measure(rows: u64, runs: usize) -> anyhow::Result<Duration> {
    let genesis = genesis("storage")?;
    let suite = Arc::new(StandardSuite);
    let folder = tempfile::tempdir()?;
    let rules = Rules::of_genesis(&genesis, suite.clone())?;
    let mut changes = genesis_changes(&genesis, B256::ZERO);
    tables::add_rows(&genesis, &rules, &mut changes, rows)?;
    let sealer = sealer()?;
    let open = || {
        Ledger::open_or_create(
            folder.path(),
            &genesis,
            &changes,
            sealer,
            suite.clone(),
            &RocksDb::default(),
        )
    };
    drop(open()?);
    let select = |nonce| {
        let (to, input) = tables::select_numbered(1 + nonce * (rows / SELECTS));
        transaction(&genesis, nonce, TxKind::Call(to), input, genesis.gas_limit)
    };
    let block = (0..SELECTS).map(select).collect::<anyhow::Result<Vec<_>>>()?;
    let mut times = vec![];
    for _ in 0..runs {
        let state = open()?.ledger.state_latest();
        let used = RandomIds::default();
        let cancel = AtomicBool::new(false);
        let began = Instant::now();
        let executed = execute_block(&rules, &state, &used, &context(&genesis, 1), &block, &cancel)?;
        times.push(began.elapsed().div_f64(SELECTS as f64));
        let has_row = |output: &[u8]| output.windows(3).any(|text| text == b"tea");
        ensure!(
            executed.receipts.iter().all(|receipt| has_row(&receipt.output)),
            "a row was not found"
        );
    }
    report::median(&times).context("--runs must be at least 1")
}
