//! Tracks the objects that one reconciliation has written, so that an object which another client keeps reverting is
//! not written in a loop.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::B256;

use crate::child::{Child, ChildKind, digest};

/// The generated objects that the current reconciliation has written.
#[derive(Debug, Default)]
pub(super) struct WrittenChildren {
    /// The digest of the last written body of each object, by kind and name.
    bodies: BTreeMap<(ChildKind, String), B256>,
    /// The digests of the Kubernetes object bodies that have used up their one extra write.
    ///
    /// A reconciliation normally writes the same body only once. If the API server stores something different, one
    /// repeat is allowed, to tell a mutating admission webhook (the difference returns) from a concurrent edit (it does
    /// not).
    repeated: BTreeSet<B256>,
}

impl WrittenChildren {
    pub(super) fn note(&mut self, child: &Child) {
        self.bodies
            .insert((child.kind, child.name.clone()), digest(&child.body));
    }

    /// Exempts `child`, once, from the rule that a reconciliation never writes the same object body twice. If the
    /// stored object differs in the same way after the second write, a mutating admission controller is changing it.
    pub(super) fn allow_repeat(&mut self, child: &Child) {
        if self.repeated.insert(digest(&child.body)) {
            self.take(child);
        }
    }

    /// Forgets the last write of the object `child`, and returns whether it had exactly this body. Call this when the
    /// object needs a write again: `true` then means that another client has reverted it, whereas a different body only
    /// means that the plan has changed.
    pub(super) fn take(&mut self, child: &Child) -> bool {
        self.bodies.remove(&(child.kind, child.name.clone())) == Some(digest(&child.body))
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
