//! Reads and validates the manifests in a file or a folder.

use std::fs;
use std::path::{Path, PathBuf};

use althing_cli::paths::manifest_files;
use althing_crds::v1alpha1::MemberRole;
use althing_local_edge::LocalView;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::{self, FILE_BYTES_MAX, Manifests, NamespaceManifests, SourceFile};
use althing_planner::name::{ConsortiumName, Namespace, suggestion};
use anyhow::{Context, anyhow, bail, ensure};

use super::immutable;
use crate::args::DEFAULT_NAMESPACE;
use crate::state;

/// The complete manifests of a consortium, with the files that they were read from.
pub(crate) struct Declaration {
    pub(super) path: PathBuf,
    pub(super) files: Vec<SourceFile>,
    pub(super) namespace: Namespace,
    pub(crate) all: Manifests,
}

/// Reads and validates the manifests in the file `path`, or in all manifest files directly in that folder, in the order
/// of their names. Fails if they have more than one namespace or Consortium.
pub(crate) fn read(path: &Path) -> anyhow::Result<Manifests> {
    parse(path, &read_files(path)?)
}

fn read_files(path: &Path) -> anyhow::Result<Vec<SourceFile>> {
    let files = manifest_files(path)?;
    ensure!(
        !files.is_empty(),
        "{} holds no manifest (*.yaml, *.yml, *.json)",
        path.display()
    );
    files.iter().map(|file| source(file)).collect()
}

pub(super) fn parse(path: &Path, files: &[SourceFile]) -> anyhow::Result<Manifests> {
    let manifests = manifest::read(files, &Namespace::new(DEFAULT_NAMESPACE)?).map_err(|errors| {
        let lines: Vec<String> = errors.iter().map(ToString::to_string).collect();
        anyhow!(
            "the manifests are not accepted, nothing was done:\n{}",
            lines.join("\n")
        )
    })?;
    if manifests.namespaces.len() > 1 {
        let places = manifests.namespaces.values().map(|it| {
            let object = it.objects().next().map(|(object, _)| object.to_string());
            let place = object.and_then(|object| manifest::locate(files, &object, "metadata.namespace"));
            format!(
                "{}{}",
                it.namespace,
                place.map(|place| format!(" ({place})")).unwrap_or_default()
            )
        });
        bail!(
            "{} has objects in several namespaces: {}. On one machine, all manifests of a folder need the same metadata.namespace",
            path.display(),
            places.collect::<Vec<_>>().join(", ")
        );
    }
    let consortiums = manifests.namespaces.values().flat_map(|it| it.consortiums.keys());
    let consortiums: Vec<_> = consortiums.map(ConsortiumName::as_str).collect();
    ensure!(
        consortiums.len() <= 1,
        "{} declares the consortiums {}. On one machine, each needs its own folder of manifests and its own --state",
        path.display(),
        consortiums.join(" and ")
    );
    Ok(manifests)
}

impl Declaration {
    /// Reads manifests as [`read`] does, for the state directory `view`. Fails if there is no Consortium, which suggests
    /// that the set is incomplete, if the state directory holds another one, or if an immutable
    /// field was edited.
    ///
    /// `up` stops every node that its manifests do not declare. Passing only an additional file, as one would to `kubectl
    /// apply`, would therefore stop all nodes.
    pub(crate) fn read(path: &Path, view: &LocalView) -> anyhow::Result<Self> {
        Self::of(path, read_files(path)?, view)
    }

    /// Returns the manifests that were applied last, or `None` before the first `up`. They were checked then.
    pub(crate) fn applied(view: &LocalView) -> anyhow::Result<Option<Self>> {
        for namespace in view.namespaces()? {
            let path = view.layout().applied(&namespace);
            let files = super::source::as_files(&view.applied(&namespace)?);
            let all = parse(&path, &files)?;
            if all
                .namespaces
                .get(&namespace)
                .is_some_and(|it| !it.consortiums.is_empty())
            {
                return Ok(Some(Self {
                    path,
                    files,
                    namespace,
                    all,
                }));
            }
        }
        Ok(None)
    }

    /// Does the same as [`Self::read`] for `files` that have been read from `path` already.
    pub(super) fn of(path: &Path, files: Vec<SourceFile>, view: &LocalView) -> anyhow::Result<Self> {
        let all = parse(path, &files)?;
        let manifests = all.namespaces.values().find(|it| !it.consortiums.is_empty()).with_context(|| {
            format!(
                "{} declares no Consortium, nothing was done. `up` takes all manifests together, and stops the nodes that they leave out: \
                 put this manifest into the folder with all the others, and give that folder to -f",
                path.display()
            )
        })?;
        state::check_same_consortium(view, manifests, path)?;
        let declaration = Self {
            path: path.to_owned(),
            files,
            namespace: manifests.namespace.clone(),
            all,
        };
        if let Some((object, message)) = immutable::find_edit(view, declaration.manifests())? {
            bail!(
                "{}; nothing was done. Undo the edit. To replace a Node or Agency, add one with another name, and vote the old one out \
                 (docs/guides/members.md)",
                declaration.describe(&object, &message)
            );
        }
        Ok(declaration)
    }

