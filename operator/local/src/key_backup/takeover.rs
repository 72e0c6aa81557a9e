//! Keeps a machine that was given up as lost from starting its nodes when it boots again.
//!
//! A restored or adopted state directory writes a key backup at once. A newer backup in the target therefore shows that the
//! keys run elsewhere. This is only a safeguard: if the target does not answer, the nodes start, because an outage of a bucket must
//! not stop a ledger.

use std::time::{Duration, Instant};

use althing_planner::backup::target::declared;
use althing_planner::manifest::Manifests;
use althing_planner::name::Namespace;

use super::stored;
use super::transfer::{self, Transfer};
use crate::durable;
use crate::error::LocalError;
use crate::nodes::Runner;

/// How long the target may take to answer. After a boot, the network may not be up yet.
const PATIENCE: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Fails if the target has a key backup that another state directory has written since this one's last. With `retries`, a
/// failed listing is repeated for a while.
pub(crate) fn check(runner: &Runner, all: &Manifests, namespace: &Namespace, retries: bool) -> Result<(), LocalError> {
    let layout = &runner.layout;
    let record = stored::record(layout, namespace)?;
    // The user has accepted that a restored backup may not be the newest.
    let is_restoring = stored::restore(layout, namespace)?.is_some_and(|it| record.restore != Some(it.id));
    if record.last.is_none() || is_restoring || all.namespaces.get(namespace).and_then(declared).is_none() {
        return Ok(());
    }
    let started = Instant::now();
    let list = || {
        let arguments = [vec!["list".to_owned()], record.listing_options()].concat();
        let command = transfer::command(&runner.binary, &layout.backup(namespace), (all, namespace), &arguments)?;
        let mut running = Transfer::start(command)?;
        while started.elapsed() < PATIENCE {
            if let Some(found) = running.outcome()? {
                return anyhow::Ok(record.newest_in(&found));
            }
        }
        Ok(0)
    };
    let newest = loop {
        match list() {
            Ok(newest) => break newest,
            Err(_) if retries && started.elapsed() < PATIENCE => std::thread::sleep(RETRY_INTERVAL),
            Err(_) => return Ok(()),
        }
    };
    let own = record
        .upload
        .as_ref()
        .map_or(0, |it| it.backup.number)
        .max(record.number);
    let backup = record.file_name(newest);
    let superseded = durable::read_text(&layout.superseded_backup(namespace))?;
    if newest <= own || superseded.as_ref() == Some(&backup) {
        return Ok(());
    }
    Err(LocalError::TakenOver { backup })
}
