//! Reacts to group files that appear, change or disappear while the node runs.
//!
//! | files | group | effect |
//! | --- | --- | --- |
//! | appear | unknown | it is opened and started, unless an administrator stopped or removed it |
//! | change | failed to open | it is tried again |
//! | stay | another process holds its ledger | it is tried again at each poll |
//! | change | running | a changed genesis is an alarm, changed settings are logged and apply at the next restart; `[sdk_allowlist]`, `group.N.checkpoint` and `group.N.recovery` apply at once |
//! | disappear | running | one warning; a missing file is not a request to stop (spec/safety.md 11) |
//! | disappear | failed to open | its failure is cleared |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_replica::report_genesis_edits;
use althing_types::GroupId;
use althing_types::config::NodeConfig;
use althing_types::genesis::differences;
use tracing::{error, info, warn};

use super::stamps::{Stamps, stamps};
use crate::files::{NodeFiles, read_checkpoint};
use crate::group::Group;
use crate::supervisor::Supervisor;

/// Detects changes to the groups' files by comparing their metadata between polls.
#[derive(Debug, Default)]
pub(super) struct GroupWatcher {
    seen: BTreeMap<GroupId, Stamps>,
    /// Groups whose missing genesis has been logged.
    gone: BTreeSet<GroupId>,
    /// The last logged error from reading the folder of group files, kept so that it is logged only once.
    unreadable: Option<String>,
}

impl GroupWatcher {
    pub(super) fn new(files: &NodeFiles, config: &NodeConfig) -> Self {
        let mut watcher = Self::default();
        let found = files.group_ids(config).unwrap_or_default();
        watcher.seen = found.into_iter().map(|id| (id, of_group(files, config, id))).collect();
        watcher
    }

    /// Refreshes the checkpoint files, and applies the changes to group files since the last poll. It also retries
    /// groups whose ledger was locked.
    pub(super) fn poll(&mut self, supervisor: &Arc<Supervisor>) {
        let files = &supervisor.files;
        let config = &supervisor.config;
        supervisor
            .groups
            .running()
            .iter()
            .for_each(|group| group.refresh_checkpoint());
        let found = match files.group_ids(config) {
            Ok(found) => found,
            Err(error) => return self.report_unreadable(error.to_string()),
        };
        self.unreadable = None;
        self.handle_gone(&found, supervisor);
        let mut start = Vec::new();
        // A group that is opening has read its files already, so a change waits until it runs or has failed.
        for id in found
            .into_iter()
            .filter(|id| !supervisor.groups.startup_tasks.is_opening(*id))
        {
            let now = of_group(files, config, id);
            if self.seen.insert(id, now.clone()).as_ref() == Some(&now) {
                continue;
            }
            match supervisor.groups.get(id) {
                Some(group) => reload_running(supervisor, &group),
                None => start.push(id),
            }
        }
        if !start.is_empty() {
            info!(groups = ?start.iter().map(|id| id.get()).collect::<Vec<_>>(), "found the files of groups that are not running yet");
        }
        start.extend(supervisor.groups.locked());
        if !start.is_empty() {
            supervisor.start(start);
        }
    }

    fn report_unreadable(&mut self, why: String) {
        if self.unreadable.as_ref() != Some(&why) {
            error!(alarm = "reload_failed", "{why}; running groups continue");
            self.unreadable = Some(why);
        }
    }

    fn handle_gone(&mut self, found: &BTreeSet<GroupId>, supervisor: &Supervisor) {
        self.gone.retain(|id| !found.contains(id));
        // A group that never started stops counting as failed once its files are removed.
        self.seen.retain(|id, _| found.contains(id) || !supervisor.forget(*id));
        for id in self.seen.keys().filter(|id| !found.contains(id)) {
            if self.gone.insert(*id) && supervisor.groups.get(*id).is_some() {
                warn!(group = %id, "group.{id}.genesis is gone: the group keeps running, but would not start after a restart");
            }
        }
    }
}

fn of_group(files: &NodeFiles, config: &NodeConfig, id: GroupId) -> Stamps {
    let (genesis, settings) = files.group_paths(config, id);
    stamps([
        genesis,
        settings,
        files.recovery_path(config, id),
        files.checkpoint_path(config, id),
    ])
}

fn reload_running(supervisor: &Supervisor, group: &Group) {
    let id = group.id();
    let checkpoint = match read_checkpoint(
        &supervisor.files.checkpoint_path(&supervisor.config, id),
        group.ledger().genesis_hash(),
    ) {
        Ok(file) => file.and_then(|file| file.checkpoint),
        Err(error) => {
            error!(alarm = "reload_failed", group = %id, "{error}. Group {id} keeps its checkpoint, but would not start after a restart");
            group.history().trusted_checkpoint
        }
    };
    group.install(checkpoint, supervisor.files.recovery(&supervisor.config, id));
    match supervisor.files.group(&supervisor.config, id) {
        Ok(read) => {
            report_genesis_edits(
                id,
                &differences(group.ledger().genesis(), &read.genesis),
                group.metrics(),
            );
            // A file that is gone must not open the group to everybody.
            if read.settings_digest.is_some() && group.clients.set_allowlist(&read.config.sdk_allowlist) {
                info!(group = %id, keys = read.config.sdk_allowlist.len(), "sdk_allowlist was reloaded");
            }
            if read.settings_digest != group.settings_digest() {
                info!(group = %id, "group.{id}.ini differs from the running settings: it applies at the next restart");
            }
        }
        Err(error) => error!(
            alarm = "reload_failed", group = %id,
            "the changed files of group {id} could not be read: {error}; the group keeps its current settings, but would not start after a restart"
        ),
    }
}
