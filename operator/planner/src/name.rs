//! Types for validated names. A name is checked when it is created, and can then be used in paths and certificates
//! without escaping.
//!
//! An object's name becomes a folder, a Kubernetes object name, a DNS label and a certificate's common name, so it
//! follows the strictest of their rules. It must be a DNS-1035 label that leaves room for suffixes
//! (`<node>-certificate` must fit into 52 bytes). A namespace follows Kubernetes' own rule, an RFC 1123 label, which
//! may begin with a digit.

use std::borrow::Borrow;
use std::fmt;

use serde::{Deserialize, Serialize};

pub use althing_crds::NAME_BYTES_MAX;

/// Returns the one of `known` that `wanted` most probably is a misspelling of, or `None` if none is close. Case is ignored.
pub fn nearest<N: fmt::Display>(wanted: &str, known: impl IntoIterator<Item = N>) -> Option<N> {
    // A long name may be mistyped in more places than a short one.
    let limit = (wanted.chars().count() / 3).max(1);
    let wanted = wanted.to_lowercase();
    let distance = |name: &N| strsim::damerau_levenshtein(&wanted, &name.to_string().to_lowercase());
    known
        .into_iter()
        .filter(|name| distance(name) <= limit)
        .min_by_key(distance)
}

/// Returns a text such as ` (did you mean image?)` for the [`nearest`] of `known`, or an empty text if none is close.
pub fn suggestion<N: fmt::Display>(wanted: &str, known: impl IntoIterator<Item = N>) -> String {
    nearest(wanted, known).map_or_else(String::new, |name| format!(" (did you mean {name}?)"))
}

/// The error for a string that is not a valid name of an object or a namespace.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{kind} name {found:?}: accepted are 1 to {accepted} of the characters a-z, 0-9 and '-', beginning with a {} and ending with a letter or digit",
    first.as_str()
)]
pub struct NameError {
    /// The kind of object being named.
    pub kind: &'static str,
    /// The rejected string.
    pub found: String,
    /// The longest accepted name, in bytes.
    pub accepted: usize,
    /// The characters allowed at the start of a name.
    pub first: FirstCharacter,
}

/// The characters allowed at the start of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstCharacter {
    /// The name must begin with a lower-case letter, as a DNS-1035 label does.
    Letter,
    /// The name must begin with a lower-case letter or a digit, as an RFC 1123 label does.
    LetterOrDigit,
}

impl FirstCharacter {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Letter => "letter",
            Self::LetterOrDigit => "letter or digit",
        }
    }

    const fn accepts(self, byte: u8) -> bool {
        byte.is_ascii_lowercase() || matches!(self, Self::LetterOrDigit) && byte.is_ascii_digit()
    }
}

/// Returns whether `text` is a lower-case DNS label of at most `bytes_max` bytes.
fn is_label(text: &str, bytes_max: usize, first: FirstCharacter) -> bool {
    let bytes = text.as_bytes();
    bytes.len() <= bytes_max
        && bytes.first().is_some_and(|byte| first.accepts(*byte))
        && bytes.last().is_some_and(|last| *last != b'-')
        && bytes
            .iter()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || *b == b'-')
}

