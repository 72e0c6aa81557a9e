//! A group's three permissions and those who have them (docs/permissions.md).
//!
//! Manifests, genesis files, votes and the console write a grantee in the same way, as `kind/name`.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::Address;
use crate::text::shortened;

/// The number of characters of invalid input that an error quotes.
const QUOTED_CHARS_MAX: usize = 160;

/// The text of a permission without grantees.
const NOBODY: &str = "nobody";
/// The longest common name of a certificate (RFC 5280).
const NAME_BYTES_MAX: usize = 64;

/// The numbers are part of the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Permission {
    /// To ask a node anything about the group.
    Read = 0,
    /// To sign transactions and authorisations.
    Send = 1,
    /// To create contracts and tables, and to set delegations.
    Deploy = 2,
}

impl Permission {
    pub const ALL: [Self; 3] = [Self::Read, Self::Send, Self::Deploy];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Send => "send",
            Self::Deploy => "deploy",
        }
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number)).copied()
    }

    /// The forms of its grantees, for messages.
    const fn accepted(self) -> &'static str {
        match self {
            Self::Read => "everybody, agency/NAME or certificate/AGENCY/NAME",
            Self::Send => "everybody, account/0x… or administrator/0x…, and in manifests and the console agency/NAME",
            Self::Deploy => {
                "everybody, account/0x…, administrator/0x… or factory/0x…, and in manifests and the console agency/NAME"
            }
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Permission {
    type Err = PermissionError;

    fn from_str(text: &str) -> Result<Self, PermissionError> {
        let found = Self::ALL.into_iter().find(|permission| permission.as_str() == text);
        found.ok_or_else(|| PermissionError::Unknown(shortened(text, QUOTED_CHARS_MAX)))
    }
}

/// Why a text is no permission, or no list of its grantees.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PermissionError {
    #[error("found {0:?}; accepted: read, send or deploy")]
    Unknown(String),
    #[error("found {found:?}; accepted for {permission}: {}", permission.accepted())]
    Grantee { permission: Permission, found: String },
    #[error(
        "found too many entries; accepted: {} with {} bytes of names in all. An administrator's list holds any number of accounts",
        Grantees::COUNT_MAX,
        Grantees::BYTES_MAX
    )]
    TooLong,
}

/// One entry of a permission.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Grantee {
    Everybody,
    /// Every client whose certificate this agency has issued, by the name that the registrar has signed.
    Agency(String),
    /// An agency chooses the names of its certificates, so a name means nothing without it.
    Certificate {
        agency: String,
        name: String,
    },
    Account(Address),
    /// An account or contract, and all accounts on its own list.
    Administrator(Address),
    /// A contract that may create contracts for any signer.
    Factory(Address),
}

impl Grantee {
    /// Reads an entry of this permission.
    pub fn parse(permission: Permission, text: &str) -> Result<Self, PermissionError> {
        let found = Self::of_text(text).filter(|grantee| grantee.fits(permission));
        found.ok_or_else(|| PermissionError::Grantee {
            permission,
            found: shortened(text, QUOTED_CHARS_MAX),
        })
    }

    fn of_text(text: &str) -> Option<Self> {
        let address = |text: &str| text.starts_with("0x").then(|| text.parse().ok()).flatten();
        let name = |text: &str| {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._@".contains(&byte);
            ((1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_plain)).then(|| text.to_owned())
        };
        let Some((kind, rest)) = text.split_once('/') else {
            return (text == "everybody").then_some(Self::Everybody);
        };
        match kind {
            "agency" => name(rest).map(Self::Agency),
            "certificate" => {
                let (agency, own) = rest.split_once('/')?;
                Some(Self::Certificate {
                    agency: name(agency)?,
                    name: name(own)?,
                })
            }
            "account" => address(rest).map(Self::Account),
            "administrator" => address(rest).map(Self::Administrator),
            "factory" => address(rest).map(Self::Factory),
            _ => None,
        }
    }

    fn fits(&self, permission: Permission) -> bool {
        match self {
            Self::Everybody => true,
            Self::Agency(_) | Self::Certificate { .. } => permission == Permission::Read,
            Self::Account(_) | Self::Administrator(_) => permission != Permission::Read,
            Self::Factory(_) => permission == Permission::Deploy,
        }
    }

    /// An address after the number of its kind, which is no letter; else the text.
    fn to_bytes(&self) -> Vec<u8> {
        let (kind, address) = match self {
            Self::Account(address) => (0, address),
            Self::Administrator(address) => (1, address),
            Self::Factory(address) => (2, address),
            Self::Everybody | Self::Agency(_) | Self::Certificate { .. } => return self.to_string().into_bytes(),
        };
        [&[kind], address.as_slice()].concat()
    }

    fn of_bytes(bytes: &[u8]) -> Option<Self> {
        match bytes.split_first()? {
            (0, address) => Address::try_from(address).ok().map(Self::Account),
            (1, address) => Address::try_from(address).ok().map(Self::Administrator),
            (2, address) => Address::try_from(address).ok().map(Self::Factory),
            _ => Self::of_text(str::from_utf8(bytes).ok()?),
        }
    }
}

impl fmt::Display for Grantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everybody => f.write_str("everybody"),
            Self::Agency(agency) => write!(f, "agency/{agency}"),
            Self::Certificate { agency, name } => write!(f, "certificate/{agency}/{name}"),
            Self::Account(address) => write!(f, "account/{address:#x}"),
            Self::Administrator(address) => write!(f, "administrator/{address:#x}"),
            Self::Factory(address) => write!(f, "factory/{address:#x}"),
        }
    }
}

