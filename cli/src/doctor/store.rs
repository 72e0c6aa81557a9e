//! Checks the external databases (stores) that hold the ledgers of nodes.

use std::collections::BTreeMap;
use std::fmt::Display;

use althing_types::store::{StoreState, StoreStatus};
use althing_types::text::printable;

use super::finding::Finding;
use super::location::Subject;
use super::symptom::Symptom;
use crate::status::{ChainRole, GroupState, MemberState, NamespaceStatus, NodeState, Platform};

pub(super) const UNAVAILABLE: &str = "bring the database server back, free space on it, or correct its address in the Secret; the group then resumes by itself. Keep the node's data";

pub(super) fn refused(platform: Platform) -> String {
    let arrives = platform.secret_delivery();
    format!(
        "correct the Secret or the server as the message says; {arrives}. Keep the node's data, and keep the database if it belongs to this \
         node. If it belongs to a deleted node, put an empty database into the Secret instead"
    )
}

const FENCED: &str = "find the other process that has this node's key and database. If the other process is to continue, stop this node for \
    good. Otherwise end the other process";

/// Returns the advice for a node that is locked out of its external database because another process has taken the
/// database over.
pub(super) fn fenced(platform: Platform, node: &NodeState, group: impl Display) -> String {
    let kill = node.pid.map(|pid| format!(" (kill {pid})")).unwrap_or_default();
    match platform {
        // A restart alone does not help, because the disk records that the node was replaced.
        Platform::Machine => {
            format!("{FENCED}, stop this node{kill}, move its data/group{group} away and run althing up")
        }
        Platform::Cluster => format!(
            "{FENCED}, then kubectl -n {} delete pod {}-0",
            node.namespace, node.name
        ),
    }
}

/// Returns whether the external database that holds a ledger is unreachable, refused or taken over by another process.
/// The node cannot run the ledger's group until that is repaired.
pub(super) const fn is_fault(store: &StoreStatus) -> bool {
    matches!(
        store.state,
        StoreState::Unreachable | StoreState::Refused | StoreState::Fenced
    )
}

/// Returns the findings about each node's external database, and about database servers whose failure would stop a
/// whole group.
pub(crate) fn examine(status: &NamespaceStatus) -> Vec<Finding> {
    let members = status
        .nodes
        .iter()
        .flat_map(|node| node.groups.iter().map(move |member| (node, member)));
    let of_members = members.filter_map(|(node, member)| of_member(status, node, member));
    let shared = status.groups.iter().flat_map(|group| shared(status, group));
    of_members.chain(shared).collect()
}

fn of_member(status: &NamespaceStatus, node: &NodeState, member: &MemberState) -> Option<Finding> {
    let store = member.store.as_ref()?;
    let location = Subject::member(&node.name, member.group);
    let mut why = store.engine.to_string();
    // The address is unknown if the node has refused the connection's files.
    if !store.address.is_empty() {
        why = format!("{why} at {}", store.address);
    }
    why.extend(store.percent.map(|percent| format!(": {percent} % are copied")));
    why.extend(store.message.as_ref().map(|message| format!(": {message}")));
    // A server chooses parts of the message, which could contain terminal escape sequences.
    let why = printable(&why);
    let keep_both = "wait, and keep the node's data, the database and spec.storage.connection; the group starts when the ledger is copied";
    Some(match store.state {
        StoreState::Ready | StoreState::MovedOut => return None,
        StoreState::Unreachable => Finding::problem(location, Symptom::StoreUnavailable, why, UNAVAILABLE),
        StoreState::Refused => Finding::problem(location, Symptom::StoreRefused, why, refused(status.platform)),
        StoreState::Fenced => {
            let advice = fenced(status.platform, node, member.group);
            Finding::problem(location, Symptom::Fenced, why, advice)
        }
        StoreState::Slow => Finding::warning(
            location,
            Symptom::StoreSlow,
            why,
            "every vote and block waits for the database: check the server's disks, its standbys and the network link to it",
        ),
        StoreState::TakingOver => Finding::warning(
            location,
            Symptom::TakingOver,
            why,
            "wait: the group starts when that is done",
        ),
        StoreState::MovingIn => Finding::warning(location, Symptom::MovingIn, why, keep_both),
        StoreState::MovingOut => Finding::warning(location, Symptom::MovingOut, why, keep_both),
    })
}

