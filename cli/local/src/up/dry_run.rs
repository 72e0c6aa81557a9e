//! `althing up --dry-run`, which shows what `up` would create, restart, stop and vote on.

use std::collections::BTreeSet;

use althing_cli::terminal::output::{self, Format};
use althing_local_edge::{DryRun, LocalSettings, LocalView};
use althing_planner::governance::REFUSED;
use althing_planner::governance::{Call, Stage};
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef, ObjectStatus};
use althing_planner::plan::{NamespacePlan, Step};
use althing_planner::restarts::Rule;
use althing_planner::restarts::{DisruptionReason, Verdict};
use serde::Serialize;

use super::converge::Remaining;
use super::manifests::Declaration;
use crate::chain;

/// One thing that `up` would do.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Action {
    /// A verb, such as `restart`.
    action: &'static str,
    what: String,
}

/// Prints the actions that applying the manifests would take. Returns false if a manifest must be corrected first.
pub(super) async fn run(settings: &LocalSettings, declaration: &Declaration, format: Format) -> anyhow::Result<bool> {
    let view = LocalView::new(&settings.state);
    let manifests = declaration.manifests();
    let reports = chain::fetch_all(&view, &declaration.namespace).await?;
    let unread = manifests
        .groups
        .iter()
        .filter(|(name, it)| it.spec.agreed.is_some() && !reports.chains.contains_key(*name));
    for (name, _) in unread {
        output::note(format!(
            "no running node has the group {name}, so its votes cannot be shown"
        ));
    }
    let DryRun {
        written,
        from_secrets,
        plan,
    } = althing_local_edge::dry_run(settings, &declaration.all, manifests, reports)?;
    if !plan.desired.signers.is_empty() || !manifests.bridges.is_empty() || manifests.relayers().next().is_some() {
        output::note(
            "a dry run does not show the starts and restarts of HSM signers, relayers and bridge agents, or changes to a bridge",
        );
    }
    let secrets = from_secrets.iter().map(|file| Action {
        action: "update",
        what: format!("{}, which holds a new or changed secret", file.display()),
    });
    let actions: Vec<_> = data(&written)
        .chain(secrets)
        .chain(processes(&plan))
        .chain(votes(&plan))
        .chain(revocations(&view.statuses(&declaration.namespace)?, &plan))
        .collect();
    let mut remaining = Remaining::of(std::slice::from_ref(&plan));
    // Most objects wait only for the actions above.
    remaining
        .undecided
        .retain(|(_, message)| message.contains("is not known yet") || message.contains(REFUSED));
    remaining.waiting.retain(|(_, message)| message.starts_with("spec."));
    let is_accepted = super::report(declaration, &remaining, true);
    match format {
        Format::Json => output::json(&actions)?,
        Format::Table if actions.is_empty() => output::text("althing up would change nothing.\n")?,
        Format::Table => {
            let lines: String = actions
                .iter()
                .map(|it| format!("  {:<8} {}\n", it.action, it.what))
                .collect();
            output::text(&format!("althing up would:\n{lines}Nothing was changed.\n"))?;
        }
    }
    Ok(is_accepted)
}

/// Summarises the steps that write keys, certificates, genesis records and files.
fn data(written: &[Step]) -> impl Iterator<Item = Action> {
    let listed = |action, noun: &str, of: fn(&Step) -> Option<String>| {
        let names: BTreeSet<_> = written.iter().filter_map(of).collect();
        let what = format!(
            "{noun} {}",
            althing_planner::health::status::abridge_list(names.iter()).join(", ")
        );
        (!names.is_empty()).then_some(Action { action, what })
    };
    let all = [
        listed("create", "keys for", |step| match step {
            Step::CreateKey(order) => Some(order.identity.owner().to_owned()),
            _ => None,
        }),
        listed("issue", "certificates for", |step| match step {
            Step::IssueCertificate(order) => Some(order.subject.owner().to_owned()),
            _ => None,
        }),
        listed(
            "create",
            "the genesis, which cannot be changed later, of",
            |step| match step {
                Step::RecordGenesis(record) => Some(record.group.to_string()),
                _ => None,
            },
        ),
        listed("write", "the configuration of", |step| match step {
            Step::WriteFile(file) => Some(file.at.node.to_string()),
            _ => None,
        }),
    ];
    all.into_iter().flatten()
}

