//! The node's program, started as a user starts it.
//!
//! The tests in `suite` must pass in every edition. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod aura;
mod backups;
mod engines;
mod ethereum;
mod flow_control;
mod missing_history;
mod moved;
mod one_choice;
mod ports;
mod postgres;
mod pruning;
mod read_only;
mod recorder;
mod rpc_access;
mod sdk_allowlist;
mod snapshots;
mod suite;

use althing_test_edition::Edition;

#[test]
fn four_sealers_make_blocks_in_the_sm_edition() {
    Edition::Sm.run_test("suite::four_nodes::four_sealers_make_blocks_one_restarts_and_a_fifth_node_syncs");
}
