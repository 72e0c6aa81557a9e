//! Listener tests common to all editions. The differences are confined to [`transactions`].

mod administration;
mod audit;
pub(crate) mod chain;
mod channel;
mod ethereum;
mod filters;
mod fisco;
mod hostile;
mod large_responses;
mod limits;
mod node;
mod proofs;
mod readers;
mod receipts;
mod scan;
pub(crate) mod server;
mod shares;
mod specification;
mod tokens;
pub(crate) mod transactions;
mod transport;
mod verifier;
mod websocket;

use althing_test_edition::Edition;
use serde::Serialize;

/// Compares `value`, as JSON, with the file `snapshots/NAME@EDITION.snap`.
#[track_caller]
fn assert_snapshot(name: &str, value: &impl Serialize) {
    let edition = Edition::current().name();
    insta::with_settings!({prepend_module_to_snapshot => false, snapshot_suffix => edition, omit_expression => true}, {
        insta::assert_json_snapshot!(name, value);
    });
}
