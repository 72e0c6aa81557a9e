//! Tracks the objects that one reconciliation has written, so that an object which another client keeps reverting is
//! not written in a loop.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;

use crate::child::{Child, ChildKind};
use crate::json;

/// The generated objects that the current reconciliation has written.
#[derive(Debug, Default)]
pub(super) struct WrittenChildren {
    /// The digest of the last written body of each object, by kind and name.
    bodies: BTreeMap<(ChildKind, String), B256>,
    /// The digests of the bodies that have already been allowed a second write, which tests for changes by admission.
    repeated: BTreeSet<B256>,
}

impl WrittenChildren {
    pub(super) fn note(&mut self, child: &Child) {
        self.bodies
            .insert((child.kind, child.name.clone()), json::digest(&child.body));
    }

    /// Allows the same body of `child` to be written one more time. The second write shows whether an admission
    /// controller changes it.
    pub(super) fn allow_repeat(&mut self, child: &Child) {
        if self.repeated.insert(json::digest(&child.body)) {
            self.take(child);
        }
    }

    /// Removes the record of `child`, and returns whether exactly this body was already written. If so, another client
    /// has reverted the write. A different body only means that the plan has changed.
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
