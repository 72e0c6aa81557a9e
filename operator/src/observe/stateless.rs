//! Finds the pod of a bridge agent, a relayer, a signer or the shared web console, and the reason why it does not run.

use std::collections::BTreeMap;

use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::GroupName;
use althing_planner::plan::{PodProblem, PodProblemKind};

use super::pods::container_failure;
use crate::cache::{Item, Kind, NamespaceObjects, ObservedPod, WarningKind};
use crate::child::ChildKind;

/// Returns the first pod of the StatefulSet `set`.
pub(super) fn pod<'a>(objects: &'a NamespaceObjects, set: &str) -> Option<&'a ObservedPod> {
    match &objects.get(&(Kind::Pod, format!("{set}-0")))?.item {
        Item::Pod(pod) => Some(pod),
        _ => None,
    }
}

/// Returns the reasons why the pods of declared relayers do not run, as far as they are known.
pub(super) fn relayer_problems(
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> BTreeMap<(GroupName, u64), String> {
    let problems = manifests.relayers().filter_map(|(group, relayer)| {
        let peer = relayer.chain_id.unsigned_abs();
        let found = problem(objects, &crate::names::relayer(group, peer))?;
        Some(((group.clone(), peer), found.message))
    });
    problems.collect()
}

/// Returns the reason why the pod of the StatefulSet `set` does not run, if one is known.
pub(super) fn problem(objects: &NamespaceObjects, set: &str) -> Option<PodProblem> {
    let warning = |kind, about, name: String| {
        let uid = &objects.get(&(about, name.clone()))?.uid;
        match &objects.get(&(Kind::Warning(kind), name))?.item {
            Item::Warning(_, warning) if warning.object == *uid => Some(warning.message.clone()),
            _ => None,
        }
    };
    let problem = |kind, message: Option<String>| {
        Some(PodProblem {
            kind,
            message: message?,
        })
    };
    let Some(pod) = pod(objects, set) else {
        let refusal = warning(WarningKind::PodCreation, ChildKind::StatefulSet.into(), set.to_owned());
        return problem(PodProblemKind::PodRefused, refusal);
    };
    if pod.is_running {
        return None;
    }
    let of_kubelet =
        [WarningKind::SandboxCreation, WarningKind::Mount].map(|kind| warning(kind, Kind::Pod, format!("{set}-0")));
    problem(PodProblemKind::Unschedulable, pod.unschedulable.clone())
        .or_else(|| container_failure(pod))
        .or_else(|| problem(PodProblemKind::PodCannotStart, of_kubelet.into_iter().flatten().next()))
}
