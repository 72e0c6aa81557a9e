//! Prints the findings of `doctor`: each root cause in full, and below it a line for each of its consequences.

use std::io::{IsTerminal, stdout};

use althing_crds::Kind;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::suggestion;
use anyhow::{bail, ensure};

use super::causes::group_of;
use super::{Finding, RootCause, Subject, by_cause, rank};
use crate::group_arg;
use crate::status::NamespaceStatus;
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::terminal::wrap::{COLUMNS, field};

/// Prints the findings of `namespaces`, or the line `otherwise` if there are none. Returns false if a printed finding is a
/// problem.
///
/// With `wanted`, the argument that names an object, prints only that object's findings, each in full and after its root cause.
///
/// # Errors
///
/// Fails if no namespace has the object.
pub(crate) fn show(
    namespaces: &[NamespaceStatus],
    wanted: Option<&str>,
    otherwise: &str,
    format: Format,
) -> anyhow::Result<bool> {
    let causes = select(namespaces, wanted)?;
    let all = causes
        .iter()
        .flat_map(|it| std::iter::once(&it.finding).chain(&it.consequences));
    let all: Vec<&Finding> = all.copied().collect();
    match format {
        Format::Json => output::json(&all)?,
        Format::Table if all.is_empty() => output::text(&format!("{otherwise}\n"))?,
        Format::Table => {
            // Piped output is not wrapped, so that `grep` can match whole sentences.
            let width = if stdout().is_terminal() { COLUMNS } else { usize::MAX };
            output::text(&text(&causes, width, Painter::for_stdout()))?;
        }
    }
    Ok(all.iter().all(|finding| finding.severity != Severity::Problem))
}

fn select<'a>(namespaces: &'a [NamespaceStatus], wanted: Option<&str>) -> anyhow::Result<Vec<RootCause<'a>>> {
    let causes_of = |status: &'a NamespaceStatus| {
        let mut findings: Vec<_> = status.findings.iter().collect();
        findings.sort_by_key(|it| rank(it));
        by_cause(status, &findings)
    };
    let Some(wanted) = wanted else {
        let mut causes: Vec<_> = namespaces.iter().flat_map(causes_of).collect();
        causes.sort_by_key(|it| it.finding.severity);
        return Ok(causes);
    };
    let mut selected = vec![];
    for (status, object) in find(namespaces, wanted)? {
        for RootCause {
            finding,
            mut consequences,
        } in causes_of(status)
        {
            consequences.retain(|it| concerns(status, it, &object));
            if concerns(status, finding, &object) || !consequences.is_empty() {
                selected.extend(std::iter::once(finding).chain(consequences).map(|finding| RootCause {
                    finding,
                    consequences: vec![],
                }));
            }
        }
    }
    Ok(selected)
}

fn text(causes: &[RootCause<'_>], width: usize, paint: Painter) -> String {
    let paragraphs = causes.iter().map(|cause| {
        let lines = cause
            .consequences
            .iter()
            .map(|it| field(paint, "result", &format!("{}: {}", it.location, it.what), width));
        cause.finding.text(width, paint) + &lines.collect::<String>()
    });
    paragraphs.collect::<Vec<_>>().join("\n")
}

/// Returns whether a finding is about `object`. A problem of the whole namespace, such as a missing operator, is about every object.
pub(super) fn concerns(status: &NamespaceStatus, finding: &Finding, object: &ObjectRef) -> bool {
    let subject = &finding.location.subject;
    match (subject, object) {
        (Subject::Namespace(_), _) => finding.severity == Severity::Problem,
        (Subject::Object(it), _) => it == object,
        (Subject::Agents { bridge, .. }, ObjectRef::Bridge(name)) => bridge == name,
        (_, ObjectRef::Node(name)) => subject.node_name() == Some(name.as_str()),
        (_, ObjectRef::Group(name)) => {
            let group = group_of(status, subject).and_then(|id| status.group(id));
            group.is_some_and(|it| it.name.as_ref() == Some(name))
        }
        _ => false,
    }
}

/// Finds the objects that `wanted` names, as `KIND/NAME` or `NAME`. A name without a kind selects the objects of all kinds.
fn find<'a>(namespaces: &'a [NamespaceStatus], wanted: &str) -> anyhow::Result<Vec<(&'a NamespaceStatus, ObjectRef)>> {
    let (kind, name) = match wanted.split_once('/') {
        Some((kind, name)) => (Some(kind_named(kind)?), name),
        None => (None, wanted),
    };
    let all = namespaces
        .iter()
        .flat_map(|status| objects(status).into_iter().map(move |it| (status, it)));
    let all: Vec<_> = all
        .filter(|(_, it)| kind.is_none_or(|kind| it.kind() == kind))
        .collect();
    let is_wanted = |(status, object): &&(&NamespaceStatus, ObjectRef)| {
        let mut groups = status.groups.iter().filter_map(|it| Some((it.name.as_ref()?, it.id)));
        object.name() == name
            || matches!(object, ObjectRef::Group(own) if groups.any(|(it, id)| it == own && group_arg::matches(name, it, id)))
    };
    let found: Vec<_> = all.iter().filter(is_wanted).cloned().collect();
    ensure!(
        !found.is_empty(),
        "there is no {} {name}{}; the command status lists the nodes and groups",
        kind.unwrap_or("object"),
        suggestion(name, all.iter().map(|(_, it)| it.name()))
    );
    Ok(found)
}

