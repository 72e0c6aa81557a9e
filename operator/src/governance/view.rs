//! The state of a chain, as reported by a local node that is in sync.

use std::collections::BTreeMap;

use alloy_primitives::Bytes;
use althing_governance::{BlockTime, DecodeError, Governance, GovernanceLimits, abi};
use althing_types::GroupId;

use crate::name::{GroupName, NodeName};
use crate::plan::{GroupRole, NodeReport};

/// A group's governance after its newest block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainView {
    /// That block.
    pub now: BlockTime,
    /// Excludes expired votes.
    pub governance: Governance,
}

/// Why an answer of a node is no [`ChainView`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResponseError {
    /// The contract does not answer as it should.
    #[error(
        "the contract at {} answered {found} bytes that are not a governance state",
        abi::ADDRESS
    )]
    NoState {
        /// How many bytes.
        found: usize,
    },
    #[error("the node refused: {message}")]
    Refused {
        /// In its words.
        message: String,
    },
    /// Something else than an answer.
    #[error("the node answered {found}")]
    Other {
        /// The offending value, possibly truncated.
        found: String,
    },
    /// A newer node's state, or a spoilt one.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

impl ChainView {
    /// From the answer to [`abi::state`] after the block of this height and time (milliseconds since 1970).
    pub fn read(now: BlockTime, answer: &Bytes) -> Result<Self, ResponseError> {
        let state = abi::decode_state(answer).filter(|state| state.len() <= GovernanceLimits::BYTES);
        let governance = state.map(|state| Governance::decode(&state)).transpose()?;
        let governance = governance
            .filter(Governance::is_plausible)
            .ok_or(ResponseError::NoState { found: answer.len() })?;
        Ok(Self {
            now,
            governance: governance.as_of(now),
        })
    }
}

/// The own node that is asked about a group and is given its votes: the one in sync with the most blocks, a sealer before others. At block 0
/// a node that has yet to join is as high as the members, and they take no transactions from it.
pub fn best_source(reports: &BTreeMap<NodeName, NodeReport>, group: GroupId) -> Option<&NodeName> {
    let reported = reports.iter().filter_map(|(node, report)| {
        let group_report = report.groups.get(&group)?;
        (group_report.in_sync && group_report.halted.is_none()).then_some((
            group_report.height,
            group_report.role == Some(GroupRole::Sealer),
            node,
        ))
    });
    reported.max().map(|(_, _, node)| node)
}

/// Of what several nodes say about a group, that of the one with the most blocks.
pub fn keep_newest(views: &mut BTreeMap<GroupName, ChainView>, group: GroupName, reported: ChainView) {
    let known = views.get(&group).map(|known| known.now.height);
    if known.is_none_or(|height| height < reported.now.height) {
        views.insert(group, reported);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::GroupReport;

    #[test]
    fn sealer_is_asked_when_a_joining_node_is_as_high() {
        let group = GroupId::try_from(1).unwrap();
        let reports = [("founder", GroupRole::Sealer), ("joining", GroupRole::Observer)].map(|(name, role)| {
            let report = GroupReport {
                in_sync: true,
                role: Some(role),
                ..GroupReport::default()
            };
            let groups = BTreeMap::from([(group, report)]);
            (
                NodeName::new(name).unwrap(),
                NodeReport {
                    groups,
                    ..NodeReport::default()
                },
            )
        });
        assert_eq!(best_source(&reports.into(), group).unwrap().as_str(), "founder");
    }

    #[test]
    fn query_picks_highest_node_in_sync_and_not_halted() {
        let group = GroupId::try_from(1).unwrap();
        let report = |height, in_sync, halted: Option<&str>| NodeReport {
            groups: BTreeMap::from([(
                group,
                GroupReport {
                    height,
                    in_sync,
                    halted: halted.map(str::to_owned),
                    ..GroupReport::default()
                },
            )]),
            ..NodeReport::default()
        };
        let name = |name: &str| NodeName::new(name).unwrap();
        let mut reports = BTreeMap::from([
            (name("behind"), report(9, false, None)),
            (name("halted"), report(9, true, Some("the disk is full"))),
        ]);
        assert_eq!(best_source(&reports, group), None);
        reports.insert(name("a"), report(7, true, None));
        reports.insert(name("b"), report(8, true, None));
        assert_eq!(best_source(&reports, group), Some(&name("b")));
        assert_eq!(best_source(&reports, GroupId::try_from(2).unwrap()), None);
    }
}
