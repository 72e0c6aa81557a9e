//! Remembers the path of the manifests that `up` was last given, so that later commands work without `-f`.

use std::fs;
use std::os::unix::ffi::OsStrExt;

use alloy_primitives::Keccak256;
use althing_local_edge::LocalView;
use anyhow::Context;

use super::manifests::Declaration;

/// Records the path and the digest of the manifests, if their namespace exists in the state directory.
pub(super) fn record(view: &LocalView, declaration: &Declaration) -> anyhow::Result<()> {
    let Declaration { path, namespace, .. } = declaration;
    let layout = view.layout();
    let path = std::path::absolute(path).with_context(|| format!("find {}", path.display()))?;
    for (file, content) in [
        (layout.source(namespace), path.as_os_str().as_bytes()),
        (layout.source_digest(namespace), digest(declaration).as_bytes()),
    ] {
        if layout.namespace(namespace).is_dir() && !fs::read(&file).is_ok_and(|found| found == content) {
            fs::write(&file, content).with_context(|| format!("write {}", file.display()))?;
        }
    }
    Ok(())
}

/// Returns whether the manifests have the same content as at the last `up`.
pub(super) fn is_applied(view: &LocalView, declaration: &Declaration) -> bool {
    fs::read_to_string(view.layout().source_digest(&declaration.namespace))
        .is_ok_and(|found| found == digest(declaration))
}

fn digest(declaration: &Declaration) -> String {
    let mut hasher = Keccak256::new();
    // The parsed documents are hashed, so that a changed comment does not count.
    for file in &declaration.files {
        let documents = serde_yaml::from_multiple::<serde_json::Value>(&file.text).unwrap_or_default();
        documents.iter().for_each(|it| hasher.update(it.to_string()));
    }
    hasher.finalize().to_string()
}
