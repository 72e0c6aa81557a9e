//! What a finding is about, and how that is printed.

use std::fmt;
use std::path::{Path, PathBuf};

use althing_planner::health::status::ObjectRef;
use althing_planner::name::{BridgeName, Namespace};
use althing_types::GroupId;
use serde::{Serialize, Serializer};

/// The thing that a finding is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    Namespace(Namespace),
    /// The state directory of this machine as a whole, with its supervisor.
    Machine,
    /// An object's manifest or recorded status.
    Object(ObjectRef),
    Group(GroupId),
    Node(String),
    /// One group on one node. `group` is the group's number.
    Member {
        node: String,
        group: String,
    },
    /// A file or folder of a node.
    File {
        node: String,
        path: PathBuf,
    },
    /// A port of a node. `purpose` is `p2p`, `rpc` or `metrics`.
    Port {
        node: String,
        purpose: &'static str,
        port: u16,
    },
    /// The agents that some agencies run for a bridge.
    Agents {
        bridge: BridgeName,
        agencies: Vec<String>,
    },
}

impl Subject {
    /// Refers to a node as a whole.
    pub fn node(node: impl fmt::Display) -> Self {
        Self::Node(node.to_string())
    }

    /// Refers to one group on one node.
    pub fn member(node: impl fmt::Display, group: impl fmt::Display) -> Self {
        Self::Member {
            node: node.to_string(),
            group: group.to_string(),
        }
    }

    /// Refers to a file or folder of a node.
    pub fn file(node: &str, path: &Path) -> Self {
        Self::File {
            node: node.to_owned(),
            path: path.to_owned(),
        }
    }

    /// Refers to a port of a node.
    pub fn port(node: &str, purpose: &'static str, port: u16) -> Self {
        Self::Port {
            node: node.to_owned(),
            purpose,
            port,
        }
    }

    /// Refers to the agents that `agencies` run for a bridge.
    pub fn agents(bridge: &BridgeName, agencies: &[&str]) -> Self {
        Self::Agents {
            bridge: bridge.clone(),
            agencies: agencies.iter().map(ToString::to_string).collect(),
        }
    }

    /// Returns the name of the node, if the subject is a node or a part of one.
    pub fn node_name(&self) -> Option<&str> {
        match self {
            Self::Node(node) | Self::Member { node, .. } | Self::File { node, .. } | Self::Port { node, .. } => {
                Some(node)
            }
            Self::Object(ObjectRef::Node(node)) => Some(node.as_str()),
            Self::Namespace(_) | Self::Machine | Self::Object(_) | Self::Group(_) | Self::Agents { .. } => None,
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Namespace(name) => write!(f, "namespace {name}"),
            Self::Machine => f.write_str("this machine"),
            Self::Object(object) => write!(f, "{object}"),
            Self::Group(id) => write!(f, "group {id}"),
            Self::Node(node) => f.write_str(node),
            Self::Member { node, group } => write!(f, "{node}, group {group}"),
            Self::File { node, path } => write!(f, "{node}, {}", path.display()),
            Self::Port { node, purpose, port } => write!(f, "{node}, {purpose} port {port}"),
            Self::Agents { bridge, agencies } => write!(f, "Bridge/{bridge} at {}", agencies.join(", ")),
        }
    }
}

/// A finding's subject with its namespace. It is serialised as the text that `doctor` prints.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    /// The namespace to print before the subject. It is set only on a cluster.
    pub namespace: Option<Namespace>,
    pub subject: Subject,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.namespace, &self.subject) {
            (Some(namespace), Subject::Namespace(_)) => write!(f, "{namespace}"),
            (Some(namespace), subject) => write!(f, "{namespace} {subject}"),
            (None, subject) => write!(f, "{subject}"),
        }
    }
}

impl Serialize for Location {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn location_is_serialised_as_text() {
        let trade = Namespace::new("trade").unwrap();
        let text = |namespace, subject| serde_json::to_value(Location { namespace, subject }).unwrap();
        assert_eq!(text(None, Subject::port("a", "rpc", 80)), "a, rpc port 80");
        assert_eq!(text(Some(trade.clone()), Subject::member("a", 1)), "trade a, group 1");
        assert_eq!(text(Some(trade.clone()), Subject::Namespace(trade)), "trade");
    }

    #[test]
    fn paths_and_agencies_are_not_taken_for_nodes() {
        assert_eq!(Subject::file("a", Path::new("/b/data")).node_name(), Some("a"));
        assert_eq!(
            Subject::agents(&BridgeName::new("a").unwrap(), &["a"]).node_name(),
            None
        );
    }
}
