//! Checks at the end of `up` that the declared backups work, so that a wrong target is not first noticed in a disaster.

use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_cli::status::{NamespaceStatus, StatusClient};
use althing_cli::terminal::output;
use althing_local_edge::{LocalSettings, LocalView};
use althing_planner::name::{Namespace, NodeName};
use althing_types::GroupId;
use althing_types::backup::BackupStatus;
use anyhow::ensure;

use crate::namespace::LocalBackend;

/// How long to wait for the backup that a node takes by itself when it opens a group.
const FIRST_BACKUP: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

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
        "the nodes run, but these backups do not work:\n{}\nCorrect spec.backup of the Node or its Secret, and run althing up again (docs/guides/backup.md)",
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
