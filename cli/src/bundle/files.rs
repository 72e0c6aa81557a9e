//! Writes the objects of an imported bundle into a folder of manifests.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use althing_planner::name::Namespace;
use anyhow::{Context, bail, ensure};
use serde_json::Value;

use super::export;
use super::import::{Document, ImportPlan};
use crate::founding::folder::group_file;
use crate::paths::manifest_files;

/// Writes what `plan` adds or changes into `folder`, which has the manifests of `namespace`. Writes nothing if the plan
/// refuses an object.
///
/// # Errors
///
/// Fails if `folder` is not a folder, if it has one of the objects in another file, or if a file cannot be written.
pub fn import_into(folder: &Path, namespace: &Namespace, plan: &ImportPlan) -> anyhow::Result<()> {
    ensure!(
        folder.is_dir(),
        "-f {}: it is not a folder; name the folder of your manifests, into which the bundle's files are written",
        folder.display()
    );
    if plan.is_accepted() {
        for (path, text) in &files(folder, namespace, &plan.documents_to_write(namespace))? {
            replace(path, text)?;
        }
        for confirmation in plan.confirmations() {
            confirmation.write_into(folder, namespace)?;
        }
    }
    Ok(())
}

/// Returns the new content of each manifest file that `bundle import` changes. A file's other objects are kept, because
/// absence from the imported bundle does not mean deletion.
fn files(folder: &Path, namespace: &Namespace, written: &[Document]) -> anyhow::Result<BTreeMap<PathBuf, String>> {
    let mut all: BTreeMap<PathBuf, Vec<Value>> = BTreeMap::new();
    for document in written {
        let path = folder.join(file_of(document));
        if let Some(containing_file) =
            containing_file(folder, document)?.filter(|containing_file| *containing_file != path)
        {
            bail!(
                "{} is in {}; import keeps it in {}, so remove it from the former file first. Nothing was written",
                document.object(),
                containing_file.display(),
                path.display()
            );
        }
        let kept = match all.remove(&path) {
            Some(kept) => kept,
            None => documents(&path)?,
        };
        let mut value = document.value.clone();
        value["metadata"]["namespace"] = Value::from(namespace.as_str());
        let mut kept: Vec<_> = kept.into_iter().filter(|one| !is_same(one, document)).collect();
        kept.push(value);
        all.insert(path, kept);
    }
    all.into_iter()
        .map(|(path, documents)| Ok((path, export::yaml(&documents)?)))
        .collect()
}

/// Returns the name of the file that stores an imported object. An Agency and its Nodes share one file.
fn file_of(document: &Document) -> String {
    let of = |agency: &str| format!("from-{agency}.yaml");
    match document.kind.kind.as_str() {
        "Agency" => of(&document.name),
        "Node" => of(document.value["spec"]["agency"].as_str().unwrap_or_default()),
        _ => group_file(&document.name),
    }
}

/// Returns whether the manifest `one` declares the same object as `document`.
fn is_same(one: &Value, document: &Document) -> bool {
    one["kind"] == document.kind.kind.as_str() && one["metadata"]["name"] == document.name.as_str()
}

/// Returns the file in `folder` that already declares the object, if any.
fn containing_file(folder: &Path, document: &Document) -> anyhow::Result<Option<PathBuf>> {
    for path in manifest_files(folder)? {
        if documents(&path)?.iter().any(|one| is_same(one, document)) {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

/// Reads the YAML documents of a file. Returns an empty list if the file does not exist.
fn documents(path: &Path) -> anyhow::Result<Vec<Value>> {
    if !path.exists() {
        return Ok(vec![]);
    }
    let text = fs::read_to_string(path).with_context(|| format!("read {}", path.display()))?;
    let found = serde_yaml::from_multiple::<Value>(&text).with_context(|| format!("read {}", path.display()))?;
    Ok(found.into_iter().filter(Value::is_object).collect())
}

/// Replaces a file atomically by writing a temporary file and renaming it, so that no reader sees partial content.
fn replace(path: &Path, text: &str) -> anyhow::Result<()> {
    let new = path.with_extension("new");
    fs::write(&new, text).with_context(|| format!("write {}", new.display()))?;
    fs::rename(&new, path).with_context(|| format!("write {}", path.display()))
}
