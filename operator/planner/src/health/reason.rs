//! What the catalogue of problems says about each [`Reason`], and the macro in which it is written.

use super::catalogue::Reason;
use super::severity::Severity;
use crate::plan::Platform;

/// Who can find a problem. It decides whether a recorded condition is worth showing beside a fresh diagnosis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Only the planner finds it, because it needs the manifests, the keys or the earlier statuses.
    Plan,
    /// It follows from the reports of nodes and bridge agents, so fresh reports supersede a recorded condition.
    Reports,
    /// It is a state that every node passes through when it starts.
    Passing,
    /// `doctor` finds it among the files and processes of a machine, or the objects of a cluster.
    Platform,
}

/// A text in both languages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Text {
    pub english: &'static str,
    pub chinese: &'static str,
}

/// The catalogue's entry for one reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// How serious the problem usually is, or `None` if the reason describes a healthy object.
    pub severity: Option<Severity>,
    pub origin: Origin,
    /// What is wrong, as a clause that follows the name of the subject.
    pub headline: Text,
    /// What to do. The English text has placeholders, which [`Reason::remedy`] fills in.
    pub remedy: Text,
    /// The English remedy on one machine, if it differs from that on a cluster.
    pub remedy_on_a_machine: Option<&'static str>,
}

/// Defines [`Reason`] and its entries together, so that neither can exist without the other.
macro_rules! catalogue {
    (@severity Fine) => { None };
    (@severity $severity:ident) => { Some($crate::health::severity::Severity::$severity) };
    (@optional) => { None };
    (@optional $text:literal) => { Some($text) };
    ($($name:ident: $severity:ident, $origin:ident {
        headline: $headline:literal, $chinese_headline:literal;
        remedy: $remedy:literal, $chinese_remedy:literal;
        $(on_a_machine: $on_a_machine:literal;)?
    })*) => {
        /// The kind of a problem, or of a healthy state. It is the `reason` of a condition and of a finding of `doctor`.
        /// The set is fixed, so that reasons can be used as metric labels.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
        pub enum Reason {
            $(#[doc = $headline] $name,)*
        }

        impl Reason {
            /// All reasons, in the order of the catalogue.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the reason's CamelCase name, for conditions, events and metric labels.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => stringify!($name),)*
                }
            }

            /// Returns what the catalogue says about the reason.
            pub const fn entry(self) -> $crate::health::reason::Entry {
                use $crate::health::reason::{Entry, Origin, Text};
                match self {
                    $(Self::$name => Entry {
                        severity: catalogue!(@severity $severity),
                        origin: Origin::$origin,
                        headline: Text { english: $headline, chinese: $chinese_headline },
                        remedy: Text { english: $remedy, chinese: $chinese_remedy },
                        remedy_on_a_machine: catalogue!(@optional $($on_a_machine)?),
                    },)*
                }
            }
        }
    };
}
pub(super) use catalogue;

impl Reason {
    /// Returns the reason with this CamelCase name, or `None` if there is none, as when a newer operator wrote the name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|reason| reason.as_str() == name)
    }

    /// Returns the English headline.
    pub const fn headline(self) -> &'static str {
        self.entry().headline.english
    }

    /// Returns the English remedy, with the commands of `platform`.
    #[allow(
        clippy::literal_string_with_formatting_args,
        reason = "these are the catalogue's placeholders"
    )]
    pub fn remedy(self, platform: Platform) -> String {
        let entry = self.entry();
        let special = entry.remedy_on_a_machine.filter(|_| platform == Platform::Machine);
        special
            .unwrap_or(entry.remedy.english)
            .replace("{program}", platform.program())
            .replace("{apply}", platform.apply_command())
            .replace("{secrets}", platform.secret_delivery())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remedies_name_only_the_commands_of_their_platform() {
        for reason in Reason::ALL {
            let [on_machine, on_cluster] = [Platform::Machine, Platform::Cluster].map(|it| reason.remedy(it));
            assert!(!on_machine.contains('{') && !on_cluster.contains('{'), "{reason:?}");
            if reason.entry().origin != Origin::Platform {
                assert!(!on_machine.contains("kubectl"), "{reason:?}: {on_machine}");
                assert!(!on_cluster.contains("althing up"), "{reason:?}: {on_cluster}");
            }
            assert_eq!(Reason::named(reason.as_str()), Some(*reason));
        }
    }
}
