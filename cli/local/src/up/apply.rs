//! Applies manifests as `up` does, but as a step of another command, which reports the outcome itself.

use std::path::Path;
use std::time::Duration;

use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::name::{AgencyName, Namespace};
use anyhow::Context;
use serde_json::Value;

use super::manifests::Declaration;
use super::{clock, converge, engines, source, wait};

/// Applies the manifests at `path` and, if `until_blocks` is set, waits for each group's first blocks. Callers leave it
/// unset when a group's quorum may depend on an agency that has not joined yet.
pub(crate) async fn apply(
    settings: &LocalSettings,
    path: &Path,
    until_blocks: bool,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    apply_declaration(settings, Declaration::read(path, &view)?, until_blocks, timeout).await
}

/// Applies the manifests that were applied last, with a JSON merge patch for one Agency.
/// Other edits in the user's folder therefore neither take effect nor get in the way.
pub(crate) async fn patch_agency(
    settings: &LocalSettings,
    namespace: &Namespace,
    name: &AgencyName,
    patch: &Value,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    let mut documents = view.applied(namespace)?;
    let is_same = |it: &&mut Value| it["kind"] == "Agency" && it["metadata"]["name"] == name.as_str();
    let applied = documents.iter_mut().find(is_same);
    let applied = applied
        .with_context(|| format!("the Agency {name} is not among the applied manifests; run althing up first"))?;
    json_patch::merge(applied, patch);
    let path = crate::state::required_source(&view)?;
    let declaration = Declaration::of(&path, source::as_files(&documents), &view)?;
    apply_declaration(settings, declaration, false, timeout).await
}

async fn apply_declaration(
    settings: &LocalSettings,
    mut declaration: Declaration,
    until_blocks: bool,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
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
