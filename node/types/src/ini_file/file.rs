//! Splits the text of an INI file into sections and entries, keeping their line numbers.

use super::section::{Entry, RawSection};
use super::{FILE_BYTES_MAX, FOUND_MAX, IniError, SectionReader, is_plain_value};
use crate::text::with_ellipsis;

/// A parsed INI file. Reading a section removes it, so that [`IniFile::finish`] can report any that remain as unknown.
#[derive(Debug)]
pub struct IniFile {
    file: String,
    sections: Vec<RawSection>,
    accepted: Vec<&'static str>,
}

impl IniFile {
    /// Parses INI text into sections and entries. `file` is the name used in error messages.
    ///
    /// # Errors
    ///
    /// Fails if the text is too long, a line is malformed or outside a section, or a section or key is repeated.
    pub fn parse(file: &str, text: &str) -> Result<Self, IniError> {
        if text.len() > FILE_BYTES_MAX {
            return Err(IniError::TooLong {
                file: file.to_owned(),
                found: text.len(),
            });
        }
        let mut ini = Self {
            file: file.to_owned(),
            sections: Vec::new(),
            accepted: Vec::new(),
        };
        // Editors on Windows begin a file with a byte order mark.
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        for (index, line) in text.lines().enumerate() {
            ini.read_line(index + 1, line.trim())?;
        }
        Ok(ini)
    }

    fn read_line(&mut self, line: usize, text: &str) -> Result<(), IniError> {
        let malformed = || IniError::Line {
            file: self.file.clone(),
            line,
            found: with_ellipsis(text, FOUND_MAX),
        };
        if text.is_empty() || text.starts_with([';', '#']) {
            return Ok(());
        }
        if let Some(rest) = text.strip_prefix('[') {
            let name = rest
                .strip_suffix(']')
                .map(str::trim)
                .filter(|name| is_name(name))
                .ok_or_else(malformed)?;
            return self.open_section(line, name.to_owned());
        }
        let (key, value) = text.split_once('=').ok_or_else(malformed)?;
        let key = key.trim().to_owned();
        let value = value.trim().to_owned();
        if !is_name(&key) || !is_plain_value(&value) {
            return Err(malformed());
        }
        self.add_entry(Entry { key, value, line })
    }

    fn open_section(&mut self, line: usize, name: String) -> Result<(), IniError> {
        if let Some(first) = self.sections.iter().find(|section| section.name == name) {
            let what = format!("[{name}]");
            return Err(IniError::Duplicate {
                file: self.file.clone(),
                line,
                first: first.line,
                what,
            });
        }
        self.sections.push(RawSection {
            name,
            line,
            entries: Vec::new(),
        });
        Ok(())
    }

    fn add_entry(&mut self, entry: Entry) -> Result<(), IniError> {
        let Some(section) = self.sections.last_mut() else {
            return Err(IniError::NoSection {
                file: self.file.clone(),
                line: entry.line,
                key: entry.key,
            });
        };
        if let Some(first) = section.entries.iter().find(|other| other.key == entry.key) {
            let what = format!("[{}] {}", section.name, entry.key);
            return Err(IniError::Duplicate {
                file: self.file.clone(),
                line: entry.line,
                first: first.line,
                what,
            });
        }
        section.entries.push(entry);
        Ok(())
    }

    /// Returns the section, key, value and line number of every entry in the unread sections, in file order.
    pub fn entries(&self) -> impl Iterator<Item = (&str, &str, &str, usize)> {
        self.sections.iter().flat_map(|section| {
            let entries = section.entries.iter();
            entries.map(|entry| {
                (
                    section.name.as_str(),
                    entry.key.as_str(),
                    entry.value.as_str(),
                    entry.line,
                )
            })
        })
    }

    /// Removes a section and returns a reader for it. `names` has the current name, followed by older aliases. A
    /// missing section reads as empty.
    ///
    /// # Errors
    ///
    /// Fails if the file has the section under more than one name.
    pub fn section(&mut self, names: &[&'static str]) -> Result<SectionReader, IniError> {
        self.accepted.extend_from_slice(names);
        let mut found: Option<RawSection> = None;
        for name in names {
            let Some(position) = self.sections.iter().position(|section| section.name == *name) else {
                continue;
            };
            let section = self.sections.remove(position);
            if let Some(first) = &found {
                let what = format!("[{}] under its two names ({})", first.name, names.join(", "));
                return Err(IniError::Duplicate {
                    file: self.file.clone(),
                    line: section.line,
                    first: first.line,
                    what,
                });
            }
            found = Some(section);
        }
        let name = names.first().copied().unwrap_or_default();
        let section = found.unwrap_or_else(|| RawSection {
            name: name.to_owned(),
            line: 0,
            entries: Vec::new(),
        });
        Ok(SectionReader {
            file: self.file.clone(),
            section,
            accepted: Vec::new(),
        })
    }

    /// Finishes reading the file, and fails with `UnknownSection` if any section was not read.
    pub fn finish(self) -> Result<(), IniError> {
        match self.sections.into_iter().next() {
            None => Ok(()),
            Some(section) => Err(IniError::UnknownSection {
                file: self.file,
                line: section.line,
                section: section.name,
                accepted: self
                    .accepted
                    .iter()
                    .map(|name| format!("[{name}]"))
                    .collect::<Vec<_>>()
                    .join(", "),
            }),
        }
    }
}

/// Returns whether `name` is a valid section or key name: letters, digits, `_`, `.` and `-`, as in FISCO's files.
fn is_name(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-'))
}
