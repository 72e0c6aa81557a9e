//! Converts the ledger's key-value entries to and from MongoDB documents.
//!
//! ```text
//! { _id: "slots/00ff…", v: value }                       the key as hex, since MongoDB sorts binary data by length first
//! { _id: "bodies/00ff…", v: first part, more: [ids] }    a large value, since a document has at most 16 MB
//! { _id: "parts/…", v: further part, of: "bodies/00ff…" }
//! ```

use althing_ledger::storage::{Column, Entry};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::spec::BinarySubtype;
use mongodb::bson::{RawArrayBuf, RawBinaryRef, RawDocumentBuf, cstr, rawdoc};

use super::connection::{Connection, found};
use super::errors::Failure;
use crate::rules::{self, PAGE_BYTES};

const PART_BYTES: usize = 4 << 20;

pub(super) fn id(column: Column, key: &[u8]) -> String {
    [column.name(), "/", &hex::encode(key)].concat()
}

fn document(id: &str, bytes: &[u8]) -> RawDocumentBuf {
    let mut document = rawdoc! { "_id": id };
    let subtype = BinarySubtype::Generic;
    document.append(cstr!("v"), RawBinaryRef { subtype, bytes });
    document
}

/// Appends the documents for one entry, splitting a large value into parts. Parts get new ids on every write, so that a
/// reader never mixes the parts of two values.
pub(super) fn encode(id: &str, value: &[u8], documents: &mut Vec<RawDocumentBuf>) {
    let (first, rest) = value.split_at(value.len().min(PART_BYTES));
    let mut head = document(id, first);
    if !rest.is_empty() {
        let mut more = RawArrayBuf::new();
        for bytes in rest.chunks(PART_BYTES) {
            let name = format!("parts/{}", ObjectId::new());
            let mut part = document(&name, bytes);
            part.append(cstr!("of"), id);
            documents.push(part);
            more.push(name);
        }
        head.append(cstr!("more"), more);
    }
    documents.push(head);
}

/// Reads one page of the entries that match `filter`, reassembling values that were split into parts.
pub(super) async fn entries(
    connection: &Connection,
    column: Column,
    filter: RawDocumentBuf,
    limit: usize,
) -> Result<Vec<Entry>, Failure> {
    let collection = connection.collections.of(column);
    let answer = connection.find(collection, filter, limit).await?;
    let mut entries = Vec::new();
    let mut bytes = 0;
    for head in found(&answer)? {
        let key = head.get_str("_id")?.split_once('/');
        let key = key
            .and_then(|(_, key)| hex::decode(key).ok())
            .ok_or(Failure::Malformed)?;
        let mut value = head.get_binary("v")?.bytes.to_vec();
        let more = head.get("more")?.and_then(|more| more.as_array());
        for name in more.into_iter().flatten() {
            let name = name?.as_str().ok_or(Failure::Malformed)?;
            let answer = connection.find(collection, rawdoc! { "_id": name }, 1).await?;
            let replaced = || {
                rules::unreachable(
                    &connection.address,
                    "a part of a large value is missing or was just replaced",
                )
            };
            value.extend_from_slice(found(&answer)?.pop().ok_or_else(replaced)?.get_binary("v")?.bytes);
        }
        bytes += value.len();
        entries.push((key.into(), value.into()));
        if bytes > PAGE_BYTES {
            break;
        }
    }
    Ok(entries)
}
