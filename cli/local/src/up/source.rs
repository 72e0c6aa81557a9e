//! Remembers the manifests that `up` was last given, and their path, so that later commands work without `-f`.

use std::fs;
use std::os::unix::ffi::OsStrExt;

use althing_local_edge::{LocalEdge, LocalView};
use althing_planner::edge::PlaceNodes;
use althing_planner::manifest::{NamespaceManifests, SourceFile};
use althing_planner::name::Namespace;
use anyhow::Context;
use serde_json::Value;

use super::manifests::{Declaration, parse};

/// Does the same as [`record`], unless the nodes' ports collide: the supervisor could then do nothing at all.
pub(super) fn record_checked(edge: &mut LocalEdge, declaration: &Declaration) -> anyhow::Result<()> {
    let placed = edge.place(&declaration.all, &declaration.namespace);
    placed.context("nothing was changed")?;
    record(&LocalView::new(edge.layout().root()), declaration)?;
    Ok(edge.forget_key_backup_condition(&declaration.namespace)?)
}

/// Records the path and the content of the manifests, with which the supervisor then works.
pub(super) fn record(view: &LocalView, declaration: &Declaration) -> anyhow::Result<()> {
    let Declaration { path, namespace, .. } = declaration;
    let layout = view.layout();
    if !is_applied(view, declaration) {
        althing_local_edge::store_applied(layout, namespace, &documents(declaration))?;
    }
    let path = std::path::absolute(path).with_context(|| format!("find {}", path.display()))?;
    let file = layout.source(namespace);
    if !fs::read(&file).is_ok_and(|found| found == path.as_os_str().as_bytes()) {
        fs::write(&file, path.as_os_str().as_bytes()).with_context(|| format!("write {}", file.display()))?;
    }
    Ok(())
}

/// Returns whether the manifests have the same content as at the last `up`. A changed comment does not count.
pub(super) fn is_applied(view: &LocalView, declaration: &Declaration) -> bool {
    view.applied(&declaration.namespace)
        .is_ok_and(|found| found == documents(declaration))
}

/// Returns the objects that were applied last, or `None` before the first `up`.
pub(crate) fn last_applied(view: &LocalView, namespace: &Namespace) -> anyhow::Result<Option<NamespaceManifests>> {
    let files = as_files(&view.applied(namespace)?);
    Ok(parse(&view.layout().applied(namespace), &files)?
        .namespaces
        .remove(namespace))
}

/// Returns one file for each of the applied `documents`, so that none exceeds the size of a manifest file.
pub(super) fn as_files(documents: &[Value]) -> Vec<SourceFile> {
    let file = |document: &Value| SourceFile {
        name: "the applied manifests".to_owned(),
        text: document.to_string(),
    };
    documents.iter().map(file).collect()
}

fn documents(declaration: &Declaration) -> Vec<Value> {
    let of_file = |file: &SourceFile| serde_yaml::from_multiple::<Value>(&file.text).unwrap_or_default();
    let all = declaration.files.iter().flat_map(of_file);
    all.filter(|document| !document.is_null()).collect()
}
