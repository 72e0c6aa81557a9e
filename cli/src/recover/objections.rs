//! Finds the reasons not to create or sign a quorum-recovery document without `--force`: the group needs no recovery,
//! later blocks may exist, or the named sealers cannot vote. This module performs no I/O.

use althing_types::recovery::parse_recovery;
use althing_types::{FaultModel, Recovery};

use crate::status::{GroupState, MemberState, NamespaceStatus, NodeHealth, Unreachable};

/// Lists the reasons why it is unnecessary or unsafe to restart a group from the block and with the sealers that
/// `document` names. The list is empty if there are none. `is_restored` says that the user has restored the ledgers from
/// backups, and `may_be_empty` that they allow a start at block 0 if no block is known to have existed.
pub(super) fn of(
    status: &NamespaceStatus,
    document: &Recovery,
    fault_model: FaultModel,
    is_restored: bool,
    may_be_empty: bool,
) -> Vec<String> {
    let id = document.group;
    let mut objections = Vec::new();
    let has_quorum = |group: &GroupState| group.live.len() >= group.quorum && !group.stalled;
    if status.group(id).is_some_and(has_quorum) {
        objections.push(format!(
            "group {id} needs no recovery: a quorum of its sealers is live. Change its sealers by vote (docs/guides/members.md); \
             if it is stalled all the same, add --force"
        ));
    }
    for (node, member) in status.hosts(id) {
        if node
            .unreachable
            .as_ref()
            .is_some_and(|why| !matches!(why, Unreachable::Stopped(_)))
        {
            objections.push(format!(
                "Node {} does not report its status, so its backups and its checkpoint cannot be checked; try again, or add --force",
                node.name
            ));
        }
        if member.history.as_ref().is_some_and(|it| it.unconfirmed) && member.height == Some(document.height) {
            objections.push(format!(
                "the sealers have changed between block {} of Node {} and its checkpoint, so former sealers could have forged that ledger. Confirm \
                 the hash {} with the other agencies, and then add --force",
                document.height, node.name, document.block
            ));
        }
        let saved = member.backup.as_ref().and_then(|backup| backup.missing_height);
        if let Some(saved) = saved.filter(|saved| *saved > document.height) {
            objections.push(format!(
                "the backups of Node {} reach block {saved}, and this recovery would give up all after block {}. Give the node an empty \
                 disk again, so that it restores them (docs/guides/disaster-recovery.md); to give them up, add --force",
                node.name, document.height
            ));
        }
    }
    objections.extend(lost_blocks(status, document, is_restored, may_be_empty));
    objections.extend(lack_of_voters(status, document, fault_model));
    objections
}

/// Returns how many blocks above the genesis block `document` keeps.
pub(super) fn kept_blocks(status: &NamespaceStatus, document: &Recovery) -> u64 {
    let genesis_height = status.group(document.group).map_or(0, |it| it.genesis_height);
    document.height.saturating_sub(genesis_height)
}

/// Explains why `document`, which keeps this many `blocks`, cannot start a new group without some of its founders, or
/// returns `None` if it can.
pub(super) fn to_new_group(document: &Recovery, blocks: u64, fault_model: FaultModel) -> Option<String> {
    if blocks > 0 {
        return Some(format!(
            "group {} is not new, because it has {blocks} blocks; leave out --new-group",
            document.group
        ));
    }
    // No sealer of a group that has not begun votes, unless the document lists its incarnation.
    let quorum = fault_model.quorum(document.sealers.len());
    (document.incarnations.len() < quorum).then(|| {
        format!(
            "the document lets only {} of its {} sealers vote, and a block needs {quorum}. Ask the other agencies for the \
             --incarnation options that their doctor prints, and create the document with them",
            document.incarnations.len(),
            document.sealers.len()
        )
    })
}

