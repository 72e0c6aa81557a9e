//! One description of a configuration file, from which it is read, written and documented.
//!
//! A section is a function with one call for each key. The same function fills a value from a file, writes the value, or lists the keys.

use crate::ini_file::syntax::Syntax;
use crate::ini_file::{IniError, IniFile, IniWriter, SectionReader};

/// One key, as docs/configuration.md shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Without brackets.
    pub section: &'static str,
    /// Ends in `.N` for a list.
    pub key: String,
    /// As errors word it.
    pub accepted: String,
    /// As it is written in the file.
    pub default: Option<String>,
    /// With its unit.
    pub meaning: &'static str,
}

pub(super) type Rows = Result<(), IniError>;

pub(super) enum FileVisitor<'a> {
    Read(&'a mut IniFile),
    Write(&'a mut IniWriter),
    Describe(&'a mut Vec<Setting>),
}

pub(super) enum SectionVisitor<'a> {
    Read(&'a mut SectionReader),
    Write(&'a mut IniWriter),
    Describe(&'static str, &'a mut Vec<Setting>),
}

impl FileVisitor<'_> {
    pub(super) const fn is_read(&self) -> bool {
        matches!(self, Self::Read(_))
    }

    /// The first name is written; the others are FISCO's older ones.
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

    /// A section of FISCO without a setting of this node. It is never written.
    pub(super) fn foreign(
        &mut self,
        names: &[&'static str],
        rows: impl FnOnce(&mut SectionVisitor<'_>) -> Rows,
    ) -> Rows {
        self.unless(true, names, rows)
    }

    /// A section that is not written while it has only defaults.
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
    /// A missing key leaves the field as it is.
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

    /// An empty text counts as a missing key.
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

    /// The keys `prefix.0`, `prefix.1` and so on.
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

    /// A key of FISCO for a feature that this node lacks. Only FISCO's default is accepted, so that no request passes silently.
    pub(super) fn fixed(&mut self, key: &'static str, default: &'static str) -> Rows {
        let accepted = format!("{default}: other values are not implemented");
        let syntax = Syntax::new(accepted, move |text| {
            text.eq_ignore_ascii_case(default).then_some(default)
        });
        self.value(key, &mut None, syntax.optional(), "")
    }

    /// Keys that tune parts of FISCO's node which this one does not have.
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
