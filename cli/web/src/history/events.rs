//! Decodes the events of the governance contract. All data from nodes is treated as untrusted. This module performs no I/O.

use alloy_sol_types::SolEvent;
use althing_governance::{Proposal, ProposalId, Role, logs};
use althing_types::genesis::Cryptography;
use althing_types::{Address, B256, NodeId};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use crate::ledger::chain::Position;
use crate::ledger::logs::Entry;

/// A governance event, with the block, time and transaction in which it occurred.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) position: Position,
    pub(super) time: Option<Timestamp>,
    pub(super) transaction: B256,
    pub(super) event: GovernanceEvent,
}

/// A decoded event of the governance contract. `Done` is omitted, because it always follows `Passed` or the last
/// `Stepped`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum GovernanceEvent {
    Proposed(ProposalId, Proposal),
    Voted(Address, ProposalId),
    Withdrawn(Address, ProposalId),
    Passed(ProposalId),
    /// A node's role changed. `id` is that of a proposal, or the digest of a recovery document.
    Stepped {
        id: ProposalId,
        node: NodeId,
        from: Role,
        to: Role,
    },
    /// An open proposal became void, or a change of a passed one was set aside. The string identifies the reason, such as
    /// `Expired`.
    Lapsed(ProposalId, String),
    /// Following a loss of quorum, the governance committee restarted the group with new sealers after the block at
    /// this height.
    Recovered(B256, u64),
    LeaseGranted(NodeId, Option<Timestamp>),
    LeaseEnded(NodeId),
}

impl GovernanceEvent {
    /// Returns the id of the proposal or the recovery to which the event belongs. A lease has none.
    pub(super) const fn id(&self) -> Option<B256> {
        match self {
            Self::Proposed(id, _)
            | Self::Voted(_, id)
            | Self::Withdrawn(_, id)
            | Self::Passed(id)
            | Self::Stepped { id, .. }
            | Self::Lapsed(id, _)
            | Self::Recovered(id, _) => Some(*id),
            Self::LeaseGranted(..) | Self::LeaseEnded(_) => None,
        }
    }
}

/// Returns the Keccak-256 and SM3 hashes of an event's signature. A group uses one of them for its topics.
pub(super) fn hashes(signature: &str) -> [B256; 2] {
    [Cryptography::Standard, Cryptography::Sm].map(|it| althing_planner::suite::of(it).hash_fn()(signature.as_bytes()))
}

impl Record {
    /// Decodes an event of the governance contract. Returns `None` if it is unknown or malformed.
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        let seconds = i64::try_from(entry.block_timestamp).ok();
        Some(Self {
            position: entry.position(),
            time: seconds.and_then(|it| Timestamp::from_second(it).ok()),
            transaction: entry.transaction_hash,
            event: event(&entry.log.topics, &entry.log.data)?,
        })
    }
}

/// Decodes a JSON array of logs into governance events, skipping unknown and malformed ones.
pub(super) fn records(logs: &Value) -> Vec<Record> {
    let record = |log| Record::of(&Entry::deserialize(log).ok()?);
    logs.as_array().into_iter().flatten().filter_map(record).collect()
}

fn event(topics: &[B256], data: &[u8]) -> Option<GovernanceEvent> {
    let (kind, indexed) = topics.split_first()?;
    let is = |signature| hashes(signature).contains(kind);
    Some(match *indexed {
        [account, id] if is(logs::Voted::SIGNATURE) => GovernanceEvent::Voted(Address::from_word(account), id),
        [id] if is(logs::Passed::SIGNATURE) => GovernanceEvent::Passed(id),
        [account, id] if is(logs::Withdrawn::SIGNATURE) => GovernanceEvent::Withdrawn(Address::from_word(account), id),
        [id] if is(logs::Proposed::SIGNATURE) => {
            let (title, changes) = logs::Proposed::abi_decode_data(data).ok()?;
            GovernanceEvent::Proposed(id, Proposal::parse(&title, &changes).ok()?)
        }
        [id] if is(logs::Stepped::SIGNATURE) => {
            let (node, from, to) = logs::Stepped::abi_decode_data(data).ok()?;
            GovernanceEvent::Stepped {
                id,
                node: node.parse().ok()?,
                from: Role::from_number(from)?,
                to: Role::from_number(to)?,
            }
        }
        [id] if is(logs::Lapsed::SIGNATURE) => GovernanceEvent::Lapsed(id, logs::Lapsed::abi_decode_data(data).ok()?.0),
        [id] if is(logs::Recovered::SIGNATURE) => {
            GovernanceEvent::Recovered(id, logs::Recovered::abi_decode_data(data).ok()?.0)
        }
        [] if is(logs::LeaseGranted::SIGNATURE) => {
            let (node, until_ms) = logs::LeaseGranted::abi_decode_data(data).ok()?;
            let until = i64::try_from(until_ms)
                .ok()
                .and_then(|it| Timestamp::from_millisecond(it).ok());
            GovernanceEvent::LeaseGranted(node.parse().ok()?, until)
        }
        [] if is(logs::LeaseEnded::SIGNATURE) => {
            GovernanceEvent::LeaseEnded(logs::LeaseEnded::abi_decode_data(data).ok()?.0.parse().ok()?)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use althing_governance::abi;
    use serde_json::json;

    use super::*;

    #[test]
    fn malformed_logs_are_skipped() {
        let id = B256::repeat_byte(3);
        let why = "Expired".to_owned();
        let event = logs::Lapsed { id, why: why.clone() }.encode_log_data();
        let log = |data: Value| {
            json!({"blockNumber": "0x9", "logIndex": "0x1", "transactionHash": id,
            "blockTimestamp": "0x0", "address": abi::ADDRESS, "topics": event.topics(), "data": data})
        };
        let found = records(&json!([log(json!("0x01")), 7, log(json!(event.data))]));
        let found: Vec<_> = found
            .into_iter()
            .map(|it| (it.position.to_string(), it.event))
            .collect();
        assert_eq!(found, [("9-1".to_owned(), GovernanceEvent::Lapsed(id, why))]);
    }
}