/// Describes the effect of a changed revocation list or `spec.forceRevocations` on sealers and quorums. `before` has the
/// statuses that the last `up` has written.
fn revocations(before: &[ObjectStatus], plan: &NamespacePlan) -> Vec<Action> {
    let terms = |status: &ObjectStatus| {
        let accepted = status.details.accepted_revocations.as_ref()?;
        Some((accepted.sequence, accepted.forced_sequence))
    };
    let action = |status: &ObjectStatus| {
        let (sequence, forced) = terms(status)?;
        let earlier = before.iter().find(|it| it.object == status.object).and_then(terms);
        let in_sync = status.condition(ConditionType::InSync)?;
        let effect = match in_sync.status {
            ConditionStatus::True => "it disconnects no further sealer",
            _ => &in_sync.message,
        };
        let what = format!("the revocation list {sequence}: {effect}");
        (earlier != Some((sequence, forced))).then_some(Action { action: "apply", what })
    };
    plan.statuses.iter().filter_map(action).collect()
}

/// Lists the starts, restarts and stops of nodes, and the keys that an HSM would generate.
fn processes(plan: &NamespacePlan) -> impl Iterator<Item = Action> {
    let is_disrupted = |step: &&Step| plan.disruptions.iter().any(|it| Some(&it.node) == step.process());
    let immediate = plan
        .steps
        .iter()
        .filter(move |it| !is_disrupted(it))
        .filter_map(|step| {
            let (action, what) = match step {
                Step::StartProcess(process) => ("start", process.node.to_string()),
                Step::AmendProcess(process) => ("load", format!("the changed list of groups on {}", process.node)),
                Step::StopProcess(node) => ("stop", node.to_string()),
                Step::CreateKey(order) => (
                    "create",
                    format!("the key {} in the HSM, and whatever depends on it", order.identity),
                ),
                _ => return None,
            };
            Some(Action { action, what })
        });
    let starts_nodes = plan.steps.iter().any(|it| matches!(it, Step::StartProcess(_)));
    let in_turn = plan.disruptions.iter().map(move |it| {
        let (action, why) = match it.reason {
            DisruptionReason::Suspended => ("stop", "it is suspended"),
            DisruptionReason::Removed => ("stop", "its manifest is gone"),
            DisruptionReason::ContainerChanged => ("restart", "the program althing-node has changed"),
            DisruptionReason::SettingsChanged => ("restart", "the settings of a group have changed"),
            _ => ("restart", "its configuration has changed"),
        };
        let obstacle = match &it.verdict {
            // These rules only order the restarts.
            Verdict::Allowed
            | Verdict::Blocked {
                rule: Rule::OneAtATime | Rule::NewImageProvenFirst | Rule::LeaseFirst,
                ..
            } => String::new(),
            // The nodes that start first may remove any other obstacle.
            Verdict::Blocked { rule, .. } if starts_nodes && *rule != Rule::AnnouncedPauseOnly => String::new(),
            Verdict::Blocked { why, .. } => format!("; that must wait: {why}"),
        };
        let what = format!("{}, because {why}{obstacle}", it.node);
        Action { action, what }
    });
    immediate.chain(in_turn)
}

/// Lists the votes that the local agencies would cast, and the declared changes that wait for a vote by hand.
fn votes(plan: &NamespacePlan) -> impl Iterator<Item = Action> {
    let cast = plan.transactions.iter().filter_map(|transaction| {
        let action = match transaction.call {
            Call::Vote(_) => "vote",
            Call::Withdraw { .. } => "withdraw",
            _ => return None,
        };
        let what = format!(
            "as {} in {}: {}",
            transaction.agency, transaction.group, transaction.subject
        );
        Some(Action { action, what })
    });
    let groups = plan
        .statuses
        .iter()
        .filter(|it| matches!(it.object, ObjectRef::Group(_)));
    let by_hand = groups.flat_map(|status| {
        let changes = status
            .details
            .changes
            .iter()
            .filter(|it| it.stage == Stage::AwaitingApproval);
        changes.map(|it| Action {
            action: "list",
            what: format!(
                "a change for althing vote in {}: {} from {} to {}",
                status.object.name(),
                it.subject,
                it.from,
                it.to
            ),
        })
    });
    cast.chain(by_hand)
}
