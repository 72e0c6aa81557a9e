//! The listener over real sockets, against a small chain in memory behind the backend traits.
//!
//! The tests in `suite` must pass in every edition. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod ethereum_formats;
mod sm_reads;
mod suite;

use althing_test_edition::Edition;

#[test]
fn a_transaction_is_sent_and_read_in_the_sm_edition() {
    Edition::Sm.run_test("suite::fisco::fisco_transaction_is_sent_and_read_through_both_apis");
}
