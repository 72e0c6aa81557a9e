//! The moment from which a sealer may propose or change rounds in a new group (spec/ledger.md 3, ADR 0007).

use std::collections::BTreeMap;

use althing_types::{FaultModel, NodeId};

use super::{Local, Status};

/// Whether this node has begun, or a quorum has recorded that it does not abstain.
///
/// A sealer that signs stops being a witness that the group is new. If fewer than a quorum knew that by then, the others would abstain from
/// blocks that cannot be made without them. A peer's word that it has begun does not count, because one liar could give it.
pub(super) fn may_begin(own: &NodeId, local: &Local, statuses: &BTreeMap<NodeId, Status>, model: FaultModel) -> bool {
    let votes = |sealer: &&NodeId| {
        if *sealer == own {
            return local.abstaining_through.is_none();
        }
        statuses.get(*sealer).is_some_and(|it| it.abstains_through == 0)
    };
    local.has_begun() || local.voters.as_slice().iter().filter(votes).count() >= model.quorum(local.voters.len())
}
