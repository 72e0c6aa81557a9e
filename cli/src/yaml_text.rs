//! Edits YAML as text, so that comments and layout are preserved.
//!
//! All new text comes from the serialiser, and the result of every edit is parsed again to verify it. Input is never
//! inserted as raw text, so it cannot inject YAML.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::Context;
use serde::Serialize;
use serde_json::{Value, json};

/// Serialises `value` as YAML, with list items indented below their key.
pub fn to_yaml(value: &impl Serialize) -> anyhow::Result<String> {
    let options = serde_yaml::ser_options! { compact_list_indent: false };
    serde_yaml::to_string_with_options(value, options).context("write YAML")
}

/// Splits a YAML file into documents, and returns the byte range and the parsed value of each. Documents that are
/// invalid or are not mappings are skipped.
pub(crate) fn documents(text: &str) -> Vec<(Range<usize>, Value)> {
    let mut ranges = vec![];
    let mut start = 0;
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        if line.starts_with("---") {
            ranges.push(start..at);
            start = at + line.len();
        }
        at += line.len();
    }
    ranges.push(start..at);
    let parsed = |range: Range<usize>| {
        Some((
            range.clone(),
            serde_yaml::from_str(&text[range]).ok().filter(Value::is_object)?,
        ))
    };
    ranges.into_iter().filter_map(parsed).collect()
}

/// Returns the YAML `document` with the field at `path` set to `value`, preserving comments and layout. If the layout
/// cannot be edited in place, the document is serialised again and keeps only its leading comment.
///
/// # Errors
///
/// Fails if the document is not valid YAML, or if `path` leads through a value that is not a mapping.
pub(crate) fn set(document: &str, path: &[&str], value: impl Serialize) -> anyhow::Result<String> {
    let before: Value = serde_yaml::from_str(document).context("read YAML")?;
    let mut wanted = before.clone();
    let mut place = &mut wanted;
    for key in path {
        anyhow::ensure!(place.is_object() || place.is_null(), "{key} is not in an object");
        place = &mut place[*key];
    }
    *place = serde_json::to_value(&value)?;
    if wanted == before {
        return Ok(document.to_owned());
    }
    let is_right = |text: &String| serde_yaml::from_str::<Value>(text).is_ok_and(|it| it == wanted);
    if let Some(edited) = splice(document, path, &value, &before, &wanted).filter(is_right) {
        return Ok(edited);
    }
    let comment = document.split_inclusive('\n').take_while(|line| line.starts_with('#'));
    Ok(comment.collect::<String>() + &to_yaml(&wanted)?)
}

/// Tries to set the field at `path` by editing lines of `document`. `before` and `wanted` are the parsed document
/// before and after the edit, and the caller must verify the result.
///
/// The path is followed as far as the document has it in block style, and only that key is replaced. If items are
/// appended to a list, its existing lines are kept.
fn splice(
    document: &str,
    path: &[&str],
    value: &impl Serialize,
    mut before: &Value,
    mut wanted: &Value,
) -> Option<String> {
    let lines: Vec<&str> = document.lines().collect();
    let depth = |at: usize| lines[at].len() - lines[at].trim_start().len();
    let is_content = |at: &usize| !lines[*at].trim().is_empty() && !lines[*at].trim_start().starts_with('#');
    let replace = |old: Range<usize>, indent: usize, block: String| {
        let new = block.lines().map(|line| format!("{:indent$}{line}", ""));
        let kept = |range: Range<usize>| lines[range].iter().map(|line| (*line).to_owned());
        let all = kept(0..old.start).chain(new).chain(kept(old.end..lines.len()));
        let line_end = if document.contains("\r\n") { "\r\n" } else { "\n" };
        Some(all.map(|line| line + line_end).collect::<String>())
    };
    let mut within = 0..lines.len();
    for (position, key) in path.iter().enumerate() {
        before = &before[*key];
        wanted = &wanted[*key];
        let is_last = position + 1 == path.len();
        // A JSON value sorts its keys, whereas the caller's type keeps the order of its fields.
        let entry = || {
            if is_last {
                to_yaml(&BTreeMap::from([(key, value)])).ok()
            } else {
                to_yaml(&json!({*key: wanted})).ok()
            }
        };
        let indent = depth(within.clone().find(is_content)?);
        let head = format!("{:indent$}{key}:", "");
        let Some(at) = within.clone().find(|at| lines[*at].starts_with(&head)) else {
            return replace(within.end..within.end, indent, entry()?);
        };
        let is_inner = |it: &usize| depth(*it) > indent || lines[*it].trim_start().starts_with("- ");
        let inner: Vec<_> = (at + 1..within.end).filter(is_content).take_while(is_inner).collect();
        let end = inner.last().unwrap_or(&at) + 1;
        let rest = lines[at][head.len()..].trim();
        let first = if rest.is_empty() || rest.starts_with('#') {
            inner.first()
        } else {
            None
        };
        match (first, before.as_array().zip(wanted.as_array())) {
            (Some(_), _) if !is_last => within = at + 1..end,
            (Some(first), Some((old, new))) if new.starts_with(old) => {
                return replace(end..end, depth(*first), to_yaml(&json!(new[old.len()..])).ok()?);
            }
            _ => return replace(at..end, indent, entry()?),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_keep_comments_in_every_layout() {
        let list = "# top\nspec:\n  # why\n  admit:\n  - a # first\n  more: 1 # mine\n";
        let grown = set(list, &["spec", "admit"], json!(["a", "b"])).unwrap();
        assert_eq!(grown, list.replace("first\n", "first\n  - b\n"));
        let added = set(list, &["spec", "agreed", "members"], json!(["c"])).unwrap();
        assert_eq!(added, format!("{list}  agreed:\n    members:\n      - c\n"));
        let flow = set("spec: {a: 1}\nz: 2 # mine\n", &["spec", "b"], json!(2)).unwrap();
        assert_eq!(flow, "spec:\n  a: 1\n  b: 2\nz: 2 # mine\n");
        let json = set("# top\n{\"spec\": {}}", &["spec", "b"], json!(2)).unwrap();
        assert_eq!(json, "# top\nspec:\n  b: 2\n");
    }
}
