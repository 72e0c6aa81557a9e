//! Checks the messages between two groups. It relies on what their recipient logs, and not on the destination's gateway.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::hex;
use alloy_sol_types::{SolCall, SolEvent};
use althing_link::abi::{GATEWAY, Gateway, interoperable_address, receiveMessageCall};
use althing_types::{Address, B256, Bytes, Log};

use super::history::{Decided, History};
use super::{Verdict, require};

pub(crate) const NAME: &str = "links";
/// The gas that every message names.
pub(crate) const MESSAGE_GAS: u64 = 100_000;

/// The contracts to which clients send messages. Only the first accepts them.
pub(crate) const RECIPIENTS: [(Address, &[u8]); 4] = [
    // Logs its input, calls the gateway with that input, and returns its selector.
    (
        Address::repeat_byte(0xa0),
        &hex!("365f5f37 365fa0 5f5f365f5f611102 612000 f150 5f3560e01c60e01b5f52 60205ff3"),
    ),
    // Reverts.
    (Address::repeat_byte(0xa1), &hex!("5f5ffd")),
    // Burns its gas.
    (Address::repeat_byte(0xa2), &hex!("5b5f56")),
    // Returns nothing.
    (Address::repeat_byte(0xa3), &hex!("00")),
];

/// The sender and the payload of each message, by its id.
type Messages = BTreeMap<B256, (Bytes, Bytes)>;

fn logs<'a>(blocks: impl Iterator<Item = &'a Decided>, of: Address) -> impl Iterator<Item = &'a Log> {
    let all = blocks
        .flat_map(|block| block.receipts.iter())
        .flat_map(|stored| &stored.receipt.logs);
    all.filter(move |log| log.address == of)
}

/// Returns the messages that `blocks` have sent to the working recipient of the chain `peer`.
fn sent<'a>(blocks: impl Iterator<Item = &'a Decided>, peer: u64) -> Messages {
    let decode = |log: &Log| {
        let [_, id] = *log.topics() else { return None };
        let (sender, recipient, payload, ..) = Gateway::MessageSent::abi_decode_data(&log.data.data).ok()?;
        (recipient == interoperable_address(peer, RECIPIENTS[0].0)).then_some((id, (sender, payload)))
    };
    logs(blocks, GATEWAY).filter_map(decode).collect()
}

fn received<'a>(blocks: impl Iterator<Item = &'a Decided>) -> impl Iterator<Item = Option<receiveMessageCall>> {
    logs(blocks, RECIPIENTS[0].0).map(|log| receiveMessageCall::abi_decode_raw(log.data.data.get(4..)?).ok())
}

/// Requires that each branch of `destination` has executed only messages that some block of `source` has sent, each once.
pub(crate) fn check(source: &History, destination: &History, destination_chain_id: u64) -> Verdict {
    let sent = sent(source.all(), destination_chain_id);
    for tip in destination.tips() {
        let mut executed = BTreeSet::new();
        for call in received(destination.branch(&tip).map(|it| &**it)) {
            let id = call.as_ref().map(|it| it.receiveId).unwrap_or_default();
            let content = call.map(|it| (it.sender, it.payload));
            let is_sent = content.is_some() && sent.get(&id) == content.as_ref();
            require(
                is_sent,
                NAME,
                format_args!("it executes the message {id}, which was not sent"),
            )?;
            require(
                executed.insert(id),
                NAME,
                format_args!("it executes the message {id} twice"),
            )?;
        }
    }
    Ok(())
}

/// Returns how many messages the branch of `source` has sent to the working recipient, and how many of those the branch of
/// `destination` has executed. Each group is given with the hash of its newest block.
pub(crate) fn progress(
    source: (&History, B256),
    destination: (&History, B256),
    destination_chain_id: u64,
) -> (usize, usize) {
    let sent = sent(source.0.branch(&source.1).map(|it| &**it), destination_chain_id);
    let calls = received(destination.0.branch(&destination.1).map(|it| &**it)).flatten();
    (
        sent.len(),
        calls.filter(|call| sent.contains_key(&call.receiveId)).count(),
    )
}
