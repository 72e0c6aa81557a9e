//! The result of a check.

use std::fmt::{self, Display};

/// An invariant that a run has broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The name of the invariant, as docs/contributing/simulator.md lists it.
    pub invariant: &'static str,
    /// What has happened.
    pub what: String,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.invariant, self.what)
    }
}

pub(crate) type Verdict = Result<(), Violation>;

/// Fails with the name of the invariant and the description `what`, unless the condition holds.
pub(crate) fn require(holds: bool, invariant: &'static str, what: impl Display) -> Verdict {
    if holds {
        return Ok(());
    }
    Err(Violation {
        invariant,
        what: what.to_string(),
    })
}

/// Unwraps something that a ledger must have.
pub(crate) fn stored<T>(read: Result<Option<T>, impl Display>, name: &str) -> Result<T, Violation> {
    let what = match read {
        Ok(Some(value)) => return Ok(value),
        Ok(None) => format!("{name} is missing"),
        Err(error) => format!("{name} cannot be read: {error}"),
    };
    Err(Violation {
        invariant: "durability",
        what,
    })
}
