//! The input for lowering, which translates a plan into Kubernetes objects.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use althing_planner::plan::{Desired, Identity, ObservedIdentity};

use super::live_values::LiveValues;
use crate::child::ChildBuilder;
use crate::settings::Settings;

/// Everything that is needed to build the Kubernetes objects of one namespace from its plan.
#[derive(Clone, Copy, Debug)]
pub struct LoweringContext<'a> {
    /// The manifests of the namespace, including the UIDs that owner references need.
    pub manifests: &'a NamespaceManifests,
    /// The desired state that the planner has computed.
    pub desired: &'a Desired,
    /// The observed keys and certificates. Certificates and signing requests are copied unchanged into the generated
    /// Secrets.
    pub identities: &'a BTreeMap<Identity, ObservedIdentity>,
    /// The operator's startup settings.
    pub settings: &'a Settings,
    /// The values of existing objects that must be preserved when they are generated again.
    pub live: &'a LiveValues,
    /// The nodes that may be evicted now.
    pub open_budgets: &'a BTreeSet<NodeName>,
}

impl<'a> LoweringContext<'a> {
    /// Returns a builder for the generated objects of the manifest `object`, or `None` if that manifest does not exist.
    pub fn builder(&self, object: &ObjectRef) -> Option<ChildBuilder<'a>> {
        ChildBuilder::of(self.manifests, object)
    }
}
