//! Lets one definition of a configuration file's keys drive its parsing, writing and documentation.
//!
//! Each section is defined by a function that calls a visitor once per key. Depending on the visitor, that function
//! fills a struct from a file, writes the struct to a file, or lists the keys.

use crate::ini_file::syntax::Syntax;
use crate::ini_file::{IniError, IniFile, IniWriter, SectionReader};

/// The documentation of one configuration key, from which docs/reference/settings.md is generated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The name of the key's INI section, without brackets.
    pub section: &'static str,
    /// The name of the key. For a list, it ends in `.N`.
    pub key: String,
    /// A description of the valid values, the same as in error messages.
    pub accepted: String,
    /// The default value as it would be written in the file, if the key has one.
    pub default: Option<String>,
    /// A description of what the key does, including its unit.
    pub meaning: &'static str,
}

pub(super) type Rows = Result<(), IniError>;

/// The operation to apply to each section of a configuration file: read it, write it or document it.
pub(super) enum FileVisitor<'a> {
    Read(&'a mut IniFile),
    Write(&'a mut IniWriter),
    Describe(&'a mut Vec<Setting>),
}

/// The operation to apply to each key of a section: read it, write it or document it.
pub(super) enum SectionVisitor<'a> {
    Read(&'a mut SectionReader),
    Write(&'a mut IniWriter),
    Describe(&'static str, &'a mut Vec<Setting>),
}

impl FileVisitor<'_> {
    pub(super) const fn is_read(&self) -> bool {
        matches!(self, Self::Read(_))
    }

    /// Visits one section, whose keys `rows` defines. The first of `names` is used for writing; the others are FISCO's
    /// older names, which are accepted when reading.
    pub(super) fn section(
        &mut self,
        names: &[&'static str],
        rows: impl FnOnce(&mut SectionVisitor<'_>) -> Rows,
    ) -> Rows {
        let name = names.first().copied().unwrap_or_default();
        match self {
            Self::Read(file) => {
                let mut reader = file.section(names)?;
                rows(&mut SectionVisitor::Read(&mut reader))?;
                reader.finish()
            }
            Self::Write(writer) => rows(&mut SectionVisitor::Write(writer.section(name))),
            Self::Describe(settings) => rows(&mut SectionVisitor::Describe(name, settings)),
        }
    }

    /// Visits a FISCO section that has no effect on this node. The section is accepted when reading, but never written.
    pub(super) fn foreign(
        &mut self,
        names: &[&'static str],
        rows: impl FnOnce(&mut SectionVisitor<'_>) -> Rows,
    ) -> Rows {
        self.unless(true, names, rows)
    }

    /// Visits a section like `section`, but omits it from a written file if `is_default` is true.
    pub(super) fn unless(
        &mut self,
        is_default: bool,
        names: &[&'static str],
        rows: impl FnOnce(&mut SectionVisitor<'_>) -> Rows,
    ) -> Rows {
        match self {
            Self::Write(_) if is_default => Ok(()),
            _ => self.section(names, rows),
        }
    }
}

impl SectionVisitor<'_> {
    /// Reads, writes or documents one key, whose value is kept in `field`. When reading, a missing key leaves `field`
    /// unchanged.
    pub(super) fn value<T>(
        &mut self,
        key: &'static str,
        field: &mut T,
        syntax: Syntax<T>,
        meaning: &'static str,
    ) -> Rows {
        match (self, (syntax.write)(field)) {
            (Self::Read(reader), _) => {
                if let Some(value) = reader.value(&[key], syntax)? {
                    *field = value;
                }
            }
            (Self::Write(writer), Some(text)) => {
                writer.text(key, &text)?;
            }
            (section, default) => section.describe(key.to_owned(), syntax.accepted, default, meaning),
        }
        Ok(())
    }

    /// Reads, writes or documents a key with an optional string value. An empty string becomes `None`.
    pub(super) fn optional_text(
        &mut self,
        key: &'static str,
        field: &mut Option<String>,
        meaning: &'static str,
    ) -> Rows {
        self.value(
            key,
            field,
            Syntax::new("a text", |text| Some(text.to_owned())).optional(),
            meaning,
        )?;
        field.take_if(|text| text.is_empty());
        Ok(())
    }

    pub(super) fn text(&mut self, key: &'static str, field: &mut String, meaning: &'static str) -> Rows {
        let mut text = Some(field.clone());
        self.optional_text(key, &mut text, meaning)?;
        if let Some(text) = text {
            *field = text;
        }
        Ok(())
    }

    /// Reads, writes or documents a list that is stored in the keys `prefix.0`, `prefix.1` and so on.
    pub(super) fn list<T, C>(
        &mut self,
        prefix: &'static str,
        field: &mut C,
        syntax: Syntax<T>,
        meaning: &'static str,
    ) -> Rows
    where
        C: Clone + FromIterator<T> + IntoIterator<Item = T>,
    {
        match self {
            Self::Read(reader) => {
                *field = reader
                    .list(prefix, &syntax.accepted, syntax.read)?
                    .into_iter()
                    .collect()
            }
            Self::Write(writer) => {
                for (index, text) in field
                    .clone()
                    .into_iter()
                    .filter_map(|item| (syntax.write)(&item))
                    .enumerate()
                {
                    writer.text(&format!("{prefix}.{index}"), &text)?;
                }
            }
            Self::Describe(..) => self.describe(format!("{prefix}.N"), syntax.accepted, None, meaning),
        }
        Ok(())
    }

    /// Declares a FISCO key for a feature that this node lacks. Only FISCO's `default` is accepted, so that a different
    /// value is never silently ignored.
    pub(super) fn fixed(&mut self, key: &'static str, default: &'static str) -> Rows {
        let accepted = format!("{default}: other values are not implemented");
        let syntax = Syntax::new(accepted, move |text| {
            text.eq_ignore_ascii_case(default).then_some(default)
        });
        self.value(key, &mut None, syntax.optional(), "")
    }

    /// Declares keys that are accepted with any value and ignored, because they tune parts of FISCO that this node does
    /// not have.
    pub(super) fn ignored(&mut self, keys: &[&'static str]) -> Rows {
        keys.iter()
            .try_for_each(|key| self.optional_text(key, &mut None, "Ignored."))
    }

    fn describe(&mut self, key: String, accepted: String, default: Option<String>, meaning: &'static str) {
        if let Self::Describe(section, settings) = self {
            settings.push(Setting {
                section,
                key,
                accepted,
                default,
                meaning,
            });
        }
    }
}
