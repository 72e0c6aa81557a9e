//! Edits manifest files as text, so that comments and other documents are preserved. This module performs no I/O.
//!
//! User input is never spliced into YAML directly: all new text comes from the serialiser, and every edit is checked by
//! parsing it again.

use std::ops::Range;

pub(super) use althing_cli::yaml_text::documents;
use althing_cli::yaml_text::{set, to_yaml};
use althing_crds::v1alpha1::{Agreed, Group};
use anyhow::{Context, ensure};
use serde::Serialize;
use serde_json::{Value, json};

/// The annotation in which `kubectl apply` stores the last manifest that it applied.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Returns whether YAML text may contain a Secret. The check is conservative: a Secret inside a list or a comment
/// counts, and so does unparsable text.
pub(super) fn may_hold_secret(text: &str) -> bool {
    let is_secret = |it: &Value| it.to_string().contains(r#""kind":"Secret"#);
    let parsed = serde_yaml::from_multiple::<Value>(text).ok();
    text.contains("kind: Secret") || parsed.is_none_or(|all| all.iter().any(is_secret))
}

/// Returns `text` with `object` appended as a further YAML document.
pub(super) fn append(text: &str, object: &impl Serialize) -> anyhow::Result<String> {
    let separator = match text.chars().last() {
        None => "",
        Some('\n') => "---\n",
        Some(_) => "\n---\n",
    };
    Ok(format!("{text}{separator}{}", to_yaml(object)?))
}

/// Serialises a Group as a manifest that can be applied, without its status and the metadata that the API server adds.
pub(super) fn manifest_of(group: &Group) -> anyhow::Result<String> {
    let mut annotations = group.metadata.annotations.clone().unwrap_or_default();
    let applied = annotations.remove(LAST_APPLIED);
    let mut object = Group::new(group.metadata.name.as_deref().unwrap_or_default(), group.spec.clone());
    object.metadata.namespace = group.metadata.namespace.clone();
    object.metadata.labels = group.metadata.labels.clone();
    object.metadata.annotations = Some(annotations).filter(|it| !it.is_empty());
    let mut value = serde_json::to_value(&object)?;
    // The API server rejects any change to a genesis, so restore what serialising the Rust type drops: the timestamp's
    // fraction, and fields that are false or empty.
    value["spec"]["genesis"]["timestamp"] = json!(group.spec.genesis.timestamp.0);
    let applied = applied.and_then(|it| serde_json::from_str::<Value>(&it).ok());
    if let Some(genesis) = applied.as_ref().and_then(|it| it.pointer("/spec/genesis"))
        && serde_json::from_value(genesis.clone()).ok().as_ref() == Some(&group.spec.genesis)
    {
        value["spec"]["genesis"] = genesis.clone();
    }
    to_yaml(&value)
}

/// Applies `edit` to `spec.agreed` of the Group at the byte range `range` of `text`, and returns the whole new text. If
/// the document's layout prevents an in-place edit, the Group is serialised afresh.
pub(super) fn edit_agreed(text: &str, range: Range<usize>, edit: impl FnOnce(&mut Agreed)) -> anyhow::Result<String> {
    let document = &text[range.clone()];
    let parse = |text: &str| serde_json::from_value::<Group>(serde_yaml::from_str(text).ok()?).ok();
    let mut group = parse(document).context("the file holds no valid Group")?;
    edit(group.spec.agreed.get_or_insert_default());
    let edited = set(document, &["spec", "agreed"], &group.spec.agreed)?;
    ensure!(
        parse(&edited).is_some_and(|it| it.spec == group.spec),
        "the Group cannot be written as it was read; edit spec.agreed by hand"
    );
    Ok(format!("{}{edited}{}", &text[..range.start], &text[range.end..]))
}

/// One line of a diff. Kept and added lines carry their line number in the new text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Line<'a> {
    Kept(usize, &'a str),
    Removed(&'a str),
    Added(usize, &'a str),
}

/// Computes a line diff of two texts as a single changed region, with up to `context` unchanged lines on each side.
pub(super) fn compare<'a>(before: &'a str, after: &'a str, context: usize) -> Vec<Line<'a>> {
    let old: Vec<_> = before.lines().collect();
    let new: Vec<_> = after.lines().collect();
    let head = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    let tails = old[head..].iter().rev().zip(new[head..].iter().rev());
    let tail = tails.take_while(|(old, new)| old == new).count();
    let end = new.len() - tail;
    let kept = |range: Range<usize>| range.map(|it| Line::Kept(it + 1, new[it]));
    let removed = old[head..old.len() - tail].iter().map(|it| Line::Removed(it));
    let added = (head..end).map(|it| Line::Added(it + 1, new[it]));
    let lines = kept(head.saturating_sub(context)..head).chain(removed).chain(added);
    // End the context at the next document, whose name could be mistaken for that of the changed one.
    let following = new[end..].iter().take(context).take_while(|it| !it.starts_with("---"));
    lines.chain(kept(end..end + following.count())).collect()
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::{AgreedMember, MemberRole};

    use super::*;

    const SAMPLE: &str = include_str!("../../../../deploy/samples/four-agencies/groups.yaml");

    fn with_member(text: &str, node: &str) -> String {
        let member = AgreedMember {
            node: node.to_owned(),
            role: MemberRole::Free,
            change: 1,
            force: false,
        };
        edit_agreed(text, documents(text).remove(0).0, |it| it.members.push(member)).unwrap()
    }

    #[test]
    fn edits_only_add_lines_and_keep_comments() {
        let once = with_member(SAMPLE, "node-2");
        let twice = with_member(&once, "node-1");
        let added = |before, after| {
            let lines = compare(before, after, 0).into_iter();
            lines
                .map(|it| {
                    if let Line::Added(_, text) = it {
                        text
                    } else {
                        "not added"
                    }
                })
                .collect::<Vec<_>>()
        };
        assert_eq!(
            added(SAMPLE, &once)[..3],
            ["  agreed:", "    members:", "      - node: node-2"]
        );
        assert_eq!(
            added(&once, &twice),
            ["      - node: node-1", "        role: Free", "        change: 1"]
        );
        assert_eq!(documents(&twice)[1].1, documents(SAMPLE)[1].1);
    }

    #[test]
    fn secrets_are_found_however_they_are_written() {
        assert!(!may_hold_secret(SAMPLE));
        for more in [
            "kind: 'Secret'",
            r#"{"items": [{"kind":"Secret"}]}"#,
            "# kind: Secret",
            "a: [b",
        ] {
            assert!(may_hold_secret(&format!("{SAMPLE}---\n{more}\n")), "{more}");
        }
    }

    #[test]
    fn hostile_and_ambiguous_names_stay_single_strings() {
        for name in ["a\n---\nkind: Node", "a, role: Sealer}", "x # y", "*a", "null"] {
            let found = documents(&with_member(SAMPLE, name));
            assert_eq!(
                (found.len(), found[0].1["spec"]["agreed"]["members"][0]["node"].as_str()),
                (2, Some(name))
            );
        }
        // kubectl reads YAML 1.1, in which these are no strings.
        for name in ["no", "on", "y", "0x10"] {
            assert!(
                !with_member(SAMPLE, name).contains(&format!("node: {name}\n")),
                "{name}"
            );
        }
    }

    #[test]
    fn group_in_json_is_written_anew_with_its_exact_timestamp() {
        let mut group = documents(SAMPLE).remove(0).1;
        group["spec"]["genesis"]["timestamp"] = json!("2026-01-01T00:00:00.123Z");
        let found = documents(&with_member(&group.to_string(), "node-2")).remove(0).1;
        assert_eq!(
            found["spec"]["genesis"]["timestamp"],
            group["spec"]["genesis"]["timestamp"]
        );
        assert_eq!(found["spec"]["agreed"]["members"][0]["node"], "node-2");
    }

    #[test]
    fn group_of_a_cluster_keeps_its_genesis_and_loses_its_status() {
        let mut applied = documents(SAMPLE).remove(0).1;
        applied["spec"]["genesis"]["privacyContracts"] = json!(false);
        let mut live = applied.clone();
        live["status"] = json!({"faultsTolerated": 1});
        live["metadata"]["resourceVersion"] = json!("7");
        live["metadata"]["annotations"] = json!({LAST_APPLIED: applied.to_string()});
        let written = manifest_of(&serde_json::from_value(live).unwrap()).unwrap();
        assert_eq!(documents(&written)[0].1, applied);
    }
}
