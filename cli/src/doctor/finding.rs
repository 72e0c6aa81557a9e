//! The result of a check: symptom, location, cause and remedy.

use std::fmt;

use althing_planner::health::severity::Severity;
use serde::Serialize;

use super::location::{Location, Subject};
use super::symptom::Symptom;
use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::{field, wrap};

/// The command that fixes most problems of nodes that run on this machine.
pub const UP: &str = "althing up";

/// A problem or warning that `doctor` reports, with its location, cause and remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// Whether the finding is a problem, which makes `doctor` fail, or only a warning.
    pub severity: Severity,
    #[serde(flatten)]
    pub symptom: Symptom,
    /// The finding's headline: the symptom as English text.
    pub what: String,
    /// The node, group, file or port that the finding concerns.
    #[serde(rename = "where")]
    pub location: Location,
    /// An explanation of what causes the symptom.
    pub why: String,
    /// The suggested remedy.
    pub advice: String,
    /// The commands that the advice names, ready to be run in this order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
}

impl Finding {
    /// Creates a finding with the severity of a problem, which makes `doctor` exit with a failure.
    pub fn problem(subject: Subject, symptom: Symptom, why: impl Into<String>, advice: impl Into<String>) -> Self {
        let what = symptom.to_string();
        let why = why.into();
        let advice = advice.into();
        Self {
            severity: Severity::Problem,
            symptom,
            what,
            location: Location {
                namespace: None,
                subject,
            },
            why,
            advice,
            commands: vec![],
        }
    }

    /// Creates a finding with the severity of a warning, which is printed but does not affect the exit code.
    pub fn warning(subject: Subject, symptom: Symptom, why: impl Into<String>, advice: impl Into<String>) -> Self {
        Self {
            severity: Severity::Warning,
            ..Self::problem(subject, symptom, why, advice)
        }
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
