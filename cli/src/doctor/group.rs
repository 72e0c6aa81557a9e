//! Checks the membership of groups against the manifests, and gives advice on a group that makes no blocks.

use althing_planner::governance::Stage;
use althing_planner::health::status::ObjectStatus;
use althing_planner::health::status::Reason;
use althing_types::store::StoreState;

use super::finding::{Finding, UP};
use super::location::Subject;
use super::undeclared;
use crate::status::{ChainRole, GroupState, MemberState, NamespaceStatus, NodeHealth, NodeState, Platform};

/// Checks the membership of every group that has not forked.
pub(super) fn examine(status: &NamespaceStatus, admissions: &[Admission]) -> Vec<Finding> {
    let of_group = |group| {
        let found = undeclared::examine(status, group).into_iter();
        found.chain(outside(status, group, admissions))
    };
    // During a fork the other branch's nodes look like faulty ones, and the advice for those would do harm.
    let unforked = status.groups.iter().filter(|group| !group.forked);
    unforked.flat_map(of_group).collect()
}

/// Warns about each node that the manifests assign to `group`, but that is not a member on the chain because it is
/// still joining or was removed.
fn outside<'a>(
    status: &'a NamespaceStatus,
    group: &'a GroupState,
    admissions: &'a [Admission],
) -> impl Iterator<Item = Finding> + 'a {
    let program = status.platform.program();
    let declared = status.members(group.id).filter(|(_, it)| it.declared);
    declared.filter_map(move |(node, member)| {
        let is_own = |it: &Admission| it.group == group.label() && it.node == node.name.as_str();
        let (reason, command) = match member.role {
            ChainRole::Removed if !admissions.iter().any(is_own) => (Reason::VotedOut, UP.to_owned()),
            ChainRole::Joining | ChainRole::Removed => (Reason::Joining, format!("{program} approvals")),
            _ => return None,
        };
        let why = "it is neither sealer nor observer, so it gets no new blocks and serves no clients of the group";
        Some(Finding::new(Subject::member(&node.name, group.id), reason, why).fixed_by(command))
    })
}

/// Gives the finding about a group that makes no blocks a step for each local sealer that cannot vote.
pub(super) fn advise(status: &NamespaceStatus, group: &GroupState, finding: Finding) -> Finding {
    let steps = quorum_advice(status, group);
    if finding.reason == Reason::ConsensusStalled {
        let program = status.platform.program();
        return finding.advising(format!("ask the other agencies to run {program} doctor\n{steps}"));
    }
    let mut hosts = status.hosts(group.id);
    if hosts.any(|(node, member)| member.role == ChainRole::Sealer && !node.state.is_running()) {
        finding.advising(steps).fixed_by(UP)
    } else {
        finding.advising(steps)
    }
}

