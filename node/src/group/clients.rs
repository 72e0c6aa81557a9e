//! The settings of `group.N.ini` that concern the group's clients.

use std::collections::BTreeSet;

use althing_types::NodeId;
use althing_types::config::GroupConfig;
use parking_lot::RwLock;

/// A group's client allowlist and request rate limit on this node.
#[derive(Debug)]
pub(crate) struct ClientRules {
    allowlist: RwLock<BTreeSet<NodeId>>,
    pub(crate) requests_per_second: Option<u32>,
}

impl ClientRules {
    pub(super) fn new(config: &GroupConfig) -> Self {
        Self {
            allowlist: RwLock::new(config.sdk_allowlist.clone()),
            requests_per_second: config.flow.requests_per_second,
        }
    }

    /// Returns whether the allowlist is empty or contains this certificate key. A client without a key passes only an
    /// empty list.
    pub(crate) fn allows(&self, public_key: Option<&NodeId>) -> bool {
        let allowlist = self.allowlist.read();
        allowlist.is_empty() || public_key.is_some_and(|key| allowlist.contains(key))
    }

    /// Replaces the client allowlist, and returns whether it has changed.
    pub(crate) fn set_allowlist(&self, keys: &BTreeSet<NodeId>) -> bool {
        std::mem::replace(&mut *self.allowlist.write(), keys.clone()) != *keys
    }
}
