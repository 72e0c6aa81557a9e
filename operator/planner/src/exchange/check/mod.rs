//! Checks the public data of other agencies and their nodes.
//!
//! Such data arrives in files and by gossip, and is read again from the manifests in every plan. All three use this one
//! check, so the operator never stores a gossiped bundle that the controllers or `bundle import` would refuse.
//!
//! - `encoding` accepts only the canonical encoding of each field.
//! - `agency` and `node` parse one object, and verify it against what the namespace has accepted before.
//! - `Checker::bundle` does so for all objects of a public bundle, and `Checker::group_bundle` for a group bundle.
//!
//! The sender chooses all of the text, so an error quotes at most a short part of it.

mod agency;
pub(crate) mod encoding;
mod node;

use std::borrow::Cow;
use std::collections::BTreeMap;

use althing_crds::v1alpha1::{AgencySpec, Attestation, ExternalAgency, ExternalNode, NodeSpec};
use althing_types::NodeId;
use jiff::Timestamp;
use serde_json::json;

pub(crate) use agency::check_subject;
pub use agency::{AgencyData, known_account, pinned_key, signed_statement};
pub(crate) use node::check_node_name;
pub use node::{NodeData, external_id};

use super::attestation::{check_genesis, check_requests};
use super::bundle_gossip::{Contents, GroupContents};
use crate::health::status::{ObjectRef, StatusDetails};
use crate::kinds::{Context, Outcome, PlanError};
use crate::manifest::{NamespaceManifests, read_spec};
use crate::plan::PublicKey;

/// Verifies other agencies' public data against what a namespace already knows: keys, accounts, nodeIDs and sequence
/// numbers.
#[derive(Debug)]
pub struct Checker<'a> {
    manifests: &'a NamespaceManifests,
    source: Source<'a>,
    /// The Nodes that arrive together with the checked object, each with its agency and nodeID.
    arriving: BTreeMap<&'a str, (&'a str, Option<NodeId>)>,
    /// The sender's last stored bundle, whose sequence numbers count in addition to those in the statuses.
    stored: Option<&'a Contents>,
    now: Timestamp,
}

