//! `restore --recover`: waits until the nodes have restored their ledgers, and restarts each group that was lost as a
//! whole. [`crate::resume`] decides which groups those are.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_planner::name::GroupName;
use anyhow::ensure;
use clap::Args;
use serde::Serialize;

use crate::describe_error;
use crate::recover::sign_restored;
use crate::resume::{Step, next_step};
use crate::status::{ChainRole, GroupState, NamespaceStatus, StatusClient};
use crate::wait::Wait;

/// How often the signing of a group's recovery is repeated. It queries the nodes again, and one that has just started may
/// not answer, or not yet show in its metrics that it abstains.
const SIGNING_RETRIES: u32 = 15;
const MANUAL_RECOVERY: &str = "docs/guides/disaster-recovery.md#restore-a-whole-group";

/// The options of `restore` that concern the groups.
#[derive(Debug, Args)]
pub struct RecoverArgs {
    /// Also wait for the ledgers, and restart each group whose members are all yours. This gives up the blocks after the last
    /// backup, so the old nodes must never run again
    #[arg(long, conflicts_with = "dry_run")]
    pub recover: bool,
    /// Let --recover start this group, by name or number, at block 0 if the backups have none of its blocks and no checkpoint names one; may be given several times
    #[arg(long, value_name = "GROUP", requires = "recover")]
    start_empty: Vec<String>,
    /// How long --recover waits for the groups
    #[arg(long, value_name = "SECONDS", default_value_t = 3600)]
    timeout: u64,
}

/// The state in which the command leaves a group.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// Whether the group is known to stay stalled until the user acts.
    pub is_stalled: bool,
    /// The group's state, and what to do next.
    pub message: String,
}

impl Outcome {
    const fn stalled(message: String) -> Self {
        Self {
            is_stalled: true,
            message,
        }
    }

    const fn done(message: String) -> Self {
        Self {
            is_stalled: false,
            message,
        }
    }
}

