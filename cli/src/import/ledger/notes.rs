//! Collects what a FISCO ledger has and its snapshot lacks, and what behaves differently after the move.

use std::collections::BTreeMap;

/// The number of items of one topic that are kept. Further ones are only counted.
const ITEMS_MAX: usize = 1_000;

/// A kind of thing that needs the user's attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    Precompiled,
    FrozenAccount,
    Deployer,
    Governor,
    RestrictedTable,
    Account,
    UnreachableStorage,
    Table,
    Row,
    Name,
    Writers,
    Surplus,
}

impl Topic {
    const fn heading(self) -> &'static str {
        match self {
            Self::Precompiled => {
                "these contracts seem to call precompiled contracts that Althing does not have, and such calls fail until you port \
                 them as extensions (docs/guides/extensions.md)"
            }
            Self::FrozenAccount => {
                "these accounts are frozen, but not in the new group; leave them out of its permission `send` until a vote has frozen \
                 them again"
            }
            Self::Deployer => {
                "only these accounts may deploy contracts and create tables; in the new group anybody may, unless you list them in \
                 spec.genesis.permissions"
            }
            Self::Governor => {
                "these accounts may write to system tables, and lose that right; the committee of agencies manages members, limits \
                 and permissions, and anybody may register names until it restricts that"
            }
            Self::RestrictedTable => {
                "these tables keep their lists of writers, but a contract that writes to one must now be on its list too; add it by \
                 a vote"
            }
            Self::Account => "these accounts, or these keys of accounts, are left out",
            Self::UnreachableStorage => "these accounts have no code, so their storage is left out",
            Self::Table => "these tables are left out",
            Self::Row => "these rows are left out",
            Self::Name => "these versions of contract names are left out",
            Self::Writers => "these lists of writers are left out, because their table or contract is not moved",
            Self::Surplus => {
                "these managers and writers are left out, because their lists are longer than Althing allows"
            }
        }
    }
}

/// The things of one topic.
#[derive(Debug, serde::Serialize)]
pub(in crate::import) struct Note {
    /// What the items have in common, and what to do about them.
    pub(in crate::import) heading: &'static str,
    pub(in crate::import) count: usize,
    /// The first `ITEMS_MAX` items.
    pub(in crate::import) items: Vec<String>,
}

/// The notes on one ledger.
#[derive(Debug, Default)]
pub(super) struct Notes(BTreeMap<Topic, Note>);

impl Notes {
    pub(super) fn add(&mut self, topic: Topic, item: String) {
        let note = self.0.entry(topic).or_insert_with(|| Note {
            heading: topic.heading(),
            count: 0,
            items: Vec::new(),
        });
        note.count += 1;
        if note.items.len() < ITEMS_MAX {
            note.items.push(item);
        }
    }

    pub(super) fn into_list(self) -> Vec<Note> {
        self.0.into_values().collect()
    }
}
