//! Decides what a group needs in order to produce blocks again after its namespace was restored. This module performs no
//! I/O.
//!
//! Sealers (validators) with new disks abstain until the committee signs a recovery document. `kubectl althing namespace restore
//! --recover` signs it only if nobody can have a later block: every member is in this namespace, and has opened its ledger.

use althing_crds::v1alpha1::MemberRole;
use althing_planner::health::status::ObjectRef;
use althing_types::recovery::parse_recovery;
use althing_types::{NodeId, Recovery};

use crate::status::{ChainRole, GroupState, NamespaceStatus, NodeState, Phase};

/// The next step for one group.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// A quorum of the sealers votes.
    Running,
    /// The group has members outside this namespace, which may have later blocks.
    Shared,
    /// Nothing can be decided yet, for this reason.
    Wait(String),
    /// No member has restored a block, and nothing shows that there was one. Starting at block 0 is the user's decision.
    Empty,
    /// The user has to recover the group, for this reason.
    Refuse(&'static str),
    /// These agencies can sign a recovery that keeps these sealers.
    Recover {
        sealers: Vec<String>,
        agencies: Vec<String>,
    },
}

/// Returns the next step for `group`. `installed` is its `spec.recovery`. `may_be_empty` is the user's decision that
/// it starts at block 0 if no block was restored.
pub fn next_step(status: &NamespaceStatus, group: &GroupState, installed: Option<&str>, may_be_empty: bool) -> Step {
    let is_external = |node: &NodeState| {
        let manifest = status.manifests.as_ref().and_then(|it| it.nodes.get(&node.name));
        manifest.is_some_and(|it| it.spec.external.is_some())
    };
    if status.members(group.id).any(|(node, _)| is_external(node)) {
        return Step::Shared;
    }
    if let Some(reason) = missing_ledger(status, group) {
        return Step::Wait(reason);
    }
    let is_local = |id: &NodeId| status.own_nodes().any(|node| node.node_id == Some(*id));
    if !group.sealers.iter().chain(&group.observers).all(is_local) {
        // A ledger without blocks knows only the founders, some of which may have left long ago.
        return Step::Refuse(if group.sealed_blocks() == Some(0) {
            "no block was restored, and one of its founding members is not among your Nodes. If no copy of its blocks is left, \
             recover it by hand with the remaining founding sealers, which are the only ones that block 0 knows"
        } else {
            "a member is not among your Nodes, and may have later blocks"
        });
    }
    let installed = installed.and_then(|text| parse_recovery("spec.recovery", text).ok());
    step_of_local_group(status, group, installed.as_ref(), may_be_empty)
}

/// Describes a member that may still bring later blocks, or returns `None` if all have opened their ledgers.
fn missing_ledger(status: &NamespaceStatus, group: &GroupState) -> Option<String> {
    let agreed = group.name.as_ref().and_then(|name| status.index.agreed.get(name));
    for member in agreed.into_iter().flat_map(|it| it.latest_members()) {
        if member.role != MemberRole::Free && !status.nodes.iter().any(|it| it.name.as_str() == member.node) {
            return Some(format!("Node {} is not applied", member.node));
        }
    }
    if let Some((node, member)) = status.members(group.id).find(|(_, it)| it.height.is_none()) {
        let object = ObjectRef::Node(node.name.clone());
        let recorded = status.objects.iter().find(|it| it.object == object);
        let obstacle = recorded.filter(|it| it.state.state == Phase::Stalled);
        let obstacle = obstacle.and_then(|it| it.state.message.as_deref());
        let state = obstacle.or(member.message.as_deref());
        let state = state.unwrap_or("it has not opened its ledger");
        return Some(format!("Node {}: {state}", node.name));
    }
    group.height.is_none().then(|| "no node runs it".to_owned())
}

