//! Measures a large state: cold reads, and blocks while the whole state is hashed (ADR 0039).
//!
//! `cargo run -p althing-ledger --example large_state [millions of slots]`

#![allow(
    dead_code,
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a measurement, run by hand"
)]

#[path = "../tests/it/suite/support.rs"]
mod support;

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use alloy_primitives::keccak256;
use althing_ledger::storage::Engine;
use althing_ledger::{Ledger, OpenOptions, RocksDb};
use althing_types::genesis::StateKind;
use althing_types::{ChangeSet, StateReader, U256};
use support::{Content, commit, contract, genesis, genesis_changes, node, suite};

/// The state after block 100 is hashed into the root of block 120.
const INTERVAL: u64 = 100;

fn main() {
    let millions: u64 = std::env::args().nth(1).map_or(5, |text| text.parse().unwrap());
    let folder = tempfile::tempdir().unwrap();
    let per_block = millions * 1_000_000 / 80;
    let ledger = open(folder.path());
    for block in 0..80 {
        write(&ledger, block * per_block..(block + 1) * per_block, 1);
    }
    drop(ledger);

    let ledger = open(folder.path());
    let reads = (0..11).map(|round| {
        let state = ledger.state_latest();
        let start = Instant::now();
        for number in 0..1000 {
            assert!(
                !state
                    .storage(&contract(), &slot(round * 1000 + number))
                    .unwrap()
                    .is_zero()
            );
        }
        start.elapsed()
    });
    report("1000 cold reads", reads.collect());
    let blocks = |heights: Range<u64>| heights.map(|height| write(&ledger, 0..1000, height)).collect();
    report("block of 1000 slots", blocks(81..101));
    let start = Instant::now();
    report("the same during the walk", blocks(101..120));
    write(&ledger, 0..1000, 120);
    println!("walk of {millions} million slots: {:.1?}", start.elapsed());
}

fn open(folder: &Path) -> Ledger {
    let storage = RocksDb::default().open(folder).unwrap();
    let options = OpenOptions::default();
    let mut genesis = genesis(StateKind::Storage);
    let changes = genesis_changes();
    genesis.snapshot_interval = INTERVAL;
    let opened = Ledger::open_storage(storage, folder, &genesis, &changes, node(1), suite(), options);
    opened.unwrap().ledger
}

fn slot(number: u64) -> U256 {
    keccak256(number.to_be_bytes()).into()
}

/// Commits a block that sets these slots.
fn write(ledger: &Ledger, slots: Range<u64>, value: u64) -> Duration {
    let mut changes = ChangeSet::default();
    changes
        .storage
        .extend(slots.map(|number| ((contract(), slot(number)), U256::from(value))));
    let start = Instant::now();
    commit(
        ledger,
        Content {
            changes,
            ..Content::default()
        },
    );
    start.elapsed()
}

fn report(name: &str, mut times: Vec<Duration>) {
    times.sort();
    println!(
        "{name}: median {:.1?}, longest {:.1?}",
        times[times.len() / 2],
        times[times.len() - 1]
    );
}