/// Returns the highest block that is known to have existed and that `document` would abandon, or `None` if there is none.
/// The sources are the nodes' checkpoints, their records of backups, and the recovery in the Group's manifest.
pub(super) fn later_height(status: &NamespaceStatus, document: &Recovery) -> Option<u64> {
    let known = status.known_height(document.group, &document.earlier);
    let recoveries = status
        .manifests
        .iter()
        .flat_map(|it| it.groups.values())
        .filter_map(|group| parse_recovery("spec.recovery", group.spec.recovery.as_deref()?).ok())
        .filter(|it| it.genesis == document.genesis && it.earlier.starts_with(&document.earlier))
        .map(|it| it.height);
    let heights = recoveries.chain(known);
    heights.filter(|height| *height > document.height).max()
}

/// Lists the objections that apply if the running nodes have lost blocks or disks.
fn lost_blocks(status: &NamespaceStatus, document: &Recovery, is_restored: bool, may_be_empty: bool) -> Vec<String> {
    let id = document.group;
    let known = later_height(status, document);
    let has_new_disks = is_restored || !document.incarnations.is_empty();
    let mut objections = Vec::new();
    // Every record of the group's height can be lost together with its blocks, so the absence of one proves nothing.
    if kept_blocks(status, document) == 0 && (known.is_some() || !may_be_empty) {
        let evidence = known.map(|known| format!(", and it has reached at least block {known}"));
        objections.push(format!(
            "this recovery would restart group {id} empty at block {}, which discards every transaction that it has ever had{}. Start \
             or connect a member that has the blocks, or restore them from a backup (docs/guides/disaster-recovery.md); if no copy is \
             left anywhere, add --force{}",
            document.height,
            evidence.unwrap_or_default(),
            if known.is_none() && !is_restored {
                ". If the group has never had a block, add --new-group"
            } else {
                ""
            }
        ));
    } else if !has_new_disks && let Some(known) = known {
        // After a restore this is only a warning, because a backup is usually older than the checkpoint.
        objections.push(format!(
            "group {id} has reached at least block {known}, and this recovery would give up all after block {}. Start or connect a member \
             that has them. If the ledgers come from backups, create the document with --restored; otherwise, to give up those blocks, \
             add --force",
            document.height
        ));
    }
    // While the running nodes have their ledgers, the stopped ones are the lost sealers that the recovery replaces.
    if known.is_none() && !has_new_disks && kept_blocks(status, document) > 0 {
        return objections;
    }
    for (node, member) in status.members(id) {
        if member.height.is_none() && (member.is_hosted() || node.state == NodeHealth::Suspended) {
            objections.push(format!(
                "Node {} does not run group {id} now, and may have blocks after block {}. Start it or wait for it; to give up those \
                 blocks, add --force",
                node.name, document.height
            ));
        }
    }
    objections
}

/// Explains why the sealers that `document` names could not form a quorum, or returns `None` if they could.
fn lack_of_voters(status: &NamespaceStatus, document: &Recovery, fault_model: FaultModel) -> Option<String> {
    let named = &document.sealers;
    let quorum = fault_model.quorum(named.len());
    let will_vote = |it: &MemberState| {
        it.can_vote()
            || it
                .incarnation
                .is_some_and(|incarnation| document.incarnations.contains(&incarnation))
    };
    let non_voters: Vec<&str> = status
        .own_nodes()
        .filter(|node| node.node_id.is_some_and(|it| named.contains(&it)))
        .filter(|node| !node.member(document.group).is_some_and(will_vote))
        .map(|node| node.name.as_str())
        .collect();
    if named.len().saturating_sub(non_voters.len()) >= quorum {
        return None;
    }
    let is_new = kept_blocks(status, document) == 0 && later_height(status, document).is_none();
    let own = status
        .hosts(document.group)
        .filter(|(node, _)| non_voters.contains(&node.name.as_str()));
    let missing: String = own
        .filter_map(|(_, it)| Some(format!(" --incarnation {}", it.incarnation?)))
        .collect();
    if is_new && !document.incarnations.is_empty() && !missing.is_empty() {
        return Some(format!(
            "the document does not let {} vote, because it lacks their incarnations or has wrong ones. Have it created again with{missing}",
            non_voters.join(", ")
        ));
    }
    Some(format!(
        "these sealers cannot make a block: {} of the {} must vote, and {} cannot ({} doctor says why). A node that has lost its votes \
         abstains after a recovery too, unless the document lists its incarnation (an id in `status -o json`): create the document with \
         --restored for your nodes, and --incarnation for those of other agencies. If these sealers will be able to vote when the recovery \
         takes effect, add --force",
        quorum,
        named.len(),
        non_voters.join(", "),
        status.platform.program()
    ))
}

