//! Detects forked and stalled groups from the reports of local nodes. The findings affect only statuses, and not the
//! decisions on restarts and votes.

use althing_types::status::{GroupStatus, silent_sealers};

use super::StatusContext;
use crate::health::status::{NotReadyCause, Reason, abridge_list};
use crate::name::NodeName;
use crate::restarts::GroupSnapshot;

impl StatusContext<'_> {
    pub(super) fn fork(&self, group: &GroupSnapshot) -> Option<NotReadyCause> {
        let forked = self
            .reports_on(group)
            .filter_map(|(node, it)| Some((node, it.forked_at?)));
        let (nodes, heights): (Vec<_>, Vec<_>) = forked.unzip();
        let text = format!(
            "two blocks are certified at height {}; the evidence is on {}. Vote no sealer out, and follow docs/guides/quorum-recovery.md",
            heights.into_iter().min()?,
            abridge_list(nodes.into_iter()).join(", ")
        );
        Some(NotReadyCause::new(Reason::Forked, text))
    }

    /// Returns a finding if the group is stalled: transactions are waiting, but no block is produced. Only the nodes at
    /// the greatest height count, because a disconnected node sees no new blocks either.
    pub(super) fn standstill(&self, group: &GroupSnapshot) -> Option<NotReadyCause> {
        let height = self.reports_on(group).map(|(_, it)| it.height).max()?;
        let mut newest = self.reports_on(group).filter(|(_, it)| it.height == height);
        newest.any(|(_, it)| it.stalled && it.takes_part()).then(|| {
            let text = format!("it is stalled: transactions wait, and no block follows block {height}, although enough sealers are live{}", self.silent_note(group));
            NotReadyCause::new(Reason::ConsensusStalled, text)
        })
    }

    /// Returns a finding if the member with the most blocks has not loaded the group's genesis snapshot.
    pub(super) fn loading(&self, group: &GroupSnapshot) -> Option<NotReadyCause> {
        let progress = crate::health::status::snapshot_progress(
            self.reports_on(group)
                .map(|(_, it)| (Some(it.height), it.loading.as_deref())),
        )?;
        Some(NotReadyCause::new(Reason::SnapshotNotLoaded, progress.to_owned()))
    }

    /// Names the sealers that the group is waiting for, as text to append to a message. The text is empty if the nodes
    /// report none.
    pub(super) fn silent_note(&self, group: &GroupSnapshot) -> String {
        let silent = silent_sealers(self.reports_on(group).map(|(_, it)| it));
        let note = self.outcomes.names().silent_note(&silent, &self.outcomes.owners());
        note.map(|note| format!("; {note}")).unwrap_or_default()
    }

    /// Returns the group's status as reported by each running local member that has the right genesis.
    fn reports_on<'s>(&'s self, group: &'s GroupSnapshot) -> impl Iterator<Item = (&'s NodeName, &'s GroupStatus)> {
        let members = group.members.iter();
        let members = members.filter(|node| !group.genesis_mismatches.contains_key(*node));
        members.filter_map(|node| Some((node, self.current_report(node)?.groups.get(&group.id)?)))
    }
}
