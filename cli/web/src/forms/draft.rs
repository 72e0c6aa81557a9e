//! Builds the edited manifest file that a form offers for download, and validates it by the same rules as `althing up`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use althing_cli::status::{NamespaceStatus, Platform};
use althing_crds::v1alpha1::Agreed;
use althing_planner::genesis::{self, GenesisDocument, GenesisInputs};
use althing_planner::kinds::{self, PlanError, edition, group, node};
use althing_planner::manifest::{self, NamespaceManifests, SourceFile};
use althing_planner::name::{GroupName, Namespace};
use althing_planner::plan::{Observed, Placement};
use anyhow::Context as _;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use super::yaml;

/// The namespace assumed for manifests that have no `metadata.namespace`.
const DEFAULT_NAMESPACE: &str = "default";

/// Whether a proposed manifest edit shows a whole manifest file or only one YAML document of it. A file that may
/// contain a Secret is never shown in full, because these pages are protected only by the session cookie, which servers
/// on other ports of this host also receive.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Extent {
    File,
    NewDocument,
    /// Only the document of the named Group, which replaces the existing one in the file.
    Document(GroupName),
}

/// A proposed edit of a manifest file, with the text before and after it.
#[derive(Debug)]
pub(super) struct Draft {
    /// The path of the existing manifest file on this machine or, for a cluster, a suggested file name.
    pub(super) path: PathBuf,
    pub(super) extent: Extent,
    pub(super) before: String,
    pub(super) after: String,
}

/// The current manifests that the forms edit. For nodes on this machine, it also holds the text of their files.
pub(super) struct Sources<'a> {
    pub(super) status: &'a NamespaceStatus,
    pub(super) manifests: &'a NamespaceManifests,
    files: Vec<(PathBuf, String)>,
}

impl<'a> Sources<'a> {
    /// Loads the namespace's manifests and their files. Returns `None` if the status has no manifests.
    pub(super) fn read(status: &'a NamespaceStatus) -> anyhow::Result<Option<Self>> {
        let Some(manifests) = status.manifests.as_deref() else {
            return Ok(None);
        };
        let paths = status
            .source
            .as_deref()
            .map(althing_cli::paths::manifest_files)
            .transpose()?;
        let read = |path: PathBuf| {
            let text = std::fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
            anyhow::Ok((path, text))
        };
        let files = paths.into_iter().flatten().map(read).collect::<Result<_, _>>()?;
        Ok(Some(Self {
            status,
            manifests,
            files,
        }))
    }

    fn is_of(&self, kind: &str, object: &Value) -> bool {
        let namespace = object["metadata"]["namespace"].as_str().unwrap_or(DEFAULT_NAMESPACE);
        object["kind"] == kind && namespace == self.status.namespace.as_str()
    }

    /// Drafts the addition of a new object. On this machine it is appended to a file with other objects of its kind,
    /// because a new file would be missing from a kustomization. For a cluster it gets its own file.
    pub(super) fn add(&self, kind: &str, name: &str, object: &impl Serialize) -> anyhow::Result<Draft> {
        let holding = |kind| {
            // Skip external objects, because `bundle import` rewrites their files.
            let is_own = |it: &Value| self.is_of(kind, it) && it["spec"]["external"].is_null();
            self.files
                .iter()
                .rfind(|(_, text)| yaml::documents(text).iter().any(|(_, it)| is_own(it)))
        };
        let (path, before) = match self.status.platform {
            Platform::Cluster => (format!("{name}.yaml").into(), String::new()),
            Platform::Machine => holding(kind)
                .or_else(|| holding("Consortium"))
                .context("no file declares the Consortium")?
                .clone(),
        };
        let (extent, before) = if !before.is_empty() && yaml::may_hold_secret(&before) {
            (Extent::NewDocument, String::new())
        } else {
            (Extent::File, before)
        };
        let after = yaml::append(&before, object)?;
        Ok(Draft {
            path,
            extent,
            before,
            after,
        })
    }

    /// Drafts a change to the named Group's manifest, by applying `edit` to its `spec.agreed`.
    pub(super) fn edit(&self, name: &GroupName, edit: impl FnOnce(&mut Agreed)) -> anyhow::Result<Draft> {
        let written;
        let files = match (self.status.platform, self.manifests.groups.get(name)) {
            (Platform::Cluster, Some(group)) => {
                written = [(format!("{name}.yaml").into(), yaml::manifest_of(group)?)];
                &written[..]
            }
            _ => &self.files,
        };
        let is_it = |it: &Value| self.is_of("Group", it) && it["metadata"]["name"] == name.as_str();
        let found = files.iter().find_map(|(path, text)| {
            let (range, group) = yaml::documents(text).into_iter().find(|(_, it)| is_it(it))?;
            Some((path, text, range, group))
        });
        let (path, text, range, group) = found.with_context(|| format!("no file declares Group {name}"))?;
        let (extent, range, before) = if self.status.platform == Platform::Machine && yaml::may_hold_secret(text) {
            // Serialise the Group afresh, because a comment next to it may belong to the Secret.
            let alone = yaml::append("", &group)?;
            (Extent::Document(name.clone()), 0..alone.len(), alone)
        } else {
            (Extent::File, range, text.clone())
        };
        Ok(Draft {
            after: yaml::edit_agreed(&before, range, edit)?,
            path: path.clone(),
            extent,
            before,
        })
    }

