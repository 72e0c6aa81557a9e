//! The result of a check: symptom, location, cause and remedy.

use std::fmt;

use althing_operator::severity::Severity;
use serde::Serialize;

use super::symptom::Symptom;
use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::{field, wrap};

/// The command that mends most problems of this machine.
pub const UP: &str = "althing up";

/// One thing that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// A problem makes the command fail; a warning does not.
    pub severity: Severity,
    #[serde(flatten)]
    pub symptom: Symptom,
    /// The symptom in English.
    pub what: String,
    /// The node, group, file or port.
    #[serde(rename = "where")]
    pub location: String,
    /// The cause.
    pub why: String,
    /// The suggested remedy.
    pub advice: String,
    /// The commands that the advice names, ready to be run in this order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
}

impl Finding {
    /// A finding that makes the command fail.
    pub fn problem(
        location: impl fmt::Display,
        symptom: Symptom,
        why: impl Into<String>,
        advice: impl Into<String>,
    ) -> Self {
        let what = symptom.to_string();
        let why = why.into();
        let advice = advice.into();
        Self {
            severity: Severity::Problem,
            symptom,
            what,
            location: location.to_string(),
            why,
            advice,
            commands: vec![],
        }
    }

    /// A finding that is only printed.
    pub fn warning(
        location: impl fmt::Display,
        symptom: Symptom,
        why: impl Into<String>,
        advice: impl Into<String>,
    ) -> Self {
        Self {
            severity: Severity::Warning,
            ..Self::problem(location, symptom, why, advice)
        }
    }

    /// Adds a command of the advice.
    #[must_use]
    pub fn mended_by(mut self, command: impl Into<String>) -> Self {
        self.commands.push(command.into());
        self
    }

    /// For people, in lines of at most `width` characters.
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
