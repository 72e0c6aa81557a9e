//! The extensions that a group has switched on, as its genesis and its votes name them (spec/ledger.md 5).
//!
//! An *extension* is a system contract that a user has compiled into their own build of the node. A group records only
//! its name, version and address. `althing_execution::extension` has the interface that its code implements.

use std::fmt;
use std::str::FromStr;

use crate::Address;

/// The maximum number of extensions in a group, including those that it has switched off.
pub const EXTENSIONS_MAX: usize = 16;
const NAME_BYTES_MAX: usize = 32;

/// The reason why an extension cannot be switched on as requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExtensionError {
    #[error("an extension is written as its name, version and address, as in \"counter 1 0x5001\"")]
    Form,
    #[error("the name of an extension has 1 to 32 lower-case letters, digits and hyphens, and begins with a letter")]
    Name,
    #[error("the address of an extension is 0x5001, or from 0x5007 to 0xffff; the addresses between them are built in")]
    Address,
    #[error("another extension of the group has this address; choose a different one")]
    AddressTaken,
    #[error("a contract has this address; choose a different one")]
    AddressHasCode,
    #[error("the group has this extension at another address, where its storage is; keep that address")]
    Moved,
    #[error("a group can have at most {EXTENSIONS_MAX} extensions, including those that it has switched off")]
    TooMany,
}

/// The name of an extension. It is stored inline, so that a group's configuration can be copied.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExtensionName([u8; NAME_BYTES_MAX]);

impl ExtensionName {
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0).unwrap_or_default().trim_end_matches('\0')
    }
}

impl FromStr for ExtensionName {
    type Err = ExtensionError;

    fn from_str(text: &str) -> Result<Self, ExtensionError> {
        let mut padded = [0; NAME_BYTES_MAX];
        let used = padded.get_mut(..text.len()).ok_or(ExtensionError::Name)?;
        used.copy_from_slice(text.as_bytes());
        let is_valid = text.starts_with(|first: char| first.is_ascii_lowercase())
            && text
                .bytes()
                .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
        is_valid.then_some(Self(padded)).ok_or(ExtensionError::Name)
    }
}

impl fmt::Display for ExtensionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for ExtensionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

/// An address that an extension may have: one that FISCO leaves to its users, and that no built-in contract has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExtensionAddress(u16);

impl ExtensionAddress {
    /// Returns `None` if no extension can have this address.
    pub fn of(address: &Address) -> Option<Self> {
        let number = address.as_slice().strip_prefix(&[0; 18])?;
        Self::of_number(u16::from_be_bytes(number.try_into().ok()?))
    }

    fn of_number(number: u16) -> Option<Self> {
        matches!(number, 0x5001 | 0x5007..).then_some(Self(number))
    }

    /// Returns the address in its full length of 20 bytes.
    pub fn full(self) -> Address {
        Address::left_padding_from(&self.0.to_be_bytes())
    }
}

impl FromStr for ExtensionAddress {
    type Err = ExtensionError;

    fn from_str(text: &str) -> Result<Self, ExtensionError> {
        let digits = text.strip_prefix("0x").filter(|digits| digits.len() == 4);
        let number = digits.and_then(|digits| u16::from_str_radix(digits, 16).ok());
        number.and_then(Self::of_number).ok_or(ExtensionError::Address)
    }
}

impl fmt::Display for ExtensionAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// The version of an extension that a group runs, and its address there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExtensionSetting {
    pub name: ExtensionName,
    /// The version, or 0 if the extension is switched off.
    pub version: u32,
    pub address: ExtensionAddress,
}

impl ExtensionSetting {
    pub const fn is_on(&self) -> bool {
        self.version > 0
    }
}

impl FromStr for ExtensionSetting {
    type Err = ExtensionError;

    fn from_str(text: &str) -> Result<Self, ExtensionError> {
        let (name, rest) = text.split_once(' ').ok_or(ExtensionError::Form)?;
        let (version, address) = rest.split_once(' ').ok_or(ExtensionError::Form)?;
        Ok(Self {
            name: name.parse()?,
            version: version.parse().map_err(|_| ExtensionError::Form)?,
            address: address.parse()?,
        })
    }
}

impl fmt::Display for ExtensionSetting {
    /// Writes the form that is stored and signed, such as `counter 1 0x5001`. It is part of the protocol.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.name, self.version, self.address)
    }
}