#[cfg(test)]
mod tests {
    use althing_types::backup::{BackupStatus, GoodBackup};

    use super::*;
    use crate::testing::status::{TestNode, document, node, status_of};

    /// Returns whether an objection to restarting with the sealer `a` from `height` contains `words`.
    fn objects(status: &NamespaceStatus, height: u64, is_restored: bool, words: &str) -> bool {
        let found = of(
            status,
            &document(height, &["a"]),
            FaultModel::Byzantine,
            is_restored,
            false,
        );
        found.iter().any(|it| it.contains(words))
    }

    fn with_checkpoint_at_9(height: u64) -> TestNode {
        node("a", Some(height), &["a", "b"]).with_checkpoint(9)
    }

    #[test]
    fn member_that_runs_without_reporting_its_status_is_an_objection() {
        let mut status = status_of(vec![node("a", None, &[])]);
        for (why, expected) in [
            (Unreachable::Stopped(String::new()), false),
            (Unreachable::NoAnswer(String::new()), true),
        ] {
            status.nodes[0].unreachable = Some(why);
            assert_eq!(objects(&status, 7, false, "does not report its status"), expected);
        }
    }

    #[test]
    fn restart_at_block_0_is_an_objection_even_without_a_record_of_blocks() {
        let words = "empty at block 0";
        let without_record = status_of(vec![node("a", Some(0), &["a"])]);
        for is_restored in [false, true] {
            assert!(objects(&without_record, 0, is_restored, words));
        }
        let with_record = status_of(vec![with_checkpoint_at_9(0)]);
        for (status, expected) in [(without_record, false), (with_record, true)] {
            let found = of(&status, &document(0, &["a"]), FaultModel::Byzantine, true, true);
            assert_eq!(found.iter().any(|it| it.contains(words)), expected);
        }
    }

    #[test]
    fn new_group_has_no_block_and_needs_the_incarnations_of_a_quorum() {
        let objection = |height, incarnations| {
            let mut document = document(height, &["a", "b"]);
            document.incarnations = (0..incarnations).map(althing_types::B256::repeat_byte).collect();
            to_new_group(&document, document.height, FaultModel::Byzantine).unwrap_or_default()
        };
        assert_eq!(objection(0, 2), "");
        assert!(objection(0, 1).contains("only 1 of its 2 sealers"));
        assert!(objection(3, 2).contains("is not new"));
    }

    #[test]
    fn record_of_later_blocks_is_an_objection_unless_ledgers_were_restored() {
        let words = "has reached at least block 9";
        let mut backed_up = status_of(vec![node("a", Some(5), &["a", "b"])]);
        backed_up.nodes[0].groups[0].backup = Some(BackupStatus {
            last_good: Some(GoodBackup { taken_at: 0, height: 9 }),
            ..BackupStatus::default()
        });
        for status in [backed_up, status_of(vec![with_checkpoint_at_9(5)])] {
            assert!(objects(&status, 5, false, words));
            assert!(!objects(&status, 5, true, words));
            assert_eq!(later_height(&status, &document(5, &["a"])), Some(9));
            assert_eq!(later_height(&status, &document(9, &["a"])), None);
        }
    }

    #[test]
    fn stopped_or_suspended_member_is_an_objection_only_if_blocks_were_lost() {
        let words = "Node b does not run group 1";
        for state in [NodeHealth::Stopped, NodeHealth::Suspended] {
            let status_at = |height| {
                let mut status = status_of(vec![with_checkpoint_at_9(height), node("b", None, &[])]);
                status.nodes[1].state = state;
                status.nodes[1].groups[0].declared = state == NodeHealth::Stopped;
                status
            };
            assert!(objects(&status_at(5), 5, false, words));
            assert!(objects(&status_at(9), 9, true, words));
            assert!(!objects(&status_at(9), 9, false, words));
        }
    }
}
