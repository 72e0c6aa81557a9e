//! Describes what forcing a revocation list costs: the sealers that it disconnects, and the groups that lose their quorum.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::NodeId;

use super::revocations::Sealer;
use crate::genesis::GenesisDocument;
use crate::health::status::abridge_list;
use crate::kinds::Context;
use crate::name::GroupName;

/// The sealers that a change of the blacklist disconnects, and the state of their groups afterwards.
pub(super) struct Cost {
    sealers: Vec<String>,
    /// The affected groups, beginning with those that lose their quorum.
    groups: Vec<Remainder>,
}

/// The number of sealers that stay connected in a group.
struct Remainder {
    group: GroupName,
    connected: usize,
    all: usize,
    quorum: usize,
}

impl Cost {
    /// Computes the cost of disconnecting the sealers in `after`, of which those in `before` are disconnected anyway.
    /// Returns `None` if there is no further one. Sealers that are merely down count as connected.
    pub(super) fn of(
        ctx: &Context<'_>,
        sealers: &BTreeMap<NodeId, Sealer>,
        before: &BTreeSet<NodeId>,
        after: &BTreeSet<NodeId>,
    ) -> Option<Self> {
        let lost: Vec<_> = after.difference(before).filter_map(|id| sealers.get(id)).collect();
        let affected: BTreeSet<_> = lost.iter().flat_map(|sealer| &sealer.groups).collect();
        let remainder = |group: &GroupName| {
            let recorded = GenesisDocument::recorded(ctx.observed.groups.genesis.get(group)?).ok()?;
            let members = sealers.iter().filter(|(_, sealer)| sealer.groups.contains(group));
            let all = members.clone().count();
            Some(Remainder {
                group: group.clone(),
                connected: members.filter(|(id, _)| !after.contains(*id)).count(),
                all,
                quorum: recorded.genesis.consensus.kind.fault_model().quorum(all),
            })
        };
        let mut groups: Vec<_> = affected.into_iter().filter_map(remainder).collect();
        groups.sort_by_key(Remainder::has_quorum);
        let mut names: Vec<_> = lost.iter().map(|sealer| sealer.name.clone()).collect();
        names.sort();
        (!names.is_empty()).then_some(Self { sealers: names, groups })
    }

    /// Describes the cost before the list with this `sequence` is forced.
    pub(super) fn as_forecast(&self, sequence: i64) -> String {
        format!(
            "spec.forceRevocations: {sequence} would disconnect {}",
            self.describe("would keep", "would lose")
        )
    }

    /// Describes the cost while the list is forced.
    pub(super) fn as_fact(&self) -> String {
        format!(
            "spec.forceRevocations disconnects {}; vote those sealers out, or remove the field to reconnect them",
            self.describe("keeps", "loses")
        )
    }

    fn describe(&self, keeps: &str, loses: &str) -> String {
        let groups = self.groups.iter().map(|it| {
            format!(
                "{} {} its quorum, with {} of {} sealers left and {} needed",
                it.group,
                if it.has_quorum() { keeps } else { loses },
                it.connected,
                it.all,
                it.quorum
            )
        });
        let mut parts = vec![abridge_list(self.sealers.iter()).join(", ")];
        parts.extend(abridge_list(groups));
        parts.join("; ")
    }
}

impl Remainder {
    const fn has_quorum(&self) -> bool {
        self.connected >= self.quorum
    }
}
