//! Emits the events of system contracts, and converts governance events into logs for clients and operators to follow.

use alloy_primitives::{LogData, hex};
use alloy_sol_types::SolEvent;
use althing_governance::Event;
use althing_governance::logs::{
    Done, Lapsed, LeaseEnded, LeaseGranted, Passed, Proposed, Recovered, Stepped, Voted, Withdrawn,
};
use althing_types::{Address, HashFn, Log};

use revm::context::{ContextTr, JournalTr};
use revm::interpreter::InstructionResult;

use super::addresses::GOVERNANCE;
use super::budget::ContractError;
use super::storage::Storage;
use crate::prices;

/// Ethereum's gas for a log, and for each of its topics.
const LOG_GAS: u64 = 375;
/// Ethereum's gas for each byte of a log's data.
const LOG_BYTE_GAS: u64 = 8;
/// The gas for hashing an event's signature.
const SIGNATURE_GAS: u64 = 200;

/// Emits an event of the contract at `address`, and charges for it. Fails in a static call.
pub(super) fn emit(
    storage: &mut Storage<'_, '_>,
    address: Address,
    event: &impl SolEvent,
) -> Result<(), ContractError> {
    if storage.is_static {
        return Err(ContractError::Halt(InstructionResult::StateChangeDuringStaticCall));
    }
    let data = data(storage.context.chain.hash, event);
    let bytes = data.data.len();
    let gas = LOG_GAS * (1 + data.topics().len() as u64) + LOG_BYTE_GAS * bytes as u64;
    storage.charge_done(gas + SIGNATURE_GAS + prices::event_work(bytes))?;
    storage.context.journal_mut().log(Log { address, data });
    storage.hold(0)
}

/// Converts a governance event into an EVM log. Its signature topic is computed with `hash`, as for the group's other
/// contracts.
pub(super) fn log(event: &Event, hash: HashFn) -> Log {
    let data = match event {
        Event::Proposed { id, proposal } => data(
            hash,
            &Proposed {
                id: *id,
                title: proposal.title().to_owned(),
                changes: proposal.changes_text(),
            },
        ),
        Event::Voted { account, id } => data(
            hash,
            &Voted {
                account: *account,
                id: *id,
            },
        ),
        Event::Withdrawn { account, id } => data(
            hash,
            &Withdrawn {
                account: *account,
                id: *id,
            },
        ),
        Event::Passed { id } => data(hash, &Passed { id: *id }),
        Event::Stepped { id, node, from, to } => data(
            hash,
            &Stepped {
                id: *id,
                node: hex::encode(node.as_bytes()),
                from: *from as u8,
                to: *to as u8,
            },
        ),
        Event::Done { id } => data(hash, &Done { id: *id }),
        Event::Lapsed { id, why } => data(
            hash,
            &Lapsed {
                id: *id,
                why: super::reasons::of_lapse(why),
            },
        ),
        Event::Recovered { id, height } => data(
            hash,
            &Recovered {
                id: *id,
                height: *height,
            },
        ),
        Event::LeaseGranted { node, until_ms } => data(
            hash,
            &LeaseGranted {
                node: hex::encode(node.as_bytes()),
                untilMs: *until_ms,
            },
        ),
        Event::LeaseEnded { node } => data(
            hash,
            &LeaseEnded {
                node: hex::encode(node.as_bytes()),
            },
        ),
    };
    Log {
        address: GOVERNANCE,
        data,
    }
}

/// Encodes an event, with `hash` of its signature as the first topic unless it is anonymous.
pub(super) fn data<E: SolEvent>(hash: HashFn, event: &E) -> LogData {
    let mut data = event.encode_log_data();
    if let Some(first) = data.topics_mut().first_mut().filter(|_| !E::ANONYMOUS) {
        *first = hash(E::SIGNATURE.as_bytes());
    }
    data
}
