//! Builds the ConfigMaps that store attestations: the numbered signatures of this namespace's agencies and root CA over
//! the public data that they share. The ConfigMaps have no owner reference, so that the sequence numbers outlive the
//! manifest. The proof of a node's key has no sequence, so its ConfigMap belongs to the Node.

use std::collections::BTreeMap;

use althing_planner::plan::Identity;
use serde_json::{Map, json};

use super::context::LoweringContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

impl LoweringContext<'_> {
    /// Builds the ConfigMaps for all existing attestations (signatures over public data for other agencies), with their
    /// content unchanged.
    pub(super) fn records(&self) -> impl Iterator<Item = Child> {
        let records = self.identities.iter();
        records.filter_map(|(signer, found)| self.attestations(signer, found.attestations.as_deref()?))
    }

    /// Builds the ConfigMap that stores `record`, the signatures of `signer` over public data for other agencies.
    /// Returns `None` if this kind of identity signs no such data, or if its manifest is gone.
    pub fn attestations(&self, signer: &Identity, record: &str) -> Option<Child> {
        let builder = self.builder(&names::owner_of(signer))?;
        let data = BTreeMap::from([(names::ATTESTATIONS_FILE, record)]);
        let content = Map::from_iter([("data".to_owned(), json!(data))]);
        let name = names::attestations(signer)?;
        let retention = match signer {
            Identity::Node(_) => Retention::Owned,
            _ => Retention::Unowned,
        };
        Some(builder.child(ChildKind::ConfigMap, name, retention, content))
    }
}
