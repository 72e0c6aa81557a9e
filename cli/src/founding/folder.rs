//! An in-memory copy of the folder of manifests that an agency keeps in Git.
//!
//! An object is edited in whichever file contains it, and only in the field that changes, so the user's comments and
//! layout are preserved.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use althing_planner::manifest::{FILE_BYTES_MAX, NamespaceManifests, SourceFile, read};
use althing_planner::name::Namespace;
use anyhow::{Context, anyhow, ensure};
use serde_json::{Value, json};

use crate::bundle::export::document;
use crate::yaml_text::{self, documents, to_yaml};

/// The file extension of a draft Group, which waits for its other founders. Tools that apply the folder ignore
/// files with this extension.
pub(crate) const DRAFT: &str = "draft";
/// The file extension of the copy that an agency keeps of each invitation that it sends. Tools that apply the folder
/// ignore files with this extension.
pub(crate) const INVITED: &str = "invited";
const MANIFESTS: [&str; 3] = ["yaml", "yml", "json"];
/// The kinds of manifests that the consortium set-up commands (such as `init` and `join`) handle, in the order in which
/// they are applied.
const KINDS: [&str; 4] = ["Consortium", "Agency", "Node", "Group"];

/// An in-memory copy of an agency's folder of manifests. Edits reach the disk only through `save`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Folder {
    pub(crate) namespace: Namespace,
    /// The content of each file, by file name.
    pub(crate) files: BTreeMap<String, String>,
}

fn ending(file: &str) -> &str {
    file.rsplit_once('.').map_or("", |(_, ending)| ending)
}

/// Returns the name of the file for a new Group, which always begins with `group-`. A partner may have chosen `name`, and must
/// not thereby choose a file that has another purpose, such as `kustomization.yaml`.
pub(crate) fn group_file(name: &str) -> String {
    format!("group-{}.yaml", name.strip_prefix("group-").unwrap_or(name))
}

pub(crate) fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Validates `objects` against the CRD schemas, and converts them to typed manifests. `source` names their origin in
/// error messages.
pub(crate) fn parse(objects: &[Value], source: &str, namespace: &Namespace) -> anyhow::Result<NamespaceManifests> {
    let file = |object: &Value| SourceFile {
        name: source.to_owned(),
        text: object.to_string(),
    };
    let mut all = read(&objects.iter().map(file).collect::<Vec<_>>(), namespace).map_err(|errors| {
        let lines: Vec<_> = errors.iter().map(ToString::to_string).collect();
        anyhow!("{}", lines.join("; "))
    })?;
    let found = all.namespaces.remove(namespace);
    Ok(found.unwrap_or_else(|| NamespaceManifests::new(namespace.clone())))
}

impl Folder {
    /// Reads the manifests, drafts, invitation copies and text files in the directory `path`. Returns an empty folder
    /// if the directory does not exist.
    pub(crate) fn load(path: &Path, namespace: Namespace) -> anyhow::Result<Self> {
        let mut files = BTreeMap::new();
        let entries = path.exists().then(|| fs::read_dir(path)).transpose();
        for entry in entries
            .with_context(|| format!("read {}", path.display()))?
            .into_iter()
            .flatten()
        {
            let file = entry?.path();
            let name = file.file_name().and_then(|it| it.to_str()).unwrap_or_default();
            let is_manifest = MANIFESTS.contains(&ending(name));
            if file.is_file() && (is_manifest || [DRAFT, INVITED, "txt"].contains(&ending(name))) {
                let failed = || format!("read {}", file.display());
                let is_small = fs::metadata(&file).with_context(failed)?.len() <= FILE_BYTES_MAX as u64;
                ensure!(is_small, "{} has more than {FILE_BYTES_MAX} bytes", file.display());
                let text = fs::read_to_string(&file).with_context(failed)?;
                // Refuse invalid YAML. The objects in such a file would seem to be missing, and would be added a second
                // time.
                if is_manifest {
                    serde_yaml::from_multiple::<Value>(&text).with_context(failed)?;
                }
                files.insert(name.to_owned(), text);
            }
        }
        Ok(Self { namespace, files })
    }

