//! Locates the state directory, and makes sure that it holds only one consortium.

use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use althing_local_edge::LocalView;
use althing_planner::health::status::{ObjectRef, ObjectStatus};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{ConsortiumName, Namespace};
use anyhow::{Context, bail};

use crate::args::GlobalArgs;

/// Returns the absolute path of the state directory: `--state` if given, otherwise `$XDG_STATE_HOME/althing`, and
/// otherwise `~/.local/state/althing`.
pub(crate) fn directory(global: &GlobalArgs) -> anyhow::Result<PathBuf> {
    let path = global
        .state
        .clone()
        .or_else(|| althing_cli::paths::state_home().map(|base| base.join("althing")))
        .context("neither --state nor HOME is set")?;
    std::path::absolute(&path).with_context(|| format!("find {}", path.display()))
}

/// Returns the namespace of the consortium in the state directory. Fails if none has been started there.
pub(crate) fn namespace(local: &LocalView) -> anyhow::Result<Namespace> {
    let root = local.layout().root().display();
    match local.namespaces()?.as_slice() {
        [only] => Ok(only.clone()),
        [] => bail!(
            "no consortium has been started in {root}; start one with althing up -f DIR, or name another directory with --state"
        ),
        [first, second, ..] => bail!(
            "{root} has the folders {first} and {second}, but a state directory holds only one consortium; move the other folder away"
        ),
    }
}

/// Fails if the state directory holds a consortium other than that of `manifests`, which were read from `path`. Otherwise
/// `up` would stop its nodes, and `down --delete` would remove the keys of both.
pub(crate) fn check_same_consortium(
    local: &LocalView,
    manifests: &NamespaceManifests,
    path: &Path,
) -> anyhow::Result<()> {
    if local.namespaces()?.is_empty() {
        return Ok(());
    }
    let namespace = namespace(local)?;
    let statuses = local.statuses(&namespace)?;
    let held = statuses.iter().find_map(|status| match &status.object {
        ObjectRef::Consortium(name) => Some(name),
        _ => None,
    });
    let wanted = manifests.consortiums.keys().next();
    let is_namesake = namespace == manifests.namespace && held.zip(wanted).is_none_or(|(held, wanted)| held == wanted);
    // In the folder that was applied last, a difference is an edit, which the planner accepts or refuses field by field.
    let is_edit =
        last_source(local, &namespace).is_some_and(|last| last.canonicalize().ok() == path.canonicalize().ok());
    let difference = match is_namesake {
        true if is_edit => return Ok(()),
        true => match difference(local, manifests, &statuses)? {
            Some(what) => format!(" with {what}"),
            None => return Ok(()),
        },
        false => String::new(),
    };
    let describe = |name: Option<&ConsortiumName>, namespace: &Namespace| match name {
        Some(name) if namespace.as_str() == crate::args::DEFAULT_NAMESPACE => format!("the consortium {name}"),
        Some(name) => format!("the consortium {name} (namespace {namespace})"),
        None => format!("a consortium in namespace {namespace}"),
    };
    bail!(
        "{} holds {}, and cannot also hold {}{difference}. Nothing was changed.\n\
         To run both, give this one its own directory and ports: --state DIR --port-offset 100\n\
         To discard the former one with all its keys and ledgers: althing down --delete",
        local.layout().root().display(),
        describe(held, &namespace),
        describe(wanted, &manifests.namespace)
    )
}

/// Says what shows that `manifests` declare another consortium than the one of the same name in the state directory.
fn difference(
    local: &LocalView,
    manifests: &NamespaceManifests,
    statuses: &[ObjectStatus],
) -> anyhow::Result<Option<&'static str>> {
    let Some((name, consortium)) = manifests.consortiums.iter().next() else {
        return Ok(None);
    };
    let genesis = statuses.iter().find_map(|status| match &status.object {
        ObjectRef::Group(group) => local.genesis(&manifests.namespace, group).ok()?,
        _ => None,
    });
    let own = local.voters(&manifests.namespace)?;
    let is_local = |agency| {
        manifests
            .agencies
            .get(agency)
            .is_some_and(|it| it.spec.external.is_none())
    };
    Ok(match genesis.map(|it| it.genesis) {
        Some(genesis) if u64::try_from(consortium.spec.chain_id) != Ok(genesis.chain_id) => Some("another chain id"),
        Some(genesis) if manifests.edition(name.as_str()) != Some(genesis.cryptography) => Some("other cryptography"),
        _ if !own.is_empty() && !own.iter().any(is_local) => Some("the keys of other agencies"),
        _ => None,
    })
}

/// Returns the path of the manifests that `up` was last given, or `None` if none is recorded.
pub(crate) fn last_source(view: &LocalView, namespace: &Namespace) -> Option<PathBuf> {
    let bytes = fs::read(view.layout().source(namespace)).ok()?;
    (!bytes.is_empty()).then(|| OsString::from_vec(bytes).into())
}

/// Returns the path of the manifests that `up` was last given. Fails if none is recorded.
pub(crate) fn required_source(view: &LocalView) -> anyhow::Result<PathBuf> {
    let recorded = view.namespaces()?.iter().find_map(|it| last_source(view, it));
    recorded.context("no folder of manifests is known yet; name it with althing up -f DIR")
}