    /// Returns the objects of the consortium.
    pub(crate) fn manifests(&self) -> &NamespaceManifests {
        &self.all.namespaces[&self.namespace]
    }

    /// Sets `spec.suspend` in memory on the nodes that `althing stop` has stopped.
    pub(crate) fn keep_stopped(&mut self, view: &LocalView) -> anyhow::Result<()> {
        for node in view.requests(&self.namespace)?.stopped {
            self.set_suspended(&node, true);
        }
        Ok(())
    }

    /// Sets `spec.suspend` of `node` in memory.
    pub(super) fn set_suspended(&mut self, node: &althing_planner::name::NodeName, is_suspended: bool) {
        if let Some(manifest) = self
            .all
            .namespaces
            .get_mut(&self.namespace)
            .and_then(|it| it.nodes.get_mut(node))
        {
            manifest.spec.suspend = is_suspended;
        }
    }

    /// Returns a message for each Node or Agency to which `spec.agreed` of a Group gives a role or a seat, but that has no manifest.
    /// The seats of the genesis are checked too for the groups that are `waiting`, because a founder may leave later.
    pub(super) fn unknown_members(&self, waiting: &[(ObjectRef, String)]) -> Vec<String> {
        let manifests = self.manifests();
        let nodes: Vec<_> = manifests.nodes.keys().map(|it| it.as_str()).collect();
        let agencies: Vec<_> = manifests.agencies.keys().map(|it| it.as_str()).collect();
        let mut messages = vec![];
        for (group, manifest) in &manifests.groups {
            let mut check = |field: String, kind: &str, name: &str, known: &[&str]| {
                if !known.contains(&name) {
                    let message = format!("{field}: there is no {kind} {name}{}", suggestion(name, known));
                    messages.push(self.describe(&ObjectRef::Group(group.clone()), &message));
                }
            };
            let is_waiting = waiting
                .iter()
                .any(|(object, _)| *object == ObjectRef::Group(group.clone()));
            if is_waiting {
                let founders = manifest.spec.genesis.committee.iter().flat_map(|it| &it.seats);
                for (index, seat) in founders.enumerate() {
                    check(
                        format!("spec.genesis.committee.seats[{index}].agency"),
                        "Agency",
                        &seat.agency,
                        &agencies,
                    );
                }
            }
            let Some(agreed) = &manifest.spec.agreed else { continue };
            for (index, member) in agreed
                .members
                .iter()
                .enumerate()
                .filter(|(_, it)| it.role != MemberRole::Free)
            {
                check(
                    format!("spec.agreed.members[{index}].node"),
                    "Node",
                    &member.node,
                    &nodes,
                );
            }
            for (index, seat) in agreed.committee.iter().enumerate().filter(|(_, it)| it.weight > 0) {
                check(
                    format!("spec.agreed.committee[{index}].agency"),
                    "Agency",
                    &seat.agency,
                    &agencies,
                );
            }
        }
        messages
    }

    /// Formats the planner's message about `object`. If the message begins with a field, its file and line come first.
    pub(super) fn describe(&self, object: &ObjectRef, message: &str) -> String {
        let message = message.strip_prefix(&format!("{object}: ")).unwrap_or(message);
        let field = message.split([':', ' ']).next().filter(|it| it.starts_with("spec."));
        let place = field.and_then(|field| manifest::locate(&self.files, &object.to_string(), field));
        format!("{}{object}: {message}", place.map(|it| it + ": ").unwrap_or_default())
    }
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

    fn read_whole(path: &Path) -> anyhow::Result<()> {
        let state = tempfile::tempdir()?;
        Declaration::read(path, &LocalView::new(state.path())).map(drop)
    }

    #[test]
    fn second_namespace_is_refused_with_its_line() {
        let folder = tempfile::tempdir().unwrap();
        let consortium = |metadata| {
            format!(
                "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {metadata}\nspec: {{chainId: 1, registrar: {{managed: {{}}}}}}\n"
            )
        };
        for (second, expected) in [
            ("{name: b, namespace: other}", "a.yaml:8)"),
            ("{name: b}", "consortiums a and b"),
        ] {
            fs::write(
                folder.path().join("a.yaml"),
                consortium("{name: a}") + "---\n" + &consortium(second),
            )
            .unwrap();
            let refusal = read_whole(folder.path()).unwrap_err().to_string();
            assert!(refusal.contains(expected), "{refusal}");
        }
    }

    #[test]
    fn manifest_is_refused_when_given_without_its_consortium() {
        let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/samples/four-agencies");
        assert!(read_whole(&sample).is_ok());
        let refusal = read_whole(&sample.join("groups.yaml")).unwrap_err().to_string();
        assert!(refusal.contains("declares no Consortium"), "{refusal}");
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
