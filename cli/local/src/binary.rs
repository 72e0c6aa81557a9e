//! Locates the `althing-node` executable.

use std::env;
use std::path::{Path, PathBuf};

use althing_local_edge::NODE_BINARY;
use anyhow::{Context, bail};

/// Returns the executable for a command other than `up`: `named` if given, otherwise the one that the last `up` has used, and
/// otherwise the result of [`find`].
pub(crate) fn of(named: Option<&Path>, view: &althing_local_edge::LocalView) -> anyhow::Result<PathBuf> {
    let recorded = view.node_binary().filter(|it| it.is_file());
    find(named.or(recorded.as_deref()))
}

/// Returns the path of the `althing-node` executable: `named` if given, otherwise the file next to this program, and
/// otherwise the first on `PATH`. Fails if it does not exist.
pub(crate) fn find(named: Option<&Path>) -> anyhow::Result<PathBuf> {
    if let Some(path) = named {
        return if path.is_file() {
            std::path::absolute(path).with_context(|| format!("find {}", path.display()))
        } else {
            bail!("--node-binary {}: there is no such file", path.display())
        };
    }
    let own_folder = env::current_exe().ok().and_then(|own| own.parent().map(Path::to_owned));
    let on_path: Vec<PathBuf> = env::var_os("PATH")
        .map(|path| env::split_paths(&path).collect())
        .unwrap_or_default();
    let folders = own_folder.into_iter().chain(on_path);
    folders.map(|folder| folder.join(NODE_BINARY)).find(|path| path.is_file()).with_context(|| {
        format!("{NODE_BINARY} is neither beside this program nor on PATH; copy it there from the release archive, build it (cargo build -p althing-node) or name it with --node-binary")
    })
}
