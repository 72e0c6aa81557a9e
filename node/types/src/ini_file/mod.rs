//! A strict, typed reader and a writer for FISCO's INI files.
//!
//! ```text
//! text ──IniFile::parse──▶ sections, keys, lines ──SectionReader (typed)──▶ finish: nothing unread
//! values ──IniWriter (checked)──▶ text that reads back to the same values
//! ```
//!
//! A line is a `[section]`, a `key=value`, a comment that starts with `;` or `#`, or blank. Values are literal: there
//! is no quoting, no escaping and no trailing comment. Both the reader and the writer reject ambiguous input.
//!
//! The crate `rust-ini` is not used, because errors must name the line and it keeps no line numbers.

mod file;
mod section;
pub(crate) mod syntax;
mod writer;

pub use file::IniFile;
pub use section::SectionReader;
pub use syntax::thousandths_text;
pub use writer::IniWriter;

/// The maximum size of an INI file in bytes.
pub const FILE_BYTES_MAX: usize = 1024 * 1024;
/// The maximum number of characters that an error message quotes from an invalid value or line.
const FOUND_MAX: usize = 80;

/// An error from reading or writing an INI file. Messages give the location, what was found and what is accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IniError {
    /// The file is longer than [`FILE_BYTES_MAX`].
    #[error("{file} has {found} bytes; at most {FILE_BYTES_MAX} are accepted")]
    TooLong {
        file: String,
        /// The length of the file in bytes.
        found: usize,
    },
    /// A line is neither a section header, a `key=value` pair, a comment nor blank.
    #[error(
        "{file} line {line}: found {found:?}; accepted are [section], key=value, and comments that begin with ; or #"
    )]
    Line {
        file: String,
        /// The line number, counted from 1.
        line: usize,
        /// The malformed line, truncated if it is long.
        found: String,
    },
    /// A key appears before the first section header.
    #[error("{file} line {line}: the key {key:?} appears before any [section]")]
    NoSection {
        file: String,
        /// The line number, counted from 1.
        line: usize,
        key: String,
    },
    /// A section or key given twice, or under its old and its new name.
    #[error("{file} line {line}: {what} is given twice, first in line {first}; remove one of them")]
    Duplicate {
        file: String,
        /// The line number of the repeated occurrence.
        line: usize,
        /// The line number of the first occurrence.
        first: usize,
        /// The repeated item, written as `[section]` or `[section] key`.
        what: String,
    },
    /// The file has a section that the program does not know.
    #[error("{file} line {line}: unknown section [{section}]; accepted are {accepted}")]
    UnknownSection {
        file: String,
        line: usize,
        section: String,
        /// The names of the valid sections, separated by commas.
        accepted: String,
    },
    /// A section has a key that the program does not know.
    #[error("{file} line {line}: [{section}] has the unknown key {key:?}; accepted are {accepted}")]
    UnknownKey {
        file: String,
        line: usize,
        section: String,
        key: String,
        /// The names of the section's valid keys, separated by commas.
        accepted: String,
    },
    /// A value of a wrong type or out of its range.
    #[error("{file} line {line}: [{section}] {key}={found:?}; accepted is {accepted}")]
    Value {
        file: String,
        line: usize,
        section: String,
        key: String,
        /// The invalid value, truncated if it is long.
        found: String,
        /// A description of the valid values.
        accepted: String,
    },
    /// A required key is missing.
    #[error("{file}: [{section}] {key} is missing; accepted is {accepted}")]
    Missing {
        file: String,
        section: String,
        key: String,
        /// A description of the valid values.
        accepted: String,
    },
    /// A value cannot be written, because it would not be read back unchanged.
    #[error(
        "[{section}] {key}: a value may not hold line breaks or other control characters, begin or end with white space, or hold ; or # at its beginning or after white space; found {found:?}"
    )]
    Unwritable {
        section: String,
        key: String,
        /// The rejected value, truncated if it is long.
        found: String,
    },
}

/// Returns whether `value` can be written to an INI file and read back unchanged. It must have no control characters,
/// no surrounding white space and nothing that looks like a comment.
pub fn is_plain_value(value: &str) -> bool {
    let comment_after_space = || {
        value
            .chars()
            .zip(value.chars().skip(1))
            .any(|(a, b)| a.is_whitespace() && matches!(b, ';' | '#'))
    };
    value.trim() == value
        && !value.chars().any(char::is_control)
        && !value.starts_with([';', '#'])
        && !comment_after_space()
}

