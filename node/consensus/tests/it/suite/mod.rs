//! Tests run in every edition.

use std::sync::Arc;

use althing_crypto::{NodeKey, SmSuite, StandardSuite, Suite};
use althing_test_edition::Edition;
use althing_types::genesis::Cryptography;

mod certificates;
mod durability;
mod following;
mod harness;
mod hostile;
mod rounds;
mod sealing;
mod signing;
mod timers;

/// Returns the algorithms of the edition under test.
fn suite() -> &'static dyn Suite {
    match Edition::current().cryptography() {
        Cryptography::Standard => &StandardSuite,
        Cryptography::Sm => &SmSuite,
    }
}

fn key(number: u8) -> Arc<dyn NodeKey> {
    suite().node_key_of(&[number + 1; 32]).unwrap()
}
