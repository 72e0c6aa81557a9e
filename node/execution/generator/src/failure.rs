//! Describes a rule that execution has broken.

use std::fmt::{self, Debug, Display};
use std::panic::{AssertUnwindSafe, catch_unwind};

use althing_types::text::shortened;

/// The number of characters that are shown of each of two values that differ.
const DIFFERENCE_CHARS: usize = 400;

/// A rule that execution has broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The rule, as a statement that should be true.
    rule: &'static str,
    /// What was found instead.
    found: String,
    /// Where it happened, from the outside in.
    circumstances: Vec<String>,
}

/// The result of a check.
pub(crate) type Checked<T = ()> = Result<T, Failure>;

impl Failure {
    pub(crate) fn new(rule: &'static str, found: impl Display) -> Self {
        Self {
            rule,
            found: found.to_string(),
            circumstances: Vec::new(),
        }
    }

    /// Returns the failure for an error that would halt a node, or keep a leader from proposing.
    pub(crate) fn fatal(error: impl Display) -> Self {
        Self::new("no fatal error", error)
    }

    /// Adds a circumstance that surrounds those which the failure already has.
    pub(crate) fn during(mut self, circumstance: impl Display) -> Self {
        self.circumstances.insert(0, circumstance.to_string());
        self
    }

    /// Returns a summary without numbers and details, which is the same for failures that probably have the same cause.
    pub fn kind(&self) -> String {
        let summary = self.found.lines().next().unwrap_or_default();
        let words = summary
            .split(' ')
            .filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
        format!("{}: {}", self.rule, Vec::from_iter(words).join(" "))
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "broken rule: {}", self.rule)?;
        writeln!(f, "where: {}", self.circumstances.join(", "))?;
        write!(f, "found: {}", self.found)
    }
}

pub(crate) fn require(is_kept: bool, rule: &'static str, found: impl Display) -> Checked {
    if is_kept {
        Ok(())
    } else {
        Err(Failure::new(rule, found))
    }
}

/// Requires that two values are equal. The failure shows both from shortly before their first difference.
pub(crate) fn require_equal<T: Debug + PartialEq>(rule: &'static str, what: &str, left: &T, right: &T) -> Checked {
    if left == right {
        return Ok(());
    }
    let texts = [format!("{left:?}"), format!("{right:?}")];
    let common = texts[0]
        .chars()
        .zip(texts[1].chars())
        .take_while(|(a, b)| a == b)
        .count();
    let skipped = common.saturating_sub(DIFFERENCE_CHARS / 2);
    let [left, right] = texts.map(|text| shortened(&String::from_iter(text.chars().skip(skipped)), DIFFERENCE_CHARS));
    Err(Failure::new(rule, format!("{what} differ\n  {left}\n  {right}")))
}

/// Runs a check, and turns a panic into a failure.
pub(crate) fn catching_panics<T>(check: impl FnOnce() -> Checked<T>) -> Checked<T> {
    catch_unwind(AssertUnwindSafe(check)).unwrap_or_else(|panic| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or_else(|| panic.downcast_ref::<&str>().copied());
        Err(Failure::new("no panic", message.unwrap_or("a panic without a message")))
    })
}
