//! Locates the state directory, and selects the namespace in it that a command acts on.

use std::path::PathBuf;

use althing_local_edge::LocalView;
use althing_operator::name::Namespace;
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

/// Returns the namespace `wanted`, or the state directory's only namespace if `wanted` is `None`. Fails if there is no
/// such namespace or the choice is ambiguous.
pub(crate) fn namespace(local: &LocalView, wanted: Option<&str>) -> anyhow::Result<Namespace> {
    let known = local.namespaces()?;
    let names = || known.iter().map(Namespace::as_str).collect::<Vec<_>>().join(", ");
    match (wanted, known.as_slice()) {
        (Some(wanted), _) => {
            let found = known.iter().find(|known| known.as_str() == wanted);
            found
                .cloned()
                .with_context(|| format!("no namespace {wanted} is here; there are: {}", names()))
        }
        (None, [only]) => Ok(only.clone()),
        (None, []) => bail!("nothing runs here; start something with althing up -f DIR"),
        (None, _) => bail!("which namespace? -n one of {}", names()),
    }
}
