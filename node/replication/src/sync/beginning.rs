//! Decides when a sealer of a new group may first propose a block or change rounds (spec/ledger.md 3, ADR 0007).

use std::collections::BTreeMap;

use althing_types::{FaultModel, NodeId};

use super::{Local, Status};

/// Returns whether this node may start producing blocks: it already has a vote or a block, or a quorum of sealers
/// reports being free to vote.
///
/// A sealer with an empty vote log may have lost votes, so it waits until enough peers report that they have never
/// signed, or a new block is committed. If signing began before a quorum had those reports, the rest would wait for a
/// block that cannot be made without them. A peer's claim that it has already voted does not count, because a single
/// liar could make it.
pub(super) fn may_begin(own: &NodeId, local: &Local, statuses: &BTreeMap<NodeId, Status>, model: FaultModel) -> bool {
    let votes = |sealer: &&NodeId| {
        if *sealer == own {
            return local.abstaining_through.is_none();
        }
        statuses.get(*sealer).is_some_and(|it| it.abstains_through == 0)
    };
    local.has_begun() || local.voters.as_slice().iter().filter(votes).count() >= model.quorum(local.voters.len())
}
