//! `up` as a step of another command, which says itself what is waited for.

use std::path::Path;
use std::time::Duration;

use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};

use super::{clock, converge, manifests, source, wait};

/// Applies a folder. Without `until_blocks` it waits for no group, whose quorum may need an agency that has yet to answer.
pub(crate) async fn apply(
    settings: &LocalSettings,
    path: &Path,
    until_blocks: bool,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    let manifests = manifests::read_whole(path)?;
    let mut progress = Progress::new();
    let mut remaining = converge::Remaining::default();
    let applied = async {
        let mut edge = LocalEdge::open(settings.clone())?;
        clock::check(&mut edge, &manifests, false)?;
        let converged = converge::converge(&mut edge, &manifests, false, timeout, &mut progress, &mut remaining).await;
        let recorded = source::record(&view, &manifests, path);
        converged.and(recorded)?;
        drop(edge);
        if until_blocks {
            wait::for_first_blocks(&view, timeout, &mut progress).await?;
        }
        anyhow::Ok(())
    }
    .await;
    progress.finish();
    applied
}
