//! The Solidity events that the governance contract at 0x1100 writes into receipts. [`crate::Event`] explains each.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{LogData, hex};
use alloy_sol_types::{SolEvent, sol};
use althing_types::{Address, B256, HashFn, NodeId};

use crate::{Role, Subject};

sol! {
    event Voted(address indexed account, bytes32 indexed id);
    event Withdrawn(address indexed account, string subject);
    event Passed(bytes32 indexed id);
    event Stepped(bytes32 indexed id, string node, uint8 from, uint8 to);
    event Done(bytes32 indexed id);
    event Lapsed(bytes32 indexed id, string why);
    event Recovered(bytes32 indexed id, uint64 height);
    event LeaseGranted(string node, uint64 untilMs);
    event LeaseEnded(string node);
}

/// Formats the subject of a vote for the `Withdrawn` event. The text is part of receipts, so its wording must never
/// change.
pub fn subject_name(subject: &Subject) -> String {
    match subject {
        Subject::Node(node) => format!("node {}", hex::encode(node.as_bytes())),
        Subject::Seat(account) => format!("seat {account:#x}"),
        Subject::Threshold => "threshold".to_owned(),
        Subject::Config(key) => format!("configuration {key}"),
        Subject::Operator(account) => format!("operator {account:#x}"),
        Subject::Account(account) => format!("account {account:#x}"),
        Subject::Permission(permission) => format!("permission {permission}"),
        Subject::Access(rule) => format!("access {rule}"),
    }
}

/// Parses the subject of a `Withdrawn` event. This is the inverse of [`subject_name`].
pub fn parse_subject(text: &str) -> Option<Subject> {
    Some(match text.split_once(' ') {
        Some(("node", node)) => Subject::Node(node.parse().ok()?),
        Some(("seat", account)) => Subject::Seat(account.parse().ok()?),
        None if text == "threshold" => Subject::Threshold,
        Some(("configuration", key)) => Subject::Config(key.to_owned()),
        Some(("operator", account)) => Subject::Operator(account.parse().ok()?),
        Some(("account", account)) => Subject::Account(account.parse().ok()?),
        Some(("permission", permission)) => Subject::Permission(permission.parse().ok()?),
        Some(("access", rule)) => Subject::Access(rule.parse().ok()?),
        _ => return None,
    })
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
    let mut votes: BTreeMap<B256, BTreeMap<B256, usize>> = BTreeMap::new();
    let mut withdrawals = BTreeMap::new();
    let mut removals = Removals::new();
    for (position, log) in logs.iter().enumerate() {
        match *log.topics() {
            [kind, account, change] if kind == voted => {
                votes.entry(change).or_default().insert(account, position);
            }
            [kind, account] if kind == withdrawn => {
                withdrawals
                    .extend(Withdrawn::abi_decode_data(&log.data).map(|(subject,)| ((account, subject), position)));
            }
            [kind, change] if kind == stepped => {
                let Some(node) = removed_node(log) else { continue };
                let subject = subject_name(&Subject::Node(node));
                let mut voters = votes.remove(&change).unwrap_or_default();
                voters.retain(|account, voted_at| withdrawals.get(&(*account, subject.clone())) < Some(voted_at));
                removals.insert(node, voters.into_keys().map(Address::from_word).collect());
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
    fn every_subject_is_parsed_from_its_name() {
        let account = Address::repeat_byte(0xab);
        for subject in [
            Subject::Node("07".repeat(64).parse().unwrap()),
            Subject::Seat(account),
            Subject::Threshold,
            Subject::Config("tx_count_limit".into()),
            Subject::Operator(account),
            Subject::Account(account),
            Subject::Permission("send".parse().unwrap()),
            Subject::Access(crate::AccessRule::manager(Address::ZERO, account)),
        ] {
            assert_eq!(parse_subject(&subject_name(&subject)), Some(subject));
        }
    }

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
                subject: format!("node {node}"),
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
