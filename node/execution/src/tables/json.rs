//! The JSON form of entries, conditions and rows, as used by the CRUD contract (0x1002) and the name service (0x1004).
//!
//! `serde_json::Value` is avoided, because its handling of numbers and key order depends on Cargo features.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::condition::{Comparison, Condition};
use super::row::Fields;

const BAD_ENTRY: i32 = -51_500;
const BAD_CONDITION: i32 = -51_501;
const UNKNOWN_OPERATION: i32 = -51_502;

/// The maximum number of members in a parsed JSON object, which bounds memory use. No table has this many fields.
const MEMBERS_MAX: usize = 1_024;

/// Parses a table entry of the form `{"field": "value"}`. The error is a FISCO result code.
pub(crate) fn entry(json: &[u8]) -> Result<Fields, i32> {
    let field = |(name, value): (String, _)| Some((name.into_bytes().into(), text(value)?.into_bytes().into()));
    let fields = members(json).and_then(|members| members.into_iter().map(field).collect());
    fields.ok_or(BAD_ENTRY)
}

/// Parses a condition of the form `{"field": {"gt": "1"}, "limit": {"limit": "offset,count"}}`. A field's operations
/// apply in alphabetical order, as in FISCO. The error is a FISCO result code.
pub(crate) fn condition(json: &[u8]) -> Result<Condition, i32> {
    let mut condition = Condition::ALL;
    for (field, operations) in members(json).ok_or(BAD_CONDITION)? {
        for (operation, value) in members(operations.get().as_bytes()).ok_or(BAD_CONDITION)? {
            let value = text(value).ok_or(BAD_CONDITION)?;
            let comparison = match operation.as_str() {
                "eq" => Comparison::Eq,
                "ne" => Comparison::Ne,
                "gt" => Comparison::Gt,
                "ge" => Comparison::Ge,
                "lt" => Comparison::Lt,
                "le" => Comparison::Le,
                "limit" => {
                    let (offset, count) = limit(&value).ok_or(BAD_CONDITION)?;
                    condition.limit(offset.try_into().ok(), count.try_into().ok());
                    continue;
                }
                _ => return Err(UNKNOWN_OPERATION),
            };
            condition.compare(field.as_bytes(), comparison, value.as_bytes());
        }
    }
    Ok(condition)
}

fn limit(text: &str) -> Option<(i64, i64)> {
    let (offset, count) = text.split_once(',')?;
    Some((offset.parse().ok()?, count.parse().ok()?))
}

/// Formats a row as a JSON object. Invalid UTF-8 becomes replacement characters.
pub(crate) fn object(row: &Fields) -> String {
    let quoted = |text: &[u8]| serde_json::to_string(&String::from_utf8_lossy(text)).unwrap_or_default();
    let members = row.iter().map(|(name, value)| quoted(name) + ":" + &quoted(value));
    format!("{{{}}}", members.collect::<Vec<_>>().join(","))
}

/// Converts a JSON scalar to a field's text. Numbers and booleans keep their spelling, and `null` is empty. Returns
/// `None` for an array or an object.
fn text(value: &RawValue) -> Option<String> {
    let json = value.get();
    match json.as_bytes() {
        [b'"', ..] => serde_json::from_str(json).ok(),
        [b'{' | b'[', ..] => None,
        b"null" => Some(String::new()),
        _ => Some(json.to_owned()),
    }
}

type Members<'j> = BTreeMap<String, &'j RawValue>;

/// Parses a JSON object into its members, leaving their values unparsed. If a name occurs twice, the later value wins.
fn members(json: &[u8]) -> Option<Members<'_>> {
    let mut parser = serde_json::Deserializer::from_slice(json);
    let members = parser.deserialize_map(MembersVisitor).ok()?;
    parser.end().ok().map(|()| members)
}

struct MembersVisitor;

impl<'j> Visitor<'j> for MembersVisitor {
    type Value = Members<'j>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'j>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut members = Members::new();
        while let Some((name, value)) = map.next_entry()? {
            members.insert(name, value);
            if members.len() > MEMBERS_MAX {
                return Err(A::Error::custom("too many members"));
            }
        }
        Ok(members)
    }
}