/// The voted entries of one permission. The default is everybody. Clones share the entries.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Grantees(Arc<BTreeSet<Grantee>>);

impl Default for Grantees {
    fn default() -> Self {
        Self(Arc::new([Grantee::Everybody].into()))
    }
}

impl Grantees {
    pub const COUNT_MAX: usize = 128;
    /// They lie in the governance value, which every vote and proof of life reads (ADR 0076). All entries fit if they are addresses.
    pub const BYTES_MAX: usize = 3_072;

    /// Repeats count once. Fails only for the size.
    pub fn new(entries: impl IntoIterator<Item = Grantee>) -> Result<Self, PermissionError> {
        let entries: BTreeSet<_> = entries.into_iter().collect();
        let bytes: usize = entries.iter().map(|entry| entry.to_bytes().len()).sum();
        if entries.len() > Self::COUNT_MAX || bytes > Self::BYTES_MAX {
            return Err(PermissionError::TooLong);
        }
        Ok(Self(Arc::new(entries)))
    }

    /// Reads entries that commas separate, or `nobody`.
    pub fn parse(permission: Permission, text: &str) -> Result<Self, PermissionError> {
        if text == NOBODY {
            return Self::new([]);
        }
        if text.split(',').nth(Self::COUNT_MAX).is_some() {
            return Err(PermissionError::TooLong);
        }
        let entries = text.split(',').map(|entry| Grantee::parse(permission, entry.trim()));
        Self::new(entries.collect::<Result<Vec<_>, _>>()?)
    }

    pub fn entries(&self) -> &BTreeSet<Grantee> {
        &self.0
    }

    pub fn is_open(&self) -> bool {
        self.0.contains(&Grantee::Everybody)
    }

    /// Whether an entry names the verified certificate with this issuer and name.
    pub fn name_client(&self, issuer: &str, client: &str) -> bool {
        self.0.iter().any(|grantee| match grantee {
            Grantee::Agency(agency) => agency == issuer,
            Grantee::Certificate { agency, name } => agency == issuer && name == client,
            _ => false,
        })
    }

    /// The form in which they are stored and hashed.
    pub fn to_bytes(&self) -> Vec<u8> {
        let entries = self.0.iter().map(|entry| crate::Bytes::from(entry.to_bytes()));
        alloy_rlp::encode(entries.collect::<Vec<_>>())
    }

    /// Reads [`Self::to_bytes`]. It also accepts unsorted and repeated entries.
    pub fn of_bytes(bytes: &[u8]) -> Option<Self> {
        if bytes.len() > 2 * Self::BYTES_MAX {
            return None;
        }
        let entries: Vec<crate::Bytes> = alloy_rlp::decode_exact(bytes).ok()?;
        let entries = entries.iter().map(|entry| Grantee::of_bytes(entry));
        Self::new(entries.collect::<Option<Vec<_>>>()?).ok()
    }
}

impl fmt::Display for Grantees {
    /// As [`Self::parse`] reads them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries: Vec<_> = self.0.iter().map(ToString::to_string).collect();
        if entries.is_empty() {
            f.write_str(NOBODY)
        } else {
            f.write_str(&entries.join(","))
        }
    }
}

/// The grantees of all three permissions. By default everybody has each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Permissions([Grantees; 3]);

impl Permissions {
    pub const fn get(&self, permission: Permission) -> &Grantees {
        &self.0[permission as usize]
    }

    pub fn set(&mut self, permission: Permission, grantees: Grantees) {
        self.0[permission as usize] = grantees;
    }

    /// Those that differ from the default.
    pub fn stated(&self) -> impl Iterator<Item = (Permission, &Grantees)> {
        let all = Permission::ALL.into_iter().zip(&self.0);
        all.filter(|(_, grantees)| !grantees.is_open() || grantees.0.len() > 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_bytes_read_back() {
        let address = Address::repeat_byte(0xab);
        for (permission, text) in [
            (Permission::Read, "agency/a,certificate/b/b-sdk".to_owned()),
            (Permission::Send, NOBODY.to_owned()),
            (
                Permission::Deploy,
                format!("everybody,account/{address:#x},administrator/{address:#x},factory/{address:#x}"),
            ),
        ] {
            let grantees = Grantees::parse(permission, &text).unwrap();
            assert_eq!(grantees.to_string(), text);
            assert_eq!(Grantees::of_bytes(&grantees.to_bytes()), Some(grantees));
        }
    }

    #[test]
    fn entries_of_another_permission_or_form_are_refused() {
        let address = Address::ZERO;
        for (permission, text) in [
            (Permission::Read, format!("account/{address}")),
            (Permission::Read, "certificate/sdk".to_owned()),
            (Permission::Read, "agency/a;b".to_owned()),
            (Permission::Send, format!("factory/{address}")),
            (Permission::Send, "agency/a".to_owned()),
            (Permission::Send, address.to_string()),
            (Permission::Send, String::new()),
        ] {
            let error = Grantees::parse(permission, &text).unwrap_err().to_string();
            assert!(error.contains(&format!("{text:?}")), "{error}");
        }
    }

    #[test]
    fn count_and_bytes_are_bounded() {
        let accounts = |count: u8| Grantees::new((0..count).map(|n| Grantee::Account(Address::repeat_byte(n))));
        assert!(accounts(128).is_ok());
        assert_eq!(accounts(129), Err(PermissionError::TooLong));
        let names = (0..64).map(|n| Grantee::Agency(format!("{n:064}")));
        assert_eq!(Grantees::new(names), Err(PermissionError::TooLong));
    }
}
