//! Writes what reads back to the same values.

use super::{FOUND_MAX, IniError, is_plain_value};
use crate::text::with_ellipsis;

/// Writes an INI file section by section.
#[derive(Debug, Default)]
pub struct IniWriter {
    text: String,
    section: &'static str,
}

impl IniWriter {
    /// Begins a section.
    pub fn section(&mut self, name: &'static str) -> &mut Self {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.push_str(&format!("[{name}]\n"));
        self.section = name;
        self
    }

    /// Writes a value that cannot hold anything but plain characters: a number, a boolean, a word of ours.
    pub fn plain(&mut self, key: &str, value: impl std::fmt::Display) -> &mut Self {
        self.text.push_str(&format!("{key}={value}\n"));
        self
    }

    /// Writes a text from outside, when it reads back as itself.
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

    /// The file.
    pub fn finish(self) -> String {
        self.text
    }
}
