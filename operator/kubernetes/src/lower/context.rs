//! The input of lowering.

use std::collections::{BTreeMap, BTreeSet};

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::NodeName;
use althing_operator::plan::{Desired, Identity, ObservedIdentity};
use althing_operator::status::ObjectRef;

use super::facts::LiveFacts;
use crate::child::ChildBuilder;
use crate::settings::Settings;

/// Everything the children of one namespace depend on.
#[derive(Clone, Copy, Debug)]
pub struct LoweringContext<'a> {
    /// The objects of the namespace, as the API server holds them: with uids.
    pub manifests: &'a NamespaceManifests,
    /// The plan.
    pub desired: &'a Desired,
    /// The observed identities; their certificates and requests are lowered unchanged.
    pub identities: &'a BTreeMap<Identity, ObservedIdentity>,
    /// The operator's startup settings.
    pub settings: &'a Settings,
    /// Values of existing children that a new rendering preserves.
    pub live: &'a LiveFacts,
    /// The nodes that may be evicted now.
    pub open_budgets: &'a BTreeSet<NodeName>,
}

impl<'a> LoweringContext<'a> {
    /// The metadata shared by an object's children; `None` if the object does not exist.
    pub fn builder(&self, object: &ObjectRef) -> Option<ChildBuilder<'a>> {
        ChildBuilder::of(self.manifests, object)
    }
}