/// Warns about each database server that is shared by more sealers than the group can afford to lose. A server with a
/// single sealer is never reported, even if the group tolerates no fault.
fn shared(status: &NamespaceStatus, group: &GroupState) -> Vec<Finding> {
    let mut servers: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (node, member) in status.members(group.id).filter(|(_, it)| it.role == ChainRole::Sealer) {
        let store = member.store.as_ref().filter(|it| it.state != StoreState::MovedOut);
        if let Some(server) = store.and_then(|store| store.server_id.as_ref()) {
            servers.entry(server).or_default().push(node.name.as_str());
        }
    }
    let crowded = servers
        .into_values()
        .filter(|nodes| nodes.len() > group.faults_tolerated.max(1));
    let found = crowded.map(|nodes| {
        Finding::warning(
            Subject::Group(group.id),
            Symptom::SealersShareStore { count: nodes.len() },
            format!(
                "{} all stop if that server fails, and the number of failed sealers that the group tolerates is {}",
                nodes.join(", "),
                group.faults_tolerated
            ),
            "give the sealers servers of their own (docs/guides/databases.md)",
        )
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{first_group, node, observation};
    use althing_planner::health::severity::Severity;

    /// Four sealers and the observer `c`, of which some have a store on a server.
    fn findings(stores: &[(&str, &str, StoreState)]) -> Vec<Finding> {
        let sealers = ["a", "b", "d", "e"];
        let mut seen = observation(
            ["a", "b", "c", "d", "e"]
                .map(|name| node(name, Some(7), &sealers))
                .into(),
        );
        for (name, server, state) in stores {
            let store = StoreStatus {
                engine: "postgresql".to_owned(),
                address: format!("{name}:5432"),
                server_id: Some((*server).to_owned()),
                state: *state,
                percent: None,
                message: Some("its \u{1b}words".to_owned()),
            };
            let report = seen.answers.get_mut(*name).unwrap().report.as_mut().unwrap();
            report.stores.insert(first_group(), store);
        }
        examine(&NamespaceStatus::of(&seen))
    }

    #[test]
    fn fault_is_a_problem_and_a_move_is_a_warning() {
        assert_eq!(findings(&[("a", "one", StoreState::Ready)]), []);
        for (state, severity, advice) in [
            (StoreState::Unreachable, Severity::Problem, "by itself"),
            (StoreState::Refused, Severity::Problem, "run althing up to pass"),
            (
                StoreState::Fenced,
                Severity::Problem,
                "(kill 4711), move its data/group1",
            ),
            (StoreState::Slow, Severity::Warning, "standbys"),
            (StoreState::MovingOut, Severity::Warning, "spec.storage.connection"),
        ] {
            let [found] = findings(&[("a", "one", state)]).try_into().unwrap();
            assert_eq!(found.why, "postgresql at a:5432: its  words");
            assert!(found.severity == severity && found.advice.contains(advice), "{found}");
        }
    }

    #[test]
    fn server_is_reported_when_it_has_more_sealers_than_may_fail() {
        let beside = |other, server, state| findings(&[("a", "one", StoreState::Ready), (other, server, state)]);
        let [found] = beside("b", "one", StoreState::Ready).try_into().unwrap();
        assert_eq!(
            found.why,
            "a, b all stop if that server fails, and the number of failed sealers that the group tolerates is 1"
        );
        assert_eq!(beside("b", "two", StoreState::Ready), []);
        assert_eq!(beside("b", "one", StoreState::MovedOut), []);
        assert_eq!(beside("c", "one", StoreState::Ready), []);
    }

    #[test]
    fn advice_says_how_a_secret_reaches_a_pod() {
        assert!(refused(Platform::Cluster).contains("two minutes to reach the pod"));
    }
}
