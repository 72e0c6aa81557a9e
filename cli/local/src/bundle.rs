//! Exports and imports bundles (files of agencies' certificates and addresses) on this machine. Manifests are in a
//! folder, statuses and genesis documents in the state directory. An import writes files into the folder.

use std::path::{Path, PathBuf};

use althing_cli::bundle::export::{self, GenesisDocuments, signed_groups};
use althing_cli::bundle::import::plan_import;
use althing_cli::bundle::{ExportArgs, ImportArgs, InspectArgs, import_into, inspect};
use althing_local_edge::LocalView;
use althing_planner::manifest::{NamespaceManifests, status};
use anyhow::Context;
use clap::{Args, Subcommand};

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
    let (_, known) = read_manifests(global, location)?;
    let plan = plan_import(&known, args)?;
    import_into(location, &known.namespace, &plan)?;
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

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::Value;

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

    fn documents(file: &Path) -> anyhow::Result<Vec<Value>> {
        Ok(serde_yaml::from_multiple(&fs::read_to_string(file)?)?)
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
