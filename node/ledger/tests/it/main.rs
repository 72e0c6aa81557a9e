//! The ledger on a real disk.
//!
//! The tests in `suite` must pass in every edition. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used, reason = "tests")]
#![allow(
    clippy::duplicate_mod,
    reason = "`copy` runs parts of `suite` again, over a database"
)]

mod encrypted;
mod engines;
mod ethereum_trie;
mod migrations;
mod obsolete;
mod pruning;
mod store;
mod suite;

use althing_test_edition::Edition;

#[test]
fn a_proof_verifies_in_the_sm_edition() {
    Edition::Sm.run_test("suite::roots::proof_links_root_to_value_with_the_edition_hash");
}
