//! Reads and validates the manifests in a file or a folder.

use std::fs;
use std::path::Path;

use althing_cli::paths::manifest_files;
use althing_operator::controller::backup;
use althing_operator::manifest::{self, FILE_BYTES_MAX, Manifests, SourceFile};
use althing_operator::name::Namespace;
use anyhow::{Context, bail};

/// The namespace of objects whose manifest names none. It is the same default as that of `kubectl`.
pub(crate) const DEFAULT_NAMESPACE: &str = "default";
/// Reads and validates the manifests in the file `path`, or in all manifest files directly in that folder, in the order
/// of their names.
pub(crate) fn read(path: &Path) -> anyhow::Result<Manifests> {
    let files = manifest_files(path)?
        .iter()
        .map(|file| source(file))
        .collect::<anyhow::Result<Vec<_>>>()?;
    if files.is_empty() {
        bail!("{} holds no manifest (*.yaml, *.yml, *.json)", path.display());
    }
    match manifest::read(&files, &Namespace::new(DEFAULT_NAMESPACE)?) {
        Ok(manifests) => Ok(manifests),
        Err(errors) => {
            let lines: Vec<String> = errors.iter().map(ToString::to_string).collect();
            bail!(
                "the manifests are not accepted, nothing was done:\n{}",
                lines.join("\n")
            )
        }
    }
}

/// Reads manifests with [`read`], and fails if a namespace has no Consortium, which suggests that the set is
/// incomplete, or if a Consortium has `spec.backup`.
///
/// `up` stops every node that its manifests do not declare. Passing only an additional file, as one would to `kubectl
/// apply`, would therefore stop all nodes.
pub(super) fn read_whole(path: &Path) -> anyhow::Result<Manifests> {
    let manifests = read(path)?;
    if let Some(part) = manifests.namespaces.values().find(|all| all.consortiums.is_empty()) {
        bail!(
            "{} declares no Consortium in namespace {}, nothing was done. `up` takes all manifests together, and stops the nodes that they leave \
             out: put this one into the folder of the others, and give that folder to -f",
            path.display(),
            part.namespace
        );
    }
    if let Some((name, _)) = manifests.namespaces.values().find_map(backup::declared) {
        bail!(
            "Consortium {name} has spec.backup, which works only on Kubernetes; nothing was done. Remove it, and give a Node a spec.backup \
             with a target instead (docs/operations/ledger-backups.md)"
        );
    }
    Ok(manifests)
}

fn source(path: &Path) -> anyhow::Result<SourceFile> {
    let failed = || format!("read {}", path.display());
    let length = fs::metadata(path).with_context(failed)?.len();
    if length > FILE_BYTES_MAX as u64 {
        bail!(
            "{} has {length} bytes; at most {FILE_BYTES_MAX} are accepted",
            path.display()
        );
    }
    Ok(SourceFile {
        name: path.display().to_string(),
        text: fs::read_to_string(path).with_context(failed)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manifest_is_refused_when_given_without_its_consortium() {
        let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/samples/four-agencies");
        assert!(read_whole(&sample).is_ok());
        let refusal = read_whole(&sample.join("groups.yaml")).unwrap_err().to_string();
        assert!(refusal.contains("no Consortium in namespace trade"), "{refusal}");
    }

    #[test]
    fn backup_of_a_consortium_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let text = "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {name: trade}\n\
            spec: {chainId: 20260, registrar: {managed: {}}, backup: {target: {s3: {bucket: ledgers}}, recipients: [age1a]}}";
        fs::write(folder.path().join("trade.yaml"), text).unwrap();
        let refusal = read_whole(folder.path()).unwrap_err().to_string();
        assert!(refusal.contains("only on Kubernetes"), "{refusal}");
    }

    #[test]
    fn an_empty_folder_and_a_missing_one_say_so() {
        let folder = tempfile::tempdir().unwrap();
        assert!(
            read(folder.path())
                .unwrap_err()
                .to_string()
                .contains("holds no manifest")
        );
        assert!(
            read(&folder.path().join("nowhere"))
                .unwrap_err()
                .to_string()
                .contains("nowhere")
        );
    }
}
