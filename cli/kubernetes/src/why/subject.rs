//! Resolves the argument of `why` to the objects to explain, and summarises their states.

use althing_cli::status::{ObjectState, object_state};
use althing_crds::Kind;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::severity::Severity;
use althing_operator::status::ObjectRef;
use anyhow::bail;

use crate::snapshot::NamespaceSnapshot;
use crate::target::Scope;
use crate::warnings::unhealthy_conditions;

/// The kind and name of an object that `why` explains.
pub(crate) type Subject = ObjectRef;

/// Returns every Althing object in the namespace, ordered by kind.
pub(crate) fn subjects(manifests: &NamespaceManifests) -> Vec<Subject> {
    manifests.objects().map(|(object, _)| object).collect()
}

/// Summarises the status conditions of `subject`. Returns `None` if the object does not exist.
pub(crate) fn state_of(manifests: &NamespaceManifests, subject: &Subject) -> Option<ObjectState> {
    let it = manifests.get(subject)?;
    let found = object_state(it.metadata().generation, it.observed_generation(), it.conditions());
    // An object may be usable and in sync, and still have a problem.
    let worst = unhealthy_conditions(manifests, subject).into_iter().next();
    Some(
        match worst.filter(|(severity, _)| *severity == Severity::Problem && found.is_ready()) {
            Some((_, condition)) => ObjectState::at_risk(condition),
            None => found,
        },
    )
}

/// Finds the object that `text` names, as `KIND/NAME` or `NAME`, in each namespace. Fails if no namespace has it, or if
/// the name is ambiguous within a namespace.
pub(crate) fn find<'a>(
    snapshot: &'a [NamespaceSnapshot],
    text: &str,
    scope: &Scope,
) -> anyhow::Result<Vec<(&'a NamespaceSnapshot, Vec<Subject>)>> {
    let (kind, name) = match text.split_once('/') {
        Some((kind, name)) => (Some(kind_named(kind)?), name),
        None => (None, text),
    };
    let matching = |manifests: &NamespaceManifests| -> Vec<Subject> {
        let is_meant = |it: &Subject| it.name() == name && kind.is_none_or(|kind| it.kind() == kind);
        subjects(manifests).into_iter().filter(is_meant).collect()
    };
    let found: Vec<_> = snapshot
        .iter()
        .map(|snapshot| (snapshot, matching(&snapshot.manifests)))
        .filter(|(_, found)| !found.is_empty())
        .collect();
    if found.is_empty() {
        let what = kind.unwrap_or("object");
        bail!("there is no {what} {name} in {scope}; kubectl get althing lists the objects");
    }
    if let Some((_, several)) = found.iter().find(|(_, found)| found.len() > 1) {
        let names: Vec<_> = several.iter().map(ToString::to_string).collect();
        bail!("{name} may be {}; say which", names.join(" or "));
    }
    Ok(found)
}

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
        None => bail!("{text:?} is no kind; accepted are {}", Kind::list().to_lowercase()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::healthy;

    fn found(text: &str) -> anyhow::Result<String> {
        let (snapshot, _) = healthy();
        let scope = Scope::Namespace("trade".to_owned());
        let snapshot = [snapshot];
        let found = find(&snapshot, text, &scope)?;
        Ok(found[0].1[0].to_string())
    }

    #[test]
    fn objects_are_called_as_kubectl_calls_them() {
        for text in [
            "node-1",
            "Node/node-1",
            "lnode/node-1",
            "ledgernodes/node-1",
            "node.althing.dev/node-1",
        ] {
            assert_eq!(found(text).unwrap(), "Node/node-1", "{text}");
        }
        assert_eq!(found("agcy/agency-a").unwrap(), "Agency/agency-a");
    }

    #[test]
    fn find_fails_when_object_or_kind_is_unknown() {
        assert!(
            found("node/node-9")
                .unwrap_err()
                .to_string()
                .contains("no Node node-9 in namespace trade")
        );
        assert!(
            found("group/node-1")
                .unwrap_err()
                .to_string()
                .contains("no Group node-1")
        );
        assert!(
            found("pod/node-1-0")
                .unwrap_err()
                .to_string()
                .contains("accepted are consortium, agency, group, node")
        );
    }
}
