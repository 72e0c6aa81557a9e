//! Describes a node for which some generated object could not be written, and how that would affect its next pod.

use althing_planner::health::status::ObjectRef;
use althing_planner::name::NodeName;

use super::{LiveChildren, compare};
use crate::child::{Child, ChildKind};
use crate::names;

/// The state of a node for which some generated object could not be written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncompleteNode {
    /// The reason why the write failed, for display to the user.
    pub why: String,
    /// Whether the node's StatefulSet has the desired pod template despite the failed write.
    pub has_wanted_template: bool,
    /// The kind and name of a ConfigMap or Secret that the pod mounts and whose data is out of date, if any.
    pub stale_mount: Option<String>,
}

impl IncompleteNode {
    /// Determines the effect of a failed write on `node`, by comparing its live StatefulSet and mounted objects with
    /// the desired `children`. `why` describes the failure.
    pub fn of(node: &NodeName, why: String, children: &[Child], live: &LiveChildren) -> Self {
        let owner = ObjectRef::Node(node.clone());
        let mut own = children.iter().filter(|child| child.owner.object == owner);
        let differs = |child: &Child, field: &str| {
            let found = live.get(&(child.kind, child.name.clone()))?;
            let fields = compare::differences(child, found.body());
            Some(fields.iter().any(|path| path.starts_with(field)))
        };
        let is_mounted = |child: &&Child| match child.kind {
            ChildKind::ConfigMap => child.name == names::config(node),
            kind => kind == ChildKind::Secret,
        };
        let mut mounted = own.clone().filter(is_mounted);
        let stale = mounted.find(|child| differs(child, "data") == Some(true));
        let set = own.find(|child| child.kind == ChildKind::StatefulSet);
        Self {
            why,
            has_wanted_template: set.and_then(|set| differs(set, "spec.template")) == Some(false),
            stale_mount: stale.map(|child| format!("{} {}", child.kind, child.name)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::diff::LiveChild;
    use crate::testing::{Fixture, applied, merge, node};

    fn after_edit(kind: ChildKind, name: &str, edit: Value) -> (bool, Option<String>) {
        let children = Fixture::four_agencies().children();
        let mut live = applied(&children);
        let key = (kind, name.to_owned());
        let mut body = live[&key].body().clone();
        merge(&mut body, edit);
        live.insert(key, LiveChild::new(kind, name, body));
        let found = IncompleteNode::of(&node("node-0"), String::new(), &children, &live);
        (found.has_wanted_template, found.stale_mount)
    }

    #[test]
    fn mount_is_stale_only_when_its_data_differs() {
        let config = |name, edit| after_edit(ChildKind::ConfigMap, name, edit);
        let junk = json!({"data": {"config.ini": "junk"}});
        assert_eq!(config("node-0-config", json!({"immutable": true})), (true, None));
        assert_eq!(config("node-1-config", junk.clone()), (true, None));
        let stale = Some("ConfigMap node-0-config".to_owned());
        assert_eq!(config("node-0-config", junk), (true, stale));
        let spoilt = after_edit(
            ChildKind::Secret,
            "node-0-certificate",
            json!({"data": {"ca.crt": "anVuaw=="}}),
        );
        assert_eq!(spoilt.1.as_deref(), Some("Secret node-0-certificate"));
    }

    #[test]
    fn template_is_not_wanted_when_it_is_edited_or_unknown() {
        let edit = json!({"spec": {"template": {"spec": {"serviceAccountName": "other"}}}});
        assert_eq!(after_edit(ChildKind::StatefulSet, "node-0", edit), (false, None));
        let live = applied(&Fixture::four_agencies().children());
        assert!(!IncompleteNode::of(&node("node-0"), String::new(), &[], &live).has_wanted_template);
    }
}
