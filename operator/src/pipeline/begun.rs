//! `group.N.begun`, which keeps a group that has had blocks from starting at block 0 again (ADR 0095).

use std::collections::BTreeMap;

use althing_types::GroupId;
use althing_types::backup::begun_file;

use super::outcomes::Outcomes;
use crate::controller::Context;
use crate::plan::{FileDigest, FileRef, ObservedFile};

/// The name and the text of the file, for each group that has one.
pub(super) type BegunFiles = BTreeMap<GroupId, (String, String)>;

impl Outcomes {
    /// The files are the record: one that any node has stays, and goes to all.
    pub(super) fn begun_files(&self, ctx: &Context<'_>) -> BegunFiles {
        let mut found = BTreeMap::<&str, Vec<&ObservedFile>>::new();
        for (at, file) in ctx.observed.files.iter().filter(|(at, _)| at.path.ends_with(".begun")) {
            found.entry(file_name(at)).or_default().push(file);
        }
        let files = self.groups.values().flatten().filter_map(|group| {
            let (id, genesis) = (group.group.id, group.genesis.hash);
            let (name, text) = begun_file(id, genesis);
            let recorded = ObservedFile::Text(FileDigest::of(&text));
            let is_recorded = found.get(name.as_str()).is_some_and(|all| all.contains(&&recorded));
            let mut reports = ctx.observed.reports.values().filter_map(|it| it.groups.get(&id));
            // With the last folder that had the group, the record is lost too.
            let genesis_file = format!("group.{id}.genesis");
            let is_lost = ctx.observed.started.contains(&group.group.name)
                && !ctx.observed.files.keys().any(|at| file_name(at) == genesis_file);
            let has_begun =
                is_recorded || is_lost || reports.any(|it| it.height > 0 && it.genesis_hash == Some(genesis));
            has_begun.then_some((id, (name, text)))
        });
        files.collect()
    }
}

/// Whether the node writes the file by itself, also while no operator looks: into a folder that has the group already.
pub(super) fn is_left_to_node(ctx: &Context<'_>, genesis_file: &FileRef) -> bool {
    ctx.observed.keeps_group_files && ctx.observed.files.contains_key(genesis_file)
}

fn file_name(at: &FileRef) -> &str {
    at.path.rsplit('/').next().unwrap_or_default()
}