/// The extensions of a group, sorted by name. Their names differ, and so do their addresses.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Extensions([Option<ExtensionSetting>; EXTENSIONS_MAX]);

impl Extensions {
    pub const NONE: Self = Self([None; EXTENSIONS_MAX]);

    /// Parses a list of settings in their text form. Of two with the same name and address, the later one counts.
    pub fn parse<T: AsRef<str>>(texts: &[T]) -> Result<Self, ExtensionError> {
        let mut texts = texts.iter();
        texts.try_fold(Self::NONE, |all, text| all.with(text.as_ref().parse()?))
    }

    /// Returns the text form of each setting.
    pub fn texts(&self) -> Vec<String> {
        self.iter().map(|setting| setting.to_string()).collect()
    }

    /// Returns the list with `new` added, or in the place of the setting with its name.
    ///
    /// # Errors
    ///
    /// Fails if the list is full, or if `new` would separate a name from its address. An extension could otherwise lose
    /// its storage, or find that of another one.
    pub fn with(mut self, new: ExtensionSetting) -> Result<Self, ExtensionError> {
        for old in self.iter() {
            match (old.name == new.name, old.address == new.address) {
                (true, false) => return Err(ExtensionError::Moved),
                (false, true) => return Err(ExtensionError::AddressTaken),
                _ => {}
            }
        }
        let place = self.0.iter_mut().find(|old| old.is_none_or(|old| old.name == new.name));
        *place.ok_or(ExtensionError::TooMany)? = Some(new);
        self.0.sort_by_key(|setting| (setting.is_none(), *setting));
        Ok(self)
    }

    /// Returns all settings, including those of extensions that are switched off.
    pub fn iter(&self) -> impl Iterator<Item = ExtensionSetting> {
        self.0.iter().map_while(|setting| *setting)
    }

    /// Returns the settings of the extensions that are switched on.
    pub fn active(&self) -> impl Iterator<Item = ExtensionSetting> {
        self.iter().filter(ExtensionSetting::is_on)
    }

    pub fn get(&self, name: &ExtensionName) -> Option<ExtensionSetting> {
        self.iter().find(|setting| setting.name == *name)
    }

    /// Returns the setting of the extension at `address`, even if that is switched off.
    pub fn at(&self, address: &Address) -> Option<ExtensionSetting> {
        self.iter().find(|setting| setting.address.full() == *address)
    }

    pub const fn is_empty(&self) -> bool {
        self.0[0].is_none()
    }
}

impl fmt::Debug for Extensions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.texts().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_addresses_are_checked() {
        let long = format!("{} 1 0x5001", "a".repeat(33));
        for (text, error) in [
            ("counter 1", ExtensionError::Form),
            ("counter -1 0x5001", ExtensionError::Form),
            ("Counter 1 0x5001", ExtensionError::Name),
            ("a;b 1 0x5001", ExtensionError::Name),
            (" 1 0x5001", ExtensionError::Name),
            (&long, ExtensionError::Name),
            ("counter 1 0x5000", ExtensionError::Address),
            ("counter 1 0x5002", ExtensionError::Address),
            ("counter 1 0x5006", ExtensionError::Address),
            ("counter 1 0x15001", ExtensionError::Address),
        ] {
            assert_eq!(text.parse::<ExtensionSetting>(), Err(error), "{text}");
        }
    }

    #[test]
    fn list_is_sorted_and_binds_each_name_to_one_address() {
        let list = Extensions::parse(&["b 1 0x5001", "a-2 1 0xffff", "b 0 0x5001"]).unwrap();
        assert_eq!(list.texts(), ["a-2 1 0xffff", "b 0 0x5001"]);
        assert_eq!(list.active().count(), 1);
        let with = |text: &str| list.with(text.parse().unwrap());
        assert_eq!(with("b 2 0x5007"), Err(ExtensionError::Moved));
        assert_eq!(with("c 1 0x5001"), Err(ExtensionError::AddressTaken));
        let many: Vec<_> = (0..=EXTENSIONS_MAX).map(|it| format!("e{it} 1 0x60{it:02x}")).collect();
        assert!(Extensions::parse(&many[1..]).is_ok());
        assert_eq!(Extensions::parse(&many), Err(ExtensionError::TooMany));
    }
}
