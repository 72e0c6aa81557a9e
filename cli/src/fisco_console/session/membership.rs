//! The checks that FISCO's SDKs run before sending a membership change (FISCO BCOS 2.x java-sdk, `ConsensusService`).

use althing_types::NodeId;
use serde_json::{Value, json};

use super::Session;
use crate::backend::RunningNode;
use crate::fisco_console::argument::Argument;
use crate::fisco_console::codes::{NOT_CONNECTED, NOT_IN_GROUP, OBSERVER_ALREADY, SEALER_ALREADY};
use crate::fisco_console::contract::Function;
use crate::fisco_console::error::Refusal;

/// Peers and members as reported by one node.
#[derive(Debug, Default)]
struct NodeLists {
    connected: Vec<String>,
    sealers: Vec<String>,
    observers: Vec<String>,
}

impl Session {
    /// Refuses a change to the group's sealers or observers that would have no effect, or that adds a node that is not
    /// connected.
    pub(super) async fn check_membership(
        &self,
        node: &RunningNode,
        function: Function,
        arguments: &[Argument],
    ) -> Result<(), Refusal> {
        let [Argument::Node(wanted)] = arguments else {
            return Ok(());
        };
        let mut lists = NodeLists::default();
        for (method, list) in [
            ("getNodeIDList", &mut lists.connected),
            ("getSealerList", &mut lists.sealers),
            ("getObserverList", &mut lists.observers),
        ] {
            let response: Value = self.call_at(node, method, json!([self.group])).await?;
            *list = serde_json::from_value(response).unwrap_or_default();
        }
        match refusal(function, wanted, &lists) {
            Some(code) => Err(Refusal::Code(code)),
            None => Ok(()),
        }
    }
}

fn refusal(function: Function, node: &NodeId, lists: &NodeLists) -> Option<i64> {
    let node = node.to_string();
    let is_in = |list: &[String]| list.contains(&node);
    match function {
        Function::AddSealer if !is_in(&lists.connected) => Some(NOT_CONNECTED),
        Function::AddObserver if !is_in(&lists.connected) => Some(NOT_CONNECTED),
        Function::AddSealer if is_in(&lists.sealers) => Some(SEALER_ALREADY),
        Function::AddObserver if is_in(&lists.observers) => Some(OBSERVER_ALREADY),
        Function::RemoveNode if !is_in(&lists.sealers) && !is_in(&lists.observers) => Some(NOT_IN_GROUP),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn membership_change_is_refused_when_it_cannot_apply() {
        let node = |byte: u8| NodeId::new([byte; 64]);
        let [sealer, observer, free, away] = [1, 2, 3, 4].map(node);
        let listed = |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect();
        let lists = NodeLists {
            connected: listed(&[sealer, observer, free]),
            sealers: listed(&[sealer]),
            observers: listed(&[observer]),
        };
        for (function, node, wanted) in [
            (Function::AddSealer, away, Some(-51_102)),
            (Function::AddObserver, away, Some(-51_102)),
            (Function::RemoveNode, away, Some(-51_103)),
            (Function::RemoveNode, free, Some(-51_103)),
            (Function::AddSealer, sealer, Some(-51_104)),
            (Function::AddObserver, observer, Some(-51_105)),
            (Function::AddSealer, observer, None),
            (Function::AddSealer, free, None),
            (Function::AddObserver, sealer, None),
            (Function::RemoveNode, observer, None),
            (Function::RemoveNode, sealer, None),
        ] {
            assert_eq!(
                refusal(function, &node, &lists),
                wanted,
                "{function:?} {}",
                node.short()
            );
        }
    }
}