/// Returns advice on restoring a group's quorum: a line for each local sealer that cannot vote, and, as a last resort,
/// the `recover` command.
fn quorum_advice(status: &NamespaceStatus, group: &GroupState) -> String {
    // Before the first block no vote can be lost, and there is nothing to recover.
    let awaited = status.members(group.id).filter(|(node, member)| {
        group.sealed_blocks() == Some(0) && member.role == ChainRole::Sealer && node.state == NodeHealth::Unreached
    });
    let awaited: Vec<_> = awaited.map(|(node, _)| node.name.as_str()).collect();
    let sealers = status.members(group.id).filter(|(node, member)| {
        member.role == ChainRole::Sealer && (member.is_hosted() || node.state == NodeHealth::Suspended)
    });
    let storage = match status.platform {
        Platform::Machine => "data folder",
        Platform::Cluster => "volume",
    };
    let steps = sealers.filter_map(|(node, member)| {
        let step = match member.height {
            _ if node.state == NodeHealth::Suspended => &format!("is suspended: {} starts it, unless a manifest has spec.suspend", status.platform.command(&status.namespace, &format!("restart {}", node.name))),
            _ if node.is_hidden() => "could not be asked",
            _ if !node.state.is_running() => match status.platform {
                Platform::Machine => "is stopped: althing up starts it",
                Platform::Cluster => "is stopped: see the finding about its pod",
            },
            _ if node.cannot_sign => "cannot sign with its key in the HSM: see the finding about it",
            _ if member.is_below_checkpoint() && !member.halted => "is below its checkpoint (its ledger ends before that block), and does \
                not vote until a peer supplies the missing blocks or a recovery gives them up (docs/guides/history.md)",
            _ if member.abstains && !awaited.is_empty() => return None,
            _ if member.abstains && member.store.as_ref().is_some_and(|it| it.state != StoreState::MovedOut) => "is new, or has lost the \
                record of its earlier votes, as after a restore of its database. To be safe, it does not vote until enough other sealers \
                are running and have made a block without it",
            _ if member.abstains => &format!("is new, or has lost the record of its earlier votes. To be safe, it does not vote until \
                enough other sealers are running and have made a block without it. If the node had a {storage}, put that back. If too \
                many sealers have lost theirs, see docs/guides/disaster-recovery.md. If you have just declared the group new with \
                `start-group`, restart the node"),
            _ if member.lacks_store() => "cannot write to its database: see the finding about it",
            Some(_) if !member.halted => return None,
            _ => "does not run the group: see the finding about it",
        };
        Some(format!("{} {step}\n", node.name))
    });
    let mut steps: String = steps.collect();
    let sealers = || status.members(group.id).filter(|(_, it)| it.role == ChainRole::Sealer);
    let is_new = group.sealed_blocks() == Some(0) && status.known_height(group.id, &[]) <= group.height;
    if is_new && has_recovery(status, group) {
        return format!(
            "{steps}your agency has installed a recovery document for this group. Ask the agencies of the other sealers that it names \
             to install it too (docs/guides/quorum-recovery.md)"
        );
    }
    if !awaited.is_empty() {
        return format!(
            "not connected: {}. Ask their agencies whether they run, and check the addresses (spec.p2p.advertise) and firewalls between you\n\
             {steps}A new group begins once all of its sealers are connected{}",
            awaited.join(", "),
            if is_new {
                start_without_founder(status, group)
            } else {
                String::new()
            }
        );
    }
    if is_new && sealers().any(|(node, _)| !node.is_own) && sealers().all(|(node, it)| !node.is_own || it.abstains) {
        return format!(
            "a new group begins once its sealers are ready, so ask the other agencies to run {0} doctor. An agency that has restored \
             its keys must first declare the group new, with `{1} start-group`. If the group has had blocks before, see \
             docs/guides/disaster-recovery.md{2}",
            status.platform.program(),
            status.platform.restore_program(),
            start_without_founder(status, group)
        );
    }
    if steps.is_empty() {
        let here = match status.platform {
            Platform::Machine => "this machine",
            Platform::Cluster => "your nodes' pods",
        };
        steps = format!(
            "ask the agencies of the sealers named above to run doctor, which also finds a sealer that is connected but cannot sign. If their \
             nodes run and are not connected, check the addresses and firewalls between {here} and them, and that \
             p2p.max_nodes_limit is at least the number of sealers\n"
        );
    }
    steps += &format!(
        "If too many sealers are permanently lost, the committee can recover the group with the remaining ones: {} recover",
        status.platform.program()
    );
    let mut hosts = status.hosts(group.id);
    if hosts.any(|(_, member)| member.abstains || member.is_below_checkpoint()) {
        let is_kept = |node: &NodeState, member: &MemberState| {
            let is_connected_partner = !node.is_own && node.state != NodeHealth::Unreached;
            is_connected_partner || member.height.is_some() || node.is_hidden()
        };
        let kept = sealers().filter(|(node, member)| is_kept(node, member));
        let sealers: Vec<_> = kept.map(|(node, _)| node.name.as_str()).collect();
        let name = group.label();
        let own = sealers.join(",");
        let others = if sealers.len() < group.sealers.len() {
            "[,OTHERS]"
        } else {
            ""
        };
        steps = format!("{steps} {name} --restored --sealers {own}{others} --as AGENCY");
    }
    steps
}

/// Returns whether the manifest of a group has `spec.recovery`.
fn has_recovery(status: &NamespaceStatus, group: &GroupState) -> bool {
    let manifest = || status.manifests.as_ref()?.groups.get(group.name.as_ref()?);
    manifest().is_some_and(|it| it.spec.recovery.is_some())
}

/// Returns a line, to append to other advice, on how a new group starts without a founder that will not come.
fn start_without_founder(status: &NamespaceStatus, group: &GroupState) -> String {
    if group.genesis.as_ref().is_some_and(|it| it.committee.seats.is_empty()) {
        return "\nIf a founder will not come, declare the group again with another groupId and without it".to_owned();
    }
    let own = status.hosts(group.id).filter_map(|(_, member)| member.incarnation);
    let options: String = own.map(|it| format!(" --incarnation {it}")).collect();
    let sealers = status.members(group.id).filter(|(_, it)| it.role == ChainRole::Sealer);
    let present = sealers.filter(|(node, _)| node.state != NodeHealth::Unreached);
    let names: Vec<_> = present.map(|(node, _)| node.name.as_str()).collect();
    let mut text = format!(
        "\nIf a founder will not come, and its agency confirms that it has no block, the committee can start the group without it: \
         {} recover {} --new-group --sealers {} --as AGENCY (docs/guides/quorum-recovery.md). If the remaining agencies cannot pass a \
         vote without it, declare the group again with another groupId instead",
        status.platform.program(),
        group.label(),
        names.join(",")
    );
    if !options.is_empty() {
        text += &format!(". If another agency runs that command, it needs these options from you:{options}");
    }
    text
}

