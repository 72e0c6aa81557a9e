//! Replaces a consortium's root certificate (the chain certificate) without disconnecting nodes. This *rollover*
//! decides which certificates are trusted and which of them issues. With managed keys, it follows
//! `spec.registrar.managed.keys`:
//!
//! ```text
//! keys [1]        Key 1 issues, and all nodes trust its certificate.
//! keys [1, 2]     Nodes get both certificates. Key 2 issues once every node reports that it trusts both.
//!                 The agencies then get new certificates, which their nodes present.
//! keys [2]        Certificate 1 is dropped once no node presents a certificate issued under it.
//! ```
//!
//! A key in `spec.registrar.secretName` counts as the newest. A move to it has the same three stages: `managed`, both
//! fields, and `secretName` alone.
//!
//! Local nodes report the certificates that they and their peers trust and present. For a node without a local peer,
//! its agency's bundle is used. A missing report blocks a step unless `spec.trust.waivers` has an unexpired waiver for
//! the agency. Only the last signing certificate is read from a status, so write access to a status can delay a step
//! but cannot add trust.

use std::collections::BTreeMap;
use std::slice;

use althing_crds::v1alpha1::{Agency, ExternalAgency};
use althing_types::status::CertificateStatus;
use althing_types::{B256, NodeId};

use super::ValidatedConsortium;
use crate::exchange::attestation::{self, Baseline, Statement};
use crate::exchange::check::external_id;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::certificate::Certificate;
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::{AgencyName, NodeName};
use crate::pki::{inspect, trust_hash};
use crate::plan::ProcessState;

/// The maximum number of replaced root CA certificates that stay trusted. It is one less than the maximum length of
/// `spec.registrar.managed.keys`.
const FORMER_MAX: usize = 7;

/// The root CA certificates that a consortium's nodes should trust now, and what their replacement is waiting for.
#[derive(Debug)]
pub(super) struct Rollover {
    /// All trusted root CA certificates, without duplicates and with the issuing one first.
    pub(super) trusted: Vec<Certificate>,
    /// Human-readable reasons why the rollover of the root CA certificate is waiting.
    pub(super) waiting: Vec<String>,
    pub(super) untrusting: Option<String>,
}

/// Decides which root CA certificates are trusted and which one issues.
///
/// `own` has the registrar's certificates in the order of their keys. `former` has those of keys that are no longer in
/// the spec. A former certificate stays trusted while a node may depend on it, and is not trusted again once the nodes
/// have dropped it.
pub(super) fn rollover(
    ctx: &Context<'_>,
    consortium: &ValidatedConsortium,
    own: &[Certificate],
    former: &[Certificate],
) -> Outcome<Rollover> {
    let wanted = deduplicate(own.iter().chain(&consortium.trusted));
    let members = Members::of(ctx, consortium, &deduplicate(wanted.iter().chain(former)));
    let (mut trusted, still) = members.certificates_to_trust(&wanted, former)?;
    let desired_issuer = desired_issuer(consortium, own, &wanted)?;
    let (issuing, not_yet) = match members.last_issuer(ctx, consortium, &trusted) {
        // Do not wait if the last issuer has expired: no node can report, and switching disconnects no additional node.
        Some(last)
            if consortium.registrar.is_some()
                && !has_same_key(last, &desired_issuer)
                && last.info.is_valid_at(ctx.now) =>
        {
            members.choose_issuer(last, desired_issuer, &trusted)
        }
        _ => (desired_issuer, None),
    };
    // `false` sorts first, and callers take the first certificate as the issuer.
    trusted.sort_by_key(|certificate| certificate.info.fingerprint != issuing.info.fingerprint);
    let untrusting = (consortium.registrar.is_none() && trusted.len() > 1).then(|| members.untrusting(&trusted));
    Ok(Rollover {
        untrusting: untrusting.filter(|nodes| !nodes.is_empty()).map(|nodes| listed(&nodes)),
        trusted,
        waiting: still.into_iter().chain(not_yet).collect(),
    })
}

