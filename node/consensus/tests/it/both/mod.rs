//! Tests run in every edition.

use std::sync::Arc;

use althing_crypto::{NodeKey, SmSuite, StandardSuite, Suite};

mod certificates;
mod durability;
mod following;
mod harness;
mod hostile;
mod rounds;
mod sealing;
mod timers;

/// The edition under test, selected by the name under which this module is included.
fn suite() -> &'static dyn Suite {
    match module_path!().rsplit("::").next() {
        Some("standard") => &StandardSuite,
        Some("sm") => &SmSuite,
        other => panic!("{other:?} is no edition"),
    }
}

fn key(number: u8) -> Arc<dyn NodeKey> {
    suite().node_key_of(&[number + 1; 32]).unwrap()
}
