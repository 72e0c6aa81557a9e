//! Reads a bundle file into manifests, accepting only Althing's own kinds.

use std::io::Read;
use std::path::Path;

use althing_planner::manifest::{FILE_BYTES_MAX, Manifests, SourceFile, read};
use althing_planner::name::Namespace;
use anyhow::{Context, bail, ensure};
use serde_json::Value;

use super::export::PRIVATE_KEY_MARKER;

/// Reads the bundle (another agency's public manifests) in `file`, or from standard input if `file` is `-`. Documents
/// without a namespace are assigned to `namespace`.
///
/// # Errors
///
/// Fails if the file cannot be read, is empty, contains a private key or a Secret, or has invalid manifests. The error
/// names the document of each mistake.
pub(super) fn bundle(file: &Path, namespace: &Namespace) -> anyhow::Result<Manifests> {
    let name = file.display().to_string();
    let source: Box<dyn Read> = match name.as_str() {
        "-" => Box::new(std::io::stdin()),
        _ => Box::new(std::fs::File::open(file).with_context(|| format!("read {name}"))?),
    };
    let mut text = String::new();
    // The extra byte lets the parser notice that the file is too large.
    source
        .take(FILE_BYTES_MAX as u64 + 1)
        .read_to_string(&mut text)
        .with_context(|| format!("read {name}"))?;
    manifests(&name, text, namespace)
}

/// Parses the text of a bundle (another agency's public manifests), rejecting private keys and Secrets. `name`
/// identifies the file in error messages, and `namespace` applies to documents that have none.
pub(super) fn manifests(name: &str, text: String, namespace: &Namespace) -> anyhow::Result<Manifests> {
    ensure!(
        !text.contains(PRIVATE_KEY_MARKER),
        "{name} holds a private key: it must never leave its owner. Treat the key as compromised"
    );
    let file = SourceFile {
        name: name.to_owned(),
        text: without_lists(text)?,
    };
    let manifests = match read(&[file], namespace) {
        Ok(manifests) => manifests,
        Err(errors) => {
            let lines: Vec<_> = errors.iter().map(ToString::to_string).collect();
            // Unknown fields are errors and are never skipped, because they may be part of a signed statement.
            bail!(
                "{}\nif a newer Althing than {} has exported this bundle, upgrade first",
                lines.join("\n"),
                env!("CARGO_PKG_VERSION")
            );
        }
    };
    ensure!(
        manifests.secrets.is_empty(),
        "{name} holds a Secret: it must never leave its owner. Treat its contents as compromised"
    );
    let is_empty = manifests.namespaces.values().all(|namespace| namespace.is_empty());
    ensure!(!is_empty, "{name} holds no manifest");
    Ok(manifests)
}

/// Replaces each Kubernetes `List` in `text`, as `bundle export -o json` writes it, with one YAML document for each
/// item. Malformed input is left for the manifest parser to report.
fn without_lists(text: String) -> anyhow::Result<String> {
    if text.len() > FILE_BYTES_MAX {
        return Ok(text);
    }
    let Ok(documents) = serde_yaml::from_multiple::<Value>(&text) else {
        return Ok(text);
    };
    if documents.iter().all(|document| document["kind"] != "List") {
        return Ok(text);
    }
    let mut all = vec![];
    for document in documents {
        match (document["kind"] == "List", document.get("items")) {
            (true, Some(Value::Array(items))) => all.extend(items.iter().map(ToString::to_string)),
            _ => all.push(document.to_string()),
        }
    }
    Ok(all.join("\n---\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> anyhow::Result<Manifests> {
        manifests("bundle", text.to_owned(), &Namespace::new("ours").unwrap())
    }

    #[test]
    fn refusal_advises_an_upgrade_when_a_field_is_unknown() {
        let agency = include_str!("../../../crds/examples/agency-external.yaml").replace("spec:", "spec:\n  newer: 1");
        let refusal = read(&agency).unwrap_err().to_string();
        assert!(
            refusal.contains("spec.newer") && refusal.contains("upgrade first"),
            "{refusal}"
        );
    }

    #[test]
    fn a_list_is_its_items() {
        let agency: Value = serde_yaml::from_str(include_str!("../../../crds/examples/agency-external.yaml")).unwrap();
        let list = serde_json::json!({"apiVersion": "v1", "kind": "List", "items": [agency]});
        assert_eq!(read(&list.to_string()).unwrap(), read(&agency.to_string()).unwrap());
    }

    #[test]
    fn private_keys_other_kinds_and_nothing_are_refused() {
        for (text, expected) in [
            ("key: '-----BEGIN PRIVATE KEY-----'", "holds a private key"),
            ("apiVersion: v1\nkind: Secret\nmetadata: {name: a}\n", "Secret"),
            ("", "holds no manifest"),
            (
                "apiVersion: v1\nkind: Namespace\nmetadata: {name: theirs}\n",
                "holds no manifest",
            ),
            ("x: [", "bundle:1: not readable as YAML"),
        ] {
            let error = read(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
