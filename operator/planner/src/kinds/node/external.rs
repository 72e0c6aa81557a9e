//! Decides whether to accept the manifest of an external node, which another namespace runs. Its nodeID, address and
//! certificate are accepted only if its agency's key has signed them.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::ExternalNode;

use super::plan::agency_of;
use super::{NodeForm, ValidatedNode};
use crate::exchange::check::{AgencyData, Checker};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::agency::PlannedAgency;
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::AgencyName;

/// The decision on which version of a Node's data is used for planning.
#[derive(Clone, Debug)]
pub enum Acceptance {
    /// The manifest is accepted as it is written.
    AsWritten(ValidatedNode),
    /// The manifest is refused or cannot be verified, for the given reason. The last accepted data is used instead.
    AsLastAccepted(ValidatedNode, PlanError),
    /// The manifest is refused, and there is no earlier accepted data to fall back on.
    Rejected(PlanError),
}

/// Verifies the attestation of an external node, and decides which data to use. The last accepted data is kept while
/// the manifest is refused or cannot be verified, so a Git revert removes no peer. Local nodes are always accepted.
pub fn accept(
    ctx: &Context<'_>,
    node: ValidatedNode,
    agencies: &BTreeMap<AgencyName, Outcome<PlannedAgency>>,
) -> Acceptance {
    let object = ctx.manifests.nodes.get(&node.name);
    let Some(external) = object.and_then(|object| object.spec.external.as_ref()) else {
        return Acceptance::AsWritten(node);
    };
    match verified_form(ctx, &node, external, agencies) {
        Ok(form) => Acceptance::AsWritten(ValidatedNode { form, ..node }),
        Err(error) => match last_accepted(ctx, node) {
            Some(node) => Acceptance::AsLastAccepted(node, error),
            None => Acceptance::Rejected(error),
        },
    }
}

fn verified_form(
    ctx: &Context<'_>,
    node: &ValidatedNode,
    external: &ExternalNode,
    agencies: &BTreeMap<AgencyName, Outcome<PlannedAgency>>,
) -> Outcome<NodeForm> {
    let agency = agency_of(node, agencies)?;
    if *external == ExternalNode::default() {
        let text = format!(
            "its key and address have not arrived from {0} yet. They come through the nodes once {0} has applied this Node, or with \
             a bundle from {0}",
            node.agency
        );
        return Err(PlanError::pending(Reason::DependencyNotReady, text));
    }
    let issuer = AgencyData::certified(agency.certificate.clone(), agency.governance_account);
    let issuer = issuer.ok_or_else(|| PlanError::not_ready("spec.agency", "Agency", &node.agency))?;
    let data = Checker::for_plan(ctx).node(&node.name, &node.agency, external, &issuer)?;
    Ok(NodeForm::External {
        node_id: Some(data.node_id),
        address: data.address,
    })
}

/// Rebuilds an external node from the last accepted nodeID and address in its status. Returns `None` if none were ever
/// accepted.
fn last_accepted(ctx: &Context<'_>, node: ValidatedNode) -> Option<ValidatedNode> {
    let details = ctx.status_details(&ObjectRef::Node(node.name.clone()))?;
    let form = NodeForm::External {
        node_id: Some(details.node_id?),
        address: details.address.as_deref().and_then(|address| address.parse().ok()),
    };
    // A status without an attestation does not count. An operator that required none may have written it.
    details.attestation.as_ref().map(|_| ValidatedNode { form, ..node })
}