macro_rules! names {
    ($($(#[$doc:meta])* $name:ident, $kind:expr, $bytes_max:expr, $first:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(String);

        impl $name {
            /// Creates a name. Fails if `text` is not a lower-case DNS label or is too long.
            pub fn new(text: impl Into<String>) -> Result<Self, NameError> {
                let text = text.into();
                if is_label(&text, $bytes_max, FirstCharacter::$first) {
                    Ok(Self(text))
                } else {
                    Err(NameError {
                        kind: $kind,
                        found: text,
                        accepted: $bytes_max,
                        first: FirstCharacter::$first,
                    })
                }
            }

            /// Returns the name as a string slice.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{:?}", self.0)
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl TryFrom<String> for $name {
            type Error = NameError;

            fn try_from(text: String) -> Result<Self, NameError> {
                Self::new(text)
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> String {
                name.0
            }
        }
    )*};
}

names! {
    /// The name of a namespace. A namespace is a trust boundary: its manifests can refer only to objects within it.
    Namespace, "namespace", 63, LetterOrDigit;
}

macro_rules! object_names {
    ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
        names! {$(
            #[doc = concat!("The name of an object of the kind ", stringify!($kind), ".")]
            $name, stringify!($kind), NAME_BYTES_MAX, Letter;
        )*}
    };
}
althing_crds::kinds!(object_names);

/// The name of the agent process that one agency runs for one bridge, written `BRIDGE.AGENCY`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct AgentName {
    bridge: BridgeName,
    agency: AgencyName,
    text: String,
}

impl AgentName {
    /// Creates the name of the agent that `agency` runs for `bridge`.
    pub fn new(bridge: BridgeName, agency: AgencyName) -> Self {
        let text = format!("{bridge}.{agency}");
        Self { bridge, agency, text }
    }

    /// Returns the name of the bridge that the agent serves.
    pub const fn bridge(&self) -> &BridgeName {
        &self.bridge
    }

    /// Returns the name of the agency that runs the agent.
    pub const fn agency(&self) -> &AgencyName {
        &self.agency
    }

    /// Returns the name in the form `BRIDGE.AGENCY`.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for AgentName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl TryFrom<String> for AgentName {
    type Error = NameError;

    fn try_from(text: String) -> Result<Self, NameError> {
        let (bridge, agency) = text.split_once('.').unwrap_or((&text, ""));
        Ok(Self::new(BridgeName::new(bridge)?, AgencyName::new(agency)?))
    }
}

impl From<AgentName> for String {
    fn from(name: AgentName) -> Self {
        name.text
    }
}

/// The name of a signer, the program that signs with the keys in one HSM. It is written `agency.NAME` or
/// `consortium.NAME`, after the manifest that declares the HSM.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SignerName {
    owner: SignerOwner,
    text: String,
}

/// The manifest that declares an HSM.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SignerOwner {
    Agency(AgencyName),
    Consortium(ConsortiumName),
}

impl SignerName {
    /// Returns the name of an agency's signer.
    pub fn of_agency(agency: &AgencyName) -> Self {
        Self {
            owner: SignerOwner::Agency(agency.clone()),
            text: format!("agency.{agency}"),
        }
    }

    /// Returns the name of the signer for a consortium's chain keys.
    pub fn of_consortium(consortium: &ConsortiumName) -> Self {
        Self {
            owner: SignerOwner::Consortium(consortium.clone()),
            text: format!("consortium.{consortium}"),
        }
    }

    /// Returns the manifest that declares the signer's HSM.
    pub const fn owner(&self) -> &SignerOwner {
        &self.owner
    }

    /// Returns the name in the form `agency.NAME` or `consortium.NAME`.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for SignerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl TryFrom<String> for SignerName {
    type Error = NameError;

    fn try_from(text: String) -> Result<Self, NameError> {
        Ok(match text.strip_prefix("consortium.") {
            Some(name) => Self::of_consortium(&ConsortiumName::new(name)?),
            None => Self::of_agency(&AgencyName::new(text.strip_prefix("agency.").unwrap_or_default())?),
        })
    }
}

impl From<SignerName> for String {
    fn from(name: SignerName) -> Self {
        name.text
    }
}

/// The name of one of a consortium's chain keys (root keys). The first key has the consortium's name, such as `trade`.
/// Later keys append their number, as in `trade.2`. The key in `spec.registrar.secretName` is `trade.provided`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ChainKeyName {
    consortium: ConsortiumName,
    number: u16,
    text: String,
}

impl ChainKeyName {
    /// Creates the name of the consortium's root CA key with the given number. Numbers start at 1, and 0 is treated as
    /// 1.
    pub fn new(consortium: ConsortiumName, number: u16) -> Self {
        let text = match number {
            0 | 1 => consortium.to_string(),
            number => format!("{consortium}.{number}"),
        };
        Self {
            consortium,
            number: number.max(1),
            text,
        }
    }

    /// Returns the name of the consortium's initial root CA key, number 1.
    pub fn first(consortium: ConsortiumName) -> Self {
        Self::new(consortium, 1)
    }

    /// Returns the name of the root CA key that a user provides. It stays the same when the key is replaced.
    pub fn provided(consortium: ConsortiumName) -> Self {
        Self {
            text: format!("{consortium}.provided"),
            consortium,
            number: 0,
        }
    }

    /// Returns whether a user provides the key. Otherwise the operator generates it.
    pub const fn is_provided(&self) -> bool {
        self.number == 0
    }

