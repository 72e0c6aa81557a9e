//! The result of a diagnosis.

use althing_types::GroupId;
use althing_types::text::printable;

use crate::health::severity::Severity;
use crate::health::status::Reason;
use crate::name::NodeName;

/// How a problem shows in the conditions of its Node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The node cannot do its work, so it is not `Ready`.
    NotReady,
    /// The node works, and is `Disturbed`.
    Disturbed,
    /// The problem has a condition of its own, concerns a whole group, or is shown only by `doctor`.
    Other,
}

/// One problem of a node, of a group, or of a group on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub reason: Reason,
    pub severity: Severity,
    pub effect: Effect,
    pub node: Option<NodeName>,
    pub group: Option<GroupId>,
    /// The facts behind the headline, in English.
    pub cause: String,
    /// An English remedy for this occurrence, if it is more specific than that of the catalogue.
    pub advice: Option<String>,
    /// The names and values of the fields by which the node's log lines with more details can be found.
    pub log_fields: Vec<(&'static str, String)>,
}

impl Problem {
    pub(super) fn new(reason: Reason, node: Option<&NodeName>, group: Option<GroupId>, cause: &str) -> Self {
        Self {
            reason,
            severity: reason.entry().severity.unwrap_or(Severity::Warning),
            effect: Effect::Other,
            node: node.cloned(),
            group,
            // Peers and servers choose parts of some reports, which could contain terminal escape sequences.
            cause: printable(cause),
            advice: None,
            log_fields: vec![],
        }
    }

    pub(super) fn with_effect(self, effect: Effect) -> Self {
        Self { effect, ..self }
    }

    pub(super) fn advising(self, advice: impl Into<String>) -> Self {
        let advice = Some(advice.into());
        Self { advice, ..self }
    }

    pub(super) fn logged_with(mut self, name: &'static str, value: impl ToString) -> Self {
        self.log_fields.push((name, value.to_string()));
        self
    }

    /// Returns the headline, after the group's number if the problem is that of a group on a node.
    pub fn summary(&self) -> String {
        match self.group.filter(|_| self.node.is_some()) {
            Some(group) => format!("group {group}: {}", self.reason.headline()),
            None => self.reason.headline().to_owned(),
        }
    }

    /// Returns the summary and the cause, as the message of a condition.
    pub fn message(&self) -> String {
        format!("{}: {}", self.summary(), self.cause)
    }
}
