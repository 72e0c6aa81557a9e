//! Sends each kind of forgery to each way in which a node reads a ledger, on real processes and a real PostgreSQL server.

mod chain;
mod readers;

use std::panic::{AssertUnwindSafe, catch_unwind};

use rayon::prelude::*;

use self::chain::Chain;
use self::readers::Case;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Forgery {
    /// The control: the source is honest.
    Nothing,
    Body,
    Receipt,
    Certificate,
    /// The value of a storage slot.
    State,
    Code,
    /// The chain has a recovery that is not installed on the node.
    Recovery,
    /// All blocks are certified, but the node's checkpoint names another block.
    Chain,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reader {
    /// An empty node joins from a peer's snapshot.
    Snapshot,
    /// An archive node fetches all blocks from a peer.
    Sync,
    /// `backup restore` replaces a shorter ledger.
    Restore,
    VerifyBackup,
    /// A node with an empty disk takes over a database.
    Takeover,
    /// A node starts with a disk that is behind its database.
    DatabaseAhead,
    VerifyStore,
}

const FORGERIES: [Forgery; 8] = [
    Forgery::Nothing,
    Forgery::Body,
    Forgery::Receipt,
    Forgery::Certificate,
    Forgery::State,
    Forgery::Code,
    Forgery::Recovery,
    Forgery::Chain,
];
const READERS: [Reader; 7] = [
    Reader::Snapshot,
    Reader::Sync,
    Reader::Restore,
    Reader::VerifyBackup,
    Reader::Takeover,
    Reader::DatabaseAhead,
    Reader::VerifyStore,
];

/// Returns words of the expected error, or `None` if the reader must end with the true ledger.
fn refusal(forgery: Forgery, reader: Reader) -> Option<&'static str> {
    Some(match (forgery, reader) {
        (Forgery::Nothing, _) => return None,
        // These readers compute the forged part themselves.
        (Forgery::Receipt, Reader::Sync) | (Forgery::State | Forgery::Code, Reader::Sync | Reader::DatabaseAhead) => {
            return None;
        }
        (Forgery::Body, _) => "its transactions are not those of its header",
        (Forgery::Receipt, _) => "its receipts are not those of its header",
        (Forgery::Certificate, _) => "the certificate of block",
        (Forgery::State, Reader::VerifyStore) => "  slots ",
        (Forgery::State, _) => "not have the certified hash",
        (Forgery::Code, Reader::VerifyStore) => "  code ",
        (Forgery::Code, _) => "does not have that hash",
        (Forgery::Recovery, _) => "not installed",
        (Forgery::Chain, Reader::Sync) => "is not the one that the chain names",
        (Forgery::Chain, _) => "does not contain this node's checkpoint",
    })
}

#[test]
fn no_source_and_no_verify_command_accepts_a_forgery() {
    let chain = Chain::make(2 * FORGERIES.len());
    let cases: Vec<_> = FORGERIES
        .into_iter()
        .flat_map(|forgery| READERS.map(|reader| (forgery, reader)))
        .collect();
    let fails = |&(forgery, reader): &(Forgery, Reader)| {
        let run = || Case::new(&chain, forgery, reader).check(refusal(forgery, reader));
        catch_unwind(AssertUnwindSafe(run)).is_err()
    };
    // The cases with peers mostly wait, so there are more threads than cores.
    let threads = rayon::ThreadPoolBuilder::new().num_threads(8).build().unwrap();
    let failed: Vec<_> = threads.install(|| cases.into_iter().par_bridge().filter(fails).collect());
    assert_eq!(failed, []);
}
