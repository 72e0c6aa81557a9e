//! The Solidity events that the governance contract at 0x1100 writes into receipts. [`crate::Event`] explains each.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::LogData;
use alloy_sol_types::{SolEvent, sol};
use althing_types::{Address, B256, HashFn, NodeId};

use crate::Role;

sol! {
    event Proposed(bytes32 indexed id, string title, string changes);
    event Voted(address indexed account, bytes32 indexed id);
    event Withdrawn(address indexed account, bytes32 indexed id);
    event Passed(bytes32 indexed id);
    event Stepped(bytes32 indexed id, string node, uint8 from, uint8 to);
    event Done(bytes32 indexed id);
    event Lapsed(bytes32 indexed id, string why);
    event Recovered(bytes32 indexed id, uint64 height);
    event LeaseGranted(string node, uint64 untilMs);
    event LeaseEnded(string node);
}

/// For each node that was removed from a group, the accounts that voted for its removal.
pub type Removals = BTreeMap<NodeId, BTreeSet<Address>>;

/// Returns the event signature hashes by which to filter the logs that [`removals`] reads.
pub fn removal_topics(hash: HashFn) -> [B256; 3] {
    [Voted::SIGNATURE, Withdrawn::SIGNATURE, Stepped::SIGNATURE].map(|signature| hash(signature.as_bytes()))
}

/// Finds the removed nodes, and the accounts that voted for each removal, in the governance contract's logs. The logs
/// must be in block order. Votes cast before the first log are not found.
pub fn removals(logs: &[LogData], hash: HashFn) -> Removals {
    let [voted, withdrawn, stepped] = removal_topics(hash);
    let mut voters: BTreeMap<B256, BTreeSet<Address>> = BTreeMap::new();
    let mut removals = Removals::new();
    for log in logs {
        match *log.topics() {
            [kind, account, id] if kind == voted => {
                voters.entry(id).or_default().insert(Address::from_word(account));
            }
            [kind, account, id] if kind == withdrawn => {
                voters.entry(id).or_default().remove(&Address::from_word(account));
            }
            [kind, id] if kind == stepped => {
                let Some(node) = removed_node(log) else { continue };
                removals.insert(node, voters.get(&id).cloned().unwrap_or_default());
            }
            _ => {}
        }
    }
    removals
}

fn removed_node(log: &LogData) -> Option<NodeId> {
    let (node, _, to) = Stepped::abi_decode_data(&log.data).ok()?;
    if to == Role::Free as u8 {
        node.parse().ok()
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::keccak256;

    use super::*;

    #[test]
    fn removal_omits_withdrawn_votes_and_other_changes() {
        let node = "07".repeat(64);
        let id = B256::ZERO;
        let account = Address::repeat_byte;
        let voted = |byte, id| {
            Voted {
                account: account(byte),
                id,
            }
            .encode_log_data()
        };
        let withdrawn = |byte| {
            Withdrawn {
                account: account(byte),
                id,
            }
            .encode_log_data()
        };
        let stepped = |from, to| {
            Stepped {
                id,
                node: node.clone(),
                from,
                to,
            }
            .encode_log_data()
        };
        let logs = [
            voted(1, id),
            withdrawn(1),
            withdrawn(2),
            voted(2, id),
            voted(3, !id),
            voted(4, id),
            stepped(2, 1),
            stepped(1, 0),
        ];
        let expected = Removals::from([(node.parse().unwrap(), [account(2), account(4)].into())]);
        assert_eq!(removals(&logs, |bytes| keccak256(bytes)), expected);
    }
}
