//! Delivers each agency's access policy to its nodes, including those that cannot be planned at present.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::AccessRecord;
use althing_types::access::AccessPolicy;

use super::outcomes::Outcomes;
use crate::kinds::Context;
use crate::name::{AgencyName, NodeName};
use crate::node_files::client_files;
use crate::plan::{Desired, File};

impl Outcomes {
    /// Returns the access policy for the nodes of a local agency, if it has one yet.
    pub(crate) fn access_policy(&self, agency: &str) -> Option<&AccessPolicy> {
        self.access.get(agency)?.policy.as_ref()
    }

    /// Returns the records to store. An agency without a policy has none, so that a restore can still bring its record back.
    pub(super) fn access_records(&self) -> BTreeMap<AgencyName, AccessRecord> {
        let with_policy = self.access.iter().filter(|(_, it)| it.policy.is_some());
        with_policy
            .map(|(name, it)| (name.clone(), it.record.clone()))
            .collect()
    }

    /// Returns the access policy and the listener's files of each local node that has files, but is missing from `desired`.
    /// Such a node keeps running with its other files, for example while a Group's manifest is missing.
    pub(super) fn client_files_of_held_nodes(&self, ctx: &Context<'_>, desired: &Desired) -> Vec<File> {
        let is_held = |node: &&NodeName| desired.processes.iter().all(|process| process.node != **node);
        let files = ctx.observed.folders.configs.keys().filter(is_held).filter_map(|node| {
            let object = ctx.manifests.nodes.get(node).filter(|it| it.spec.external.is_none())?;
            let policy = self.access_policy(&object.spec.agency)?;
            let listener = self.listeners.get(node).and_then(|it| it.as_ref().ok());
            Some(client_files(node, &ctx.placement.get(node)?.folders, policy, listener))
        });
        files.flatten().collect()
    }
}
