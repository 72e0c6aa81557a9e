//! Finds out what applying manifests would do, without changing the state directory, a process or an HSM.
//!
//! One plan does not show that: a vote for a new node, for example, is planned only once the node has its key. So the steps
//! that write keys, certificates and files are applied to a temporary copy of the state directory, until none is left.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use althing_planner::edge::{Apply, WriteStatus, plan_once};
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::plan::{KeyOrder, NamespacePlan, Step};
use jiff::Timestamp;

use super::{LocalEdge, LocalError, LocalReports, LocalSettings, durable, program};

/// The maximum number of plans. Keys, certificates, signatures, the genesis and the files each need one or two.
const ROUNDS_MAX: usize = 32;

/// What applying manifests would do.
#[derive(Debug)]
pub struct DryRun {
    /// The steps that would write keys, certificates, genesis records and files.
    pub written: Vec<Step>,
    /// The files that would be written or removed because of Secrets, relative to the namespace's folder.
    pub from_secrets: Vec<PathBuf>,
    /// The plan that follows those steps, which has the starts, restarts and votes.
    pub plan: NamespacePlan,
}

/// Applies `manifests` to a copy of the state directory, as far as that needs no process.
///
/// A key that does not exist in its HSM yet is not generated, so whatever depends on it is missing from the result.
///
/// # Errors
///
/// Fails if the state directory cannot be copied, or if a step fails on the copy.
pub fn dry_run(
    settings: &LocalSettings,
    all: &Manifests,
    manifests: &NamespaceManifests,
    reports: LocalReports,
) -> Result<DryRun, LocalError> {
    let state = &settings.state;
    super::LocalView::new(state).require_original()?;
    // The copy has private keys, so it stays on the file system that the user has chosen for them.
    let parent = if state.is_dir() {
        state.clone()
    } else {
        std::env::temp_dir()
    };
    let copy = tempfile::Builder::new()
        .prefix(durable::COPY_PREFIX)
        .permissions(fs::Permissions::from_mode(0o700))
        .tempdir_in(&parent)
        .map_err(|error| LocalError::file("make a folder in", &parent, error))?;
    copy_folder(state, copy.path(), Path::new(""))?;
    let mut edge = LocalEdge::open_even_a_copy(LocalSettings {
        state: copy.path().to_owned(),
        ..settings.clone()
    })?;
    edge.runner.is_dry_run = true;
    let namespace = &manifests.namespace;
    edge.set_reports(namespace, reports);
    let folder = edge.layout().namespace(namespace);
    let mut from_secrets = changed_files(&folder, || edge.take_keys(all, manifests))?;
    let mut written = vec![];
    let mut plan = plan_once(&mut edge, all, manifests, Timestamp::now())?;
    for _ in 0..ROUNDS_MAX {
        let steps = plan
            .steps
            .iter()
            .filter(|it| only_writes_files(it) && !edge.is_prevented(it));
        let steps: Vec<Step> = steps.cloned().collect();
        if steps.is_empty() {
            break;
        }
        edge.keep_accepted(namespace, &plan.desired.accepted)?;
        edge.keep_access(&plan)?;
        for step in &steps {
            edge.apply(namespace, step, Timestamp::now())?;
        }
        edge.write_statuses(namespace, &plan.statuses)?;
        written.extend(steps);
        plan = plan_once(&mut edge, all, manifests, Timestamp::now())?;
    }
    from_secrets.extend(changed_files(&folder, || edge.write_secrets(all, &plan))?);
    Ok(DryRun {
        written,
        from_secrets,
        plan,
    })
}

/// Returns the files below `folder` that `action` creates, changes or removes, relative to that folder.
fn changed_files(folder: &Path, action: impl FnOnce() -> Result<(), LocalError>) -> Result<Vec<PathBuf>, LocalError> {
    let before = digests(folder, Path::new(""))?;
    action()?;
    let after = digests(folder, Path::new(""))?;
    let paths: BTreeSet<_> = before
        .symmetric_difference(&after)
        .map(|(path, _)| path.clone())
        .collect();
    Ok(paths.into_iter().collect())
}

fn digests(root: &Path, relative: &Path) -> Result<BTreeSet<(PathBuf, String)>, LocalError> {
    let mut found = BTreeSet::new();
    for name in durable::entries(&root.join(relative))? {
        let path = relative.join(name);
        if root.join(&path).is_dir() {
            found.extend(digests(root, &path)?);
        } else {
            let file = root.join(&path);
            let digest = program::sha256(&file).map_err(|error| LocalError::file("read", &file, error))?;
            found.insert((path, digest));
        }
    }
    Ok(found)
}

const fn only_writes_files(step: &Step) -> bool {
    step.process().is_none() && !matches!(step, Step::CreateKey(KeyOrder { hsm: Some(_), .. }))
}

/// Copies the folder `relative` of the state directory `from` into `to`. Logs are left out, and ledgers become empty
/// folders, because a plan needs to know only that they exist.
fn copy_folder(from: &Path, to: &Path, relative: &Path) -> Result<(), LocalError> {
    durable::make_folder(&to.join(relative))?;
    let parts: Vec<_> = relative.iter().filter_map(|it| it.to_str()).collect();
    let has_files = match parts[..] {
        [_, "nodes", _, "data", _] | [_, "nodes" | "agents" | "relayers" | "signers", _, "log"] => return Ok(()),
        [_, "nodes", _, "data"] => false,
        _ => true,
    };
    for name in durable::entries(&from.join(relative))? {
        let path = relative.join(&name);
        let source = from.join(&path);
        if source.is_dir() && !name.starts_with('.') {
            copy_folder(from, to, &path)?;
        } else if has_files && source.is_file() {
            fs::copy(&source, to.join(&path)).map_err(|error| LocalError::file("copy", &source, error))?;
        }
    }
    Ok(())
}
