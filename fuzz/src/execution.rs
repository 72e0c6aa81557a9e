//! The targets whose input reaches a group in transactions: programs, calls of system contracts, and a genesis snapshot.

use althing_execution::genesis_snapshot::{Entry, FileError, LOADER, Reader, Writer};
use althing_execution::system_functions;
use althing_governance::{ChangeRequest, Governance, Proposal, check_setting};
use althing_program_generator::{Options, check_calls, run};
use althing_types::{Address, B256, Bytes};

/// The number of transactions that one input can cause.
const TRANSACTIONS_MAX: usize = 6;

/// Draws a genesis and blocks of programs from `data`. `althing-program-generator --file` prints the case of an input.
pub(crate) fn programs(data: &[u8]) {
    let report = run(data, Options::default());
    assert!(report.failures.is_empty(), "{report}");
}

/// Reads `data` as a governance state from an untrusted node, as the changes of a proposal, and as calls of the system
/// contracts: those for governance, permissions, tables and privacy among them.
///
/// Each call consists of the last two bytes of the contract's address, the length of the input in two bytes, and the input.
pub(crate) fn contracts(data: &[u8]) {
    if let Ok(state) = Governance::decode(data) {
        let _ = (
            state.is_plausible(),
            state.memory_bytes(),
            state.quorum(),
            state.required_weight(),
            state.proposals().count(),
        );
    }
    let is_valid = |request: &ChangeRequest| match request {
        ChangeRequest::Config(key, value) => check_setting(key, value).is_ok(),
        _ => true,
    };
    if let Ok(proposal) = Proposal::parse("", &String::from_utf8_lossy(data))
        && proposal.requests().all(is_valid)
    {
        assert_eq!(Proposal::parse("", &proposal.changes_text()), Ok(proposal));
    }
    let mut calls = Vec::new();
    let mut rest = data;
    for _ in 0..TRANSACTIONS_MAX {
        let Some(([a, b, c, d], after)) = rest.split_first_chunk::<4>() else {
            break;
        };
        let (input, next) = after.split_at(after.len().min(usize::from(u16::from_be_bytes([*c, *d]))));
        rest = next;
        let to = Address::left_padding_from(&[*a, *b]);
        if system_functions().any(|(address, _)| address == to) {
            calls.push((to, Bytes::copy_from_slice(input)));
        }
    }
    send(None, calls);
}

/// Reads `data` as the file of a genesis snapshot, as the input of a transaction that loads a chunk, and as the entries
/// of a chunk. Those entries are written to a file, so that they get a valid proof.
pub(crate) fn genesis_snapshot(data: &[u8]) {
    if let Err(FileError::OtherHash { found, .. }) = Reader::open(data, B256::ZERO) {
        load(data, found);
    }
    send(Some(B256::ZERO), [(LOADER, Bytes::copy_from_slice(data))]);

    let mut file = Vec::new();
    let mut writer = Writer::new(&mut file).expect("a vector can be written");
    let mut rest = data;
    while let Ok(entry) = Entry::decode(&mut rest) {
        assert_eq!(Entry::decode(&mut entry.encode().as_slice()).as_ref(), Ok(&entry));
        let _ = (entry.key(), entry.to_string());
        writer.push(&entry).expect("a vector can be written");
    }
    let hash = writer.finish().expect("a vector can be written");
    load(&file, hash);
}

/// Loads the first chunks of the snapshot in `file`, which has the hash `hash`, into a new group.
fn load(file: &[u8], hash: B256) {
    let reader = Reader::open(file, hash).expect("the file has this hash");
    let chunks = (0..reader.count()).take(TRANSACTIONS_MAX);
    let calls = chunks.filter_map(|index| reader.call(index).ok());
    send(Some(hash), calls.map(|call| (LOADER, call)));
}

/// Sends `calls` to a new group whose genesis names `snapshot`. Panics if one of them breaks a rule of execution.
fn send(snapshot: Option<B256>, calls: impl IntoIterator<Item = (Address, Bytes)>) {
    if let Err(failure) = check_calls(snapshot, calls) {
        panic!("{failure}");
    }
}
