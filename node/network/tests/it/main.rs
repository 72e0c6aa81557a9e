//! The network over real sockets and real TLS.
//!
//! The tests in `suite` must pass in every edition. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod sm_forms;
mod suite;
