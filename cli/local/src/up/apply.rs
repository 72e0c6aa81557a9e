//! Applies manifests as `up` does, but as a step of a command that creates or joins a consortium, and that reports the
//! outcome itself.

use std::path::Path;
use std::time::Duration;

use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};

use super::{clock, converge, engines, manifests, source, wait};

/// Applies the manifests at `path` and, if `until_blocks` is set, waits for each group's first blocks. Callers leave it
/// unset when a group's quorum may depend on an agency that has not joined yet.
pub(crate) async fn apply(
    settings: &LocalSettings,
    path: &Path,
    until_blocks: bool,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    let mut declaration = manifests::Declaration::read(path, &view)?;
    engines::check(settings, &declaration)?;
    declaration.keep_stopped(&view)?;
    let manifests = &declaration.all;
    let mut progress = Progress::new();
    let mut remaining = converge::Remaining::default();
    let applied = async {
        let mut edge = LocalEdge::open(settings.clone())?;
        clock::check(&mut edge, manifests, false)?;
        let converged = converge::converge(&mut edge, manifests, false, timeout, &mut progress, &mut remaining).await;
        let recorded = source::record(&view, &declaration);
        converged.and(recorded)?;
        drop(edge);
        if until_blocks {
            wait::for_first_blocks(&view, manifests, timeout, &mut progress).await?;
        }
        anyhow::Ok(())
    }
    .await;
    progress.finish();
    applied
}