    /// Writes the files that differ from `before` to the directory `path`, and deletes those that were removed. Returns
    /// the paths of the new and changed files.
    ///
    /// All content goes to temporary files first, so a full disk causes an error before any file is replaced.
    pub(crate) fn save(&self, before: &Self, path: &Path) -> anyhow::Result<Vec<PathBuf>> {
        let failed = || format!("write into {}", path.display());
        let changed = self
            .files
            .iter()
            .filter(|(name, text)| before.files.get(*name) != Some(text));
        let mut written = vec![];
        for (name, text) in changed {
            fs::create_dir_all(path).with_context(failed)?;
            let new = path.join(format!("{name}.new"));
            fs::write(&new, text).with_context(failed)?;
            written.push((new, path.join(name)));
        }
        for (new, file) in &written {
            fs::rename(new, file).with_context(failed)?;
        }
        for gone in before.files.keys().filter(|name| !self.files.contains_key(*name)) {
            fs::remove_file(path.join(gone)).with_context(failed)?;
        }
        Ok(written.into_iter().map(|(_, file)| file).collect())
    }

    /// Returns the stem and the content of each file whose extension is `wanted`.
    pub(crate) fn with_ending<'a>(&'a self, wanted: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.files.iter().filter_map(move |(file, text)| {
            let (name, ending) = file.rsplit_once('.')?;
            (ending == wanted).then_some((name, text.as_str()))
        })
    }

    fn located(&self) -> impl Iterator<Item = (&String, Range<usize>, Value)> {
        let files = self.files.iter().filter(|(file, _)| MANIFESTS.contains(&ending(file)));
        let all = files.flat_map(|(file, text)| documents(text).into_iter().map(move |(at, it)| (file, at, it)));
        all.filter(|(_, _, it)| {
            let namespace = it["metadata"]["namespace"].as_str();
            it["apiVersion"] == althing_crds::API_VERSION
                && KINDS.iter().any(|kind| it["kind"] == *kind)
                && namespace.is_none_or(|it| it == self.namespace.as_str())
        })
    }

    /// Returns the folder's Consortiums, Agencies, Nodes and Groups, in that order. Objects of other namespaces are
    /// left out.
    pub(crate) fn objects(&self) -> Vec<Value> {
        let mut all: Vec<_> = self.located().map(|(_, _, it)| it).collect();
        all.sort_by_key(|it| KINDS.iter().position(|kind| it["kind"] == *kind));
        all
    }

    pub(crate) fn manifests(&self) -> anyhow::Result<NamespaceManifests> {
        parse(&self.objects(), "the folder", &self.namespace)
    }

    /// Parses only the Agencies, so that a mistake in another object does not matter.
    pub(crate) fn agencies(&self) -> anyhow::Result<NamespaceManifests> {
        let mut objects = self.objects();
        objects.retain(|it| it["kind"] == "Agency");
        parse(&objects, "the folder", &self.namespace)
    }

    fn find(&self, kind: &str, name: &str) -> anyhow::Result<(String, Range<usize>, Value)> {
        let found = self
            .located()
            .find(|(_, _, it)| it["kind"] == kind && name_of(it) == name);
        let (file, at, object) = found.with_context(|| {
            format!("{kind}/{name} is not in the folder; give -f the folder that has your manifests")
        })?;
        Ok((file.clone(), at, object))
    }

    pub(crate) fn get(&self, kind: &str, name: &str) -> anyhow::Result<Value> {
        Ok(self.find(kind, name)?.2)
    }

    /// Returns the name of the file that contains the given object, or an error if no file does.
    pub(crate) fn file_of(&self, kind: &str, name: &str) -> anyhow::Result<String> {
        Ok(self.find(kind, name)?.0)
    }

    /// Appends a new manifest to `file`, with `comment` as a YAML comment above it. The file is created if necessary.
    pub(crate) fn add(
        &mut self,
        file: &str,
        comment: &str,
        (kind, name): (&str, &str),
        spec: Value,
    ) -> anyhow::Result<()> {
        let mut object = document(kind, name, spec);
        object["metadata"]["namespace"] = json!(self.namespace);
        let comment = comment.lines().flat_map(|line| ["# ", line, "\n"]);
        self.append(file, &(comment.collect::<String>() + &to_yaml(&object)?));
        Ok(())
    }

    pub(crate) fn set(&mut self, (kind, name): (&str, &str), path: &[&str], value: Value) -> anyhow::Result<()> {
        let (file, at, _) = self.find(kind, name)?;
        let text = self.files.entry(file).or_default();
        let edited = yaml_text::set(&text[at.clone()], path, value)?;
        text.replace_range(at, &edited);
        Ok(())
    }

    /// Removes a manifest with its comments, and its file if nothing else is in it. Returns the removed text, or `None` if
    /// the folder has no such object.
    pub(crate) fn remove(&mut self, kind: &str, name: &str) -> Option<String> {
        let (file, at, _) = self.find(kind, name).ok()?;
        let text = self.files.remove(&file)?;
        let before = &text[..at.start];
        let after = &text[at.end..];
        // One separator goes with the document: the following one, or else the preceding one.
        let rest = match after.split_once('\n') {
            Some((_, after)) => format!("{before}{after}"),
            None => before.rsplit_once("---").map_or("", |(before, _)| before).to_owned(),
        };
        if !rest.trim().is_empty() {
            self.files.insert(file, rest);
        }
        Some(text[at].to_owned())
    }

    /// Appends the YAML document `text` to `file`, which is created if necessary.
    pub(crate) fn append(&mut self, file: &str, text: &str) {
        let all = self.files.entry(file.to_owned()).or_default();
        if !all.is_empty() {
            *all += if all.ends_with('\n') { "---\n" } else { "\n---\n" };
        }
        *all += text;
    }

    /// Merges `items` into the list at `path` in a manifest, which `object` identifies by kind and name. An item
    /// replaces the entry that equals it or has the same value in the field `key`, and is otherwise appended.
    pub(crate) fn merge(
        &mut self,
        object: (&str, &str),
        path: &[&str],
        key: &str,
        items: &[Value],
    ) -> anyhow::Result<()> {
        if items.is_empty() {
            return Ok(());
        }
        let found = self.get(object.0, object.1)?;
        let list = path.iter().fold(&found, |value, key| &value[*key]);
        let mut list = list.as_array().cloned().unwrap_or_default();
        for item in items {
            let is_same = |it: &&mut Value| *it == item || (item.is_object() && it[key] == item[key]);
            match list.iter_mut().find(is_same) {
                Some(old) => old.clone_from(item),
                None => list.push(item.clone()),
            }
        }
        self.set(object, path, json!(list))
    }

    /// Adds or updates the manifests of other agencies and their nodes from `bundle`, copying only their signed public
    /// data. The caller must have verified the signatures.
    pub(crate) fn take(&mut self, bundle: &NamespaceManifests) -> anyhow::Result<()> {
        let agencies = bundle.agencies.iter().map(|(name, it)| {
            let spec = json!({"consortium": it.spec.consortium, "external": it.spec.external});
            (("Agency", name.as_str()), name.as_str(), spec)
        });
        let nodes = bundle.nodes.iter().map(|(name, it)| {
            let spec = json!({"agency": it.spec.agency, "external": it.spec.external});
            (("Node", name.as_str()), it.spec.agency.as_str(), spec)
        });
        for (object, agency, spec) in agencies.chain(nodes) {
            if self.get(object.0, object.1).is_ok() {
                self.set(object, &["spec", "external"], spec["external"].clone())?;
            } else {
                let comment = format!("Public data that {agency} has signed. An edit breaks the signature.");
                self.add(&format!("from-{agency}.yaml"), &comment, object, spec)?;
            }
        }
        Ok(())
    }
}