/// Describes the agencies and nodes that may still depend on a root CA certificate other than `wanted`, if there are any.
pub(super) fn dependants(
    ctx: &Context<'_>,
    consortium: &ValidatedConsortium,
    wanted: &[Certificate],
) -> Option<String> {
    let found = Members::of(ctx, consortium, wanted).not_migrated(wanted);
    (!found.is_empty()).then(|| listed(&found))
}

/// Returns the root CA certificate that should issue once the rollover is complete: the one that `spec.trust.issuing`
/// names, otherwise the registrar's newest, otherwise the only trusted one.
fn desired_issuer(
    consortium: &ValidatedConsortium,
    own: &[Certificate],
    wanted: &[Certificate],
) -> Outcome<Certificate> {
    let Some(fingerprint) = &consortium.issuing else {
        return own
            .last()
            .or_else(|| wanted.first())
            .cloned()
            .ok_or_else(|| PlanError::field("spec.trust.certificates", "nothing", "at least one chain certificate"));
    };
    let named = wanted
        .iter()
        .find(|certificate| certificate.info.fingerprint == *fingerprint);
    named.cloned().ok_or_else(|| {
        let known: Vec<_> = wanted.iter().map(|it| it.info.fingerprint.as_str()).collect();
        let accepted = format!("the fingerprint of a trusted certificate: {}", known.join(", "));
        PlanError::field("spec.trust.issuing", fingerprint, &accepted)
    })
}

fn deduplicate<'c>(certificates: impl Iterator<Item = &'c Certificate>) -> Vec<Certificate> {
    let mut all: Vec<Certificate> = vec![];
    for certificate in certificates {
        if all
            .iter()
            .all(|known| known.info.fingerprint != certificate.info.fingerprint)
        {
            all.push(certificate.clone());
        }
    }
    all
}

/// Returns whether two certificates have the same key and common name, as after a renewal. Anything issued under one
/// then also verifies under the other.
fn has_same_key(one: &Certificate, other: &Certificate) -> bool {
    one.info.public_key == other.info.public_key && one.info.common_name == other.info.common_name
}

/// Returns whether `all` contains `certificate` or a renewal of it.
pub(super) fn is_among(all: &[Certificate], certificate: &Certificate) -> bool {
    all.iter().any(|known| has_same_key(known, certificate))
}

fn short(certificate: &Certificate) -> String {
    let fingerprint = &certificate.info.fingerprint;
    fingerprint.get(..16).unwrap_or(fingerprint).to_owned()
}

/// Joins the first five entries for a message and counts the rest, because a consortium may have hundreds of nodes.
fn listed(all: &[String]) -> String {
    const SHOWN: usize = 5;
    let first = all.iter().take(SHOWN).cloned().collect::<Vec<_>>().join("; ");
    match all.len().checked_sub(SHOWN) {
        None | Some(0) => first,
        Some(more) => format!("{first}; and {more} more"),
    }
}

/// The agencies and nodes whose reports a rollover of the root CA certificate waits for. Revoked and waived agencies
/// are excluded.
struct Members<'a> {
    agencies: BTreeMap<AgencyName, Member<'a>>,
    /// The certificates that each running local node reports to trust and present. `None` for a node that does not
    /// answer.
    own: BTreeMap<NodeName, Option<CertificateStatus>>,
    /// The certificates that peers of local nodes report to trust and present, by the peer's nodeID.
    peer_reports: BTreeMap<NodeId, CertificateStatus>,
}

struct Member<'a> {
    /// The agency's certificate, if it is known.
    certificate: Option<Certificate>,
    /// The certificates that the agency's nodes trust and present according to its signed bundle of public data. This
    /// is used for nodes that are not connected to a local node.
    stated: Option<CertificateStatus>,
    /// The agency's nodes that are running in this namespace.
    running: Vec<&'a NodeName>,
    /// The agency's nodes in other namespaces, except revoked ones.
    external_nodes: Vec<(&'a NodeName, NodeId)>,
}