#[cfg(test)]
mod tests {
    use super::syntax::{number, read_thousandths};
    use super::*;

    fn read(text: &str) -> Result<(u16, Vec<String>), IniError> {
        let mut file = IniFile::parse("config.ini", text)?;
        let mut section = file.section(&["p2p", "network"])?;
        let port = section.value_or(&["listen_port", "port"], number(1..=65_535_u16), 30_300)?;
        let nodes = section.list("node", "host:port", |text| (text != "bad").then(|| text.to_owned()))?;
        section.finish()?;
        file.finish()?;
        Ok((port, nodes))
    }

    fn refusal(text: &str) -> String {
        read(text).unwrap_err().to_string()
    }

    #[test]
    fn comments_blank_lines_and_either_spelling_are_read() {
        let text = "; a comment\n# another\r\n\n[ network ]\n port = 7 \nnode.1=b\nnode.0=a\n";
        assert_eq!(read(text).unwrap(), (7, vec!["a".into(), "b".into()]));
        assert_eq!(read("").unwrap(), (30_300, vec![]));
    }

    #[test]
    fn unknown_key_error_names_location_and_accepted_keys() {
        assert_eq!(
            refusal("[p2p]\nlistenport=1\n"),
            "config.ini line 2: [p2p] has the unknown key \"listenport\"; accepted are listen_port, port, node.N"
        );
        assert_eq!(
            refusal("[p3p]"),
            "config.ini line 1: unknown section [p3p]; accepted are [p2p], [network]"
        );
    }

    #[test]
    fn a_wrong_type_or_a_number_out_of_range_names_what_is_accepted() {
        for wrong in ["0", "65536", "+1", "1.0", "", "one", "99999999999999999999999"] {
            assert_eq!(
                refusal(&format!("[p2p]\nlisten_port={wrong}\n")),
                format!("config.ini line 2: [p2p] listen_port={wrong:?}; accepted is a whole number from 1 to 65535")
            );
        }
        assert!(refusal("[p2p]\nnode.0=bad").contains("accepted is host:port"));
    }

    #[test]
    fn duplicate_key_or_section_is_refused_with_both_lines() {
        assert!(refusal("[p2p]\nport=1\nport=2").contains("line 3: [p2p] port is given twice, first in line 2"));
        assert!(refusal("[p2p]\nport=1\nlisten_port=2").contains("under its two names"));
        assert!(refusal("[p2p]\n[p2p]").contains("[p2p] is given twice"));
        assert!(refusal("[p2p]\n[network]").contains("under its two names"));
        assert!(refusal("[p2p]\nnode.0=a\nnode.00=b").contains("unknown key \"node.00\""));
    }

    #[test]
    fn ini_line_is_refused_when_ambiguous() {
        for line in [
            "port",
            "port=1 ; the port",
            "port=;1",
            "[p2p",
            "po rt=1",
            "=1",
            "port=1\u{0}",
            "port=a #b",
        ] {
            assert!(
                refusal(&format!("[p2p]\n{line}\n")).starts_with("config.ini line 2: found "),
                "{line}"
            );
        }
        assert!(refusal("port=1").contains("before any [section]"));
        assert!(matches!(
            read(&" ".repeat(FILE_BYTES_MAX + 1)),
            Err(IniError::TooLong { .. })
        ));
    }

    #[test]
    fn a_value_that_would_not_read_back_as_itself_is_not_written() {
        let mut writer = IniWriter::default();
        writer.section("p2p");
        for wrong in ["a\nport=1", "a ;b", ";a", "#", " a", "a ", "a\r", "a\u{85}b"] {
            assert!(
                matches!(writer.text("node.0", wrong), Err(IniError::Unwritable { .. })),
                "{wrong:?}"
            );
        }
        writer.text("node.0", "a;b=c d").unwrap();
        assert_eq!(read(&writer.finish()).unwrap().1, ["a;b=c d"]);
    }

    #[test]
    fn decimals_are_thousandths() {
        for (text, number) in [("3", 3000), ("2.5", 2500), ("0.001", 1), ("60.125", 60_125)] {
            assert_eq!(read_thousandths(text), Some(number));
            assert_eq!(thousandths_text(number), text);
        }
        for wrong in ["", ".", "1.", ".5", "1.2345", "-1", "1e3"] {
            assert_eq!(read_thousandths(wrong), None, "{wrong}");
        }
    }
}
