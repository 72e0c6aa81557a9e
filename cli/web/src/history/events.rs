//! Decodes the events of the governance contract and the transactions that cast votes. All data from nodes is treated
//! as untrusted. This module performs no I/O.

use alloy_primitives::Bytes;
use alloy_sol_types::{SolCall, SolEvent};
use althing_governance::fisco_abi::{self, Accounts, Committee, Configuration, Consensus, LifeCycle};
use althing_governance::{AccessRule, ChangeId, ChangeRequest, Role, abi, logs};
use althing_types::genesis::Cryptography;
use althing_types::permissions::Grantees;
use althing_types::{Address, B256, NodeId};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use crate::ledger::chain::Position;
use crate::ledger::logs::Entry;

/// A governance event, with the block, time and transaction in which it occurred.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) position: Position,
    pub(crate) time: Option<Timestamp>,
    pub(crate) transaction: B256,
    pub(crate) event: GovernanceEvent,
}

/// A decoded event of the governance contract. `Done` is omitted, because it always follows `Passed` or the last
/// `Stepped`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum GovernanceEvent {
    Voted(Address, ChangeId),
    /// An account withdrew its vote. The string is the vote's subject, as formatted by [`logs::subject_name`].
    Withdrawn(Address, String),
    Passed(ChangeId),
    Stepped {
        node: NodeId,
        from: Role,
        to: Role,
    },
    /// A governance change that had passed its vote was abandoned before it was completed. The string identifies the
    /// reason, such as `Expired`.
    Lapsed(ChangeId, String),
    /// Following a loss of quorum, the governance committee restarted the group with new sealers after the block at
    /// this height.
    Recovered(u64),
    LeaseGranted(NodeId, Option<Timestamp>),
    LeaseEnded(NodeId),
}

/// Returns the Keccak-256 and SM3 hashes of an event or function signature. A group uses one of them for its topics and
/// selectors.
pub(super) fn hashes(signature: &str) -> [B256; 2] {
    [Cryptography::Standard, Cryptography::Sm].map(|it| althing_planner::suite::of(it).hash_fn()(signature.as_bytes()))
}

pub(crate) fn quantity(value: &Value) -> Option<u64> {
    u64::from_str_radix(value.as_str()?.strip_prefix("0x")?, 16).ok()
}

