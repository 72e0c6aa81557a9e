//! Execution through its public entry points, over a state in memory.
//!
//! The tests in `suite` must pass in every edition. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used)] // In the helpers too, not only in test functions.

mod delegation;
mod long;
mod parallel;
mod sender;
mod sm_compiler;
mod suite;

use althing_test_edition::Edition;

#[test]
fn a_token_works_in_the_sm_edition() {
    Edition::Sm.run_test("suite::token::erc20_deploys_and_transfers_with_receipts_and_events");
}
