//! `group.N.begun`, which keeps a group that has had blocks from starting at block 0 again (ADR 0095).

use std::collections::BTreeMap;

use althing_types::GroupId;
use althing_types::backup::begun_file;

use super::outcomes::Outcomes;
use crate::controller::Context;
use crate::plan::{FileDigest, ObservedFile};

/// The name and the text of the file, for each group that has one.
pub(super) type BegunFiles = BTreeMap<GroupId, (String, String)>;

impl Outcomes {
    /// The files are the record: one that any node has stays, and goes to all.
    pub(super) fn begun_files(&self, ctx: &Context<'_>) -> BegunFiles {
        // A node writes the file into a folder by itself, also while no operator looks.
        if ctx.observed.keeps_group_files {
            return BegunFiles::new();
        }
        let mut found = BTreeMap::<&str, Vec<&ObservedFile>>::new();
        for (at, file) in ctx.observed.files.iter().filter(|(at, _)| at.path.ends_with(".begun")) {
            found.entry(&at.path).or_default().push(file);
        }
        let files = self.groups.values().flatten().filter_map(|group| {
            let (id, genesis) = (group.group.id, group.genesis.hash);
            let (name, text) = begun_file(id, genesis);
            let recorded = ObservedFile::Text(FileDigest::of(&text));
            let is_recorded = found.get(name.as_str()).is_some_and(|all| all.contains(&&recorded));
            let mut reports = ctx.observed.reports.values().filter_map(|it| it.groups.get(&id));
            let has_begun = is_recorded || reports.any(|it| it.height > 0 && it.genesis_hash == Some(genesis));
            has_begun.then_some((id, (name, text)))
        });
        files.collect()
    }
}
