//! The consensus rules of spec/ledger.md 3, tested on the real core. The simulator covers the cases that these tests miss.
//!
//! The tests in `suite` must pass in every edition. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod suite;

use althing_test_edition::Edition;

#[test]
fn a_view_changes_in_the_sm_edition() {
    Edition::Sm.run_test("suite::rounds::later_view_reproposes_highest_justified_prepared_block");
}
