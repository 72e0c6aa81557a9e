//! The group numbers in use: declared, run by a node, or ended. Nodes identify a group by its number alone.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Group;
use althing_types::GroupId;
use althing_types::genesis::parse_canonical;

use crate::controller::Context;
use crate::name::{GroupName, NodeName};
use crate::plan::FileRef;

/// The number of a declared group.
pub fn id_of(group: &Group) -> Option<GroupId> {
    let id = u32::try_from(group.spec.group_id).ok()?;
    GroupId::try_from(id).ok()
}

/// The groups a node runs or would run when started: those it was started with, those it says, and those whose files it has.
pub(crate) fn groups_run(ctx: &Context<'_>, node: &NodeName) -> BTreeSet<GroupId> {
    let process = ctx.observed.processes.get(node).map(|found| &found.process);
    let recorded = process
        .into_iter()
        .flat_map(|process| &process.groups)
        .map(|group| group.id);
    let reported = ctx
        .observed
        .reports
        .get(node)
        .into_iter()
        .flat_map(|report| report.groups.keys().copied());
    recorded.chain(reported).chain(groups_written(ctx, node)).collect()
}

/// The groups whose files a node has.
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

/// Names a group that the node runs and that is neither declared (spec/safety.md 11) nor ended. A missing record does not end a group: a
/// restore of etcd may have lost it.
pub(crate) fn undeclared(ctx: &Context<'_>, node: &NodeName, declared: &BTreeSet<GroupId>) -> Option<String> {
    let run = groups_run(ctx, node);
    let mut undeclared = run.into_iter().filter(|id| !declared.contains(id)).peekable();
    undeclared.peek()?;
    let ended = ended(ctx);
    let lost = undeclared.find(|id| !ended.contains_key(id))?;
    let process = ctx.observed.processes.get(node).map(|found| &found.process);
    let mut recorded = process.into_iter().flat_map(|process| &process.groups);
    Some(match recorded.find(|group| group.id == lost) {
        Some(group) => format!("Group {}", group.name),
        None => format!("group {lost}"),
    })
}

/// The groups that have ended here, by number. A manifest that is there again takes the end back.
pub(crate) fn ended<'a>(ctx: &Context<'a>) -> BTreeMap<GroupId, &'a GroupName> {
    let ended = ctx
        .observed
        .ended
        .iter()
        .filter(|name| !ctx.manifests.groups.contains_key(*name));
    let numbered = ended.filter_map(|name| {
        let document = ctx.observed.genesis.get(name)?;
        Some((parse_canonical(document.as_bytes()).ok()?.group_id, name))
    });
    numbered.collect()
}
