//! Finds the group numbers that are in use: declared by a manifest, run by a node, or left over from a group that has
//! ended. Nodes identify a group by its number alone.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Group;
use althing_types::GroupId;
use althing_types::genesis::parse_canonical;

use crate::kinds::Context;
use crate::name::{GroupName, NodeName};
use crate::plan::FileRef;

/// Returns a Group's `spec.groupId`, or `None` if it is out of range.
pub fn id_of(group: &Group) -> Option<GroupId> {
    let id = u32::try_from(group.spec.group_id).ok()?;
    GroupId::try_from(id).ok()
}

/// Returns the groups that a node runs or would run if started: those that it was started with, those that it reports,
/// and those whose genesis file it has.
pub(crate) fn groups_run(ctx: &Context<'_>, node: &NodeName) -> BTreeSet<GroupId> {
    let process = ctx.observed.nodes.processes.get(node).map(|found| &found.process);
    let recorded = process
        .into_iter()
        .flat_map(|process| &process.groups)
        .map(|group| group.id);
    let reported = ctx
        .observed
        .answers
        .reports
        .get(node)
        .into_iter()
        .flat_map(|report| report.groups.keys().copied());
    recorded.chain(reported).chain(groups_written(ctx, node)).collect()
}

/// Returns the groups for which the node has a `group.N.genesis` file.
pub(crate) fn groups_written(ctx: &Context<'_>, node: &NodeName) -> BTreeSet<GroupId> {
    let prefix = ctx
        .placement
        .get(node)
        .map(|endpoint| endpoint.folders.configured("group."));
    let first = FileRef {
        node: node.clone(),
        path: String::new(),
    };
    let files = ctx
        .observed
        .folders
        .files
        .range(first..)
        .map(|(at, _)| at)
        .take_while(|at| at.node == *node);
    let written = files.filter_map(|at| {
        let number = at.path.strip_prefix(prefix.as_deref()?)?.strip_suffix(".genesis")?;
        GroupId::try_from(number.parse::<u32>().ok()?).ok()
    });
    written.collect()
}

/// Returns the display name of a group that the node runs although it has no manifest (spec/safety.md 11) and is not
/// marked as ended. A missing genesis record does not end a group, because a restore of etcd may have lost it.
pub(crate) fn undeclared(ctx: &Context<'_>, node: &NodeName, declared: &BTreeSet<GroupId>) -> Option<String> {
    let run = groups_run(ctx, node);
    let mut undeclared = run.into_iter().filter(|id| !declared.contains(id)).peekable();
    undeclared.peek()?;
    let ended = ended(ctx);
    let lost = undeclared.find(|id| !ended.contains_key(id))?;
    let process = ctx.observed.nodes.processes.get(node).map(|found| &found.process);
    let mut recorded = process.into_iter().flat_map(|process| &process.groups);
    Some(match recorded.find(|group| group.id == lost) {
        Some(group) => format!("Group {}", group.name),
        None => format!("group {lost}"),
    })
}

/// Returns the groups that are marked as ended in this namespace and have no manifest, by number. Restoring the
/// manifest revives a group.
pub(crate) fn ended<'a>(ctx: &Context<'a>) -> BTreeMap<GroupId, &'a GroupName> {
    let ended = ctx
        .observed
        .groups
        .ended
        .iter()
        .filter(|name| !ctx.manifests.groups.contains_key(*name));
    let numbered = ended.filter_map(|name| {
        let document = ctx.observed.groups.genesis.get(name)?;
        Some((parse_canonical(document.as_bytes()).ok()?.group_id, name))
    });
    numbered.collect()
}
