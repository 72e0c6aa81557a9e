//! Applies manifests as `up` does, but as a step of another command, which reports the outcome itself.

use std::path::Path;
use std::time::Duration;

use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::name::Namespace;
use anyhow::Context;
use serde_json::Value;

use super::manifests::Declaration;
use super::{clock, converge, engines, hand_over, hold_supervisor, source, wait};

const CATCH_UP_ROUNDS: usize = 3;

/// Applies the manifests at `path` and, if `until_blocks` is set, waits for each group's first blocks. Callers leave it
/// unset when a group's quorum may depend on an agency that has not joined yet.
pub(crate) async fn apply(
    settings: &LocalSettings,
    path: &Path,
    until_blocks: bool,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    let scope = Scope::Everything { until_blocks };
    apply_declaration(settings, Declaration::read(path, &view)?, scope, timeout).await
}

/// How much of an `up` is done.
#[derive(Clone, Copy)]
enum Scope {
    /// A supervisor is started too. Only `up` undoes `down`, or changes the settings of an earlier run.
    Everything { until_blocks: bool },
    /// No supervisor is started.
    OnlyManifests,
}

/// Takes in what the nodes have received since the supervisor's last round, so that the statuses are current. No process is
/// started or stopped.
pub(crate) async fn catch_up(settings: &LocalSettings) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    let Some(mut declaration) = Declaration::applied(&view)? else {
        return Ok(());
    };
    declaration.keep_stopped(&view)?;
    let mut edge = LocalEdge::open(settings.clone())?;
    clock::check(&mut edge, &declaration.all, false)?;
    edge.restrict_to([]);
    let mut memory = super::round::Memory::default();
    // The first round stores the bundles, and the next ones put them in force.
    for _ in 0..CATCH_UP_ROUNDS {
        memory.observe(&mut edge, declaration.manifests(), &mut |_| ()).await?;
        let now = jiff::Timestamp::now();
        althing_planner::edge::round(&mut edge, &declaration.all, declaration.manifests(), now, |_| ())?;
    }
    Ok(())
}

/// Applies the manifests that were applied last, with a JSON merge patch for one object, given by its kind and name.
/// Other edits in the user's folder therefore neither take effect nor get in the way.
pub(crate) async fn patch(
    settings: &LocalSettings,
    namespace: &Namespace,
    (kind, name): (&str, &str),
    patch: &Value,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    let mut documents = view.applied(namespace)?;
    let is_same = |it: &&mut Value| it["kind"] == kind && it["metadata"]["name"] == name;
    let applied = documents.iter_mut().find(is_same);
    let applied = applied
        .with_context(|| format!("the {kind} {name} is not among the applied manifests; run althing up first"))?;
    json_patch::merge(applied, patch);
    let path = crate::state::required_source(&view)?;
    let declaration = Declaration::of(&path, source::as_files(&documents), &view)?;
    apply_declaration(settings, declaration, Scope::OnlyManifests, timeout).await
}

async fn apply_declaration(
    settings: &LocalSettings,
    mut declaration: Declaration,
    scope: Scope,
    timeout: Duration,
) -> anyhow::Result<()> {
    let view = LocalView::new(&settings.state);
    engines::check(settings, &declaration)?;
    declaration.keep_stopped(&view)?;
    let manifests = &declaration.all;
    let mut progress = Progress::new();
    let mut remaining = converge::Remaining::default();
    let applied = async {
        let _turn = hold_supervisor(&view)?;
        let mut edge = LocalEdge::open(settings.clone())?;
        clock::check(&mut edge, manifests, false)?;
        match scope {
            Scope::Everything { .. } if view.node_binary().is_none() => hand_over(&mut edge, &declaration)?,
            Scope::Everything { until_blocks } => {
                source::record_checked(&mut edge, &declaration)?;
                if !view.is_down() && view.supervisor().is_none() {
                    crate::supervisor::provide(&edge)?;
                }
                anyhow::ensure!(
                    !(until_blocks && view.is_down()),
                    "althing down has stopped your nodes, and this command needs them; run althing up, and repeat it"
                );
            }
            Scope::OnlyManifests => source::record(&view, &declaration)?,
        }
        if view.is_down() {
            edge.restrict_to([]);
        }
        converge::converge(
            &mut edge,
            manifests,
            converge::Until::Applied,
            timeout,
            &mut progress,
            &mut remaining,
        )
        .await?;
        drop(edge);
        if let Scope::Everything { until_blocks: true } = scope {
            wait::for_first_blocks(&view, manifests, timeout, &mut progress).await?;
        }
        anyhow::Ok(())
    }
    .await;
    progress.finish();
    applied
}