/// A pending change that would admit a node to a group. It is either declared in a manifest or being voted on.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Admission {
    pub group: String,
    pub node: String,
}

pub(super) fn admissions(statuses: &[ObjectStatus]) -> Vec<Admission> {
    let all = statuses.iter().flat_map(|status| {
        admitted(status).map(|node| Admission {
            group: status.object.name().to_owned(),
            node: node.to_owned(),
        })
    });
    all.collect()
}

fn admitted(group: &ObjectStatus) -> impl Iterator<Item = &str> {
    // An outdated entry is the one that admitted the node before its removal.
    let open = group
        .details
        .changes
        .iter()
        .filter(|it| it.stage != Stage::StaleManifest);
    let admitting = open.filter(|it| it.from == "Free" && it.to != "Free");
    admitting.map(|it| it.subject.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, status_of};

    #[test]
    fn sealer_below_its_checkpoint_is_not_said_to_have_lost_votes() {
        let checkpoint = althing_types::Checkpoint {
            height: 9,
            hash: Default::default(),
            unix_ms: 0,
            sealers: vec![].into(),
            recoveries: vec![],
        };
        let mut status = status_of(vec![
            node("a", Some(7), &["a"]).with(|it| it.history.trusted_checkpoint = Some(checkpoint)),
        ]);
        status.nodes[0].groups[0].abstains = true;
        let advice = quorum_advice(&status, &status.groups[0]);
        assert!(
            advice.starts_with("a is below its checkpoint") && advice.contains("--restored"),
            "{advice}"
        );
    }

    #[test]
    fn new_group_names_unreached_sealers_and_the_start_without_them() {
        let advice = |height| {
            let mut status = status_of(vec![node("a", Some(height), &["a", "b"]), node("b", None, &[])]);
            status.nodes[0].groups[0].abstains = true;
            status.nodes[1].state = NodeHealth::Unreached;
            quorum_advice(&status, &status.groups[0])
        };
        let new = advice(0);
        assert!(new.starts_with("not connected: b."), "{new}");
        assert!(
            new.contains(" --new-group --sealers a --as AGENCY") && !new.contains("lost"),
            "{new}"
        );
        assert!(advice(7).contains(" --restored --sealers a[,OTHERS] --as AGENCY"));
    }

    #[test]
    fn removed_node_gets_the_advice_for_joining_when_invited() {
        let status = status_of(vec![node("a", Some(7), &["a"]), node("b", Some(3), &["a", "b"])]);
        for (group, reason) in [("group-1", Reason::Joining), ("group-2", Reason::VotedOut)] {
            let admission = Admission {
                group: group.into(),
                node: "b".into(),
            };
            let found = examine(&status, &[admission]);
            assert_eq!(found[0].reason, reason);
        }
    }

    #[test]
    fn only_an_open_change_from_free_is_an_admission() {
        let changes = [
            ("invited", "Free", "Observer", "Voting"),
            ("removed", "Free", "Sealer", "StaleManifest"),
            ("leaving", "Sealer", "Free", "Voting"),
        ];
        let changes = changes.map(|(subject, from, to, stage)| {
            serde_json::json!({"id": "", "subject": subject, "from": from, "to": to, "votes": 1, "needed": 2, "stage": stage})
        });
        let status =
            serde_json::json!({"object": {"group": "group-1"}, "conditions": [], "facts": {"changes": changes}});
        let status: ObjectStatus = serde_json::from_value(status).unwrap();
        assert_eq!(admitted(&status).collect::<Vec<_>>(), ["invited"]);
    }

    #[test]
    fn hidden_sealer_is_not_blamed_and_stays_in_the_recovery() {
        let mut status = status_of(vec![node("a", Some(7), &["a", "b"]), node("b", None, &[])]);
        status.nodes[0].groups[0].abstains = true;
        status.nodes[1].unreachable = Some(crate::status::Unreachable::NoTunnel(String::new()));
        for state in [NodeHealth::Ready, NodeHealth::Unknown] {
            status.nodes[1].state = state;
            let advice = quorum_advice(&status, &status.groups[0]);
            assert!(
                advice.contains("b could not be asked") && advice.contains("--sealers a,b --as"),
                "{advice}"
            );
        }
    }

    #[test]
    fn advice_on_a_cluster_names_the_pods() {
        let mut status = status_of(vec![node("a", Some(7), &["a", "b"])]);
        status.platform = Platform::Cluster;
        assert!(quorum_advice(&status, &status.groups[0]).contains("between your nodes' pods and"));
    }
}