impl<'a> Members<'a> {
    /// Collects the consortium's agencies and nodes with their certificate reports. `chains` has all root CA
    /// certificates that are or were trusted. An agency's bundle of public data is ignored unless one of them issued
    /// its certificate.
    fn of(ctx: &Context<'a>, consortium: &ValidatedConsortium, chains: &[Certificate]) -> Self {
        let tls = |node: &NodeName| ctx.observed.answers.reports.get(node).map(|it| &it.tls);
        let mut all = Self {
            agencies: BTreeMap::new(),
            own: BTreeMap::new(),
            peer_reports: ctx
                .observed
                .answers
                .reports
                .values()
                .flat_map(|report| &report.tls.peers)
                .map(|(id, report)| (*id, *report))
                .collect(),
        };
        let agencies = ctx.manifests.agencies.iter();
        let agencies = agencies.filter(|(_, agency)| agency.spec.consortium == consortium.name.as_str());
        let waived = |agency: &AgencyName| consortium.waivers.get(agency).is_some_and(|until| ctx.now < *until);
        for (name, agency) in agencies.filter(|(name, _)| !waived(name)) {
            let external = agency.spec.external.as_ref();
            let issued = ctx.identity(&ctx.agency_ca(name));
            let issued = issued.and_then(|issued| issued.certificate.as_deref());
            let stated = external.and_then(|external| external.certificate.as_deref());
            let certificate = stated.or(issued).and_then(|pem| Certificate::read(pem).ok());
            if certificate
                .as_ref()
                .is_some_and(|it| consortium.revocations.has_agency(it))
            {
                continue;
            }
            let stated = external.zip(certificate.as_ref());
            let stated = stated.filter(|(_, certificate)| is_under(certificate, chains));
            let stated =
                stated.and_then(|(external, certificate)| attested_trust(ctx, name, agency, external, certificate));
            let member = Member {
                certificate,
                stated,
                running: vec![],
                external_nodes: vec![],
            };
            all.agencies.insert(name.clone(), member);
        }
        for (name, node) in &ctx.manifests.nodes {
            let Some(member) = all.agencies.get_mut(node.spec.agency.as_str()) else {
                continue;
            };
            if let Some(external) = &node.spec.external {
                let id = external_id(external).filter(|id| !consortium.revocations.node_ids.contains(id));
                member.external_nodes.extend(id.map(|id| (name, id)));
            } else if ctx
                .observed
                .nodes
                .processes
                .get(name)
                .is_some_and(|found| found.state != ProcessState::Stopped)
            {
                member.running.push(name);
                all.own.insert(name.clone(), tls(name).and_then(|tls| tls.certificates));
            }
        }
        all
    }

    /// Returns whether all running local nodes trust exactly `wanted`. If none runs, one external agency's report is
    /// enough. In that case the former root CA certificates have been dropped, and must not be trusted again.
    fn all_trust_only(&self, wanted: &[Certificate]) -> bool {
        let hash = hash_of(wanted);
        let has_hash = |report: &Option<CertificateStatus>| report.is_some_and(|report| report.trust == hash);
        if self.own.is_empty() {
            self.agencies.values().any(|member| has_hash(&member.stated))
        } else {
            self.own.values().all(has_hash)
        }
    }

    /// Returns which certificates an external node trusts and presents. A report that a local node received directly
    /// takes precedence over the agency's bundle of public data.
    fn report(&self, member: &Member<'_>, id: &NodeId) -> Option<CertificateStatus> {
        self.peer_reports.get(id).copied().or(member.stated)
    }