/// Where the statuses of the namespace's objects are.
#[derive(Clone, Copy, Debug)]
enum Source<'a> {
    /// In the observed state of a plan.
    Plan(Context<'a>),
    /// In the manifests, as the command lines read them. The field has the file that is being imported.
    Import(&'a NamespaceManifests),
}

impl<'a> Checker<'a> {
    /// Creates a checker for the objects of `file`. The manifests in `known` must include their statuses.
    pub fn for_import(known: &'a NamespaceManifests, file: &'a NamespaceManifests, now: Timestamp) -> Self {
        let arriving = file.nodes.iter().map(|(name, node)| {
            let id = node.spec.external.as_ref().and_then(external_id);
            (name.as_str(), (node.spec.agency.as_str(), id))
        });
        Self {
            manifests: known,
            source: Source::Import(file),
            arriving: arriving.collect(),
            stored: None,
            now,
        }
    }

    /// Creates a checker for the external objects among the manifests of a plan.
    pub(crate) const fn for_plan(ctx: &Context<'a>) -> Self {
        Self {
            manifests: ctx.manifests,
            source: Source::Plan(*ctx),
            arriving: BTreeMap::new(),
            stored: None,
            now: ctx.now,
        }
    }

    /// Checks all objects of a public bundle. `stored` is the last bundle that
    /// the same key has signed, and `roots` are the trusted chain certificates in PEM.
    ///
    /// # Errors
    ///
    /// Fails with a message that names the first object which is refused.
    pub(crate) fn bundle(
        ctx: &Context<'a>,
        contents: &'a Contents,
        stored: Option<&'a Contents>,
        roots: &[&str],
    ) -> Result<(), String> {
        let name = &contents.agency;
        let arriving = contents.nodes.iter();
        let arriving = arriving.map(|(node, it)| (node.as_str(), (name.as_str(), external_id(it))));
        let checker = Self {
            arriving: arriving.collect(),
            stored,
            ..Self::for_plan(ctx)
        };
        let external = &contents.public_data;
        let agency = checker.agency(name, contents.consortium.as_str(), external, roots);
        let agency = agency.and_then(|data| {
            check_schema(fits_agency_schema(external))?;
            let mut issued = contents.issued.values();
            issued.try_for_each(|pem| encoding::certificate("issued", pem).map(drop))?;
            Ok(data)
        });
        let agency = agency.map_err(|error| refusal(&ObjectRef::Agency(name.clone()), error))?;
        for (node, external) in &contents.nodes {
            checker
                .node(node, name, external, &agency)
                .and_then(|_| check_schema(fits_node_schema(external)))
                .map_err(|error| refusal(&ObjectRef::Node(node.clone()), error))?;
        }
        Ok(())
    }

    /// Checks the entries of a group bundle that `key` has signed, as [`Self::agency`] checks them in an Agency.
    pub(crate) fn group_bundle(&self, contents: &GroupContents, key: PublicKey) -> Result<(), String> {
        let name = &contents.agency;
        check_genesis(contents.genesis.as_slice(), Some(key))
            .and_then(|()| {
                check_requests(name.as_str(), contents.requests.as_slice(), Some(key), |it| {
                    self.owner(it)
                })
            })
            .map_err(|error| refusal(&ObjectRef::Group(contents.group.clone()), error))
    }

    /// Returns the data in the last written status of an Agency or a Node.
    fn status(&self, object: &ObjectRef) -> Option<Cow<'a, StatusDetails>> {
        let details = match (self.source, object) {
            (Source::Plan(ctx), _) => return ctx.status_details(object).map(Cow::Borrowed),
            (_, ObjectRef::Agency(name)) => self.manifests.agencies.get(name)?.status.as_ref()?.into(),
            (_, ObjectRef::Node(name)) => self.manifests.nodes.get(name)?.status.as_ref()?.into(),
            _ => return None,
        };
        Some(Cow::Owned(details))
    }

    /// Returns the attestation by a replaced CA key that may stay: the `accepted` one in the status, or the one that is
    /// `written` in the manifest. An import must not copy more of that key's data into the manifests than they have.
    fn kept<'k>(&self, accepted: Option<&'k Attestation>, written: Option<&'k Attestation>) -> Option<&'k Attestation> {
        match self.source {
            Source::Plan(_) => accepted.or(written),
            Source::Import(_) => written,
        }
    }

    /// Returns the agency of a known or arriving Node.
    fn owner(&self, node: &str) -> Option<&'a str> {
        let known = self.manifests.nodes.get(node).map(|it| it.spec.agency.as_str());
        known.or_else(|| Some(self.arriving.get(node)?.0))
    }
}

/// Returns the message of `error`, beginning with the name of the refused `object`.
pub fn refusal(object: &ObjectRef, (PlanError::Pending(cause) | PlanError::Stalled(cause)): PlanError) -> String {
    let prefix = format!("{object}: ");
    let message = cause.message.strip_prefix(&prefix).unwrap_or(&cause.message);
    format!("{prefix}{message}")
}

fn check_schema(fits: bool) -> Outcome<()> {
    let error = || PlanError::field("spec.external", "a field beyond its limits", "what the schema allows");
    fits.then_some(()).ok_or_else(error)
}

/// Returns whether gossiped data fits the Agency schema. No API server has validated such data.
pub(crate) fn fits_agency_schema(external: &ExternalAgency) -> bool {
    read_spec::<AgencySpec>("Agency", &json!({"consortium": "c", "external": external}).to_string()).is_some()
}

/// Returns whether gossiped data fits the Node schema. No API server has validated such data.
pub(crate) fn fits_node_schema(external: &ExternalNode) -> bool {
    read_spec::<NodeSpec>("Node", &json!({"agency": "a", "external": external}).to_string()).is_some()
}
