//! Reads JSON files of any size in bounded memory, one member of an object at a time.
//!
//! Such files may contain private keys, so messages never quote a value. For that reason this module avoids serde's type
//! errors, which do.

use std::cell::Cell;
use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use althing_types::genesis::{check_spelling, parse_quantity};
use althing_types::{Address, Bytes, U256};
use anyhow::{Context, anyhow};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::error::Category;
use serde_json::value::RawValue;

use crate::terminal::output;

/// The maximum size in bytes of a single value, such as a contract's code in hex.
pub(super) const VALUE_BYTES_MAX: u64 = 4 << 20;
/// The number of bytes after which the progress is reported again.
const REPORT_BYTES: u64 = 256 << 20;

/// Opens a file or the standard input, without a byte order mark. The first block of it is buffered in full.
pub(crate) fn open(file: &Path) -> io::Result<impl BufRead + use<>> {
    let mut source: Box<dyn Read> = match file.to_str() {
        Some("-") => Box::new(io::stdin()),
        _ => Box::new(File::open(file)?),
    };
    let mut start = Vec::new();
    source.by_ref().take(4 << 10).read_to_end(&mut start)?;
    let start = start.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&start).to_vec();
    Ok(BufReader::with_capacity(1 << 16, io::Cursor::new(start).chain(source)))
}

/// How far a file has been read.
#[derive(Debug, Default)]
pub(super) struct Position {
    newlines: Cell<u64>,
    bytes: Cell<u64>,
    /// The offset at which the present value began.
    value_start: Cell<u64>,
}

impl Position {
    pub(super) fn line(&self) -> u64 {
        self.newlines.get() + 1
    }

    /// Notes that a new value begins, which may again have [`VALUE_BYTES_MAX`] bytes.
    pub(super) fn begin_value(&self) {
        self.value_start.set(self.bytes.get());
    }

    /// Counts bytes that were read, and reports the progress of a large file.
    pub(super) fn advance(&self, read: &[u8]) {
        let before = self.bytes.replace(self.bytes.get() + read.len() as u64);
        self.newlines
            .set(self.newlines.get() + read.iter().filter(|byte| **byte == b'\n').count() as u64);
        if before / REPORT_BYTES != self.bytes.get() / REPORT_BYTES {
            output::line_to_stderr(&format!("{} MiB are read", self.bytes.get() >> 20));
        }
    }
}

/// A reader that keeps a [`Position`] up to date, and fails if a value is too long.
pub(super) struct Input<'a> {
    pub(super) source: &'a mut dyn BufRead,
    pub(super) position: &'a Position,
}

impl Read for Input<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position.bytes.get() - self.position.value_start.get() > VALUE_BYTES_MAX {
            let line = self.position.line();
            return Err(io::Error::other(format!(
                "a value in line {line} exceeds {} MiB",
                VALUE_BYTES_MAX >> 20
            )));
        }
        let count = self.source.read(buffer)?;
        self.position.advance(&buffer[..count]);
        Ok(count)
    }
}

/// Takes the members of a JSON object in file order, including those with a repeated name.
pub(super) trait Members {
    /// Reads the value of the member `name` from `map`.
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error>;
}

/// Reads one JSON object with `members`. Null counts as an empty object.
pub(super) struct Object<'a, M> {
    pub(super) members: &'a mut M,
    pub(super) position: &'a Position,
    /// The error message for any other kind of value.
    pub(super) otherwise: &'static str,
}

impl<'de, M: Members> DeserializeSeed<'de> for Object<'_, M> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de, M: Members> Visitor<'de> for Object<'_, M> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(name) = map.next_key::<String>()? {
            self.position.begin_value();
            self.members.member(&name, &mut map)?;
        }
        Ok(())
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, _: A) -> Result<(), A::Error> {
        Err(Error::custom(self.otherwise))
    }

    fn visit_str<E: Error>(self, _: &str) -> Result<(), E> {
        Err(Error::custom(self.otherwise))
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<(), E> {
        Err(Error::custom(self.otherwise))
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        Err(Error::custom(self.otherwise))
    }
}

/// Converts an error to the parser's kind, which adds the line and the column.
pub(super) fn at_position<T, E: Error>(result: anyhow::Result<T>) -> Result<T, E> {
    result.map_err(|error| E::custom(format!("{error:#}")))
}

/// Explains an error of the parser.
pub(super) fn explain(error: serde_json::Error) -> anyhow::Error {
    match error.classify() {
        Category::Eof => anyhow!("the file is truncated, or not JSON: it ends in line {}", error.line()),
        Category::Syntax => anyhow!("the file is not JSON: {error}"),
        Category::Data | Category::Io => anyhow!("{error}"),
    }
}

/// Reads the next value as text: the contents of a string, or the source of any other value, so that no number is rounded.
/// Returns `None` for null.
pub(super) fn scalar<'de, A: MapAccess<'de>>(map: &mut A) -> Result<Option<String>, A::Error> {
    let value: Box<RawValue> = map.next_value()?;
    Ok(serde_json::from_str(value.get()).unwrap_or_else(|_| Some(value.get().to_owned())))
}

/// Parses 40 hex digits, with or without `0x`. Digits in mixed case must be a checksum.
pub(super) fn address(text: &str) -> anyhow::Result<Address> {
    let address: Address = text
        .parse()
        .ok()
        .context("the address is not 40 hex digits, with or without 0x")?;
    check_spelling(&prefixed(text), &address).with_context(|| format!("account {address:#x}"))?;
    Ok(address)
}

/// Parses the field `name` as a number in decimal or behind `0x`.
pub(super) fn quantity(name: &str, text: &str) -> anyhow::Result<U256> {
    match text.to_ascii_lowercase().as_str() {
        "" | "0x" => Ok(U256::ZERO),
        text => parse_quantity(text)
            .with_context(|| format!("its {name} is not a whole number below 2^256, in decimal or behind 0x")),
    }
}

/// Parses a key or value of storage in hex, with or without `0x`.
pub(super) fn hex_word(text: &str) -> anyhow::Result<U256> {
    let word = if text == "0x" {
        Some(U256::ZERO)
    } else {
        parse_quantity(&prefixed(text))
    };
    word.context("a key or value of its storage is not a number of at most 32 bytes")
}

/// Parses the field `name` as bytes in hex, with or without `0x`.
pub(super) fn bytes(name: &str, text: &str) -> anyhow::Result<Bytes> {
    text.parse()
        .ok()
        .with_context(|| format!("its {name} is not an even number of hex digits"))
}

fn prefixed(hex: &str) -> String {
    format!("0x{}", hex.strip_prefix("0x").unwrap_or(hex))
}
