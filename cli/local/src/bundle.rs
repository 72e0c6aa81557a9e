//! Exports and imports bundles (files of agencies' certificates and addresses) on this machine. Manifests are in a
//! folder, statuses and genesis documents in the state directory. An import writes files into the folder.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use althing_cli::bundle::export::{self, GenesisDocuments, signed_groups};
use althing_cli::bundle::import::{Document, plan_import};
use althing_cli::bundle::{ExportArgs, ImportArgs, InspectArgs, inspect, revocations};
use althing_cli::paths::manifest_files;
use althing_local_edge::LocalView;
use althing_planner::manifest::{NamespaceManifests, status};
use althing_planner::name::Namespace;
use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use serde_json::Value;

use crate::args::GlobalArgs;
use crate::{state, up};

/// The subcommands that export, inspect, compare and import bundles (files of agencies' certificates and addresses),
/// working on a folder of manifests.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write the public data of your agencies and nodes to standard output, as manifests for other agencies
    ///
    /// Works like `kubectl althing bundle export`, on the data that `althing up` has signed. With --for or --group, the signed genesis
    /// hashes of the selected groups are included.
    Export {
        #[command(flatten)]
        args: ExportArgs,
        #[command(flatten)]
        location: FolderArgs,
    },
    /// Print the registrar's signed revocation list, as a line for spec of the other agencies' Consortiums
    Revocations(FolderArgs),
    /// Show and check the contents of a bundle: fingerprints, nodeIDs, addresses, genesis hashes
    Inspect(InspectArgs),
    /// Show the changes that importing a bundle would make, by object and field, and the objects it would refuse
    Diff {
        #[command(flatten)]
        args: ImportArgs,
        #[command(flatten)]
        location: FolderArgs,
    },
    /// Write a bundle into the folder of manifests; nothing is written unless every check of diff passes
    ///
    /// The objects of each agency go into from-AGENCY.yaml, and a joined Group into group-NAME.yaml. Run `althing up` to apply them.
    Import {
        #[command(flatten)]
        args: ImportArgs,
        #[command(flatten)]
        location: FolderArgs,
    },
}

/// The argument that selects the folder of manifests for a `bundle` subcommand.
#[derive(Debug, Args)]
pub(crate) struct FolderArgs {
    /// The folder of manifests [default: that of the last up]
    #[arg(short = 'f', long, value_name = "DIR")]
    manifests: Option<PathBuf>,
}

impl FolderArgs {
    fn folder(&self, global: &GlobalArgs) -> anyhow::Result<PathBuf> {
        let last = || state::required_source(&LocalView::new(&state::directory(global)?));
        self.manifests.clone().map_or_else(last, Ok)
    }
}

/// Runs a `bundle` subcommand. Returns `false` if the bundle (a file of agencies' certificates and addresses) is
/// incomplete, invalid or refused.
pub(crate) fn run(global: &GlobalArgs, command: &Command) -> anyhow::Result<bool> {
    match command {
        Command::Export { args, location } => export(global, &location.folder(global)?, args),
        Command::Revocations(location) => {
            revocations::print(&read_manifests(global, &location.folder(global)?)?.1, global.output)
        }
        Command::Inspect(args) => inspect::run(args, global.output),
        Command::Diff { args, location } => compare(global, &location.folder(global)?, args),
        Command::Import { args, location } => import(global, &location.folder(global)?, args),
    }
}

/// Exports a bundle (a file of agencies' certificates and addresses) to standard output. Returns `false` if some data
/// had to be omitted.
fn export(global: &GlobalArgs, location: &Path, args: &ExportArgs) -> anyhow::Result<bool> {
    let (local, known) = read_manifests(global, location)?;
    export::check_names(&known, args)?;
    let mut notes = vec![];
    let genesis = read_genesis_documents(&local, &known, args, &mut notes);
    let documents = export::documents(&known, args, &genesis, &mut notes);
    let origin = format!("namespace {} of {}", known.namespace, location.display());
    export::write(&documents, &notes, &origin, global.output)
}

/// Prints the changes that importing a bundle (a file of agencies' certificates and addresses) would make. Returns
/// `false` if any object would be refused.
fn compare(global: &GlobalArgs, location: &Path, args: &ImportArgs) -> anyhow::Result<bool> {
    let (_, known) = read_manifests(global, location)?;
    plan_import(&known, args)?.print_diff(global.output)
}

/// Imports a bundle (a file of agencies' certificates and addresses) into the folder of manifests. If any object is
/// refused, writes nothing and returns `false`.
fn import(global: &GlobalArgs, location: &Path, args: &ImportArgs) -> anyhow::Result<bool> {
    ensure!(
        location.is_dir(),
        "-f {}: it is not a folder; name the folder of your manifests, into which the bundle's files are written",
        location.display()
    );
    let (_, known) = read_manifests(global, location)?;
    let plan = plan_import(&known, args)?;
    if plan.is_accepted() {
        let files = files(location, &known.namespace, &plan.documents_to_write(&known.namespace))?;
        for (path, text) in &files {
            replace(path, text)?;
        }
        for confirmation in plan.confirmations() {
            confirmation.write_into(location, &known.namespace)?;
        }
    }
    plan.print_result(global.output)
}

