//! Summarises which chain certificates an agency's nodes trust. The summary goes into the agency's bundle, so that a
//! rollover of the chain certificate needs no report from each node.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{AgencyTrust, ExternalAgency};
use althing_types::status::CertificateStatus;

use crate::exchange::attestation::{self, AttestationPlanner, Baseline, Statement};
use crate::kinds::Context;
use crate::kinds::agency::PlannedAgency;
use crate::plan::ProcessState;

/// Returns the certificates that all running nodes of the agency trust and present, or `None` while their reports
/// differ. While a node does not answer, the previously signed report is kept, because a restarting node loads the same
/// certificates as the others.
pub(super) fn trust(
    ctx: &Context<'_>,
    agency: &PlannedAgency,
    stated: &ExternalAgency,
    signing: &AttestationPlanner,
) -> Option<AgencyTrust> {
    let running = ctx
        .observed
        .nodes
        .processes
        .iter()
        .filter(|(_, found)| found.process.agency == agency.name && found.state != ProcessState::Stopped);
    let reports: Vec<_> = running
        .map(|(node, _)| {
            ctx.observed
                .answers
                .reports
                .get(node)
                .and_then(|it| it.tls.certificates)
        })
        .collect();
    let distinct: BTreeSet<_> = reports.iter().flatten().map(|it| (it.trust, it.issuer)).collect();
    let is_complete = !reports.is_empty() && reports.iter().all(Option::is_some);
    match distinct.len() {
        1 if is_complete => reports.first().copied().flatten().and_then(agency_trust),
        0 | 1 => last_signed(agency, stated, signing),
        _ => None,
    }
}

fn agency_trust(report: CertificateStatus) -> Option<AgencyTrust> {
    Some(AgencyTrust {
        certificates: report.trust.to_string(),
        issuer: report.issuer?.to_string(),
        undecoded: None,
    })
}

/// Returns the stored report of which certificates the agency's nodes trust, provided that the agency's key signed it
/// together with the current data. Write access to the stored attestations is thus not enough to forge a report.
fn last_signed(agency: &PlannedAgency, stated: &ExternalAgency, signing: &AttestationPlanner) -> Option<AgencyTrust> {
    let of = |external| Statement::agency(agency.name.as_str(), agency.consortium.as_str(), external);
    let signed = signing.last(&of(stated).object())?;
    let before = ExternalAgency {
        trust: signed.trust.clone(),
        ..stated.clone()
    };
    let key = Baseline {
        key: agency.certificate.info.key(),
        newest: None,
    };
    attestation::check(attestation::FIELD, Some(&signed.attestation()), &of(&before), key).ok()?;
    before.trust
}
