//! Finds the reasons not to create or sign a quorum-recovery document without `--force`: the group needs no recovery,
//! later blocks may exist, or the named sealers cannot vote. This module performs no I/O.

use althing_types::{FaultModel, Recovery};

use crate::status::{GroupState, MemberState, NamespaceStatus, NodeHealth, Unreachable};

/// Lists the reasons why it is unnecessary or unsafe to restart a group from the block and with the sealers that
/// `document` names. The list is empty if there are none. `is_restored` says that the user has restored the ledgers from
/// backups.
pub(super) fn of(
    status: &NamespaceStatus,
    document: &Recovery,
    fault_model: FaultModel,
    is_restored: bool,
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
    objections.extend(lost_blocks(status, document, is_restored));
    objections.extend(lack_of_voters(status, document, fault_model));
    objections
}

/// Returns the height of the highest local checkpoint that `document` would abandon, or `None` if there is none.
pub(super) fn later_checkpoint(status: &NamespaceStatus, document: &Recovery) -> Option<u64> {
    status
        .trusted_checkpoints(document.group)
        .filter(|it| it.height > document.height && !it.is_abandoned_by(&document.earlier))
        .map(|it| it.height)
        .max()
}

/// Lists the objections that apply if the running nodes have lost blocks or disks.
fn lost_blocks(status: &NamespaceStatus, document: &Recovery, is_restored: bool) -> Vec<String> {
    let id = document.group;
    let known = later_checkpoint(status, document);
    let mut objections = Vec::new();
    // A backup is often older than the checkpoint, so only the loss of every block is an objection by itself.
    if let Some(known) = known.filter(|_| document.height == 0) {
        objections.push(format!(
            "a checkpoint shows that group {id} has had at least {known} blocks, and this recovery would restart it empty at block 0. \
             Start or connect a member that has the blocks, or restore them from a backup (docs/guides/disaster-recovery.md); if no \
             copy is left anywhere, add --force"
        ));
    }
    // While the running nodes have their ledgers, the stopped ones are the lost sealers that the recovery replaces.
    if known.is_none() && !is_restored && document.incarnations.is_empty() {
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
    use althing_types::{B256, Checkpoint, SealerSet};

    use super::*;
    use crate::testing::status::{TestNode, document, id, node, status_of};

    /// Returns whether an objection to restarting with the sealer `a` from `height` contains `words`.
    fn objects(status: &NamespaceStatus, height: u64, is_restored: bool, words: &str) -> bool {
        let found = of(status, &document(height, &["a"]), FaultModel::Byzantine, is_restored);
        found.iter().any(|it| it.contains(words))
    }

    fn with_checkpoint_at_9(height: u64) -> TestNode {
        let checkpoint = Checkpoint {
            height: 9,
            hash: B256::ZERO,
            unix_ms: 0,
            sealers: SealerSet::new(vec![id("a")]),
            recoveries: vec![],
        };
        node("a", Some(height), &["a", "b"]).with(|it| it.history.trusted_checkpoint = Some(checkpoint))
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
    fn checkpoint_is_an_objection_only_to_a_restart_at_block_0() {
        let words = "has had at least 9 blocks";
        assert!(objects(&status_of(vec![with_checkpoint_at_9(0)]), 0, true, words));

        let restored = status_of(vec![with_checkpoint_at_9(5)]);
        assert!(!objects(&restored, 5, true, words));
        assert_eq!(later_checkpoint(&restored, &document(5, &["a"])), Some(9));
        assert_eq!(later_checkpoint(&restored, &document(9, &["a"])), None);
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
