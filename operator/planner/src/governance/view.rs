//! The state of a chain, as reported by local nodes that are in sync.

use std::collections::BTreeMap;

use alloy_primitives::Bytes;
use althing_governance::{BlockTime, DecodeError, Governance, GovernanceLimits, abi};
use althing_types::status::{GroupRole, NodeStatus};
use althing_types::{B256, GroupId};

use crate::name::{GroupName, NodeName};

/// A group's governance state as of its newest block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainView {
    /// The height and timestamp of the block at which the state was read.
    pub now: BlockTime,
    /// The hash of that block.
    pub hash: B256,
    /// The governance state, with expired votes removed.
    pub governance: Governance,
}

/// The reason why a node's response to a governance request cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResponseError {
    /// The governance contract returned data that is not a plausible governance state.
    #[error(
        "the contract at {} answered {found} bytes that are not a governance state",
        abi::ADDRESS
    )]
    NoState {
        /// The length of the returned data, in bytes.
        found: usize,
    },
    #[error("the node refused: {message}")]
    Refused {
        /// The node's error message.
        message: String,
    },
    /// The response does not have the expected structure.
    #[error("the node answered {found}")]
    Other {
        /// The offending value, possibly truncated.
        found: String,
    },
    /// The governance state cannot be decoded, because it is corrupt or comes from a newer node version.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

impl ChainView {
    /// Decodes the result of the contract call [`abi::state`], made at the block `now` with this `hash`. Fails if it
    /// is too large, malformed or implausible.
    pub fn read(now: BlockTime, hash: B256, answer: &Bytes) -> Result<Self, ResponseError> {
        let state = abi::decode_state(answer).filter(|state| state.len() <= GovernanceLimits::BYTES);
        let governance = state.map(|state| Governance::decode(&state)).transpose()?;
        let governance = governance
            .filter(Governance::is_plausible)
            .ok_or(ResponseError::NoState { found: answer.len() })?;
        Ok(Self {
            now,
            hash,
            governance: governance.as_of(now),
        })
    }
}

/// Returns the local nodes through which to query a group and submit votes: those that are in sync, starting with the
/// one that claims the most blocks. [`Witnesses`](super::Witnesses) decides which of their answers to believe.
///
/// Sealers win ties. At block 0, a node that has not yet joined has the same height as the members, but they accept no
/// transactions from it.
pub fn sources(reports: &BTreeMap<NodeName, NodeStatus>, group: GroupId) -> Vec<&NodeName> {
    let reported = reports.iter().filter_map(|(node, report)| {
        let group_report = report.groups.get(&group)?;
        (group_report.in_sync && group_report.halted.is_none()).then_some((
            group_report.height,
            group_report.role == Some(GroupRole::Sealer),
            node,
        ))
    });
    let mut reported: Vec<_> = reported.collect();
    reported.sort_unstable();
    reported.into_iter().rev().map(|(_, _, node)| node).collect()
}

/// Returns whether local nodes run `group`, and none of them is a member according to its own ledger. Such nodes get no blocks,
/// so their state may be long out of date, and the members accept no transaction from them.
pub fn is_outside(reports: &BTreeMap<NodeName, NodeStatus>, group: GroupId) -> bool {
    let mut roles = reports
        .values()
        .filter_map(|it| Some(it.groups.get(&group)?.role))
        .peekable();
    roles.peek().is_some() && roles.all(|it| matches!(it, Some(GroupRole::Joining | GroupRole::Removed)))
}

/// Explains why an agency with a seat cannot vote while its nodes are [outside](is_outside) the group, at this `height`.
pub fn cannot_vote_from_outside(height: u64) -> String {
    format!(
        "none of your running nodes is a member, so you cannot vote, and you know the group only up to block {height}. Declare your new \
         node an Observer in spec.agreed.members, and ask the other members to vote for that; their command approvals lists your request"
    )
}

/// Stores `reported` as the state of `group`, unless `views` already has a state from the same or a later block.
///
/// This believes any node, so it suits only nodes on one machine, which can read each other's keys anyway.
pub fn keep_newest(views: &mut BTreeMap<GroupName, ChainView>, group: GroupName, reported: ChainView) {
    let known = views.get(&group).map(|known| known.now.height);
    if known.is_none_or(|height| height < reported.now.height) {
        views.insert(group, reported);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_types::status::GroupStatus;

    #[test]
    fn sealer_is_asked_when_a_joining_node_is_as_high() {
        let group = GroupId::try_from(1).unwrap();
        let reports = [("founder", GroupRole::Sealer), ("joining", GroupRole::Observer)].map(|(name, role)| {
            let report = GroupStatus {
                in_sync: true,
                role: Some(role),
                ..GroupStatus::default()
            };
            let groups = BTreeMap::from([(group, report)]);
            (
                NodeName::new(name).unwrap(),
                NodeStatus {
                    groups,
                    ..NodeStatus::default()
                },
            )
        });
        assert_eq!(sources(&reports.into(), group)[0].as_str(), "founder");
    }

    #[test]
    fn query_picks_highest_node_in_sync_and_not_halted() {
        let group = GroupId::try_from(1).unwrap();
        let report = |height, in_sync, halted: Option<&str>| NodeStatus {
            groups: BTreeMap::from([(
                group,
                GroupStatus {
                    height,
                    in_sync,
                    halted: halted.map(str::to_owned),
                    ..GroupStatus::default()
                },
            )]),
            ..NodeStatus::default()
        };
        let name = |name: &str| NodeName::new(name).unwrap();
        let mut reports = BTreeMap::from([
            (name("behind"), report(9, false, None)),
            (name("halted"), report(9, true, Some("the disk is full"))),
        ]);
        assert!(sources(&reports, group).is_empty());
        reports.insert(name("a"), report(7, true, None));
        reports.insert(name("b"), report(8, true, None));
        assert_eq!(sources(&reports, group), [&name("b"), &name("a")]);
        assert!(sources(&reports, GroupId::try_from(2).unwrap()).is_empty());
    }
}
