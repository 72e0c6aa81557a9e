//! Reads the keys of one INI section as typed values.

use super::syntax::{Syntax, digits};
use super::{FOUND_MAX, IniError};
use crate::text::with_ellipsis;

/// The highest index `N` in a list key such as `node.N`. It also limits the length of a list.
const INDEX_MAX: u32 = 9_999;

/// One `key=value` pair of an INI file, with its line number.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) key: String,
    pub(super) value: String,
    pub(super) line: usize,
}

/// An INI section with its unparsed entries and the line number of its header.
#[derive(Debug, Clone)]
pub(super) struct RawSection {
    pub(super) name: String,
    pub(super) line: usize,
    pub(super) entries: Vec<Entry>,
}

/// A reader for one INI section. Reading a key removes it, so that [`SectionReader::finish`] can report any that remain
/// as unknown.
#[derive(Debug)]
pub struct SectionReader {
    pub(super) file: String,
    pub(super) section: RawSection,
    pub(super) accepted: Vec<String>,
}

impl SectionReader {
    /// Returns whether the file has the section's header, even without any key.
    pub(crate) const fn is_present(&self) -> bool {
        self.section.line > 0
    }

    /// Removes a key and parses its value with `read`, or returns `None` if the key is missing. `keys` has the current
    /// name, followed by older aliases. `accepted` describes the valid values in errors.
    ///
    /// # Errors
    ///
    /// Fails if `read` rejects the value, or if the key appears under more than one name.
    pub fn optional<T>(
        &mut self,
        keys: &[&'static str],
        accepted: &str,
        read: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, IniError> {
        self.accepted.extend(keys.iter().map(|key| (*key).to_owned()));
        let mut found: Option<Entry> = None;
        for key in keys {
            let Some(position) = self.section.entries.iter().position(|entry| entry.key == *key) else {
                continue;
            };
            let entry = self.section.entries.remove(position);
            if let Some(first) = &found {
                let what = format!(
                    "[{}] {} under its two names ({})",
                    self.section.name,
                    first.key,
                    keys.join(", ")
                );
                return Err(IniError::Duplicate {
                    file: self.file.clone(),
                    line: entry.line,
                    first: first.line,
                    what,
                });
            }
            found = Some(entry);
        }
        let Some(entry) = found else { return Ok(None) };
        read(&entry.value).map(Some).ok_or_else(|| self.wrong(&entry, accepted))
    }

    fn wrong(&self, entry: &Entry, accepted: &str) -> IniError {
        IniError::Value {
            file: self.file.clone(),
            line: entry.line,
            section: self.section.name.clone(),
            key: entry.key.clone(),
            found: with_ellipsis(&entry.value, FOUND_MAX),
            accepted: accepted.to_owned(),
        }
    }

    /// Creates the error for a missing required key. `accepted` describes its valid values.
    pub fn missing(&self, key: &str, accepted: &str) -> IniError {
        IniError::Missing {
            file: self.file.clone(),
            section: self.section.name.clone(),
            key: key.to_owned(),
            accepted: accepted.to_owned(),
        }
    }

    /// Removes a key and parses its value with `syntax`, or returns `None` if it is missing. See [`Self::optional`] for
    /// aliases and errors.
    pub(crate) fn value<T>(&mut self, keys: &[&'static str], syntax: Syntax<T>) -> Result<Option<T>, IniError> {
        self.optional(keys, &syntax.accepted, syntax.read)
    }

    pub(crate) fn value_or<T>(&mut self, keys: &[&'static str], syntax: Syntax<T>, default: T) -> Result<T, IniError> {
        Ok(self.value(keys, syntax)?.unwrap_or(default))
    }

    /// Removes the keys `prefix.0`, `prefix.1`, … and returns their values in index order. Indexes may have gaps.
    ///
    /// # Errors
    ///
    /// Fails if `read` rejects a value. `accepted` describes the valid values in that error.
    pub fn list<T>(
        &mut self,
        prefix: &'static str,
        accepted: &str,
        read: impl Fn(&str) -> Option<T>,
    ) -> Result<Vec<T>, IniError> {
        self.accepted.push(format!("{prefix}.N"));
        let index_of = |key: &str| key.strip_prefix(prefix)?.strip_prefix('.').and_then(index);
        let mut found = Vec::new();
        for entry in std::mem::take(&mut self.section.entries) {
            match index_of(&entry.key) {
                Some(number) => found.push((number, read(&entry.value).ok_or_else(|| self.wrong(&entry, accepted))?)),
                None => self.section.entries.push(entry),
            }
        }
        found.sort_by_key(|(number, _)| *number);
        Ok(found.into_iter().map(|(_, value)| value).collect())
    }

    /// Accepts and discards these keys, whatever their values. Used for FISCO keys that have no effect here.
    pub fn ignore(&mut self, keys: &[&'static str]) -> Result<(), IniError> {
        keys.iter()
            .try_for_each(|key| self.optional(&[key], "a text", |_| Some(())).map(drop))
    }

    /// Finishes reading the section, and fails with `UnknownKey` if any key was not read.
    pub fn finish(self) -> Result<(), IniError> {
        match self.section.entries.into_iter().next() {
            None => Ok(()),
            Some(entry) => Err(IniError::UnknownKey {
                file: self.file,
                line: entry.line,
                section: self.section.name,
                key: entry.key,
                accepted: self.accepted.join(", "),
            }),
        }
    }
}

/// Parses the index of a list key, such as the `3` of `node.3`. Leading zeros are rejected, so that no two keys name
/// the same entry.
fn index(text: &str) -> Option<u32> {
    let number: u32 = digits(text)?.parse().ok()?;
    (number <= INDEX_MAX && number.to_string() == text).then_some(number)
}
