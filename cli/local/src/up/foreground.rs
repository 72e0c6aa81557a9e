//! `althing up --foreground`, which makes this process the supervisor, for systemd and containers.
//!
//! A service manager runs it at every boot, with nobody watching. Unlike `up`, it therefore leaves stopped what `stop` or
//! `down` has stopped, and reads manifest files only if it is given `-f`.

use std::path::Path;

use althing_cli::describe_error;
use althing_local_edge::{LocalEdge, LocalError, LocalSettings, LocalView, Registration};

use super::manifests::Declaration;
use super::{engines, source};
use crate::supervisor::{self, VERSION};

/// Records the manifests at `path`, if one is given, and supervises the state directory until a signal arrives.
///
/// # Errors
///
/// Fails if another supervisor runs in the foreground, or if there are no acceptable manifests to begin with.
pub(super) async fn run(settings: &LocalSettings, path: Option<&Path>) -> anyhow::Result<bool> {
    let view = LocalView::new(&settings.state);
    let turn = althing_local_edge::Turn::of_command(view.layout())?;
    turn.end_background_supervisor()?;
    let registration = Registration::take(&settings.state, VERSION, true)?;
    if let Err(error) = record(settings, &view, path) {
        // A ledger that has run before must come back after a reboot, even if somebody has left a mistake in its files.
        let can_go_on = matches!(error.downcast_ref(), Some(LocalError::Copy { .. }))
            || Declaration::applied(&view).is_ok_and(|it| it.is_some());
        if !can_go_on {
            return Err(error);
        }
        supervisor::log(&format!("error: {}", describe_error(&error)));
    }
    drop(turn);
    supervisor::run(&settings.state, registration).await
}

fn record(settings: &LocalSettings, view: &LocalView, path: Option<&Path>) -> anyhow::Result<()> {
    let mut edge = LocalEdge::open(settings.clone())?;
    let Some(path) = path else {
        return Ok(());
    };
    let declaration = Declaration::read(path, view)?;
    engines::check(settings, &declaration)?;
    source::record_checked(&mut edge, &declaration)?;
    Ok(edge.record_settings()?)
}
