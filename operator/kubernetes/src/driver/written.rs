//! The children that one reconciliation has written, so that a child which somebody changes back is not written in a loop.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;

use crate::child::{Child, ChildKind};
use crate::json;

#[derive(Debug, Default)]
pub(super) struct WrittenChildren {
    /// The digest of the last body that was written of each child.
    bodies: BTreeMap<(ChildKind, String), B256>,
    /// The digests of the bodies that were given a second write.
    repeated: BTreeSet<B256>,
}

impl WrittenChildren {
    pub(super) fn note(&mut self, child: &Child) {
        self.bodies
            .insert((child.kind, child.name.clone()), json::digest(&child.body));
    }

    /// Lets the body be written once more, which shows whether admission changes it.
    pub(super) fn allow_repeat(&mut self, child: &Child) {
        if self.repeated.insert(json::digest(&child.body)) {
            self.take(child);
        }
    }

    /// Forgets the child; whether this very body was written. Another body follows from a newer plan, not from somebody's edit.
    pub(super) fn take(&mut self, child: &Child) -> bool {
        self.bodies.remove(&(child.kind, child.name.clone())) == Some(json::digest(&child.body))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[test]
    fn child_counts_as_changed_back_only_when_its_body_is_the_same() {
        let first = Fixture::four_agencies().child(ChildKind::ConfigMap, "node-0-config");
        let mut second = first.clone();
        second.body["metadata"]["annotations"]["althing.dev/image"] = "node:2".into();
        let mut written = WrittenChildren::default();
        written.note(&first);
        assert!(!written.take(&second));
        written.note(&second);
        assert!(written.take(&second));
        assert!(!written.take(&second), "it is tried again after its pause");
    }
}
