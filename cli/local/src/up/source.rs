//! The folder that `up` was given last, which later commands use without `-f`.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use althing_local_edge::LocalView;
use althing_operator::manifest::Manifests;
use althing_operator::name::Namespace;
use anyhow::{Context, bail};

/// Records the path for each of its namespaces that has a folder by now.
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

/// The one path that all namespaces came from.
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