    /// Validates the objects that the proposed manifest edit `draft` adds or changes against the schemas and the
    /// operator's controllers. Returns their error messages, or an empty list if the draft is valid.
    pub(super) fn check(&self, draft: &Draft, now: Timestamp) -> anyhow::Result<Vec<String>> {
        let file = SourceFile {
            name: draft.name(),
            text: draft.after.clone(),
        };
        let mut read = match manifest::read(&[file], &Namespace::new(DEFAULT_NAMESPACE)?) {
            Ok(read) => read,
            Err(errors) => return Ok(errors.iter().map(|it| it.what.to_string()).collect()),
        };
        let mut read = read
            .namespaces
            .remove(&self.status.namespace)
            .context("the file is of another namespace")?;
        let old = self.manifests;
        read.nodes
            .retain(|name, it| old.nodes.get(name).is_none_or(|old| old.spec != it.spec));
        read.groups
            .retain(|name, it| old.groups.get(name).is_none_or(|old| old.spec != it.spec));
        let mut manifests = old.clone();
        manifests.nodes.extend(read.nodes.clone());
        manifests.groups.extend(read.groups.clone());
        // Empty genesis records suffice: validation only checks that a record exists, which lets a group keep its id
        // against a new group.
        let recorded: BTreeSet<_> = self.status.groups.iter().filter_map(|it| it.name.clone()).collect();
        let mut observed = Observed::default();
        observed.groups.genesis = recorded.iter().map(|it| (it.clone(), String::new())).collect();
        let ctx = kinds::Context {
            manifests: &manifests,
            observed: &observed,
            placement: &Placement::new(),
            now,
        };
        let nodes = read.nodes.iter().map(|(name, it)| node::validate(name, it).map(drop));
        let groups = read.groups.iter().map(|(name, it)| {
            let valid = group::validate(&ctx, name, it)?;
            if recorded.contains(name) {
                return Ok(());
            }
            let Some(consortium) = manifests.consortiums.get(&valid.consortium) else {
                return Ok(());
            };
            let inputs = GenesisInputs {
                chain_id: u64::try_from(consortium.spec.chain_id).unwrap_or_default(),
                cryptography: edition::declared(consortium),
                group_id: valid.id,
                sealers: &self.status.index.nodes,
                accounts: &self.status.index.accounts,
            };
            GenesisDocument::of(genesis::make(&valid.genesis, &inputs)?).map(drop)
        });
        // Pending is not an error: the object merely waits, for example for the key of a Node that has not been applied
        // yet.
        let stalled = nodes.chain(groups).filter_map(|outcome| match outcome {
            Err(PlanError::Stalled(cause)) => Some(cause.message),
            _ => None,
        });
        Ok(stalled.collect())
    }
}

impl Draft {
    /// Returns the file name for the download. A single document gets the suffix `.part`, so that it neither overwrites
    /// the whole file nor is read as an additional manifest.
    pub(super) fn name(&self) -> String {
        let ending = if self.extent == Extent::File { "" } else { ".part" };
        format!("{}{ending}", self.path.file_name().unwrap_or_default().display())
    }

    /// Returns the `althing up` or `kubectl apply` command that applies the edited manifest once it is saved.
    pub(super) fn command(&self, status: &NamespaceStatus) -> String {
        let quoted = |path: &Path| {
            shlex::try_quote(&path.display().to_string())
                .unwrap_or_default()
                .into_owned()
        };
        match (status.platform, &status.source) {
            (Platform::Machine, Some(source)) => format!("althing up -f {}", quoted(source)),
            _ => format!("kubectl apply -f {}", quoted(&self.path)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_with_a_secret_gives_only_one_document() {
        let groups = include_str!("../../../../deploy/samples/four-agencies/groups.yaml");
        let mut group = yaml::documents(groups).remove(0).1;
        group["metadata"]["namespace"] = "trade".into();
        let file = yaml::append("kind: Secret\nstringData: {uri: hunter2}\n", &group).unwrap();
        let status = crate::network::tests::consortium(3);
        let sources = Sources {
            status: &status,
            manifests: &NamespaceManifests::new(status.namespace.clone()),
            files: vec![("all.yaml".into(), file + "# hunter2\n")],
        };
        let name = GroupName::new("group-1").unwrap();
        for draft in [sources.add("Group", "more", &group), sources.edit(&name, |_| {})] {
            let draft = draft.unwrap();
            assert!(!format!("{draft:?}").contains("hunter2"), "{draft:?}");
            assert_eq!(yaml::documents(&draft.after).len(), 1);
            assert_eq!(draft.name(), "all.yaml.part");
        }
    }
}
