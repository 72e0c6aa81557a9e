//! `kubectl althing why`: explains why an object is not ready, and suggests a remedy.
//!
//! ```text
//! snapshot ────▶ subject ─▶ explain ─▶ Explanation ─▶ render
//!                             ▲ advice: the remedy for each reason
//!              evidence ──────┘ related Secrets, claims and events
//! ```

mod advice;
mod evidence;
mod explain;
mod render;
mod subject;

use althing_cli::doctor::{self, Finding, Symptom};
use althing_cli::status::{Answers, NamespaceStatus};
use althing_cli::terminal::output::{self, Format};
use althing_cli::terminal::paint::Painter;
use clap::Args;
use futures::future::join_all;
use kube::Client;

use self::evidence::RelatedObjects;
use self::explain::{Explanation, Verdict, explain};
use self::subject::{Subject, find, subjects};
use crate::snapshot::{self, NamespaceSnapshot};
use crate::target::Target;
use crate::{reports, warnings};

/// Arguments of `why`.
#[derive(Debug, Args)]
pub(crate) struct WhyArgs {
    /// KIND/NAME, such as node/node-0, or an unambiguous name [default: every object that has a problem]
    #[arg(value_name = "KIND/NAME")]
    pub object: Option<String>,
}

/// Prints an explanation of the named object, or of every unhealthy object. Returns false if an explained object is
/// unhealthy, or if the recorded statuses are outdated.
pub(crate) async fn run(target: &Target, args: &WhyArgs, output: Format) -> anyhow::Result<bool> {
    let (client, scope) = target.connect().await?;
    let snapshot = snapshot::read(&client, &scope).await?;
    let wanted: Vec<(&NamespaceSnapshot, Vec<Subject>)> = match &args.object {
        Some(text) => find(&snapshot, text, &scope)?,
        None => snapshot
            .iter()
            .map(|snapshot| (snapshot, subjects(&snapshot.manifests)))
            .collect(),
    };
    let examined = wanted
        .iter()
        .map(|(snapshot, subjects)| examine(&client, snapshot, subjects));
    let (explained, statuses): (Vec<_>, Vec<_>) = join_all(examined).await.into_iter().unzip();
    let statuses: Vec<_> = statuses.into_iter().flatten().collect();
    let mut found: Vec<Explanation> = explained.into_iter().flatten().collect();
    let count = found.len();
    if args.object.is_none() {
        found.retain(|one| one.verdict != Verdict::Fine);
    }
    let is_current = warnings::print(&client, &snapshot, &statuses).await;
    match output {
        Format::Json => output::json(&found)?,
        Format::Table if found.is_empty() && count == 0 => {
            output::line_to_stderr(&format!("no consortium, agency, group or node in {scope}"));
        }
        Format::Table if found.is_empty() && !is_current => {}
        Format::Table if found.is_empty() && snapshot.iter().any(|it| !warnings::notes(&it.manifests).is_empty()) => {
            output::text(&format!(
                "{count} objects in {scope}: all ready, with the warnings above\n"
            ))?;
        }
        Format::Table if found.is_empty() => {
            output::text(&format!(
                "{count} objects in {scope}: all ready and in sync, nothing waits\n"
            ))?;
        }
        Format::Table => output::text(&render::text(&found, Painter::for_stdout()))?,
    }
    Ok(is_current && found.iter().all(|one| one.verdict == Verdict::Fine))
}

/// Explains every unhealthy object in the namespace, and converts each explanation into a problem for `doctor`.
pub(crate) async fn findings(
    client: Option<&Client>,
    snapshot: &NamespaceSnapshot,
    answers: &Answers,
) -> Vec<(Subject, Finding)> {
    let subjects = subjects(&snapshot.manifests);
    let explained = explain_all(client, snapshot, &subjects, answers).await;
    let problems = subjects
        .into_iter()
        .zip(explained)
        .filter(|(_, one)| one.verdict != Verdict::Fine)
        .map(|(subject, one)| {
            let symptom = Symptom::Condition {
                reason: one.reason.as_deref().and_then(advice::known),
                message: one.what,
            };
            let location = doctor::Subject::Object(subject.clone());
            let finding = Finding::problem(
                location,
                symptom,
                one.evidence.join("\n"),
                one.unblock.unwrap_or_default(),
            );
            let command = format!("kubectl althing why {} -n {}", one.object, one.namespace);
            (subject, finding.fixed_by(command))
        });
    problems.collect()
}

/// Returns the suggested remedy for a status condition with this reason.
pub(crate) fn remedy(reason: althing_operator::status::Reason) -> &'static str {
    advice::advice(reason.as_str()).unblock
}

fn is_healthy(snapshot: &NamespaceSnapshot, subject: &Subject) -> bool {
    subject::state_of(&snapshot.manifests, subject).is_some_and(|state| state.is_ready())
}

/// Explains each of `subjects`. The nodes are queried only if at least one subject is unhealthy, and the namespace's
/// status is then returned too.
async fn examine(
    client: &Client,
    snapshot: &NamespaceSnapshot,
    subjects: &[Subject],
) -> (Vec<Explanation>, Option<NamespaceStatus>) {
    let answers = if subjects.iter().all(|subject| is_healthy(snapshot, subject)) {
        Answers::new()
    } else {
        reports::fetch_all(client, snapshot).await
    };
    let explained = explain_all(Some(client), snapshot, subjects, &answers).await;
    let status = (!answers.is_empty()).then(|| NamespaceStatus::of(&reports::observation(snapshot, answers)));
    (explained, status)
}

/// Explains each of `subjects`, using the nodes' `answers`. Related Secrets, volume claims and events are fetched only
/// for unhealthy objects, and only with a `client`.
async fn explain_all(
    client: Option<&Client>,
    snapshot: &NamespaceSnapshot,
    subjects: &[Subject],
    answers: &Answers,
) -> Vec<Explanation> {
    let explained = subjects.iter().map(|subject| async move {
        let related = match client.filter(|_| !is_healthy(snapshot, subject)) {
            Some(client) => evidence::fetch(client, snapshot, subject).await,
            None => RelatedObjects::default(),
        };
        explain(snapshot, answers, &related, subject)
    });
    join_all(explained.collect::<Vec<_>>()).await
}
