//! Runs the commands that create, start, stop and remove a group on a single node. They need the node's administrator
//! credentials.

use anyhow::anyhow;
use serde_json::{Value, json};

use super::Session;
use crate::backend::{Access, RunningNode};
use crate::fisco_console::answer::{Answer, Reply};
use crate::fisco_console::argument::Argument;
use crate::fisco_console::error::Refusal;

/// The `code` with which FISCO's group management methods report success.
const DONE: &str = "0x0";

impl Session {
    pub(super) async fn administer_group(
        &self,
        method: &'static str,
        arguments: &[Argument],
    ) -> Result<Reply, Refusal> {
        let Some((Argument::EndPoint(name), rest)) = arguments.split_first() else {
            return Err(anyhow!("{method} takes an endPoint first").into());
        };
        let node = self.running(name)?;
        let (group, rest) = match rest.split_first() {
            Some((Argument::Group(group), rest)) => (group.get(), rest),
            _ => (self.group, rest),
        };
        let mut params = vec![json!(group)];
        if let Some((Argument::Number(timestamp), sealers)) = rest.split_first() {
            let sealers: Vec<Value> = sealers.iter().map(Argument::json).collect();
            // FISCO's API takes the timestamp as a decimal string.
            params.push(json!({"timestamp": timestamp.to_string(), "sealers": sealers}));
        }
        let response = self
            .call_as(&node, "/", method, Value::Array(params), Access::Admin)
            .await?;
        let is_refused = response.get("code").and_then(Value::as_str) != Some(DONE);
        Ok(Reply {
            note: (!is_refused).then(|| note(method, group, &node)).flatten(),
            answer: Answer::Json(response),
            is_refused,
        })
    }
}

/// Returns a warning if a group management command leaves the node in a different state from the one that the manifests
/// declare. The console never edits manifests.
fn note(method: &str, group: u32, node: &RunningNode) -> Option<String> {
    let declared = node.groups.iter().find(|(id, _)| *id == group).map(|(_, name)| name);
    let node = &node.name;
    match (method, declared) {
        ("generateGroup", _) => Some(format!(
            "no manifest declares group {group}, and it has no committee. It runs as long as group.{group}.genesis is among the files of \
             {node}. For a group that has a committee and is set up on all its nodes, write a manifest of kind Group with another groupId \
             instead. To delete group {group}, run stopGroup and removeGroup, then remove group.{group}.genesis, group.{group}.ini and \
             data/group{group}"
        )),
        ("stopGroup", Some(name)) => Some(format!(
            "Group {name} still declares group {group} and counts {node} as down for it until startGroup; to take {node} out for \
             good, declare its role Free in spec.agreed.members of Group {name}, or vote with removeNode"
        )),
        ("removeGroup", Some(name)) => Some(format!(
            "Group {name} still declares group {group}, and its files come back with the manifest; {node} does not run it until \
             recoverGroup and startGroup. To take {node} out for good, declare its role Free in spec.agreed.members of Group {name}"
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{AgencyName, GroupName, NodeName};

    use super::*;

    #[test]
    fn note_names_the_manifest_when_a_declared_group_stops() {
        let node = RunningNode {
            name: NodeName::new("node-0").unwrap(),
            agency: AgencyName::new("agency-a").unwrap(),
            end_point: "127.0.0.1:8545".to_owned(),
            groups: vec![(1, GroupName::new("group-1").unwrap())],
        };
        for method in ["stopGroup", "removeGroup"] {
            let response = note(method, 1, &node).unwrap();
            assert!(
                response.contains("Group group-1") && response.contains("spec.agreed.members"),
                "{response}"
            );
            assert_eq!(note(method, 2, &node), None);
        }
        assert!(note("generateGroup", 2, &node).unwrap().contains("kind Group"));
        assert_eq!(note("startGroup", 1, &node), None);
    }
}
