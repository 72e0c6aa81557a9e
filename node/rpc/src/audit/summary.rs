//! Summarises the parameters of a call for the access log, in a bounded number of characters.
//!
//! The first characters of the JSON would not do, because a client could fill them with spaces or with fields that the node
//! ignores. The summary therefore has only the fields that say what is read, in a fixed order, and it shortens each value
//! separately. An ellipsis marks whatever is cut off.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use althing_tokens::looks_like_token;
use althing_types::text::with_ellipsis;
use serde_json::value::RawValue;

use crate::backend::SubmitError;

/// The maximum length of a summary, in characters.
const CHARS_MAX: usize = 800;
/// The maximum length of one value, in characters. It holds a hash, or a function's selector and its first argument.
const VALUE_CHARS_MAX: usize = 74;
/// The maximum number of items that are shown of a list inside a parameter, so that one list leaves room for the next.
const ITEMS_MAX: usize = 6;
/// The depth below which nothing is shown. It reaches the calls of `eth_simulateV1`.
const DEPTH_MAX: usize = 6;
/// The fields of an object that are shown, with the short ones first.
const FIELDS: [&str; 17] = [
    "blockNumber",
    "blockHash",
    "fromBlock",
    "toBlock",
    "from",
    "to",
    "data",
    "input",
    "account",
    "before",
    "address",
    "addresses",
    "fromAddress",
    "toAddress",
    "topics",
    "blockStateCalls",
    "calls",
];

/// Returns the summary of a JSON text, such as `[{fromBlock:0x1,address:0xabc},latest]`. The caller must have bounded the number
/// of values in it.
pub(super) fn of(json: &str) -> String {
    let mut summary = String::new();
    append(&mut summary, json.trim(), 0);
    with_ellipsis(&summary, CHARS_MAX)
}

/// Returns a name, number or hash in a form that cannot be taken for the structure around it, and that contains no token.
pub(super) fn value(text: &str) -> String {
    if looks_like_token(text) {
        return "…".to_owned();
    }
    let is_odd = |it: char| !it.is_alphanumeric() && !"_-./…".contains(it);
    with_ellipsis(text, VALUE_CHARS_MAX).replace(is_odd, "?")
}

/// Returns the summary of a transaction that the pool has rejected.
pub(super) fn rejection(why: &SubmitError) -> String {
    with_ellipsis(&format!("rejected: {why}"), CHARS_MAX)
}

fn append(summary: &mut String, json: &str, depth: usize) {
    if depth > DEPTH_MAX || summary.len() > CHARS_MAX {
        return summary.push('…');
    }
    match json.as_bytes().first() {
        Some(b'[') => append_list(
            summary,
            &serde_json::from_str::<Vec<_>>(json).unwrap_or_default(),
            depth,
        ),
        Some(b'{') => append_object(summary, &serde_json::from_str(json).unwrap_or_default(), depth),
        Some(b'"') => summary.push_str(&value(&serde_json::from_str::<String>(json).unwrap_or_default())),
        _ => summary.push_str(&value(json)),
    }
}

fn append_list(summary: &mut String, items: &[&RawValue], depth: usize) {
    summary.push('[');
    for (index, item) in items.iter().take(ITEMS_MAX).enumerate() {
        summary.push_str(if index == 0 { "" } else { "," });
        append(summary, item.get(), depth + 1);
    }
    if items.len() > ITEMS_MAX {
        let _ = write!(summary, ",…{} more", items.len() - ITEMS_MAX);
    }
    summary.push(']');
}

fn append_object(summary: &mut String, fields: &BTreeMap<String, &RawValue>, depth: usize) {
    // `eth_getStorageValues` has addresses as the names of fields.
    let addresses = fields.keys().map(String::as_str).filter(|name| name.starts_with("0x"));
    let names = FIELDS.into_iter().chain(addresses.take(ITEMS_MAX));
    summary.push('{');
    for (index, (name, field)) in names.filter_map(|name| fields.get_key_value(name)).enumerate() {
        let separator = if index == 0 { "" } else { "," };
        let _ = write!(summary, "{separator}{}:", value(name));
        append(summary, field.get(), depth + 1);
    }
    summary.push('}');
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn padding_and_escapes_hide_nothing() {
        let padding = " ".repeat(5_000);
        let json = format!(r#"[{padding}{{"a": "{padding}", "topics": [null], "\u0061ddress": "0x\u0031"}}, true]"#);
        assert_eq!(of(&json), "[{address:0x1,topics:[null]},true]");
    }

    #[test]
    fn summary_is_bounded_and_has_no_token_or_line_break() {
        let hash = format!("0x{}", "ab".repeat(32));
        let summary =
            of(&json!([{"address": vec![&hash; 100], "toBlock": 7, "topics": vec![[&hash; 9]; 4]}]).to_string());
        assert!(summary.starts_with("[{toBlock:7,address:[0xab") && summary.contains("…94 more],topics:[[0xab"));
        assert_eq!(summary.chars().count(), CHARS_MAX + 1);
        assert_eq!(of(r#"["eyJhbGc.eyJpc3M.c2ln", "a\nb,c"]"#), "[…,a?b?c]");
    }
}