fn bytes(value: &Value) -> Option<Vec<u8>> {
    Bytes::deserialize(value).ok().map(Vec::from)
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
pub(crate) fn records(logs: &Value) -> Vec<Record> {
    let record = |log| Record::of(&Entry::deserialize(log).ok()?);
    logs.as_array().into_iter().flatten().filter_map(record).collect()
}

fn event(topics: &[B256], data: &[u8]) -> Option<GovernanceEvent> {
    let (kind, indexed) = topics.split_first()?;
    let is = |signature| hashes(signature).contains(kind);
    Some(match *indexed {
        [account, id] if is(logs::Voted::SIGNATURE) => GovernanceEvent::Voted(Address::from_word(account), id),
        [id] if is(logs::Passed::SIGNATURE) => GovernanceEvent::Passed(id),
        [account] if is(logs::Withdrawn::SIGNATURE) => GovernanceEvent::Withdrawn(
            Address::from_word(account),
            logs::Withdrawn::abi_decode_data(data).ok()?.0,
        ),
        [_] if is(logs::Stepped::SIGNATURE) => {
            let (node, from, to) = logs::Stepped::abi_decode_data(data).ok()?;
            GovernanceEvent::Stepped {
                node: node.parse().ok()?,
                from: Role::from_number(from)?,
                to: Role::from_number(to)?,
            }
        }
        [id] if is(logs::Lapsed::SIGNATURE) => GovernanceEvent::Lapsed(id, logs::Lapsed::abi_decode_data(data).ok()?.0),
        [_] if is(logs::Recovered::SIGNATURE) => {
            GovernanceEvent::Recovered(logs::Recovered::abi_decode_data(data).ok()?.0)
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

/// Decodes the governance change that a transaction votes for from its input, since events identify a change only by
/// its hash.
///
/// Returns `None` unless the transaction calls a system contract directly, because the input of any other contract
/// proves nothing about the vote.
pub(super) fn request_of(transaction: &Value) -> Option<ChangeRequest> {
    use ChangeRequest::{Access, Config, Frozen, Operator, Permission, Threshold, Weight};
    let to = Address::deserialize(&transaction["to"]).ok()?;
    let input = bytes(&transaction["input"])?;
    let (selector, arguments) = input.split_at_checked(4)?;
    let role = |node: &str, role| Some(ChangeRequest::Role(node.parse().ok()?, role));
    let writer = |table: &str, account: &str| AccessRule::writer(table, account.parse().ok()?);
    macro_rules! calls {
        ($($address:path: $call:ty, $it:ident => $request:expr;)*) => {$(
            if to == $address && hashes(<$call>::SIGNATURE).iter().any(|hash| hash.starts_with(selector)) {
                let $it = <$call>::abi_decode_raw(arguments).ok()?;
                return Some($request);
            }
        )*};
    }
    calls! {
        abi::ADDRESS: abi::voteRoleCall, it => role(&it.node, Role::from_number(it.role)?)?;
        abi::ADDRESS: abi::voteWeightCall, it => Weight(it.account, it.weight);
        abi::ADDRESS: abi::voteThresholdCall, it => Threshold(it.percent);
        abi::ADDRESS: abi::voteSettingCall, it => Config(it.key, it.value);
        abi::ADDRESS: abi::voteOperatorCall, it => Operator(it.account, it.operator);
        abi::ADDRESS: abi::voteAccountCall, it => Frozen(it.account, it.frozen);
        abi::ADDRESS: abi::votePermissionCall, it => {
            let permission = it.permission.parse().ok()?;
            Permission(permission, Grantees::parse(permission, &it.entries).ok()?)
        };
        abi::ADDRESS: abi::voteAccessCall, it => Access(it.rule.parse().ok()?, it.isSet);
        fisco_abi::PERMISSION: fisco_abi::Permission::insertCall, it => Access(writer(&it.table, &it.account)?, true);
        fisco_abi::PERMISSION: fisco_abi::Permission::removeCall, it => Access(writer(&it.table, &it.account)?, false);
        fisco_abi::LIFE_CYCLE: LifeCycle::freezeCall, it => Access(AccessRule::frozen(it.target), true);
        fisco_abi::LIFE_CYCLE: LifeCycle::unfreezeCall, it => Access(AccessRule::frozen(it.target), false);
        fisco_abi::LIFE_CYCLE: LifeCycle::grantManagerCall, it => Access(AccessRule::manager(it.target, it.account), true);
        fisco_abi::LIFE_CYCLE: LifeCycle::revokeManagerCall, it => Access(AccessRule::manager(it.target, it.account), false);
        fisco_abi::SYSTEM_CONFIG: Configuration::setValueByKeyCall, it => Config(it.key, it.value);
        fisco_abi::CONSENSUS: Consensus::addSealerCall, it => role(&it.node, Role::Sealer)?;
        fisco_abi::CONSENSUS: Consensus::addObserverCall, it => role(&it.node, Role::Observer)?;
        fisco_abi::CONSENSUS: Consensus::removeCall, it => role(&it.node, Role::Free)?;
        fisco_abi::CHAIN_GOVERNANCE: Committee::grantCommitteeMemberCall, it => Weight(it.user, fisco_abi::FIRST_WEIGHT);
        fisco_abi::CHAIN_GOVERNANCE: Committee::revokeCommitteeMemberCall, it => Weight(it.user, 0);
        fisco_abi::CHAIN_GOVERNANCE: Committee::updateCommitteeMemberWeightCall, it => Weight(it.user, it.weight.try_into().ok()?);
        fisco_abi::CHAIN_GOVERNANCE: Committee::updateThresholdCall, it => Threshold(it.threshold.try_into().ok()?);
        fisco_abi::CHAIN_GOVERNANCE: Accounts::grantOperatorCall, it => Operator(it.user, true);
        fisco_abi::CHAIN_GOVERNANCE: Accounts::revokeOperatorCall, it => Operator(it.user, false);
        fisco_abi::CHAIN_GOVERNANCE: Accounts::freezeAccountCall, it => Frozen(it.account, true);
        fisco_abi::CHAIN_GOVERNANCE: Accounts::unfreezeAccountCall, it => Frozen(it.account, false);
    }
    None
}

#[cfg(test)]
mod tests {
    use althing_governance::{Ballot, SeenBlock};
    use serde_json::json;

    use super::*;

    #[test]
    fn votes_are_named_in_both_editions_if_called_directly() {
        let node = NodeId::new([7; 64]);
        let request = ChangeRequest::Role(node, Role::Observer);
        let number = 1;
        let force = false;
        let own = abi::vote(
            &Ballot {
                request: request.clone(),
                number,
                force,
            },
            SeenBlock {
                height: 0,
                hash: B256::ZERO,
            },
        );
        let read = |to: Address, input: &[u8]| request_of(&json!({"to": to, "input": Bytes::copy_from_slice(input)}));
        assert_eq!(read(abi::ADDRESS, &own), Some(request.clone()));
        assert_eq!(read(Address::repeat_byte(1), &own), None);
        assert_eq!(read(abi::ADDRESS, &own[..40]), None);

        let mut fiscos = Consensus::addObserverCall { node: node.to_string() }.abi_encode();
        fiscos[..4].copy_from_slice(&hashes(Consensus::addObserverCall::SIGNATURE)[1][..4]);
        assert_eq!(read(fisco_abi::CONSENSUS, &fiscos), Some(request));
    }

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
