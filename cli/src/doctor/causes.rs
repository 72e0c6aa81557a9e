//! Arranges findings by cause and effect, so that a reader meets the one to act on first.
//!
//! A fault spreads in a fixed order: a resource of a node fails, the node stops, its peers are left alone, its groups stop,
//! and their other members are no longer ready. A finding is explained by one that comes earlier in that order and concerns
//! the same node or group.

use althing_planner::health::severity::Severity;
use althing_planner::health::status::ObjectRef;
use althing_planner::health::status::Reason;
use althing_types::GroupId;

use super::{Finding, Subject};
use crate::status::{ChainRole, MemberState, NamespaceStatus, NodeHealth};

/// A finding that no other one explains, with the findings that follow from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RootCause<'a> {
    pub finding: &'a Finding,
    pub consequences: Vec<&'a Finding>,
}

/// How far a fault has spread when it shows as a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Resource,
    NodeStopped,
    NodeAlone,
    GroupStopped,
    NotReady,
}

/// Returns each of `findings` once: either as a root cause, or as a consequence of one. Root causes with consequences come
/// first, and the order of `findings` is kept otherwise.
pub fn by_cause<'a>(status: &NamespaceStatus, findings: &[&'a Finding]) -> Vec<RootCause<'a>> {
    let cause_of = |effect: &usize| {
        let causes = (0..findings.len()).filter(|cause| explains(status, findings[*cause], findings[*effect]));
        causes.min_by_key(|cause| stage(status, findings[*cause]))
    };
    // A cause always has an earlier stage than its effect, so each chain ends.
    let root_of = |index| std::iter::successors(Some(index), cause_of).last().unwrap_or(index);
    let roots: Vec<usize> = (0..findings.len()).map(root_of).collect();
    let root_cause = |root: usize| {
        let following = (0..findings.len()).filter(|it| *it != root && roots[*it] == root);
        let mut consequences: Vec<_> = following.map(|it| findings[it]).collect();
        consequences.sort_by_key(|it| stage(status, it));
        RootCause {
            finding: findings[root],
            consequences,
        }
    };
    let mut all: Vec<_> = (0..findings.len())
        .filter(|it| roots[*it] == *it)
        .map(root_cause)
        .collect();
    all.sort_by_key(|it| it.consequences.is_empty());
    all
}

/// Returns the stage of a finding, or `None` if it neither stops anything nor follows from another finding.
fn stage(status: &NamespaceStatus, finding: &Finding) -> Option<Stage> {
    use Reason::*;
    let node = finding.location.subject.node_name().and_then(|name| status.node(name));
    let stage = match finding.reason {
        // The condition says why the pod cannot start.
        _ if finding.is_recorded && node.is_some_and(|it| it.state == NodeHealth::Stopped) => Stage::Resource,
        _ if finding.is_recorded => Stage::NotReady,
        PortTaken | ClockSkew | GenesisFileDiffers | RecoveryRefused | RestoreFailed => Stage::Resource,
        DiskFull | FolderUnwritable | DataKeyUnavailable => Stage::Resource,
        StoreUnavailable | StoreRefused | Fenced => Stage::Resource,
        FileUnreadable | CertificateInvalid | CertificateExpired | KeyUnreadable | KeyMismatch => Stage::Resource,
        NotRunning | ContainerCrashes | Unresponsive | Halted | GroupStopped | MemberLacksGroup => Stage::NodeStopped,
        NoPeers => Stage::NodeAlone,
        NoQuorum | SealersDown | ConsensusStalled | SnapshotNotLoaded => Stage::GroupStopped,
        NotInSync => Stage::NotReady,
        _ => return None,
    };
    Some(stage)
}

fn explains(status: &NamespaceStatus, cause: &Finding, effect: &Finding) -> bool {
    let (Some(earlier), Some(later)) = (stage(status, cause), stage(status, effect)) else {
        return false;
    };
    // A group that has lost sealers but not its quorum stops no node.
    if earlier >= later || cause.severity != Severity::Problem || cause.reason == Reason::SealersDown {
        return false;
    }
    let [cause_node, effect_node] = [cause, effect].map(|it| it.location.subject.node_name());
    let [cause_group, effect_group] = [cause, effect].map(|it| group_of(status, &it.location.subject));
    if cause_group.zip(effect_group).is_some_and(|(one, other)| one != other) {
        return false;
    }
    let member = |node: &str, group: Option<GroupId>| status.node(node)?.member(group?);
    match (cause_node, effect_node) {
        (Some(one), Some(other)) if one == other => true,
        // A node has no peers because of another one only if none of the others runs.
        (Some(_), Some(alone)) if later == Stage::NodeAlone => {
            let mut others = status.nodes.iter().filter(|it| it.name.as_str() != alone);
            others.all(|it| it.unreachable.is_some())
        }
        (Some(_), Some(_)) => false,
        // A group that has its quorum stalls for a reason that no node of this namespace shows.
        (Some(node), None) => {
            let is_missing =
                |it: &MemberState| it.role == ChainRole::Sealer && (!it.can_vote() || earlier == Stage::NodeAlone);
            let needs_sealers = !matches!(effect.reason, Reason::ConsensusStalled | Reason::SnapshotNotLoaded);
            needs_sealers && member(node, effect_group).is_some_and(is_missing)
        }
        (None, Some(node)) => member(node, cause_group).is_some(),
        (None, None) => cause_group.is_some() && cause_group == effect_group,
    }
}

pub(super) fn group_of(status: &NamespaceStatus, subject: &Subject) -> Option<GroupId> {
    let mut groups = status.groups.iter();
    let group = match subject {
        Subject::Group(id) => return Some(*id),
        Subject::Member { group, .. } => groups.find(|it| it.id.to_string() == *group),
        Subject::Object(ObjectRef::Group(name)) => groups.find(|it| it.name.as_ref() == Some(name)),
        _ => None,
    };
    group.map(|it| it.id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, observation};

    #[test]
    fn full_disk_comes_first_with_the_stopped_node_and_group_below_it() {
        let status = NamespaceStatus::of(&observation(vec![
            node("a", Some(7), &["a", "b"]),
            node("b", None, &[]),
        ]));
        let problem = |subject, reason| Finding::new(subject, reason, "");
        let group = Subject::Group(status.groups[0].id);
        let findings = [
            problem(Subject::member("a", 1), Reason::BackupFailed),
            problem(group, Reason::NoQuorum),
            problem(Subject::node("a"), Reason::NotInSync),
            problem(Subject::node("a"), Reason::NoPeers),
            problem(Subject::node("b"), Reason::NotRunning),
            problem(Subject::node("b"), Reason::DiskFull),
            problem(Subject::Group(status.groups[0].id), Reason::ConsensusStalled),
        ];
        let tree = by_cause(&status, &findings.each_ref());
        let positions = |it: &RootCause<'_>| {
            let all = [it.finding].into_iter().chain(it.consequences.clone());
            Vec::from_iter(all.filter_map(|one| findings.iter().position(|it| it == one)))
        };
        assert_eq!(
            Vec::from_iter(tree.iter().map(positions)),
            [vec![5, 4, 3, 1, 2], vec![0], vec![6]]
        );
    }
}