/// Returns the objects of a namespace. Its nodes and groups are known even if the manifests cannot be read.
fn objects(status: &NamespaceStatus) -> std::collections::BTreeSet<ObjectRef> {
    let declared = status
        .manifests
        .iter()
        .flat_map(|it| it.objects())
        .map(|(object, _)| object);
    let nodes = status.nodes.iter().map(|it| ObjectRef::Node(it.name.clone()));
    let groups = status
        .groups
        .iter()
        .filter_map(|it| it.name.clone().map(ObjectRef::Group));
    declared.chain(nodes).chain(groups).collect()
}

/// Returns the kind that `text` names, with any of the names that kubectl accepts.
fn kind_named(text: &str) -> anyhow::Result<&'static str> {
    let lower = text.to_lowercase();
    // kubectl's `-o name` writes `ledgernode.althing.dev/node-0`.
    let lower = lower.strip_suffix(".althing.dev").unwrap_or(&lower);
    let is_called = |kind: &&Kind| {
        let names = kind.definition().spec.names;
        let words = [names.kind.to_lowercase(), names.plural]
            .into_iter()
            .chain(names.singular);
        words
            .chain(names.short_names.unwrap_or_default())
            .any(|word| word == lower)
    };
    match Kind::ALL.iter().find(is_called) {
        Some(kind) => Ok(kind.as_str()),
        None => bail!(
            "{text:?} is not a kind of object; accepted are {}",
            Kind::list().to_lowercase()
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, status_of};
    use althing_planner::health::status::Reason;

    /// Returns what `doctor` prints for a group that has stalled because the database of its sealer `b` is down.
    fn printed(wanted: Option<&str>) -> Result<String, String> {
        let mut status = status_of(vec![node("a", Some(7), &["a", "b"]), node("b", None, &[])]);
        let problem = |subject, reason, advice: &str| Finding::new(subject, reason, "").advising(advice);
        status.findings = vec![
            problem(Subject::Group(status.groups[0].id), Reason::NoQuorum, "recover"),
            problem(Subject::node("a"), Reason::ReloadFailed, "correct"),
            problem(Subject::member("b", 1), Reason::StoreUnavailable, "start it"),
        ];
        let namespaces = [status];
        let causes = select(&namespaces, wanted).map_err(|it| it.to_string())?;
        Ok(text(&causes, usize::MAX, Painter::OFF))
    }

    #[test]
    fn root_cause_comes_first_with_its_consequences_below() {
        assert_eq!(
            printed(None).unwrap(),
            "PROBLEM  b, group 1: its database is unavailable\n  do     start it\n  \
             result group 1: it cannot make blocks, because too few sealers are live\n\n\
             PROBLEM  a: it could not load its changed files, and goes on with the earlier ones\n  do     correct\n"
        );
    }

    #[test]
    fn named_group_gets_its_cause_and_its_own_advice() {
        let text = printed(Some("1")).unwrap();
        assert!(
            text.find("start it") < text.find("recover") && text.contains("start it") && !text.contains("correct"),
            "{text}"
        );
    }

    #[test]
    fn objects_are_named_as_kubectl_names_them() {
        for wanted in ["a", "Node/a", "lnode/a", "ledgernodes/a", "node.althing.dev/a"] {
            assert_eq!(printed(Some(wanted)).unwrap().lines().count(), 2, "{wanted}");
        }
        assert!(
            printed(Some("node/aa"))
                .unwrap_err()
                .contains("no Node aa (did you mean a?)")
        );
        assert!(printed(Some("group/a")).unwrap_err().contains("no Group a"));
        assert!(printed(Some("pod/a")).unwrap_err().contains("accepted are consortium"));
    }
}
