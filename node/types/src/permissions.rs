//! A group's three permissions (read, send and deploy) and the *grantees* that hold them (docs/guides/access-control.md).
//!
//! Manifests, genesis files, votes and the console all write a grantee as `kind/name`.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::Address;
use crate::text::shortened;

/// The number of characters of invalid input that an error quotes.
const QUOTED_CHARS_MAX: usize = 160;

/// The text form of an empty list of grantees.
const NOBODY: &str = "nobody";
/// The maximum length in bytes of a certificate's common name (RFC 5280).
const NAME_BYTES_MAX: usize = 64;

/// A kind of access to a group that its committee can restrict. The discriminants are stored in the chain state, and
/// must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Permission {
    /// Permission to query a node about the group.
    Read = 0,
    /// Permission to send transactions and to sign EIP-7702 authorisations.
    Send = 1,
    /// Permission to create contracts and tables, and to set EIP-7702 delegations.
    Deploy = 2,
}

impl Permission {
    pub const ALL: [Self; 3] = [Self::Read, Self::Send, Self::Deploy];

    /// Returns the permission's name: `read`, `send` or `deploy`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Send => "send",
            Self::Deploy => "deploy",
        }
    }

    /// Returns the permission with this discriminant, if there is one.
    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number)).copied()
    }

    /// Returns a description of the grantees that are valid for this permission, for error messages.
    const fn accepted(self) -> &'static str {
        match self {
            Self::Read => {
                "everybody, agency/0x… or certificate/0x…/NAME; in manifests and the console, an agency's name can replace 0x…"
            }
            Self::Send => "everybody, account/0x… or administrator/0x…; in manifests and the console, also agency/NAME",
            Self::Deploy => {
                "everybody, account/0x…, administrator/0x… or factory/0x…; in manifests and the console, also agency/NAME"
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

/// An error from parsing a permission name or a list of grantees.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PermissionError {
    #[error("found {0:?}; accepted: read, send or deploy")]
    Unknown(String),
    #[error("found {found:?}; accepted for {permission}: {}", permission.accepted())]
    Grantee { permission: Permission, found: String },
    #[error(
        "found too many entries; accepted: at most {} entries, with at most {} bytes of names in all. An administrator's list holds any \
         number of accounts",
        Grantees::COUNT_MAX,
        Grantees::BYTES_MAX
    )]
    TooLong,
}

/// A client, an account or a set of them to which a permission is granted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Grantee {
    Everybody,
    /// Every client of the agency with this governance account. A node's clients all belong to its own agency.
    Agency(Address),
    /// The client certificates with this common name from the agency with this governance account. The agency is needed
    /// because each agency names its certificates freely.
    Certificate {
        agency: Address,
        name: String,
    },
    Account(Address),
    /// Grants the permission to this account or contract, and to every account on the on-chain allowlist that it
    /// administers.
    Administrator(Address),
    /// A contract that may create contracts for any signer.
    Factory(Address),
}

impl Grantee {
    /// Parses one grantee, such as `account/0x…` or `everybody`.
    ///
    /// # Errors
    ///
    /// Fails if the text is malformed, or if this kind of grantee cannot hold `permission`.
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
            "agency" => address(rest).map(Self::Agency),
            "certificate" => {
                let (agency, own) = rest.split_once('/')?;
                Some(Self::Certificate {
                    agency: address(agency)?,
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

    /// Encodes the grantee for storage: an address as a tag byte and 20 bytes, and any other grantee as its text. The
    /// tags are not letters, so the two forms cannot be confused.
    fn to_bytes(&self) -> Vec<u8> {
        let (kind, address) = match self {
            Self::Account(address) => (0, address),
            Self::Administrator(address) => (1, address),
            Self::Factory(address) => (2, address),
            Self::Agency(address) => (3, address),
            Self::Everybody | Self::Certificate { .. } => return self.to_string().into_bytes(),
        };
        [&[kind], address.as_slice()].concat()
    }

    fn of_bytes(bytes: &[u8]) -> Option<Self> {
        match bytes.split_first()? {
            (0, address) => Address::try_from(address).ok().map(Self::Account),
            (1, address) => Address::try_from(address).ok().map(Self::Administrator),
            (2, address) => Address::try_from(address).ok().map(Self::Factory),
            (3, address) => Address::try_from(address).ok().map(Self::Agency),
            _ => Self::of_text(str::from_utf8(bytes).ok()?),
        }
    }
}

impl fmt::Display for Grantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everybody => f.write_str("everybody"),
            Self::Agency(agency) => write!(f, "agency/{agency:#x}"),
            Self::Certificate { agency, name } => write!(f, "certificate/{agency:#x}/{name}"),
            Self::Account(address) => write!(f, "account/{address:#x}"),
            Self::Administrator(address) => write!(f, "administrator/{address:#x}"),
            Self::Factory(address) => write!(f, "factory/{address:#x}"),
        }
    }
}

