//! Checks at the end of `up` that the declared backups work, so that a wrong target is not first noticed in a disaster.

use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_cli::status::{NamespaceStatus, StatusClient};
use althing_cli::terminal::output;
use althing_local_edge::{LocalSettings, LocalView};
use althing_planner::backup::target::declared;
use althing_planner::health::status::{Condition, ConditionStatus, ConditionType};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{Namespace, NodeName};
use althing_types::GroupId;
use althing_types::backup::BackupStatus;
use anyhow::{bail, ensure};

use crate::namespace::LocalBackend;

/// How long to wait for the backup that a node takes by itself when it opens a group.
const FIRST_BACKUP: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Returns the condition `KeysBackedUp` that was written last, if there is one.
pub(super) fn key_condition(view: &LocalView, namespace: &Namespace) -> anyhow::Result<Option<Condition>> {
    let mut conditions = view.statuses(namespace)?.into_iter().flat_map(|it| it.conditions);
    Ok(conditions.find(|it| it.kind == ConditionType::KeysBackedUp))
}

/// Waits until the supervisor has backed up the keys, if the Consortium declares that. Fails if it cannot.
pub(super) async fn check_keys(
    view: &LocalView,
    manifests: &NamespaceManifests,
    timeout: Duration,
) -> anyhow::Result<()> {
    let started = Instant::now();
    while declared(manifests).is_some() {
        match key_condition(view, &manifests.namespace)? {
            Some(found) if found.status == ConditionStatus::True => {
                output::note(format!(
                    "{}; keep that origin with your age key, because a restore asks for it",
                    found.message
                ));
                break;
            }
            Some(found) if found.status == ConditionStatus::False => {
                bail!("the nodes run, but the keys are not backed up: {}", found.message)
            }
            _ => ensure!(
                started.elapsed() < timeout,
                "the nodes run, but the key backup has not completed within {} s; the supervisor goes on with it, and althing \
                 doctor reports a failure",
                timeout.as_secs()
            ),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Fails if the backups of a ledger cannot be read, or if it has no successful backup and cannot get one now.
pub(super) async fn check(settings: &LocalSettings, namespace: &Namespace) -> anyhow::Result<()> {
    let mut backend = LocalBackend::new(LocalView::new(&settings.state), namespace.clone())?;
    backend.node_binary = Some(settings.node_binary.clone());
    let client = StatusClient::new(Arc::new(backend));
    if !client.backend().inventory()?.configured.iter().any(|it| it.has_backups) {
        return Ok(());
    }
    let started = Instant::now();
    let mut status = client.fetch().await?;
    while ledgers(&status).any(|(.., it)| it.error.is_none() && it.last_good.is_none())
        && started.elapsed() < FIRST_BACKUP
    {
        tokio::time::sleep(POLL_INTERVAL).await;
        status = client.fetch().await?;
    }
    let mut failures = vec![];
    for (node, group, backup) in ledgers(&status) {
        // A recorded error may be from before the correction that this run has applied, and a recorded success from before a mistake.
        let action = if backup.error.is_none() && backup.last_good.is_some() {
            "list"
        } else {
            output::line_to_stderr(&format!("backing up group {group} of {node}"));
            "now"
        };
        let arguments = ["backup".to_owned(), action.to_owned(), format!("--group={group}")];
        let (has_worked, report) = client.backend().run_node(node, &arguments).await?;
        failures.extend((!has_worked).then(|| format!("{node}: {}", report.trim())));
    }
    ensure!(
        failures.is_empty(),
        "the nodes run, but these backups do not work:\n{}\nCorrect spec.backup or its Secret, and run althing up again (docs/guides/backup.md)",
        failures.join("\n")
    );
    Ok(())
}

/// Returns the ledgers that have a backup target. A ledger that is only behind its backups is left out, because its target
/// works, and `doctor` explains what to do.
fn ledgers(status: &NamespaceStatus) -> impl Iterator<Item = (&NodeName, GroupId, &BackupStatus)> {
    let members = status
        .own_nodes()
        .flat_map(|node| node.groups.iter().map(move |it| (node, it)));
    let ledgers = members.filter_map(|(node, member)| Some((&node.name, member.group, member.backup.as_ref()?)));
    ledgers.filter(|(.., it)| it.missing_height.is_none())
}