/// Recovers the groups that need it, and returns the outcome for each Group by name. `install` sets a Group's `spec.recovery`.
///
/// # Errors
///
/// Fails if there is no Group, if the Consortium is suspended, or if `install` fails.
pub async fn recover(
    client: &StatusClient,
    options: &RecoverArgs,
    install: impl AsyncFn(&GroupName, &str) -> anyhow::Result<()>,
) -> anyhow::Result<BTreeMap<String, Outcome>> {
    let backend = client.backend();
    let platform = backend.platform();
    let start_empty = &options.start_empty;
    let timeout = Duration::from_secs(options.timeout);
    let mut wait = Wait::new(timeout);
    let mut outcomes = BTreeMap::new();
    let mut retries = BTreeMap::<GroupName, u32>::new();
    loop {
        let manifests = backend.applied().await?;
        ensure!(
            !manifests.groups.is_empty(),
            "no Group is declared; apply your manifests"
        );
        if let Some((name, _)) = manifests.consortiums.iter().find(|(_, it)| it.spec.suspend) {
            anyhow::bail!("Consortium {name} has spec.suspend, so its nodes do not start");
        }
        for wanted in start_empty {
            crate::group_arg::in_manifests(wanted, &manifests)?;
        }
        let status = client.fetch().await?;
        let mut waiting = vec![];
        for (name, manifest) in &manifests.groups {
            if outcomes.contains_key(name.as_str()) {
                continue;
            }
            let installed = manifest.spec.recovery.as_deref();
            let group = status.groups.iter().find(|it| it.name.as_ref() == Some(name));
            let may_be_empty = group.is_some_and(|group| {
                start_empty
                    .iter()
                    .any(|it| crate::group_arg::matches(it, name, group.id))
            });
            let step = match group {
                Some(group) => next_step(&status, group, installed, may_be_empty),
                None => Step::Wait("it has no status".to_owned()),
            };
            let outcome = match step {
                Step::Wait(reason) => {
                    waiting.push((name, reason));
                    continue;
                }
                Step::Recover { sealers, agencies } => {
                    let words = format!(
                        "recover {name} --restored --sealers {} --as {}",
                        sealers.join(","),
                        agencies.join(" --as ")
                    );
                    let command = platform.command(&manifests.namespace, &words);
                    let retried = retries.entry(name.clone()).or_default();
                    match Box::pin(sign_restored(backend, name, sealers, agencies, may_be_empty)).await {
                        // GitOps would put the earlier document back.
                        Ok(document) if installed.is_some() => Outcome::stalled(format!(
                            "needs a new recovery. Replace spec.recovery in its manifest with:\n{}",
                            as_field(&document)
                        )),
                        Ok(document) => {
                            Box::pin(install(name, &document)).await?;
                            waiting.push((name, "its nodes have yet to read spec.recovery".to_owned()));
                            continue;
                        }
                        Err(error) if *retried < SIGNING_RETRIES => {
                            *retried += 1;
                            waiting.push((name, describe_error(&error)));
                            continue;
                        }
                        Err(error) => Outcome::stalled(format!(
                            "was not recovered: {}\nContinue with {command} ({MANUAL_RECOVERY})",
                            describe_error(&error)
                        )),
                    }
                }
                Step::Running => Outcome::done(match installed {
                    Some(document) => format!(
                        "is running. The spec in its manifest must have this field, which new nodes and the next restore need:\n{}",
                        as_field(document)
                    ),
                    None => "is running".to_owned(),
                }),
                Step::Shared => match group.map(|it| shared_outcome(&status, it)) {
                    Some(Ok(outcome)) => outcome,
                    reason => {
                        waiting.push((name, reason.and_then(Result::err).unwrap_or_default()));
                        continue;
                    }
                },
                Step::Empty => Outcome::stalled(format!(
                    "has no block in the backups. If no other member has its blocks either, you can start it again from its genesis: run this command again with --start-empty {name} \
                     (docs/guides/disaster-recovery.md#start-a-new-group-after-a-restore)"
                )),
                Step::Refuse(reason) => Outcome::stalled(format!("was not recovered: {reason} ({MANUAL_RECOVERY})")),
            };
            outcomes.insert(name.to_string(), outcome);
        }
        let reasons: Vec<_> = waiting
            .iter()
            .map(|(name, reason)| format!("{name}: {reason}"))
            .collect();
        // After a timeout, the user still needs the documents of the other groups.
        if waiting.is_empty() || wait.pause(reasons.join("; ")).await.is_err() {
            for (name, reason) in waiting {
                let message = format!(
                    "is not ready after {timeout:?}: {reason}. See {} doctor, then run this command again",
                    platform.program()
                );
                outcomes.insert(name.to_string(), Outcome::stalled(message));
            }
            return Ok(outcomes);
        }
    }
}

/// Says whether a group with members of other agencies goes on by itself. Fails with the reason if that is not known yet.
fn shared_outcome(status: &NamespaceStatus, group: &GroupState) -> Result<Outcome, String> {
    let sealers = || status.members(group.id).filter(|(_, it)| it.role == ChainRole::Sealer);
    let own = sealers().filter(|(node, _)| node.is_own).count();
    if own == 0 || group.sealers.len() >= group.quorum + own {
        return Ok(Outcome::done(format!(
            "has members elsewhere, from which your nodes catch up. If those members lack a quorum, recover the group together \
             with their agencies ({MANUAL_RECOVERY})"
        )));
    }
    if let Some((node, _)) = sealers().find(|(node, it)| node.is_own && it.height.is_none()) {
        return Err(format!("Node {} has not opened its ledger", node.name));
    }
    if group.sealers.len() >= group.quorum + sealers().filter(|(_, it)| it.abstains).count() {
        return Ok(Outcome::done(
            "has members elsewhere, and enough sealers that can vote".to_owned(),
        ));
    }
    let names: Vec<_> = sealers().map(|(node, _)| node.name.as_str()).collect();
    let words = format!(
        "recover {} --restored --sealers {} --as AGENCY",
        group.label(),
        names.join(",")
    );
    Ok(Outcome::stalled(format!(
        "needs a joint recovery: your sealers have lost the record of their votes, and the other sealers are too few to make a block. \
         Once your nodes have caught up, run this, and have the other agencies sign its output ({MANUAL_RECOVERY}):\n  {}",
        status.platform.command(&status.namespace, &words)
    )))
}

/// Formats a recovery document as the YAML of a field in a Group's `spec`.
fn as_field(document: &str) -> String {
    let lines: Vec<_> = document.lines().collect();
    format!("  recovery: |\n    {}", lines.join("\n    "))
}