    /// Returns the certificates to trust (`wanted`, plus those of `former` still in use) and a description of the remaining users.
    fn certificates_to_trust(
        &self,
        wanted: &[Certificate],
        former: &[Certificate],
    ) -> Outcome<(Vec<Certificate>, Option<String>)> {
        if self.all_trust_only(wanted) {
            return Ok((wanted.to_vec(), None));
        }
        let mut kept: Vec<&Certificate> = former.iter().filter(|old| !is_among(wanted, old)).collect();
        // An outside issuer may keep replacing the key while the rollover waits. Prefer the certificates that agencies
        // depend on.
        let agencies = || self.agencies.values().filter_map(|member| member.certificate.as_ref());
        kept.sort_by_cached_key(|old| !agencies().any(|agency| is_under(agency, slice::from_ref(*old))));
        kept.truncate(FORMER_MAX);
        if kept.is_empty() {
            self.refuse_disconnection(wanted)?;
            return Ok((wanted.to_vec(), None));
        }
        let not_migrated = self.not_migrated(wanted);
        if not_migrated.is_empty() {
            return Ok((wanted.to_vec(), None));
        }
        let fingerprints: Vec<_> = kept.iter().map(|old| short(old)).collect();
        let text = format!(
            "the old chain certificate {} is still trusted: {}",
            fingerprints.join(", "),
            listed(&not_migrated)
        );
        Ok((deduplicate(wanted.iter().chain(kept)), Some(text)))
    }

    /// Returns `desired_issuer` once every node trusts it. Until then, returns the previous issuer `last` and a message
    /// that names the nodes being waited for.
    fn choose_issuer(
        &self,
        last: &Certificate,
        desired_issuer: Certificate,
        trusted: &[Certificate],
    ) -> (Certificate, Option<String>) {
        let untrusting = self.untrusting(trusted);
        if untrusting.is_empty() {
            return (desired_issuer, None);
        }
        let text = format!(
            "the new chain certificate {} does not sign yet: {}",
            short(&desired_issuer),
            listed(&untrusting)
        );
        (last.clone(), Some(text))
    }

    /// Describes each node that has not reported trusting exactly the given root CA certificates.
    fn untrusting(&self, trusted: &[Certificate]) -> Vec<String> {
        let hash = hash_of(trusted);
        let own = self.own.iter().filter_map(|(node, report)| match report {
            Some(report) if report.trust == hash => None,
            Some(_) => Some(format!("{node} has not loaded it yet")),
            None => Some(format!("{node} has not reported which certificates it trusts")),
        });
        let external_nodes = self.agencies.iter().flat_map(|(agency, member)| {
            let nodes = member.external_nodes.iter();
            nodes.filter_map(move |(node, id)| match self.report(member, id) {
                Some(report) if report.trust == hash => None,
                Some(_) => Some(format!("{node} of {agency} trusts another set of chain certificates")),
                None => Some(describe_missing_report(node, agency)),
            })
        });
        own.chain(external_nodes).collect()
    }

    /// Describes everything that may still depend on an old root CA certificate: agencies without a certificate issued
    /// under `wanted`, and nodes that do not present their agency's current certificate.
    fn not_migrated(&self, wanted: &[Certificate]) -> Vec<String> {
        let with_nodes = self.agencies.iter().filter(|(_, member)| member.has_nodes());
        let mut found = vec![];
        for (agency, member) in with_nodes {
            match member.certificate.as_ref().filter(|it| is_under(it, wanted)) {
                Some(certificate) => found.extend(self.outdated_nodes(agency, member, certificate)),
                None => found.push(format!(
                    "{agency} has no certificate signed by a newer chain certificate"
                )),
            }
        }
        found
    }

    fn outdated_nodes(&self, agency: &AgencyName, member: &Member<'_>, certificate: &Certificate) -> Vec<String> {
        let fingerprint = certificate.info.fingerprint.parse::<B256>().ok();
        let own = member.running.iter().filter_map(|node| {
            let presented = self.own.get(*node).copied().flatten().and_then(|report| report.issuer);
            (presented.is_none() || presented != fingerprint)
                .then(|| format!("{node} shows an older certificate of {agency}"))
        });
        let external_nodes = member
            .external_nodes
            .iter()
            .filter_map(|(node, id)| match self.report(member, id) {
                Some(report) if report.issuer.is_some() && report.issuer == fingerprint => None,
                Some(_) => Some(format!("{node} shows an older certificate of {agency}")),
                None => Some(describe_missing_report(node, agency)),
            });
        own.chain(external_nodes).collect()
    }

