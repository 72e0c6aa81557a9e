//! The result of a check: problem, location, cause and remedy.

use std::fmt;

use althing_planner::health::severity::Severity;
use althing_planner::health::status::{Condition, ObjectRef, Reason};
use serde::Serialize;

use super::location::{Location, Subject};
use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::{field, wrap};

/// The command that fixes most problems of nodes that run on this machine.
pub const UP: &str = "althing up";

/// A problem or warning that `doctor` reports, with its location, cause and remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// Whether the finding is a problem, which makes `doctor` fail, or only a warning.
    pub severity: Severity,
    /// The kind of problem. A condition that reports the same problem has the same reason.
    pub reason: Reason,
    /// The English headline of the reason.
    pub what: &'static str,
    /// The node, group, file or port that the finding concerns.
    #[serde(rename = "where")]
    pub location: Location,
    /// The facts behind the headline.
    pub why: String,
    /// The suggested remedy. If a check leaves it empty, it gets the catalogue's remedy for the platform.
    pub advice: String,
    /// The commands that the advice names, ready to be run in this order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
    /// Whether the finding comes from an object's recorded status, instead of from a fresh check.
    #[serde(skip)]
    pub is_recorded: bool,
}

impl Finding {
    /// Creates a finding with the headline, the severity and the remedy that the catalogue has for `reason`.
    pub fn new(subject: Subject, reason: Reason, why: impl Into<String>) -> Self {
        Self {
            severity: reason.entry().severity.unwrap_or(Severity::Warning),
            reason,
            what: reason.headline(),
            location: Location {
                namespace: None,
                subject,
            },
            why: why.into(),
            advice: String::new(),
            commands: vec![],
            is_recorded: false,
        }
    }

    /// Creates the finding for an unhealthy condition of `object`.
    pub fn recorded(object: ObjectRef, condition: &Condition, severity: Severity) -> Self {
        Self {
            severity,
            is_recorded: true,
            ..Self::new(Subject::Object(object), condition.reason, &condition.message)
        }
    }

    /// Replaces the catalogue's remedy with a more specific one.
    #[must_use]
    pub fn advising(self, advice: impl Into<String>) -> Self {
        let advice = advice.into();
        Self { advice, ..self }
    }

    /// Appends a shell command to those that the user can run to follow the finding's advice.
    #[must_use]
    pub fn fixed_by(mut self, command: impl Into<String>) -> Self {
        self.commands.push(command.into());
        self
    }

    /// Formats the finding for a terminal, wrapped at `width` characters.
    pub(super) fn text(&self, width: usize, paint: Painter) -> String {
        let (kind, style) = match self.severity {
            Severity::Problem => ("PROBLEM", Style::Bad),
            Severity::Warning => ("warning", Style::Waiting),
        };
        let indent = " ".repeat(kind.len() + 2);
        let headline = wrap(&format!("{}: {}", self.location, self.what), width - indent.len());
        format!(
            "{}  {}\n{}{}",
            paint.paint(style, kind),
            paint.paint(Style::Strong, &headline.join(&format!("\n{indent}"))),
            field(paint, "why", &self.why, width),
            field(paint, "do", &self.advice, width)
        )
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(usize::MAX, Painter::OFF))
    }
}
