//! Tests of the verifier, on chains that the tests sign themselves. `e2e/tests/local/proofs.rs` uses real nodes.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod chain;
mod ethereum;
mod paths;
mod vectors;