    /// Returns the consortium that the key belongs to.
    pub const fn consortium(&self) -> &ConsortiumName {
        &self.consortium
    }

    /// Returns the root CA key's number, which starts at 1 for managed keys and is 0 for a provided key.
    pub const fn number(&self) -> u16 {
        self.number
    }

    /// Returns the name as a string slice, such as `trade` or `trade.2`.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for ChainKeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Debug for ChainKeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.text)
    }
}

impl TryFrom<String> for ChainKeyName {
    type Error = NameError;

    fn try_from(text: String) -> Result<Self, NameError> {
        let Some((consortium, number)) = text.split_once('.') else {
            return ConsortiumName::new(text).map(Self::first);
        };
        if number == "provided" {
            return ConsortiumName::new(consortium).map(Self::provided);
        }
        // Accept only the canonical spelling, because `trade.02` would be a different file name.
        let read = number
            .parse()
            .ok()
            .filter(|read: &u16| *read > 1 && read.to_string() == number);
        let read = read.and_then(|number| Some(Self::new(ConsortiumName::new(consortium).ok()?, number)));
        read.ok_or(NameError {
            kind: "chain key",
            found: text,
            accepted: NAME_BYTES_MAX,
            first: FirstCharacter::Letter,
        })
    }
}

/// The name of a CA key that replaces an agency's first one, such as `bank.2`: the agency and the key's number.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ReplacementKeyName {
    agency: AgencyName,
    number: u16,
    text: String,
}

impl ReplacementKeyName {
    /// Creates the name of the agency's key with this number. Returns `None` for a number below 2.
    pub fn new(agency: &AgencyName, number: u16) -> Option<Self> {
        (number > 1).then(|| Self {
            agency: agency.clone(),
            number,
            text: format!("{agency}.{number}"),
        })
    }

    /// Returns the agency that the key belongs to.
    pub const fn agency(&self) -> &AgencyName {
        &self.agency
    }

    /// Returns the key's number, which is at least 2.
    pub const fn number(&self) -> u16 {
        self.number
    }

    /// Returns the name as a string slice.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Debug for ReplacementKeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.text)
    }
}

impl TryFrom<String> for ReplacementKeyName {
    type Error = NameError;

    fn try_from(text: String) -> Result<Self, NameError> {
        let parsed = text
            .split_once('.')
            .and_then(|(agency, number)| Self::new(&AgencyName::new(agency).ok()?, number.parse().ok()?));
        // Accept only the canonical spelling, because `bank.02` would be a different file name.
        parsed.filter(|it| it.text == text).ok_or(NameError {
            kind: "numbered key",
            found: text,
            accepted: NAME_BYTES_MAX,
            first: FirstCharacter::Letter,
        })
    }
}

impl From<ReplacementKeyName> for String {
    fn from(name: ReplacementKeyName) -> Self {
        name.text
    }
}

impl From<ChainKeyName> for String {
    fn from(name: ChainKeyName) -> Self {
        name.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_dns_label_that_leaves_space_for_its_longest_child() {
        for good in ["a", "node-0", "agency-a", &"n".repeat(NAME_BYTES_MAX)] {
            assert_eq!(NodeName::new(good).unwrap().as_str(), good);
        }
        for bad in [
            "",
            "0node",
            "-a",
            "a-",
            "Node",
            "a.b",
            "a/b",
            "..",
            "a b",
            "é",
            &"n".repeat(NAME_BYTES_MAX + 1),
        ] {
            let error = NodeName::new(bad).unwrap_err().to_string();
            assert!(error.starts_with("Node name") && error.contains("accepted"), "{error}");
            assert!(error.contains("beginning with a letter and"), "{error}");
        }
    }

    #[test]
    fn a_namespace_is_whatever_kubernetes_calls_one() {
        for good in ["trade", "2026-trade", "7", "1e3", &"9".repeat(63)] {
            assert_eq!(Namespace::new(good).unwrap().as_str(), good);
        }
        for bad in ["", "-7", "7-", "7.a", "7/a", "7A", "..", &"9".repeat(64)] {
            let error = Namespace::new(bad).unwrap_err().to_string();
            assert!(
                error.starts_with("namespace name") && error.contains("beginning with a letter or digit"),
                "{error}"
            );
        }
    }
}
