//! Remembers the path of the manifests that `up` was last given, so that later commands work without `-f`.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use althing_local_edge::LocalView;
use althing_operator::manifest::Manifests;
use althing_operator::name::Namespace;
use anyhow::{Context, bail};

/// Records `path` as the source of the manifests for each of their namespaces that already exists in the state
/// directory.
pub(super) fn record(view: &LocalView, manifests: &Manifests, path: &Path) -> anyhow::Result<()> {
    let path = std::path::absolute(path).with_context(|| format!("find {}", path.display()))?;
    for namespace in manifests.namespaces.keys() {
        let file = view.layout().source(namespace);
        if view.layout().namespace(namespace).is_dir() && last_source(view, namespace).as_ref() != Some(&path) {
            fs::write(&file, path.as_os_str().as_bytes()).with_context(|| format!("write {}", file.display()))?;
        }
    }
    Ok(())
}

pub(crate) fn last_source(view: &LocalView, namespace: &Namespace) -> Option<PathBuf> {
    let bytes = fs::read(view.layout().source(namespace)).ok()?;
    (!bytes.is_empty()).then(|| OsString::from_vec(bytes).into())
}

/// Returns the path of the manifests that earlier runs of `up` recorded. Fails if none is recorded, or if the
/// namespaces have different paths.
pub(super) fn only(view: &LocalView) -> anyhow::Result<PathBuf> {
    let all: BTreeSet<_> = view
        .namespaces()?
        .iter()
        .filter_map(|it| last_source(view, it))
        .collect();
    match Vec::from_iter(all).as_slice() {
        [only] => Ok(only.clone()),
        [] => bail!("which manifests? The first up needs -f DIR"),
        several => {
            let paths: Vec<_> = several.iter().map(|path| path.display().to_string()).collect();
            bail!("which manifests? -f one of {}", paths.join(", "))
        }
    }
}
