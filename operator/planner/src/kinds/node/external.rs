//! Decides whether to accept the manifest of an external node, which another namespace runs. Its nodeID, address and
//! certificate are accepted only if its agency's key has signed them.

use std::collections::BTreeMap;

use super::plan::agency_of;
use super::{NodeForm, ValidatedNode};
use crate::exchange::attestation::{self, Baseline, Statement};
use crate::exchange::confirmed_keys::{ConfirmedKeys, under_key};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::agency::PlannedAgency;
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::name::AgencyName;
use crate::pki::inspect;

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
    match check(ctx, &node, agencies) {
        Ok(()) => Acceptance::AsWritten(node),
        Err(error) => match last_accepted(ctx, node) {
            Some(node) => Acceptance::AsLastAccepted(node, error),
            None => Acceptance::Rejected(error),
        },
    }
}

fn check(
    ctx: &Context<'_>,
    node: &ValidatedNode,
    agencies: &BTreeMap<AgencyName, Outcome<PlannedAgency>>,
) -> Outcome<()> {
    let certificate = match &node.form {
        NodeForm::Own(_) => return Ok(()),
        NodeForm::External { certificate, .. } => certificate,
        NodeForm::Unreadable(error) => return Err(error.clone()),
    };
    let object = ctx.manifests.nodes.get(&node.name);
    let Some(external) = object.and_then(|object| object.spec.external.as_ref()) else {
        return Ok(());
    };
    let agency = agency_of(node, agencies)?;
    let has_data = external.node_id.is_some() || external.address.is_some() || certificate.is_some();
    if !has_data && external.attestation.is_none() {
        let text = format!(
            "its key and address have not arrived from {0} yet. They come through the nodes once {0} has applied this Node, or with \
             a bundle from {0}",
            node.agency
        );
        return Err(PlanError::pending(Reason::DependencyNotReady, text));
    }
    if let Some(certificate) = certificate {
        let edition = edition::of_consortium(ctx, agency.consortium.as_str())?;
        edition::check_certificate("spec.external.certificate", &certificate.info, edition)?;
        inspect::verify_issued_by(&certificate.pem, &agency.certificate.pem).map_err(|error| {
            let text = format!("spec.external.certificate: not by Agency {}: {error}", node.agency);
            PlanError::stalled(Reason::CertificateInvalid, text)
        })?;
    }
    let known = ctx.status_details(&ObjectRef::Node(node.name.clone()));
    let accepted = known.and_then(|details| details.attestation.as_ref());
    let of_agency = ctx.status_details(&ObjectRef::Agency(node.agency.clone()));
    let agency_key = agency.certificate.info.public_key;
    let confirmed = ConfirmedKeys::of(ctx.manifests, node.agency.as_str());
    let before = Baseline {
        key: agency.certificate.info.key(),
        newest: confirmed.node_baseline(of_agency, agency_key, node.name.as_str(), accepted),
    };
    if before.newest.is_some() {
        confirmed.check_signer(agency_key, external.attestation.as_ref(), before.newest)?;
    }
    let statement = Statement::node(node.name.as_str(), node.agency.as_str(), external);
    attestation::check(attestation::FIELD, external.attestation.as_ref(), &statement, before)?;
    // A Node's status is deleted with it, so the Agency's status keeps the sequence number to prevent the replay of an
    // old manifest.
    let newest = under_key(of_agency, agency_key).and_then(|details| details.node_sequences.get(node.name.as_str()));
    match external.attestation.as_ref().zip(newest) {
        Some((found, newest)) if found.sequence < *newest => {
            let text = format!(
                "{}.sequence: found {}, and a deleted Node of this name had {newest}; import a newer bundle of {}",
                attestation::FIELD,
                found.sequence,
                node.agency
            );
            Err(PlanError::stalled(Reason::AttestationInvalid, text))
        }
        _ => Ok(()),
    }
}

/// Rebuilds an external node from the last accepted nodeID and address in its status. Returns `None` if none were ever
/// accepted.
fn last_accepted(ctx: &Context<'_>, node: ValidatedNode) -> Option<ValidatedNode> {
    let details = ctx.status_details(&ObjectRef::Node(node.name.clone()))?;
    let form = NodeForm::External {
        node_id: Some(details.node_id?),
        address: details.address.as_deref().and_then(|address| address.parse().ok()),
        certificate: None,
    };
    // A status without an attestation does not count. An operator that required none may have written it.
    details.attestation.as_ref().map(|_| ValidatedNode { form, ..node })
}
