//! The result of a check: symptom, location, cause and remedy.

use std::fmt;

use serde::Serialize;

/// How bad it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Something does not work.
    Problem,
    /// Something will not work soon, or is odd.
    Warning,
}

/// One thing that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// A problem makes the command fail; a warning does not.
    pub severity: Severity,
    /// The symptom.
    pub what: String,
    /// The node, group, file or port.
    #[serde(rename = "where")]
    pub location: String,
    /// The cause.
    pub why: String,
    /// The suggested remedy.
    pub advice: String,
}

impl Finding {
    /// A finding that makes the command fail.
    pub fn problem(
        location: impl fmt::Display,
        what: impl Into<String>,
        why: impl Into<String>,
        advice: impl Into<String>,
    ) -> Self {
        let (what, why, advice) = (what.into(), why.into(), advice.into());
        Self {
            severity: Severity::Problem,
            what,
            location: location.to_string(),
            why,
            advice,
        }
    }

    /// A finding that is only printed.
    pub fn warning(
        location: impl fmt::Display,
        what: impl Into<String>,
        why: impl Into<String>,
        advice: impl Into<String>,
    ) -> Self {
        Self {
            severity: Severity::Warning,
            ..Self::problem(location, what, why, advice)
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.severity {
            Severity::Problem => "PROBLEM",
            Severity::Warning => "warning",
        };
        writeln!(f, "{kind}  {}: {}", self.location, self.what)?;
        for (name, text) in [("why", &self.why), ("do", &self.advice)] {
            for (index, line) in text.lines().enumerate() {
                let name = if index == 0 { name } else { "" };
                writeln!(f, "  {name:<4} {line}")?;
            }
        }
        Ok(())
    }
}