/// Reads the manifests from the folder, and attaches the statuses that `althing up` last recorded.
fn read_manifests(global: &GlobalArgs, location: &Path) -> anyhow::Result<(LocalView, NamespaceManifests)> {
    let local = LocalView::new(&state::directory(global)?);
    let all = up::read(location)?.namespaces;
    let mut known = all
        .into_values()
        .next()
        .with_context(|| format!("{} declares no object", location.display()))?;
    let namespace = known.namespace.clone();
    status::attach(&mut known, &local.statuses(&namespace)?);
    Ok((local, known))
}

fn read_genesis_documents(
    local: &LocalView,
    known: &NamespaceManifests,
    args: &ExportArgs,
    notes: &mut Vec<String>,
) -> GenesisDocuments {
    let mut found = GenesisDocuments::new();
    for (name, _) in signed_groups(known, args) {
        match local.genesis(&known.namespace, name) {
            Ok(Some(genesis)) => drop(found.insert(name.clone(), genesis.document)),
            Ok(None) => notes.push(format!(
                "Group/{name} is exported without its genesis document: it is not recorded here yet"
            )),
            Err(error) => notes.push(format!(
                "Group/{name} is exported without its genesis document: {error}"
            )),
        }
    }
    found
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
        _ => format!("group-{}.yaml", document.name),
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::bundle::certified;
    use althing_cli::phrase::Phrase;
    use althing_cli::terminal::output::Format;

    fn fixture() -> (tempfile::TempDir, GlobalArgs, PathBuf, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let manifests = folder.path().join("trade");
        fs::create_dir(&manifests).unwrap();
        let own = "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {name: trade}\nspec:\n  chainId: 20260\n  \
                   cryptography: Standard\n  registrar: {managed: {validity: 87600h}}\n";
        fs::write(manifests.join("trade.yaml"), own).unwrap();
        let mut notes = vec![];
        let args = ExportArgs {
            agencies: vec![],
            groups: vec![],
            recipient: None,
        };
        let documents = export::documents(&certified().manifests, &args, &GenesisDocuments::new(), &mut notes);
        let bundle = folder.path().join("bundle.yaml");
        fs::write(&bundle, export::yaml(&documents).unwrap()).unwrap();
        let global = GlobalArgs {
            state: Some(folder.path().join("state")),
            output: Format::Json,
        };
        let location = manifests;
        (folder, global, location, bundle)
    }

    fn import_of(file: &Path) -> ImportArgs {
        let agency = serde_json::from_value(documents(file).unwrap().remove(0)).unwrap();
        ImportArgs {
            file: file.to_owned(),
            joins: vec![],
            phrases: vec![Phrase::of("agency-a", &agency).unwrap()],
            new_keys: vec![],
        }
    }

    #[test]
    fn new_key_is_imported_only_with_its_phrase() {
        let (_folder, global, location, genuine) = fixture();
        let (_other_folder, _, _, forged) = fixture();
        let phrases = import_of(&genuine).phrases;
        let imports = |file: &Path, phrases: &[Phrase]| {
            let args = ImportArgs {
                phrases: phrases.to_vec(),
                ..import_of(file)
            };
            import(&global, &location, &args).unwrap()
        };
        assert!(!imports(&genuine, &[]) && !imports(&forged, &phrases));
        assert_eq!(fs::read_dir(&location).unwrap().count(), 1);
        assert!(imports(&genuine, &phrases) && imports(&genuine, &[]));
        // The manifest has not been applied, so no status has recorded its key yet.
        assert!(!imports(&forged, &[]));
    }

    #[test]
    fn import_writes_a_file_that_up_reads() {
        let (_folder, global, location, bundle) = fixture();
        assert!(import(&global, &location, &import_of(&bundle)).unwrap());
        let read = up::read(&location).unwrap();
        let found = read.namespaces.values().next().unwrap();
        assert!(found.agencies["agency-a"].spec.external.is_some());
        assert_eq!(found.nodes.len(), 4);
        assert!(location.join("from-agency-a.yaml").is_file());
        // A bundle that has fewer objects takes none away, and importing again changes nothing.
        let before = fs::read_to_string(location.join("from-agency-a.yaml")).unwrap();
        let agency_only = documents(&bundle).unwrap().remove(0);
        fs::write(&bundle, agency_only.to_string()).unwrap();
        assert!(import(&global, &location, &import_of(&bundle)).unwrap());
        assert_eq!(fs::read_to_string(location.join("from-agency-a.yaml")).unwrap(), before);
    }

    #[test]
    fn a_bundle_that_is_refused_writes_nothing() {
        let (_folder, global, location, bundle) = fixture();
        let text = fs::read_to_string(&bundle).unwrap();
        fs::write(&bundle, text.replace("node-1-p2p", "elsewhere")).unwrap();
        assert!(!import(&global, &location, &import_of(&bundle)).unwrap());
        assert_eq!(fs::read_dir(&location).unwrap().count(), 1);
    }

    #[test]
    fn an_object_that_another_file_has_is_not_written_twice() {
        let (_folder, global, location, bundle) = fixture();
        let mut agency = documents(&bundle).unwrap().remove(0);
        agency["spec"]["external"]
            .as_object_mut()
            .unwrap()
            .remove("attestation");
        fs::write(location.join("mine.yaml"), agency.to_string()).unwrap();
        let refused = import(&global, &location, &import_of(&bundle)).unwrap_err().to_string();
        assert!(
            refused.contains("Agency/agency-a is in") && refused.contains("mine.yaml"),
            "{refused}"
        );
        assert!(!location.join("from-agency-a.yaml").exists());
    }
}
