//! Plans the attestations of an agency that is applying to join a consortium and has no certificate yet.
//!
//! The agency signs with its key alone, so that its application is complete (ADR 0089). The recipient takes the public
//! key from the certificate signing request.

use althing_crds::v1alpha1::{ExternalAgency, ExternalNode};

use super::{Signatures, Signer, advertised_address, sign_external_node, signing_of};
use crate::exchange::attestation::Statement;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::agency::Orders;
use crate::kinds::node::NodeForm;
use crate::kinds::{Context, PlanError};
use crate::name::AgencyName;
use crate::pipeline::outcomes::Outcomes;

impl Outcomes {
    pub(super) fn sign_applicants(&self, ctx: &Context<'_>, orders: &mut Orders, signed: &mut Signatures) {
        for (name, outcome) in &self.agencies {
            if matches!(outcome, Err(PlanError::Pending(cause)) if cause.reason == Reason::AwaitingCertificate) {
                self.sign_applicant(ctx, name, orders, signed);
            }
        }
    }

    fn sign_applicant(
        &self,
        ctx: &Context<'_>,
        name: &AgencyName,
        orders: &mut Orders,
        signed: &mut Signatures,
    ) -> Option<()> {
        let spec = &ctx.manifests.agencies.get(name)?.spec;
        let identity = ctx.agency_ca(name);
        // An agency whose `spec.certificate` was taken out must not tell its partners that it has none.
        let found = ctx.identity(&identity);
        let found = found.filter(|it| spec.external.is_none() && it.certificate.is_none())?;
        let agency = Signer {
            name: name.clone(),
            governance_account: *self.accounts.get(name)?,
        };
        let external = ExternalAgency {
            certificate: None,
            certificate_signing_request: Some(found.request.clone()?),
            governance_account: Some(agency.governance_account.to_string()),
            governance_proof: None,
            trust: None,
            attestation: None,
            genesis: vec![],
            requests: vec![],
        };
        let mut signing = signing_of(ctx, identity);
        let known = ctx.status_details(&ObjectRef::Agency(name.clone()));
        let statement = Statement::agency(name.as_str(), &spec.consortium, &external);
        let attestation = signing.attest(&statement, known.and_then(|details| details.attestation.as_ref()));
        let record = attestation.and_then(|_| signing.last(&statement.object()));
        signed.agencies.extend(record.map(|it| (name.clone(), it.clone())));
        for node in self.validated_nodes.values().filter(|node| node.agency == *name) {
            if let (NodeForm::Own(own), Some(id)) = (&node.form, self.node_ids.get(&node.name)) {
                let external = ExternalNode {
                    node_id: Some(id.to_string()),
                    address: advertised_address(ctx, &node.name, own),
                    ..ExternalNode::default()
                };
                sign_external_node(ctx, (&node.name, name), external, &mut signing, signed);
            }
        }
        self.sign_groups(ctx, &agency, None, &mut signing, signed);
        orders.attestations.extend(signing.order());
        Some(())
    }
}