/// Returns the next step for a group whose members are all local, and have all opened their ledgers.
fn step_of_local_group(
    status: &NamespaceStatus,
    group: &GroupState,
    installed: Option<&Recovery>,
    may_be_empty: bool,
) -> Step {
    let sealers = || status.members(group.id).filter(|(_, it)| it.role == ChainRole::Sealer);
    let is_pending = installed.is_some_and(|it| Some(it.height) >= group.height);
    let abstaining = sealers()
        .filter_map(|(_, it)| it.incarnation)
        .filter(|incarnation| installed.is_none_or(|it| !it.incarnations.contains(incarnation)))
        .count();
    if group.sealers.len() >= group.quorum + abstaining {
        if is_pending || group.stalled || group.live.len() < group.quorum {
            return Step::Wait("a quorum of its sealers does not vote yet".to_owned());
        }
        return Step::Running;
    }
    if is_pending {
        return Step::Refuse("the backups end before the recovery in spec.recovery took effect");
    }
    if group.sealed_blocks() == Some(0) && status.known_height(group.id, &[]) > group.height {
        return Step::Refuse(
            "no block was restored, but a node's checkpoint or backup shows that the group has had blocks. If the nodes have backup targets, check them",
        );
    }
    if group.sealed_blocks() == Some(0) && !may_be_empty {
        return Step::Empty;
    }
    // A node may abstain only once it has the block that made it a sealer, and the document must name its incarnation.
    if let Some((node, _)) = sealers().find(|(_, it)| it.incarnation.is_none() && it.height < group.height) {
        return Step::Wait(format!("Node {} has not caught up", node.name));
    }
    let own = status.agencies.iter().filter(|it| it.is_own);
    let seated = own.filter(|it| it.seats.contains_key(&group.id));
    let agencies: Vec<_> = seated.map(|it| it.name.to_string()).collect();
    if !agencies.is_empty() {
        let sealers = sealers().map(|(node, _)| node.name.to_string()).collect();
        Step::Recover { sealers, agencies }
    } else if group.chain.is_some() {
        Step::Refuse("none of your agencies has a seat on its committee")
    } else {
        Step::Wait("no node reports its committee".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::AgencyName;
    use althing_types::{B256, SealerSet};

    use super::*;
    use crate::status::AgencyState;
    use crate::testing::status::{TestNode, first_group, id, node, status_of};

    const INCARNATION: B256 = B256::repeat_byte(1);

    fn restored(height: u64, sealers: &[&str]) -> TestNode {
        node("a", Some(height), sealers).with(|it| it.incarnation = Some(INCARNATION))
    }

    fn step(nodes: Vec<TestNode>) -> Step {
        let mut status = status_of(nodes);
        status.agencies = vec![AgencyState {
            name: AgencyName::new("agency-a").unwrap(),
            is_own: true,
            may_sign: true,
            account: None,
            seats: [(first_group(), 1)].into(),
        }];
        next_step(&status, &status.groups[0], None, false)
    }

    #[test]
    fn recovery_is_signed_only_when_every_member_has_opened_its_ledger() {
        let with_observer = |height| step(vec![restored(5, &["a"]), node("c", height, &["a"])]);
        assert!(matches!(with_observer(None), Step::Wait(_)));
        assert!(matches!(with_observer(Some(7)), Step::Recover { sealers, .. } if sealers == ["a"]));
        assert!(matches!(step(vec![restored(5, &["a", "stranger"])]), Step::Refuse(_)));
    }

    #[test]
    fn empty_ledger_with_a_departed_founder_points_to_the_remaining_founders() {
        let step = step(vec![restored(0, &["a", "departed"])]);
        assert!(matches!(step, Step::Refuse(why) if why.contains("remaining founding sealers")));
    }

    #[test]
    fn empty_or_voting_group_is_not_recovered() {
        assert_eq!(step(vec![restored(0, &["a"])]), Step::Empty);
        assert_eq!(step(vec![node("a", Some(5), &["a"])]), Step::Running);
    }

    #[test]
    fn group_with_a_checkpoint_is_not_started_empty() {
        let status = status_of(vec![restored(0, &["a"]).with_checkpoint(9)]);
        for may_be_empty in [false, true] {
            let step = next_step(&status, &status.groups[0], None, may_be_empty);
            assert!(matches!(step, Step::Refuse(why) if why.contains("has had blocks")));
        }
    }

    #[test]
    fn installed_recovery_is_awaited_unless_it_is_for_earlier_disks() {
        let status = status_of(vec![restored(5, &["a"])]);
        let step_with = |incarnation| {
            let document = Recovery {
                genesis: B256::ZERO,
                group: first_group(),
                height: 5,
                block: B256::ZERO,
                replaces: None,
                incarnations: vec![incarnation],
                earlier: vec![],
                sealers: SealerSet::new(vec![id("a")]),
                signatures: vec![],
            };
            step_of_local_group(&status, &status.groups[0], Some(&document), false)
        };
        assert!(matches!(step_with(INCARNATION), Step::Wait(_)));
        assert!(matches!(step_with(B256::ZERO), Step::Refuse(_)));
    }
}