/// The set of grantees that hold one permission. The default is everybody. Cloning is cheap.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Grantees(Arc<BTreeSet<Grantee>>);

impl Default for Grantees {
    fn default() -> Self {
        Self(Arc::new([Grantee::Everybody].into()))
    }
}

impl Grantees {
    /// The maximum number of grantees of one permission.
    pub const COUNT_MAX: usize = 128;
    /// The maximum encoded size of one permission's grantees, in bytes; `COUNT_MAX` addresses fit. The limit is low
    /// because the list is part of the on-chain governance state, which is read for every governance vote and every
    /// node's periodic proof of liveness (ADR 0076).
    pub const BYTES_MAX: usize = 3_072;

    /// Creates a set of grantees, ignoring duplicates.
    ///
    /// # Errors
    ///
    /// Fails if the set exceeds `COUNT_MAX` or `BYTES_MAX`.
    pub fn new(entries: impl IntoIterator<Item = Grantee>) -> Result<Self, PermissionError> {
        let entries: BTreeSet<_> = entries.into_iter().collect();
        let bytes: usize = entries.iter().map(|entry| entry.to_bytes().len()).sum();
        if entries.len() > Self::COUNT_MAX || bytes > Self::BYTES_MAX {
            return Err(PermissionError::TooLong);
        }
        Ok(Self(Arc::new(entries)))
    }

    /// Parses a comma-separated list of grantees, or `nobody` for the empty set.
    ///
    /// # Errors
    ///
    /// Fails if an entry is invalid for `permission`, or if the list is too long.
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

    /// Returns whether the permission is granted to everybody.
    pub fn is_open(&self) -> bool {
        self.0.contains(&Grantee::Everybody)
    }

    /// Returns whether the set lists the agency with this governance `account`, or its certificate named `client`.
    /// The caller must have verified the certificate. `Everybody` does not count as a match.
    pub fn name_client(&self, account: Address, client: &str) -> bool {
        self.0.iter().any(|grantee| match grantee {
            Grantee::Agency(agency) => *agency == account,
            Grantee::Certificate { agency, name } => *agency == account && name == client,
            _ => false,
        })
    }

    /// Returns whether the set lists the whole agency with this governance account. `Everybody` does not count as a match.
    pub fn name_agency(&self, account: Address) -> bool {
        self.0.contains(&Grantee::Agency(account))
    }

    /// Encodes the grantees as the RLP list that is stored and hashed.
    pub fn to_bytes(&self) -> Vec<u8> {
        let entries = self.0.iter().map(|entry| crate::Bytes::from(entry.to_bytes()));
        alloy_rlp::encode(entries.collect::<Vec<_>>())
    }

    /// Decodes the output of [`Self::to_bytes`], also accepting unsorted and repeated entries. Returns `None` if the
    /// input is malformed or too long.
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
    /// Writes the grantees in the form that [`Self::parse`] reads: separated by commas, or `nobody`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries: Vec<_> = self.0.iter().map(ToString::to_string).collect();
        if entries.is_empty() {
            f.write_str(NOBODY)
        } else {
            f.write_str(&entries.join(","))
        }
    }
}

/// The grantees of a group's read, send and deploy permissions. By default, everybody has all three.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Permissions([Grantees; 3]);

impl Permissions {
    /// Returns the grantees of a permission.
    pub const fn get(&self, permission: Permission) -> &Grantees {
        &self.0[permission as usize]
    }

    /// Replaces the grantees of a permission.
    pub fn set(&mut self, permission: Permission, grantees: Grantees) {
        self.0[permission as usize] = grantees;
    }

    /// Returns the permissions whose grantees differ from the default (everybody), each with its grantees.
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
            (
                Permission::Read,
                format!("agency/{address:#x},certificate/{address:#x}/b-sdk"),
            ),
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
            (Permission::Read, "agency/a".to_owned()),
            (Permission::Read, format!("certificate/{address}/a;b")),
            (Permission::Send, format!("factory/{address}")),
            (Permission::Send, format!("agency/{address}")),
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
        let names = (0..64).map(|n| Grantee::Certificate {
            agency: Address::ZERO,
            name: format!("{n:064}"),
        });
        assert_eq!(Grantees::new(names), Err(PermissionError::TooLong));
    }
}
