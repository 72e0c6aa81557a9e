//! Finds the user's state directory, and the manifest files in a folder.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;

/// File extensions of manifests.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];

/// Returns the user's base directory for state: `$XDG_STATE_HOME`, or else `$HOME/.local/state`. Returns `None` if
/// neither variable is set.
pub fn state_home() -> Option<PathBuf> {
    let is_set = |name| {
        std::env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    // The XDG Base Directory Specification requires relative paths to be ignored.
    let xdg = is_set("XDG_STATE_HOME").filter(|path| path.is_absolute());
    xdg.or_else(|| is_set("HOME").map(|home| home.join(".local/state")))
}

/// Returns `path` itself if it is a file, or else the YAML and JSON files directly in that directory, sorted by name
/// and without any kustomization file.
///
/// # Errors
///
/// Fails if `path` does not exist or cannot be listed.
pub fn manifest_files(path: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let failed = || format!("read {}", path.display());
    if !fs::metadata(path).with_context(failed)?.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = Vec::new();
    for entry in fs::read_dir(path).with_context(failed)? {
        let file = entry.with_context(failed)?.path();
        let is_manifest = file
            .extension()
            .and_then(|e| e.to_str())
            .is_some_and(|e| EXTENSIONS.contains(&e));
        let is_kustomization = file.file_stem().is_some_and(|stem| stem == "kustomization");
        if is_manifest && !is_kustomization && file.is_file() {
            files.push(file);
        }
    }
    files.sort_unstable();
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_yields_only_manifests_in_name_order() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["b.yaml", "a.yml", "README.md", "kustomization.yaml", "c.json"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        fs::create_dir(folder.path().join("d.yaml")).unwrap();
        let names: Vec<_> = manifest_files(folder.path())
            .unwrap()
            .iter()
            .map(|file| file.file_name().unwrap().to_owned())
            .collect();
        assert_eq!(names, ["a.yml", "b.yaml", "c.json"]);
    }
}
