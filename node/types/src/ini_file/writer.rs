//! Writes INI files that the reader parses back to the same values.

use super::{FOUND_MAX, IniError, is_plain_value};
use crate::text::with_ellipsis;

/// Writes an INI file section by section.
#[derive(Debug, Default)]
pub struct IniWriter {
    text: String,
    section: &'static str,
}

impl IniWriter {
    /// Writes a section header. Subsequent keys belong to this section.
    pub fn section(&mut self, name: &'static str) -> &mut Self {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.push_str(&format!("[{name}]\n"));
        self.section = name;
        self
    }

    /// Writes `key=value` without checking the value. Use it only for values that are known to be safe, such as
    /// numbers, booleans and fixed keywords.
    pub fn plain(&mut self, key: &str, value: impl std::fmt::Display) -> &mut Self {
        self.text.push_str(&format!("{key}={value}\n"));
        self
    }

    /// Writes `key=value` for an arbitrary string.
    ///
    /// # Errors
    ///
    /// Fails if the value would not be read back unchanged, for example because it contains a line break.
    pub fn text(&mut self, key: &str, value: &str) -> Result<&mut Self, IniError> {
        if !is_plain_value(value) {
            let section = self.section.to_owned();
            let key = key.to_owned();
            return Err(IniError::Unwritable {
                section,
                key,
                found: with_ellipsis(value, FOUND_MAX),
            });
        }
        Ok(self.plain(key, value))
    }

    /// Returns the text of the finished file.
    pub fn finish(self) -> String {
        self.text
    }
}