    /// Fails if trusting only `wanted` would disconnect an agency's running nodes, so that the last accepted spec stays
    /// in force.
    fn refuse_disconnection(&self, wanted: &[Certificate]) -> Outcome<()> {
        let is_connected = |member: &Member<'_>| {
            !member.running.is_empty()
                || member
                    .external_nodes
                    .iter()
                    .any(|(_, id)| self.peer_reports.contains_key(id))
        };
        let untrusted = self.agencies.iter().filter(|(_, member)| is_connected(member));
        let untrusted = untrusted.filter(|(_, member)| {
            let certificate = member.certificate.as_ref();
            certificate.is_some_and(|certificate| !is_under(certificate, wanted))
        });
        let names: Vec<String> = untrusted.map(|(agency, _)| agency.to_string()).collect();
        if names.is_empty() {
            Ok(())
        } else {
            Err(PlanError::stalled(
                Reason::RolloverWaits,
                format!(
                    "spec.trust.certificates: none of the listed chain certificates has signed the certificate of {}, whose nodes are \
                     connected and would be cut off; the change is not applied until you list that agency's chain certificate again, the \
                     agency gets a new certificate, or spec.trust.waivers names the agency",
                    names.join(", ")
                ),
            ))
        }
    }

    /// Finds the trusted root CA certificate that has been issuing so far. Uses the fingerprint in the Consortium's
    /// status, or else the issuer of an agency's certificate.
    fn last_issuer<'c>(
        &self,
        ctx: &Context<'_>,
        consortium: &ValidatedConsortium,
        trusted: &'c [Certificate],
    ) -> Option<&'c Certificate> {
        let details = ctx.status_details(&ObjectRef::Consortium(consortium.name.clone()));
        let stated = details.and_then(|details| details.fingerprint.as_ref());
        let stated = stated.and_then(|stated| trusted.iter().find(|it| it.info.fingerprint == *stated));
        stated.or_else(|| {
            let mut certificates = self.agencies.values().filter_map(|member| member.certificate.as_ref());
            let signed = |certificate: &Certificate| {
                let mut trusted = trusted.iter();
                trusted.find(|it| inspect::verify_issued_by(&certificate.pem, &it.pem).is_ok())
            };
            certificates.find_map(signed)
        })
    }
}

impl Member<'_> {
    const fn has_nodes(&self) -> bool {
        !self.running.is_empty() || !self.external_nodes.is_empty()
    }
}

/// Returns an external agency's report of the certificates that its nodes trust, provided that the agency's key has
/// signed it. Without that check, anyone who may write a manifest could forge the report.
fn attested_trust(
    ctx: &Context<'_>,
    name: &AgencyName,
    agency: &Agency,
    external: &ExternalAgency,
    certificate: &Certificate,
) -> Option<CertificateStatus> {
    let trust = external.trust.as_ref()?;
    let known = ctx.status_details(&ObjectRef::Agency(name.clone()));
    let before = Baseline {
        key: certificate.info.key(),
        newest: known.and_then(|details| details.attestation.as_ref()),
    };
    let statement = Statement::agency(name.as_str(), &agency.spec.consortium, external);
    attestation::check(attestation::FIELD, external.attestation.as_ref(), &statement, before).ok()?;
    Some(CertificateStatus {
        trust: trust.certificates.parse().ok()?,
        issuer: trust.issuer.parse().ok(),
        ..CertificateStatus::default()
    })
}

fn describe_missing_report(node: &NodeName, agency: &AgencyName) -> String {
    format!(
        "{node} of {agency} has not reported its certificates: import a newer bundle of {agency}, or add a waiver to spec.trust.waivers"
    )
}

fn is_under(certificate: &Certificate, wanted: &[Certificate]) -> bool {
    let mut wanted = wanted.iter();
    wanted.any(|it| inspect::verify_issued_by(&certificate.pem, &it.pem).is_ok())
}

fn hash_of(certificates: &[Certificate]) -> B256 {
    trust_hash(certificates.iter().map(|it| it.pem.as_str()))
}
